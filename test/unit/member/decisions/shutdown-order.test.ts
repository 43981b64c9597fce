import { expect, test } from 'vitest';
import { awaitedStartingMember, decideStop } from '../../../../src/member/decisions/shutdown-order.js';
import type { Report } from '../../../../src/member/model/status-report.js';
import type { ServedOptions, ServedWorld } from '../../../simulator/serve/served-world.js';
import { gracefulStop } from '../../../../src/apps/vedette/serve/graceful-stop.js';
import { reportOf } from '../../../support/reports.js';
import { call, formed, LIMIT_MS, THREE } from '../../../support/served-calls.js';

/**
 * The reports at the member `*` of a group with a letter for each member: `r` ready, `u` unready, `a` ready but apart from the master, `l` leaving, `-` silent, and `n`
 * ready with a list of the first three. `t` is unready with a trouble.
 */
function reportsIn(letters: string, own: object = {}): [Report, Report[]] {
  const names = letters.split('').map((_, index) => `m${index}`);
  const reports = letters.split('').map((letter, index) => {
    const fields: Record<string, unknown> = {
      list: { names: letter === 'n' ? names.slice(0, 3) : names, witnesses: [], isCluster: false },
      isReady: !'ut'.includes(letter),
      trouble: letter === 't' ? {} : undefined,
      isLeaving: 'l*'.includes(letter),
      ...(letter === '*' && own),
    };
    return reportOf(
      names[index],
      { isInSync: letter !== 'a' },
      { ...fields, server: { isReady: fields.isReady } },
    );
  });
  const others = reports.filter((_, index) => !'*-'.includes(letters[index]));
  return [reports[letters.indexOf('*')], others];
}

/** The awaited member, or the delay of the stop. */
function turnIn(letters: string, own: object = {}): string | number {
  const turn = decideStop(...reportsIn(letters, own));
  return turn.kind === 'stop' ? turn.afterMs : /m\d+/.exec(turn.reason)![0];
}

test.each([
  ['a whole group spares a member', 'rr*', 1000],
  ['a member waits for an earlier one that is down', '-r*', 'm0'],
  ['a member waits for a later one that the majority needs', '*ru', 'm2'],
  ['a member waits for one that has just lost the master', 'r*a', 'm2'],
  ['five spare a member while a later one is down', 'rr*r-', 10_000],
  ['five do not spare a third member', 'rr*--', 'm3'],
  ['of two that leave, the earlier one goes', 'r*l', 1000],
  ['of two that leave, the later one waits', 'rl*', 'm1'],
  ['members that all leave do not wait', '-l*', 0],
  ['a member that is alone stops', '--*', 15_000],
  ['two members cannot spare one, so waiting is useless', '*r', 0],
  ['a removed member waits for the restart of a kept one', 'r-n*l', 'm1'],
  ['a removed member stays between two restarts', 'rrn*l', 60_000],
])('%s', (_, letters, turn) => {
  expect(turnIn(letters)).toBe(turn);
});

test('a member that is unready or has retired waits for nobody', () => {
  expect(turnIn('-r*', { isReady: false })).toBe(15_000);
  expect(turnIn('-r*', { isReady: false, phase: 'retired' })).toBe(0);
});

test('a member of a cluster waits only for its shard', () => {
  const shards = [{ members: ['m0', 'm1', 'm2'] }, { members: ['m3', 'm4', 'm5'] }];
  const own = {
    list: { names: shards.flatMap(({ members }) => members), witnesses: [], isCluster: true },
    group: { id: '1', layout: { shards } },
  };
  expect([turnIn('-rrrr*', own), turnIn('rrr-r*', own)]).toEqual([1000, 'm3']);
});

test('masters of a cluster hand over one after the other', () => {
  const shards = [0, 3].map((first) => ({ members: [0, 1, 2].map((index) => `m${first + index}`) }));
  const list = { names: shards.flatMap(({ members }) => members), isCluster: true };
  /** The masters m0 and m3 are asked to stop. */
  const turnsWith = (changes: Record<string, Record<string, unknown>>): string[] => {
    const reports = list.names.map((name, index) => {
      const isLeading = index % 3 === 0;
      const { view = { isLeading, node: { slots: isLeading ? 8192 : 0 } }, ...fields } = changes[name] ?? {};
      return reportOf(name, view as object, {
        list,
        group: { id: '1', layout: { shards } },
        isLeaving: isLeading,
        ...fields,
      });
    });
    return [reports[0], reports[3]].map(
      (own) =>
        decideStop(
          own,
          reports.filter((each) => each !== own),
        ).kind,
    );
  };
  expect(turnsWith({})).toEqual(['stop', 'wait']);
  expect(turnsWith({ m3: { phase: 'stopping' } })).toEqual(['wait', 'stop']);
  // A master that waits for its own shard holds no other one up.
  expect(turnsWith({ m1: { server: { isReady: false } } })).toEqual(['wait', 'stop']);
  expect(turnsWith({ m0: { phase: 'stopping', view: { node: { slots: 0 } } } })).toEqual(['stop', 'stop']);
});

