/** Three real members of `vedette serve`, under the writes of a client without retries. */
import { once } from 'node:events';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  clientAt,
  formed,
  masterOf,
  newMembers,
  restartEach,
  THREE,
  whileCounting,
} from '../support/counting-client.js';
import type { ServedMembers } from '../support/served-members.ts';

const PATIENTLY = { timeout: 90_000, interval: 100 };
const LIMIT = { timeout: 600_000 };

// Other systems have only one loopback address.
describe.skipIf(process.platform !== 'linux')('vedette serve', LIMIT, () => {
  test('three members serve all kinds of clients, and hide a dead server, a dead member and a restart of each', async () => {
    const members = await formed();
    const sentinels = [{ host: members.hostOf(3), port: members.port + 20_000 }];
    const viaSentinel = new Redis({
      sentinels,
      name: 'mymaster',
      password: 'secret',
      sentinelPassword: 'secret',
    });
    expect(await viaSentinel.set('key', 'value').finally(() => viaSentinel.disconnect())).toBe('OK');
    const withPassword = { headers: { authorization: 'Bearer secret' } };
    const statuses = [
      ['/live'],
      ['/'],
      ['/metrics'],
      ['/', withPassword],
      ['/metrics', withPassword],
    ] as const;
    expect(await Promise.all(statuses.map(([path, init]) => members.statusOf(2, path, init)))).toEqual([
      200, 401, 401, 200, 200,
    ]);
    await expect
      .poll(async () => (await members.run('status', members.nameOf(2))).output, PATIENTLY)
      .toMatch(/^HEALTHY/);

    const first = await masterOf(members, 1);
    await whileCounting(clientAt(members, first.number), async () => process.kill(first.pid, 'SIGKILL'));
    await expect
      .poll(() => members.members.get(first.number)!.log, PATIENTLY)
      .toContain('The server exited: SIGKILL');
    await members.untilReady(...THREE);

    const { number } = await masterOf(members, 1);
    const pids = members.pidsOf(number);
    await whileCounting(clientAt(members, (number % 3) + 1), async () => {
      await members.stop(number, 'SIGKILL');
      await expect.poll(() => pids.filter(isRunning), PATIENTLY).toEqual([]);
    });
    members.start(number, THREE);
    await members.untilReady(...THREE);
    await restartEach(members, THREE, THREE);

    const count = await clientAt(members, 1).get('counter');
    expect(await Promise.all(THREE.map((each) => members.stop(each)))).toEqual([0, 0, 0]);
    for (const each of THREE) members.start(each, THREE);
    await members.untilReady(...THREE);
    expect(await clientAt(members, 2).get('counter')).toBe(count);

    const { log } = members.members.get(1)!;
    expect(
      new Set(
        log
          .split('\n')
          .filter((line) => / # |ready|master of the group/.test(line))
          .map((line) => line.split(' ')[0]),
      ),
      log,
    ).toEqual(new Set(['member']));
    expect(log).not.toMatch(/secret|NOPERM|refuses/);
    expect(statSync(join(members.folderOf(1), 'member', 'member.json')).mode & 0o077).toBe(0);
  });

  test('each mistake on the command line gets a message that names it', async () => {
    const members = await newMembers();
    const config = join(members.directory, 'redis.conf');
    writeFileSync(config, 'maxmemory 1gb\nrequirepass other\n');
    const taken = createServer().listen(members.port + 10_000, members.hostOf(2));
    onTestFinished(() => void taken.close());
    await once(taken, 'listening');
    const endOf = async (...args: Parameters<ServedMembers['start']>): Promise<string> => {
      const member = members.start(...args);
      return `${await member.exit} ${member.log}`;
    };
    expect(await endOf(1, [1, 2, 1])).toMatch(/^1 .*has 127\.0\.7\.1:\d+ twice/);
    expect(await endOf(4, THREE)).toMatch(/^1 .*--self \S+ is not in the list/);
    expect(await endOf(1, THREE, '--config', config)).toMatch(
      /^1 .*line 2: the member sets requirepass itself/,
    );
    expect(await endOf(2, THREE)).toMatch(/^1 .*127\.0\.7\.2:\d+ \(server\): Address already in use/);
    members.environment = { VEDETTE_PASSWORD: '' };
    expect(await endOf(1, THREE, '--bind', '0.0.0.0')).toMatch(/^1 .*needs a password/);
    expect(existsSync(members.folderOf(1))).toBe(false);
  });
});

function isRunning(pid: number): boolean {
  return existsSync(`/proc/${pid}/stat`) && !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'latin1'));
}
