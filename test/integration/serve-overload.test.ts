/** Real members of `vedette serve` under more load than they can take at once. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { freeMemberPort } from '../support/ports.js';
import { ServedMembers } from '../support/served-members.mjs';

const MEMBERS = [1, 2, 3];
const CLIENTS = 200;
/** Takes 25 ms of CPU time on any machine, so that the burst lasts longer than a master may be silent. */
const SLOW_INCREMENT = `
  local finish = os.clock() + 0.025
  while os.clock() < finish do end
  return redis.call('INCR', KEYS[1])`;

// Other systems have only one loopback address.
test.skipIf(process.platform !== 'linux')(
  'a burst of new clients with slow commands and a write above the output limit cost no master and no replica',
  { timeout: 300_000 },
  async () => {
    const members = new ServedMembers(await freeMemberPort());
    const clients: Redis[] = [];
    onTestFinished(() => {
      for (const client of clients) client.disconnect();
      return members.close();
    }, 120_000);
    const config = join(members.directory, 'limits.conf');
    writeFileSync(config, 'client-output-buffer-limit replica 1mb 1mb 60\nrepl-backlog-size 1mb\n');
    for (const number of MEMBERS) members.start(number, MEMBERS, '--config', config);
    await members.untilReady(...MEMBERS);
    const options = { host: members.hostOf(1), port: members.port, password: 'secret', retryStrategy: null };
    while (clients.length < CLIENTS) clients.push(new Redis(options));
    const history = async () =>
      (await clients[0].info()).match(/^(?:master_replid|sync_full|sync_partial_ok):\w+/gm);
    const before = await history();
    expect(before).toHaveLength(3);

    const counts = await Promise.all(clients.map((client) => client.eval(SLOW_INCREMENT, 1, 'count')));
    expect(new Set(counts)).toEqual(new Set(clients.map((_, index) => index + 1)));
    expect(await clients[0].set('large', Buffer.alloc(12 * 1024 * 1024))).toBe('OK');
    expect(await history()).toEqual(before);
  },
);
