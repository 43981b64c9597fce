/** The comparison of a run with guards and one without, on made-up outcomes. */
import { describe, expect, it } from 'vitest';
import { compare, MAX_UNREPLICATED_MS, WINDOW_MS } from '../simulator/routines/comparison.js';
import {
  STRANGER,
  type Removal,
  type RepeatedValue,
  type RoutineOutcome,
  type ServerState,
  type WriteFate,
} from '../simulator/routines/outcome.js';
import type { RoutinePlan, Setup } from '../simulator/routines/plan.js';

const SETUP: Setup = {
  topology: 'sentinel',
  replicas: 1,
  persistence: 'snapshots',
  stock: 'none',
  roles: 'files',
  syncDelaySeconds: 5,
  downAfterMs: [5000],
  keys: 50,
  hasSmallDisks: false,
  prefersAvailability: false,
};

function planWith(setup: Partial<Setup>): RoutinePlan {
  const routines = ['a restart', 'a cold start'].map((name) => ({ name, steps: [] }));
  return { seed: 'made up', setup: { ...SETUP, ...setup }, routines };
}

function server(name: string, fields: Partial<ServerState> = {}): ServerState {
  return {
    name,
    problem: null,
    refusals: [],
    writesLostByMaster: 0,
    missingWrites: 0,
    looksUnrelated: false,
    ...fields,
  };
}

function write(fields: Partial<WriteFate> = {}): WriteFate {
  return {
    key: 'order',
    acknowledgedBy: 'a',
    sinceRestartMs: Infinity,
    place: 'master',
    removal: null,
    ...fields,
  };
}

function outcome(fields: Partial<RoutineOutcome> = {}): RoutineOutcome {
  return {
    master: 'a',
    problem: null,
    servers: [server('a'), server('b')],
    writes: [write()],
    repeatedValues: [],
    ...fields,
  };
}

function withWrite(fields: Partial<WriteFate>): RoutineOutcome {
  return outcome({ writes: [write(fields)] });
}

function withStuckReplica(fields: Partial<ServerState>): RoutineOutcome {
  return outcome({ servers: [server('a'), server('b', { problem: 'has no link to a', ...fields })] });
}

function withoutMaster(fields: Partial<ServerState>): RoutineOutcome {
  const servers = [server('b', { problem: 'has no link to a', ...fields })];
  return outcome({ master: null, servers, writes: [write({ place: 'server' })] });
}

function withUnnamedMaster(fields: Partial<ServerState>): RoutineOutcome {
  return outcome({ master: 'b', problem: 'voter-1 names a', servers: [server('b', fields)] });
}

function resync(fields: Partial<Removal & { cause: 'resync' }> = {}): Removal {
  return {
    cause: 'resync',
    server: 'b',
    isStock: false,
    wasLostByMaster: false,
    wasPreventable: false,
    ...fields,
  };
}

function deletion(file: string, fields: Partial<Removal & { cause: 'deletion' }> = {}): Removal {
  return { cause: 'deletion', server: 'b', file, wasLostByMaster: false, hasNewerFile: true, ...fields };
}

function rulesOf(guarded: RoutineOutcome[], redis: RoutineOutcome[], setup: Partial<Setup> = {}): string[] {
  return compare(planWith(setup), guarded, redis).map(({ rule }) => rule);
}

type Case = [title: string, guarded: RoutineOutcome, setup?: Partial<Setup>];

it('equal healthy outcomes break no promise', () => {
  expect(rulesOf([outcome(), outcome()], [outcome(), outcome()])).toEqual([]);
});

