/** The history, the backup and a total outage of members of `vedette serve`, as the operator's commands show them. */
import { expect, onTestFinished, test } from 'vitest';
import { accessToMembers } from '../../../../../src/apps/vedette/target-flags.js';
import { parseMemberName } from '../../../../../src/member/model/member-list.js';
import type { BackupReport } from '../../../../../src/member/model/status-report.js';
import { Monitor } from '../../../../../src/operations/monitoring/live/monitor.js';
import { assess } from '../../../../../src/operations/monitoring/model/assess-topology.js';
import { readingsAt, settled, statusAt } from '../../../../simulation/verdict/served-experiment.js';
import { advanceWithPromises, CommandLine } from '../../../../simulator/commands/command-line.js';
import { MEMBERS_PATH, PASSWORD, type ServedWorld } from '../../../../simulator/serve/served-world.js';
import { printed } from '../../../../support/printed-status.js';
import { formed, THREE } from '../../../../support/served-calls.js';

async function outputOf(world: ServedWorld, ...args: string[]): Promise<string> {
  const shell = await CommandLine.open(world.virtualWorld, { VEDETTE_PASSWORD: PASSWORD });
  const command = shell.start(args);
  await settled(world, command.ended);
  return command.output.replace(/\s+/g, ' ');
}

test('the timeline of a failover is in causal order, and calls members by their names', async () => {
  const world = formed();
  world.advance(3000);
  world.kill('a');
  world.advance(3000);
  const [winner] = world.masters;
  const voter = winner === 'b' ? 'c' : 'b';
  const history = await outputOf(world, 'history', 'b');
  expect(history).toMatch(new RegExp(`mymaster: a was replaced by ${winner} in \\d+ ms \\(epoch 2\\)`));
  expect(history).toMatch(
    new RegExp(
      `starts an election.* ${voter}[^+]*: votes for ${winner} in epoch 2.*wins epoch 2.*: ${winner} is a master.*announces`,
    ),
  );
  expect(history.indexOf('votes for')).toBeGreaterThan(history.indexOf('starts an election'));
  expect(history).not.toMatch(/:\d?6379/);
});

test('the status names each member that it has tried', async () => {
  const world = formed();
  for (const host of THREE.members) world.kill(host);
  expect(await outputOf(world, 'status', 'a,b,c')).toMatch(/^DOWN .* a:6379 .* b:6379 .* c:6379 /);
});

test('a monitor does not believe the last reports of members that have all died, and finds them again', async () => {
  const world = formed();
  const process = world.virtualWorld.createProcess('watch');
  const flags = { password: PASSWORD, timeout: 1500 };
  const { machine, target, cli } = await settled(
    world,
    accessToMembers(process, flags, [parseMemberName('a')], 'fail'),
  );
  const monitor = new Monitor(machine, target, cli);
  onTestFinished(() => monitor.stop());
  await settled(world, monitor.start());
  for (const host of THREE.members) world.kill(host);
  await advanceWithPromises(world.virtualWorld, 6000);
  expect(printed(monitor.status)).toMatch(/^DOWN: a, b and c are down/);
  for (const host of 'bc') world.start(host, THREE);
  await advanceWithPromises(world.virtualWorld, 12_000);
  expect(monitor.status.served!.map(({ state }) => state)).toEqual(['down', 'up', 'up']);
});

test('a group is at risk if its members do not share their backup directory', async () => {
  const world = formed();
  const newestMs = world.virtualWorld.createProcess('clock').clock.nowMs();
  const unsharedWith = [parseMemberName('c')];
  const backup = {
    place: '/backup',
    runsSinceMs: 0,
    isStandby: false,
    newestMs,
    problem: null,
    unsharedWith,
  };
  const readings = await readingsAt(world, 'a', [], (report) => ({ ...report, backup }));
  expect(printed(assess(readings, ['vedette-cli']))).toMatch(
    /^AT RISK: The members do not share their backup/,
  );
});

test('the status names the dead members of a leaving shard, which no list has any more', async () => {
  const twelve = [...'abcdefghijkl'];
  const world = formed({ members: twelve, isCluster: true, hasMembersFile: true });
  for (const host of twelve) world.virtualWorld.host(host).disk.put(MEMBERS_PATH, twelve.slice(0, 9).join());
  world.advance(3000);
  for (const host of 'kl') world.kill(host);
  world.advance(15_000);
  expect(await outputOf(world, 'status', 'a')).toMatch(/^DOWN: k and l are down/);
});

test.each<[string, number | null, string | null, string]>([
  ['is current', 1000, null, 'HEALTHY: '],
  ['has just started', null, null, 'AT RISK: The backup has no restore point yet.'],
  ['meets a failover', 4000, 'No master answers.', 'HEALTHY: '],
  ['has been failing for 20 seconds', 20_000, 'Permission denied', 'AT RISK: The backup has stopped.'],
  ['takes a snapshot', 90_000, null, 'HEALTHY with a warning: The backup lacks the latest writes.'],
  ['has been silent for an hour', 3_600_000, null, 'AT RISK: The backup lacks the latest writes.'],
  [
    'is refused by its location',
    null,
    'The location belongs to another group.',
    'AT RISK: The backup has stopped.',
  ],
])('the first line for a backup that %s', async (_name, ageMs, problem, start) => {
  const world = formed();
  const nowMs = world.virtualWorld.createProcess('clock').clock.nowMs();
  const newestMs = ageMs === null ? null : nowMs - ageMs;
  const backup: BackupReport = { place: '/backup', runsSinceMs: 0, isStandby: false, newestMs, problem };
  const readings = await readingsAt(world, 'a', [], (report) => ({ ...report, backup }));
  expect(printed(assess(readings, ['vedette-cli'])).slice(0, start.length)).toBe(start);
});

test('the others remember the only member with --backup while it is down, also after their own restart', async () => {
  const world = formed();
  const newestMs = world.virtualWorld.createProcess('clock').clock.nowMs();
  const { member } = world.machine('c');
  member!.backup = { place: '/backup', runsSinceMs: 0, isStandby: false, newestMs, problem: null };
  member!.schedule.onEvent();
  world.advance(2000);
  world.kill('c');
  world.advance(3000);
  world.kill('b');
  world.start('b', THREE);
  world.advance(8000);
  const status = await statusAt(world, 'b', ['a']);
  expect(status.backup).toMatchObject({ newestMs, problem: expect.stringContaining('Start c') });
  expect(status.findings).toContainEqual(
    expect.objectContaining({ code: 'old-backup', severity: 'at-risk' }),
  );
  world.start('c', THREE);
  world.advance(5000);
  expect(await statusAt(world, 'b')).toMatchObject({ health: 'healthy', backup: undefined });
});
