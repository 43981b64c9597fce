/** Real members of `vedette serve` with the default timeouts tell a busy master from a lost one. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { DEFAULT_DOWN_AFTER_MS } from '../../src/member/timeouts.js';
import { clientAt, masterOf } from '../support/counting-client.js';
import { freeMemberPort } from '../support/ports.js';
import { ServedMembers } from '../support/served-members.ts';

const MEMBERS = [1, 2, 3];
const CLIENTS = 200;
const PATIENTLY = { timeout: 60_000 };
/** Takes 25 ms of CPU time on any machine, so that the burst lasts longer than a master may be silent. */
const SLOW_INCREMENT = `
  local finish = os.clock() + 0.025
  while os.clock() < finish do end
  return redis.call('INCR', KEYS[1])`;

// Other systems have only one loopback address.
test.skipIf(process.platform !== 'linux')(
  'a burst of slow commands, a long script and a write above the output limit cost no master and no replica, but a frozen machine does',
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
    const endless = clients[1].eval('while true do end', 0).catch(String);
    await sleep(DEFAULT_DOWN_AFTER_MS + 1000);
    await expect.poll(() => clients[2].script('KILL'), PATIENTLY).toBe('OK');
    expect(await endless).toContain('Script killed');
    expect(await clients[0].set('large', Buffer.alloc(12 * 1024 * 1024))).toBe('OK');
    expect(await history()).toEqual(before);

    const master = (await masterOf(members, 1)).number;
    const [watcher, voter] = MEMBERS.filter((number) => number !== master);
    const server = clientAt(members, watcher, { port: members.port + 10_000 });
    await server.ping();
    const signal = (number: number, name: string): void =>
      members.pidsOf(number).forEach((pid) => process.kill(pid, name));
    try {
      // Without a majority no election ends the state that the test waits for.
      for (const number of [voter, master]) signal(number, 'SIGSTOP');
      await expect
        .poll(() => server.info('replication'), PATIENTLY)
        .toContain('durable_master_machine_silent:1');
      signal(voter, 'SIGCONT');
      expect(await clientAt(members, watcher).incr('count')).toBe(CLIENTS + 1);
    } finally {
      for (const number of [voter, master]) signal(number, 'SIGCONT');
    }
  },
);