describe('availability', () => {
  const cannotSave = { refusals: ['resync_blocked:cannot-save'], writesLostByMaster: 1 };
  const stale = { refusals: ['history:stale'], missingWrites: 1 };

  it.each<Case>([
    ['a replica without a link', withStuckReplica({})],
    ['a sentinel that names another server', outcome({ problem: 'voter-1 names b' })],
    [
      'a refusal that outlasts the window',
      withStuckReplica({ refusals: ['empty_master:refused'], writesLostByMaster: 1 }),
    ],
    [
      'waiting for room for the tail of a failover',
      withStuckReplica({ ...cannotSave, writesLostByMaster: 0 }),
      { hasSmallDisks: true },
    ],
    ['waiting for room on a large disk', withStuckReplica(cannotSave)],
    ['leaving a server of the group alone', withStuckReplica({ refusals: ['history:unknown'] })],
    ['calling a replica stale that lacks nothing', withoutMaster({ ...stale, missingWrites: 0 })],
    ['not promoting a replica without saying why', withoutMaster({ missingWrites: 1 })],
    ['not naming a master without saying why', withUnnamedMaster({ missingWrites: 1 })],
    [
      'not promoting a stale replica in a cluster that prefers availability',
      withoutMaster(stale),
      { prefersAvailability: true },
    ],
  ])('%s is a breach, but only where Redis recovers', (_title, guarded, setup) => {
    expect(rulesOf([guarded], [outcome()], setup)).toEqual(['availability']);
    expect(rulesOf([guarded], [withStuckReplica({})], setup)).toEqual([]);
  });

  it.each<Case>([
    [
      'waiting for room for data that the master has lost',
      withStuckReplica(cannotSave),
      { hasSmallDisks: true },
    ],
    [
      'leaving a server with lost data alone',
      withStuckReplica({ refusals: ['history:ahead'], writesLostByMaster: 1 }),
    ],
    [
      'leaving a server with unrelated keys alone',
      withStuckReplica({ refusals: ['history:unknown'], looksUnrelated: true }),
    ],
    ['not promoting a stale replica', withoutMaster(stale)],
    ['not naming a stale server that has started as a master', withUnnamedMaster(stale)],
  ])('%s is allowed', (_title, guarded, setup) => {
    expect(rulesOf([guarded], [outcome()], setup)).toEqual([]);
  });

  it('the message names the routine, the server and its refusal', () => {
    const [{ text }] = compare(
      planWith({}),
      [withStuckReplica({ refusals: ['history:unknown'] })],
      [outcome()],
    );
    expect(text).toMatch(/^After a restart, .* b has no link to a \(history:unknown\)\.$/);
  });
});

describe('writes that Redis keeps', () => {
  const filed = { place: 'file', removal: resync() } as const;
  const crashed = (unreplicatedMs: number): RoutineOutcome =>
    withWrite({ place: 'nowhere', removal: { cause: 'fault', server: 'a', unreplicatedMs } });

  it.each<Case>([
    ['an old write in a file', withWrite(filed)],
    [
      'a write in a file that was acknowledged after the window',
      withWrite({ ...filed, sinceRestartMs: WINDOW_MS + 1000 }),
    ],
    ['a write that only another server has', withWrite({ place: 'server' })],
    ['a write that a crash took after a long refusal', crashed(MAX_UNREPLICATED_MS + 1)],
  ])('%s is a breach, but only where Redis keeps it', (_title, guarded) => {
    expect(rulesOf([guarded], [outcome()])).toEqual(['kept-by-redis']);
    expect(rulesOf([guarded], [withWrite({ place: 'nowhere' })])).toEqual([]);
    expect(rulesOf([guarded], [outcome({ writes: [] })])).toEqual([]);
  });

  it.each<Case>([
    ['a write of the window', withWrite({ ...filed, sinceRestartMs: WINDOW_MS })],
    ['a write that went to another server than with Redis', withWrite({ ...filed, acknowledgedBy: 'b' })],
    ['a write that a crash took before it was replicated', crashed(MAX_UNREPLICATED_MS)],
  ])('%s may leave the group', (_title, guarded) => {
    expect(rulesOf([guarded], [outcome()])).toEqual([]);
  });

  it('a write that the same master has lost in a power failure of one run only may leave the group', () => {
    const lost = withWrite({ place: 'file', removal: resync({ wasLostByMaster: true }) });
    const steps = [{ kind: 'stop', target: 'master', how: 'power-loss', atMs: 0 }] as const;
    const plan = { ...planWith({}), routines: [{ name: 'a power failure', steps }] };
    expect(compare(plan, [lost], [outcome()])).toEqual([]);
    expect(compare(plan, [lost], [outcome({ master: 'b' })])).toMatchObject([{ rule: 'kept-by-redis' }]);
    expect(rulesOf([lost], [outcome()])).toEqual(['kept-by-redis']);
  });

  it('a write of the window is protected in the next routine if it has stayed', () => {
    const early = { sinceRestartMs: 1000 };
    const [kept, lost] = [withWrite(early), withWrite({ ...early, ...filed })];
    expect(rulesOf([kept, lost], [outcome(), outcome()])).toEqual(['kept-by-redis']);
    expect(rulesOf([lost, lost], [outcome(), outcome()])).toEqual([]);
  });

  it('runs with different masters are not compared in the next routine, but destruction still counts', () => {
    const redis = [outcome({ master: 'b' }), outcome()];
    expect(rulesOf([outcome(), withWrite(filed)], redis)).toEqual([]);
    expect(rulesOf([outcome(), withWrite({ ...filed, place: 'nowhere' })], redis)).toEqual([
      'destroyed-write',
    ]);
  });
});

