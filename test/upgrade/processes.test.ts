/** An upgrade with real processes, and the commands of the last release at the upgraded group. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { builtRelease } from '../support/builds.ts';
import { masterOf, newMembers, restartEach, THREE } from '../support/counting-client.js';

const PATIENTLY = { timeout: 90_000, interval: 1000 };

// Other systems have only one loopback address.
test.skipIf(process.platform !== 'linux')(
  'real members are upgraded under writes, and the commands of both releases work at each step',
  { timeout: 900_000 },
  async () => {
    const members = await newMembers();
    const [current, released] = [members.program, join(await builtRelease(), 'bin', 'vedette')];
    const outputOf = async (...args: string[]) => (await members.run(...args)).output;
    const verdict = () => outputOf('status', members.nameOf(1));
    members.program = released;
    for (const number of THREE) members.start(number, THREE);
    await members.untilReady(...THREE);

    members.program = current;
    for (const number of THREE) {
      await expect.poll(verdict, PATIENTLY).toMatch(/^HEALTHY/);
      expect(await outputOf('verify', members.nameOf(1))).toMatch(/^CONSISTENT/);
      await restartEach(members, [number], THREE);
    }
    expect(await outputOf('verify', members.nameOf(1))).toMatch(/^CONSISTENT/);

    members.program = released;
    await expect.poll(verdict, PATIENTLY).toMatch(/^HEALTHY/);
    const sentinel = `${members.hostOf(2)}:${members.port + 20_000}`;
    const { number } = await masterOf(members, 1);
    expect(await outputOf('discover', '--sentinel', sentinel)).toContain(members.hostOf(number));
    const place = join(members.directory, 'backup');
    expect(await members.run('backup', members.nameOf(3), '--to', place)).toMatchObject({ status: 0 });
  },
);
