/** What `vedette status` says in the first seconds of a group that waits, and when its own machine has no name server. */
import { expect, test } from 'vitest';
import type { Report } from '../../../src/serve/report.js';
import { assess } from '../../../src/monitoring/model/assess.js';
import { PASSWORD, type ServedWorld } from '../../../src/simulator/serve/served-world.js';
import { readingsAt, statusAt } from '../../simulation/verdict/served-experiment.js';
import { call, connect, formed, LIMIT_MS, THREE, untilReady } from '../../support/served-calls.js';

const WITH_WITNESS = { members: ['a', 'b'], witnesses: ['c'] };

/** The causes while the members have not noted anything yet. */
async function earlyCauses(world: ServedWorld, host: string): Promise<string> {
  const withoutNotes = (report: Report): Report => ({ ...report, notes: [], typedNotes: [] });
  return JSON.stringify(assess(await readingsAt(world, host, [], withoutNotes), ['vedette-cli']).causes);
}

/** a and b lose power, and b returns. */
function afterTwoPowerFailures(): ServedWorld {
  const world = formed();
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  for (const host of 'ab') world.losePower(host);
  world.start('b', THREE);
  world.advance(10_000);
  return world;
}

test('the servers say for whom they wait before their members do', async () => {
  const causes = await earlyCauses(afterTwoPowerFailures(), 'c');
  expect(causes).toContain('The group waits, because the last writes may be only at a.');
  expect(causes).not.toContain('replace it');
});

test('no server still names a reason when the missing member is back', () => {
  const world = afterTwoPowerFailures();
  const reasonsAt = (host: string): string[] => {
    const ask = connect(world, host, 16_379);
    ask('AUTH', PASSWORD);
    return String(ask('INFO', 'replication')).match(/durable_(refusal|awaited_copies):.+/g) ?? [];
  };
  expect(reasonsAt('c')).toContain('durable_awaited_copies:a:16379');
  world.start('a', THREE);
  untilReady(world, THREE.members);
  expect(THREE.members.flatMap(reasonsAt)).toEqual([]);
});

test('the advice to start the missing member empty names its price', async () => {
  const { causes } = await statusAt(afterTwoPowerFailures(), 'c');
  expect(JSON.stringify(causes)).toMatch(/start it with an empty folder.*That gives those writes up/);
});

test('the master says that only its copy counts before its member does', async () => {
  const world = formed(WITH_WITNESS);
  world.kill('a');
  expect(world.until(() => world.masters.includes('b'), LIMIT_MS)).toBe(true);
  world.advance(5000);
  expect(await earlyCauses(world, 'b')).toContain('Only the copy of b counts.');
});

test('no firewall is blamed for the server of an empty member that waits', async () => {
  const world = formed(WITH_WITNESS);
  world.kill('b');
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  world.loseDisk('a');
  for (const host of 'ab') world.start(host, WITH_WITNESS);
  world.advance(15_000);
  const { causes } = await statusAt(world, 'b');
  expect(causes.map(({ title }) => title)).toEqual(['Too many copies of the data are lost']);
});

test('a silent name server is named, and no restart is advised', async () => {
  const world = formed();
  world.virtualWorld.network.names.addFault({ names: null, delayMs: 60_000, fails: true });
  const causes = JSON.stringify((await statusAt(world, 'a')).causes);
  expect(causes).toContain('the name server does not answer this machine');
  expect(causes).not.toContain('Restart');
});
