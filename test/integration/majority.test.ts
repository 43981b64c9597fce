/** Two of three members of `vedette serve` serve, with real processes and files. */
import { cpSync, rmSync } from 'node:fs';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { freeMemberPort } from '../support/ports.js';
import { ServedMembers } from '../support/served-members.ts';

const THREE = [1, 2, 3];
const PATIENTLY = { timeout: 90_000, interval: 100 };

class Group {
  constructor(
    readonly members: ServedMembers,
    private readonly list: readonly number[],
    private readonly flags: readonly string[],
  ) {}

  static async formed(hasWitness = false): Promise<Group> {
    const members = new ServedMembers(await freeMemberPort());
    onTestFinished(() => members.close(), 60_000);
    const group = hasWitness
      ? new Group(members, [1, 2], ['--witness', members.nameOf(3)])
      : new Group(members, THREE, []);
    group.start(...THREE);
    await members.untilReady(...THREE);
    return group;
  }

  start(...numbers: number[]): void {
    for (const number of numbers) this.members.start(number, this.list, ...this.flags);
  }

  async kill(...numbers: number[]): Promise<void> {
    for (const pid of numbers.flatMap((number) => this.members.pidsOf(number))) process.kill(pid, 'SIGKILL');
    await Promise.all(numbers.map((number) => this.members.members.get(number)!.exit));
  }

  /** @param portOffset 10 000 for the member's server */
  async call(number: number, portOffset: number, name: string, ...args: string[]): Promise<unknown> {
    const address = { host: this.members.hostOf(number), port: this.members.port + portOffset };
    const client = new Redis({
      ...address,
      password: 'secret',
      retryStrategy: null,
      enableReadyCheck: false,
    });
    client.on('error', () => undefined);
    return client.call(name, ...args).finally(() => client.disconnect());
  }

  untilInfo(number: number, text: string): Promise<void> {
    return expect.poll(() => this.call(number, 10_000, 'INFO', 'replication'), PATIENTLY).toContain(text);
  }

  async increment(number: number): Promise<unknown> {
    await expect.poll(() => this.call(number, 0, 'SET', 'probe', ''), PATIENTLY).toBe('OK');
    return this.call(number, 0, 'INCR', 'counter');
  }
}

// Other systems have only one loopback address, and no id of a boot.
describe.skipIf(process.platform !== 'linux')('a majority', { timeout: 600_000 }, () => {
  test('serves after kills and stops of any members, while the third stays away', async () => {
    const group = await Group.formed();
    expect(await group.increment(1)).toBe(1);
    await group.kill(...THREE);
    group.start(2, 3);
    expect(await group.increment(2)).toBe(2);
    await group.members.stop(2);
    await group.kill(3);
    group.start(1, 2);
    expect(await group.increment(1)).toBe(3);
  });

  test('finds a master, and names it to the proxy and to Sentinel clients', async () => {
    const group = await Group.formed();
    expect(await group.increment(2)).toBe(1);
    await group.kill(1);
    expect(await group.increment(2)).toBe(2);
    await expect
      .poll(() => group.call(2, 20_000, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster'), PATIENTLY)
      .not.toContain(group.members.hostOf(1));
  });

  test('does not rely on a folder from a backup', async () => {
    const group = await Group.formed();
    const [folder, backup] = [group.members.folderOf(3), `${group.members.directory}/backup`];
    await group.members.stop(3);
    cpSync(folder, backup, { recursive: true, preserveTimestamps: true });
    group.start(3);
    await group.members.untilReady(3);
    await group.kill(2);
    expect(await group.increment(1)).toBe(1);
    await group.kill(1, 3);
    rmSync(folder, { recursive: true });
    cpSync(backup, folder, { recursive: true, preserveTimestamps: true });
    group.start(2, 3);
    await group.untilInfo(2, `may be only at ${group.members.hostOf(1)}`);
    group.start(1);
    expect(await group.increment(2)).toBe(2);
  });

  test('with a witness goes on with one copy, says so, and never lets the stale one lead', async () => {
    const group = await Group.formed(true);
    await group.kill(2);
    expect(await group.increment(1)).toBe(1);
    await expect
      .poll(
        async () =>
          (await group.members.run('status', group.members.nameOf(1))).output.replaceAll(/\s+/g, ' '),
        PATIENTLY,
      )
      .toContain('has the current data');
    await group.members.stop(1);
    group.start(2);
    await group.untilInfo(2, `may be only at ${group.members.hostOf(1)}`);
    group.start(1);
    expect(await group.increment(2)).toBe(2);
  });
});
