/** What `vedette status` prints in each state of the table of failures (docs/guarantees.md). */
import { expect, test } from 'vitest';
import { joinedSentences } from '../../../../src/base/text/format.js';
import { parseMemberName } from '../../../../src/member/model/member-list.js';
import { PASSWORD, type ServedWorld } from '../../../simulator/serve/served-world.js';
import { firstReports } from '../../../../src/apps/vedette/serve/member-discovery.js';
import { MemberClient } from '../../../../src/apps/vedette/serve/member-client.js';
import { settled, statusAt } from '../../../simulation/verdict/served-experiment.js';
import { printed } from '../../../support/printed-status.js';
import { call, formed, THREE } from '../../../support/served-calls.js';

const UNSYNCED = { ...THREE, directives: ['appendfsync everysec'] };
const WITNESS = { members: ['a', 'b'], witnesses: ['c'] };
const SERVES = 'The group is available, but cannot tolerate another failure.';

const STEPS: Record<string, (world: ServedWorld, host: string) => unknown> = {
  kill: (world, host) => world.kill(host),
  unplug: (world, host) => world.losePower(host),
  wipe: (world, host) => world.loseDisk(host),
  start: (world, host) => world.start(host),
  write: (world, host) => {
    world.advance(3000);
    expect(call(world, host, 'INCR', 'n')).toBe(2);
  },
};

test.each([
  ['write b', THREE, 'healthy', 'can tolerate the loss of any one member'],
  ['kill abc, start bc', THREE, 'at-risk', SERVES],
  ['unplug abc, start bc', THREE, 'at-risk', SERVES],
  ['kill c, write a, unplug a, start a', UNSYNCED, 'at-risk', SERVES],
  ['kill c, write a, unplug ab, start ab', UNSYNCED, 'at-risk', SERVES],
  ['unplug ab, start b', UNSYNCED, 'down', 'the last writes may be only at a.'],
  ['kill c, wipe a, start a', THREE, 'down', '$ vedette group accept-loss b'],
  ['kill a', WITNESS, 'at-risk', 'Only b has the current data.'],
  ['kill c', WITNESS, 'at-risk', SERVES],
  ['kill b, write a, kill a, start b', WITNESS, 'down', 'the last writes may be only at a.'],
])('after "%s" the group %j is %s', async (steps, options, health, sentence) => {
  const world = formed(options);
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  world.advance(1200);
  for (const [step, hosts] of steps.split(', ').map((each) => each.split(' ')))
    for (const host of hosts) STEPS[step](world, host);
  world.advance(6000);
  const status = await statusAt(world, 'b');
  const text = printed(status).replace(/\s+/g, ' ');
  expect(status.health).toBe(health);
  expect(text).toContain(sentence);
  expect(text).not.toMatch(/sentinel|quorum/i);
  expect(status.served![1].wait?.needsVoters ?? false).toBe(health === 'down');
});

test('a machine that has just lost power is down, and one that only this program misses is not', async () => {
  const world = formed({ ...THREE, downAfterMs: 3000 });
  world.advance(1000);
  world.virtualWorld.host(`status-${world.nowMs}`);
  world.virtualWorld.network.partition([`status-${world.nowMs}`], ['a']);
  expect((await statusAt(world, 'b', ['a'])).served![0].state).toBe('unreachable');
  world.losePower('a');
  expect((await statusAt(world, 'b')).causes).toMatchObject([{ severity: 'down', title: 'a is down' }]);
});

test('the server of a member that hangs leads to the other members', async () => {
  const world = formed();
  world.machine('c').process.pause();
  const access = new MemberClient(world.virtualWorld.createProcess('status'), {
    password: PASSWORD,
    timeout: 500,
  });
  const reports = await settled(world, firstReports(access, [parseMemberName('c')], 500));
  expect(reports.map(({ name }) => name).sort()).toEqual(['a:6379', 'b:6379']);
});

test('a sentence that announces a command stands directly before it', () => {
  expect(joinedSentences(['To form the group:', 'Waiting for b.', 'Waiting for b.', ''])).toBe(
    'Waiting for b. To form the group:',
  );
  expect(joinedSentences(['Go on with b:', 'Go on with e:'])).toBe('Go on with b (see below). Go on with e:');
});