describe('destroyed writes', () => {
  type RemovalCase = [title: string, removal: Removal | null, setup?: Partial<Setup>];
  const rulesFor = (removal: Removal | null, setup?: Partial<Setup>): string[] =>
    rulesOf([withWrite({ place: 'nowhere', removal })], [withWrite({ place: 'nowhere' })], setup);

  it.each<RemovalCase>([
    ['no known event', null],
    ['the resynchronization of a tail', resync()],
    ['a resynchronization without persistence', resync({ wasLostByMaster: true }), { persistence: 'none' }],
    [
      'a resynchronization of lost data on a small disk',
      resync({ wasLostByMaster: true }),
      { hasSmallDisks: true },
    ],
    [
      'a stock server that the sentinels could have protected',
      resync({ isStock: true, wasPreventable: true }),
    ],
    ['a cache that could have been promoted', resync({ wasPreventable: true }), { persistence: 'cache' }],
    ['an unrelated server beside caches', resync({ server: STRANGER }), { persistence: 'cache' }],
    ['the deletion of a lost dataset', deletion('lost-data-1.rdb')],
    [
      'the deletion of lost data under another name',
      deletion('replaced-data-1.rdb', { wasLostByMaster: true }),
    ],
    ['the deletion of the newest file', deletion('rewound-data-1.rdb', { hasNewerFile: false })],
  ])('a loss through %s is a breach, although Redis loses the write too', (_title, removal, setup) => {
    expect(rulesFor(removal, setup)).toEqual(['destroyed-write']);
  });

  it.each<RemovalCase>([
    ['a crash', { cause: 'fault', server: 'a', unreplicatedMs: 0 }],
    ['a stock server', resync({ isStock: true, wasLostByMaster: true })],
    ['a diskless server', resync({ wasLostByMaster: true }), { persistence: 'diskless' }],
    ['a cache', resync({ wasLostByMaster: true }), { persistence: 'cache' }],
    ['the resynchronization of a tail on a small disk', resync(), { hasSmallDisks: true }],
    ['the retention limit of tails', deletion('rewound-writes-1.aof')],
  ])('a loss through %s is allowed', (_title, removal, setup) => {
    expect(rulesFor(removal, setup)).toEqual([]);
  });
});

describe('repeated counter values', () => {
  it.each<[string, Partial<RepeatedValue>, string[]]>([
    ['within the window is a breach', {}, ['repeated-counter']],
    [
      'after the window is a breach if the replica could have been promoted',
      { sinceRestartMs: WINDOW_MS, wasReplaceable: true },
      ['repeated-counter'],
    ],
    ['after the window is otherwise allowed', { sinceRestartMs: WINDOW_MS }, []],
    ['is allowed to a master without a reason to wait', { hadReasonToWait: false, wasReplaceable: true }, []],
  ])('a repetition %s', (_title, fields, rules) => {
    const repeated = {
      value: 1,
      server: 'a',
      replica: 'b',
      sinceRestartMs: 500,
      hadReasonToWait: true,
      wasReplaceable: false,
    };
    expect(rulesOf([outcome({ repeatedValues: [{ ...repeated, ...fields }] })], [outcome()])).toEqual(rules);
  });
});