test('a member does not rely on the last report of one that has just gone silent', () => {
  const world = formed();
  world.advance(2000);
  const { process, member } = world.machine('b');
  const log = { notice: () => undefined, warning: () => undefined };
  let hasStopped = false;
  const heal = world.virtualWorld.network.partition(['c']);
  gracefulStop(process, member!, log as never, 3_600_000, () => (hasStopped = true))();
  expect(world.holdsWithin(() => hasStopped, 10_000)).toBe(false);
  heal();
  world.until(() => hasStopped, 20_000);
});

test.each([
  ['waits for a starting one that the majority needs', 'ur*', 'm0'],
  ['waits for one that has not found the new master yet', 'ra*', 'm1'],
  ['of five waits while two are starting', 'uu*rr', 'm0'],
  ['of five does not wait while one is starting', 'ur*rr', null],
  ['does not wait for one that is down', '-r*', null],
  ['does not wait for one that needs the operator', 'tr*', null],
  ['does not wait if the majority ends anyway', 'ul*', null],
  ['of two does not wait', 'u*', null],
])('by default a member %s', (_, letters, awaited) => {
  expect(awaitedStartingMember(...reportsIn(letters))).toBe(awaited);
});

/** Returns the function that stands for SIGTERM. */
function signalOf(world: ServedWorld, host: string, stopWaitMs?: number): () => void {
  const { process, member } = world.machine(host);
  const log = { notice: () => undefined, warning: () => undefined };
  return gracefulStop(process, member!, log as never, stopWaitMs, () => world.terminate(host));
}

function isStopping(world: ServedWorld, host: string): boolean {
  return !world.isRunning(host) || world.machine(host).member!.report.phase === 'stopping';
}

test.each<[string, ServedOptions]>([
  ['three', THREE],
  ['two and a witness', { members: ['a', 'b'], witnesses: ['c'] }],
  ['a cluster', { members: 'abcdefghi'.split(''), isCluster: true }],
])('a rolling restart of %s that does not wait for readiness keeps the majority', (_, options) => {
  const world = formed(options);
  const shard = world.machine('a').member!.report.group!.layout?.shards[0];
  const hosts = shard?.members.map((name) => name[0]) ?? THREE.members;
  for (const host of [...hosts, hosts[0]]) {
    signalOf(world, host)();
    world.until(() => isStopping(world, host), 10_000);
    expect(hosts.filter((other) => !world.isReady(other))).toEqual([host]);
    world.until(() => !world.isRunning(host), LIMIT_MS);
    world.start(host);
    world.advance(5);
  }
});

/** The server of c never finishes its start. */
function withSlowStarter(): ServedWorld {
  const world = formed();
  world.kill('c');
  world.onSpawn = (_kind, process) => process.pause();
  world.start('c');
  world.advance(500);
  return world;
}

test('by default a member serves while it waits, and gives up after 25 seconds', () => {
  const world = withSlowStarter();
  signalOf(world, 'b')();
  world.advance(24_000);
  expect(call(world, 'b', 'INCR', 'n')).toBe(1);
  expect(world.holdsWithin(() => isStopping(world, 'b'), 2000)).toBe(true);
});

test.each([
  ['a second signal', 2, undefined],
  ['--stop-wait 0', 1, 0],
])('%s stops a member that is needed', (_, signals, stopWaitMs) => {
  const world = withSlowStarter();
  const signal = signalOf(world, 'b', stopWaitMs);
  for (let sent = 0; sent < signals; sent++) signal();
  expect(world.holdsWithin(() => isStopping(world, 'b'), 100)).toBe(true);
});

test('members that stop together do not wait for a starting one', () => {
  const world = withSlowStarter();
  for (const host of THREE.members) signalOf(world, host)();
  expect(world.holdsWithin(() => THREE.members.every((host) => isStopping(world, host)), 300)).toBe(true);
});

test.each(['abc', 'cba'])('members that stop for good in the order %s do not wait', (order) => {
  const world = formed();
  for (const host of order) {
    signalOf(world, host)();
    expect(world.holdsWithin(() => isStopping(world, host), 100)).toBe(true);
    world.until(() => !world.isRunning(host), LIMIT_MS);
  }
});
