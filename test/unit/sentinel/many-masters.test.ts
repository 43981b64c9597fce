/** Sentinels that monitor many masters. */
import { expect, it } from 'vitest';
import { CommandLink } from '../../../src/client/command-link.js';
import type { Reply } from '../../../src/client/reply.js';
import { VirtualWorld } from '../../../src/base/platform/virtual/index.js';
import { ProcessedInputClock } from '../../../src/sentinel/processed-input-clock.js';
import { OtherMasters } from '../../simulator/world/other-masters.js';
import { SENTINEL_PORT, SentinelWorld } from '../../support/sentinel-world.js';

const SENTINELS = ['sentinel-1', 'sentinel-2', 'sentinel-3'];

function groupWith(count: number, syncLatency: number) {
  const group = new SentinelWorld({ syncLatency });
  const others = new OtherMasters(group);
  group.startServer('server-1', null);
  others.start(count, 'nothing');
  for (const name of SENTINELS)
    group.startSentinel(name, { lines: others.sentinelLines({}), logLevel: 'nothing' });
  group.untilHolds(() => SENTINELS.every((name) => others.findProblem(name, 2) === null));
  group.advance(500);
  return { group, others };
}

/** Sends commands to the first sentinel in one pipeline. */
function pipeline(group: SentinelWorld, commands: readonly (readonly string[])[]): Reply[] {
  const address = { host: group.address('sentinel-1'), port: SENTINEL_PORT };
  const owner = { onConnect: () => undefined, onClose: () => undefined };
  const link = new CommandLink(group.processOf('operator').network, address, {}, owner);
  const replies: Reply[] = [];
  for (const command of commands) link.send(command, (reply) => replies.push(reply));
  group.until(() => replies.length === commands.length);
  return replies;
}

function voteRequest(group: SentinelWorld, number: number, epoch: number, candidate: string): string[] {
  return [
    'SENTINEL',
    'IS-MASTER-DOWN-BY-ADDR',
    group.address(`other-${number}-a`),
    '6379',
    String(epoch),
    candidate,
  ];
}

it('masters that die together need one attempt each, and share epochs and writes', () => {
  const { group, others } = groupWith(10, 60);
  others.killAll();
  const countOf = (kind: string): number =>
    group.failoverEvents.filter((event) => event.kind === kind).length;
  group.advance(1600);
  expect([countOf('attempt-started'), countOf('switched')]).toEqual([10, 30]);
  expect(group.sentinel('sentinel-1').ledger.currentEpoch).toBe(1n);
});

it('with many masters hellos through servers are rare, and all sentinels still learn of each failover at once', () => {
  const { group, others } = groupWith(100, 2);
  const master = group.sentinel('sentinel-1').masters.get('other-1');
  const hellosMs = new Set<number | null | undefined>();
  for (let second = 0; second < 8; second++) {
    group.advance(1000);
    hellosMs.add(master?.lastHelloMs);
  }
  const [firstMs, secondMs] = hellosMs;
  expect(Number(secondMs) - Number(firstMs)).toBeGreaterThan(4000);
  others.killAll();
  group.advance(1500);
  const countOf = (kind: string): number =>
    group.failoverEvents.filter((event) => event.kind === kind).length;
  expect([countOf('attempt-started'), countOf('switched')]).toEqual([100, 300]);
});

it('only another Vedette sentinel gets a vote in an epoch that a vote about another master has passed', () => {
  const { group } = groupWith(3, 2);
  const [peer, rival] = ['sentinel-2', 'sentinel-3'].map((name) => group.sentinel(name).myId);
  const replies = pipeline(group, [
    voteRequest(group, 1, 9, peer),
    ['PING'],
    voteRequest(group, 2, 5, 'stock'),
    voteRequest(group, 3, 5, peer),
    voteRequest(group, 3, 5, 'stock'),
    voteRequest(group, 3, 4, peer),
    // The first candidate is at work.
    voteRequest(group, 1, 10, rival),
    voteRequest(group, 1, 11, 'stock'),
    ['PING'],
  ]);
  const [atFive, atNine] = [5, 9].map((epoch) => [0, peer, epoch]);
  expect(replies).toEqual([
    atNine,
    'PONG',
    [0, '*', 0],
    atFive,
    atFive,
    atFive,
    atNine,
    [0, 'stock', 11],
    'PONG',
  ]);
});

it('no vote of a pipeline is named if their write fails', () => {
  const { group } = groupWith(2, 2);
  group.virtualWorld.host('sentinel-1').disk.faults.add({ operation: 'sync', code: 'EIO' });
  const replies = pipeline(group, [
    voteRequest(group, 1, 5, 'stock'),
    ['PING'],
    voteRequest(group, 2, 5, 'stock'),
  ]);
  expect(replies).toEqual([[0, '*', 5], 'PONG', [0, '*', 5]]);
});

it('a sentinel is still watched when the master that its link was opened for is removed', () => {
  const { group } = groupWith(2, 2);
  for (const name of ['mymaster', 'other-1']) group.call('sentinel-1', 'SENTINEL', 'REMOVE', name);
  group.pause('sentinel-2');
  group.advance(1200);
  const flags = group.maps('sentinel-1', 'SENTINELS', 'other-2').map((peer) => peer.flags);
  expect(flags.sort()).toEqual(['s_down,sentinel', 'sentinel']);
});

it('the clock for silence stays behind while a turn of the event loop has not read its input', () => {
  const world = new VirtualWorld();
  const process = world.createProcess('sentinel');
  const clock = new ProcessedInputClock(process, 200);
  const startMs = process.clock.monotonicMs();
  clock.tick();
  world.advance(3000);
  clock.tick();
  expect([startMs + 150, startMs + 3000].map((nowMs) => clock.limit(nowMs) - startMs)).toEqual([150, 200]);
  world.advance(0);
  expect(clock.limit(startMs + 3000) - startMs).toBe(3000);
});

it('overdue work does not run without a pause while that clock is behind', () => {
  const world = new VirtualWorld();
  const process = world.createProcess('sentinel');
  const clock = new ProcessedInputClock(process, 200);
  clock.tick();
  world.advance(3000);
  clock.tick();
  const nowMs = process.clock.monotonicMs();
  expect(clock.postpone(nowMs - 100)).toBeGreaterThan(nowMs);
});
