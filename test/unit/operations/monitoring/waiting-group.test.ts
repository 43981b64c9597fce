/** What `vedette status` says in the first seconds of a group that waits, and when its own machine has no name server. */
import { expect, test } from 'vitest';
import { assess } from '../../../../src/operations/monitoring/model/assess-topology.js';
import type { Report } from '../../../../src/member/model/status-report.js';
import { PASSWORD, type ServedWorld } from '../../../simulator/serve/served-world.js';
import { readingsAt, statusAt } from '../../../simulation/verdict/served-experiment.js';
import { call, connect, formed, LIMIT_MS, THREE, untilReady } from '../../../support/served-calls.js';

const WITH_WITNESS = { members: ['a', 'b'], witnesses: ['c'] };

/** The causes while the members have not noted anything yet. */
async function earlyCauses(world: ServedWorld, host: string): Promise<string> {
  const withoutNotes = (report: Report): Report => ({ ...report, typedNotes: [] });
  return JSON.stringify(assess(await readingsAt(world, host, [], withoutNotes), ['vedette-cli']).causes);
}

/** a and b lose power, and b returns. */
function afterTwoPowerFailures(): ServedWorld {
  const world = formed();
  call(world, 'a', 'CONFIG', 'SET', 'appendfsync', 'everysec');
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  for (const host of 'ab') world.losePower(host);
  world.start('b', THREE);
  world.advance(10_000);
  return world;
}

test('the status repeats for whom the servers wait', async () => {
  const status = await statusAt(afterTwoPowerFailures(), 'c');
  const wait = { reason: 'copies', voters: [{ name: 'a', state: 'silent' }], needsVoters: true };
  expect(status.served!.map((member) => member.wait)).toEqual([null, wait, wait]);
  const causes = JSON.stringify(status.causes);
  expect(causes).toContain('The group waits, because the last writes may be only at a.');
  expect(causes).not.toContain('replace it');
});

test('no server still names a reason when the missing member is back', () => {
  const world = afterTwoPowerFailures();
  const reasonsAt = (host: string): string[] => {
    const ask = connect(world, host, 16_379);
    ask('AUTH', PASSWORD);
    return (
      String(ask('INFO', 'replication')).match(/durable_(refusal|awaited_copies|wait|wait_voters):.+/g) ?? []
    );
  };
  expect(reasonsAt('c')).toContain('durable_awaited_copies:a:16379');
  world.start('a', THREE);
  untilReady(world, THREE.members);
  expect(THREE.members.flatMap(reasonsAt)).toEqual([]);
});

test('the advice to start the missing member empty names its price', async () => {
  const { causes } = await statusAt(afterTwoPowerFailures(), 'c');
  expect(JSON.stringify(causes)).toMatch(
    /start it with an empty data directory.*The last writes may be lost/,
  );
});

test('a group whose replicas have the priority 0 names that, and no lost writes', async () => {
  const world = formed();
  const setPriority = (host: string, priority: string): void => {
    const ask = connect(world, host, 16_379);
    ask('AUTH', PASSWORD);
    expect(ask('CONFIG', 'SET', 'replica-priority', priority)).toBe('OK');
  };
  for (const host of 'bc') setPriority(host, '0');
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  world.kill('a');
  world.advance(8000);
  const causes = JSON.stringify((await statusAt(world, 'b')).causes);
  expect(causes).toContain('b (priority 0), c (priority 0)');
  expect(causes).toContain('`replica-priority` is 0 at b, c');
  expect(causes).not.toMatch(/may lack|empty (folder|data directory)/);
  setPriority('c', '100');
  expect(call(world, 'b', 'INCR', 'n')).toBe(2);
});

test.each([
  ['durable-group.json', 'A member cannot use its data directory', 'resumes automatically'],
  ['.incr.aof', 'A member cannot read its files', "Give the member's system user read"],
])('a %s that may not be opened is named as a cause of the outage', async (path, title, step) => {
  const world = formed();
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  world.kill('c');
  world.advance(2500);
  world.kill('a');
  const allow = world.virtualWorld.host('a').disk.faults.add({ operation: 'open', code: 'EACCES', path });
  world.start('a');
  world.advance(8000);
  const { causes } = await statusAt(world, 'b');
  expect(causes).toContainEqual(
    expect.objectContaining({ title, severity: 'down', reason: expect.stringContaining(step) }),
  );
  allow();
  expect(call(world, 'b', 'INCR', 'n')).toBe(2);
});

test('members that only their own list names are to be stopped', async () => {
  const world = formed();
  for (const host of 'de') world.start(host, { members: [...'abcde'] });
  world.advance(8000);
  const causes = JSON.stringify((await statusAt(world, 'd')).causes);
  expect(causes).toContain('If that is a mistake, stop d and e.');
});

test('the master says that only its copy counts before its member does', async () => {
  const world = formed(WITH_WITNESS);
  world.kill('a');
  world.until(() => world.masters.includes('b'), LIMIT_MS);
  world.advance(5000);
  expect(await earlyCauses(world, 'b')).toContain('Only b has the current data.');
});

test('the only copy serves although the other copy does not reach its server, and the stale one is not ready', async () => {
  const world = formed({ ...WITH_WITNESS, downAfterMs: 3000 });
  world.virtualWorld.network.partition(['a/server'], ['b']);
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  world.advance(1000);
  expect([world.isReady('a'), world.isReady('b')]).toEqual([true, false]);
  world.advance(15_000);
  const { health, causes, served } = await statusAt(world, 'c');
  expect(health).toBe('at-risk');
  expect(served![0]).toMatchObject({ role: 'master', state: 'up' });
  expect(JSON.stringify(causes)).toContain('Only a has the current data');
});

test('no step gives up writes if the remaining servers only fail to reach each other', async () => {
  const world = formed();
  world.virtualWorld.network.reject(['b/server', 'c/server'], ['b/server', 'c/server']);
  world.kill('a');
  world.advance(10_000);
  const causes = JSON.stringify((await statusAt(world, 'b')).causes);
  expect(causes).toContain('b gets no vote from c');
  expect(causes).not.toMatch(/empty (folder|data directory)|accept-loss/);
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
  const status = await statusAt(world, 'a');
  expect(status.outlook).toContain('cannot check whether clients are served');
  const causes = JSON.stringify(status.causes);
  expect(causes).toContain('the name server does not answer this machine');
  expect(causes).not.toContain('Restart');
});

test('the status names a step when the group waits for a voter that no member lists any more', async () => {
  const world = formed();
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  world.kill('a');
  for (const host of 'bc') world.loseDisk(host);
  for (const host of 'abd') world.start(host, { members: ['a', 'b', 'd'] });
  world.advance(15_000);
  expect(JSON.stringify((await statusAt(world, 'a')).causes)).toMatch(/Start c too.*accept-loss a/);
});
