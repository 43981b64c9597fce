/** Routines from public reports about Redis and its operators, in which a guard could do worse than no guard. */
import { drawRoutinePlan } from './draw-routine-plan.js';
import type { Action, Ending, Role, RoutinePlan, Setup, Voter } from './plan.js';

/** Actions, with the seconds to wait between them. */
type Script = readonly (Action | number)[];

const DEFAULT_SETUP: Setup = {
  topology: 'sentinel',
  replicas: 1,
  persistence: 'snapshots',
  stock: 'none',
  roles: 'files',
  syncDelaySeconds: 5,
  downAfterMs: [5000],
  keys: 100,
  hasSmallDisks: false,
  prefersAvailability: false,
};

const SENTINELS: readonly Voter[] = ['voter-1', 'voter-2', 'voter-3'];
const CLIENTS: Action = { kind: 'clients', target: 'discovered' };

function stop(how: Ending, ...targets: (Role | Voter)[]): Action[] {
  return targets.map((target) => ({ kind: 'stop', target, how }));
}

function start(...targets: (Role | Voter)[]): Action[] {
  return targets.map((target) => ({ kind: 'start', target }));
}

function startFromTemplate(template: Role, ...targets: (Role | Voter)[]): Action[] {
  return targets.map((target) => ({ kind: 'start', target, template }));
}

const CRASH: Script = [...stop('kill', 'master'), 0.2, ...start('master')];

function plan(seed: string, name: string, setup: Partial<Setup>, script: Script): RoutinePlan {
  let atMs = 0;
  const steps = script.flatMap((entry) => {
    if (typeof entry !== 'number') return [{ ...entry, atMs }];
    atMs += entry * 1000;
    return [];
  });
  return { seed, setup: { ...DEFAULT_SETUP, ...setup }, routines: [{ name, steps }] };
}

export const NAMED_PLANS: readonly RoutinePlan[] = [
  plan(
    'cache-shard',
    'a shutdown of a shard whose master does not return',
    { topology: 'cluster', persistence: 'none', downAfterMs: [2000], prefersAvailability: true },
    [
      1,
      ...stop('shutdown', 'replica-1', 'master'),
      1,
      { kind: 'start', target: 'replica-1', volume: 'lost' },
    ],
  ),
  plan('crash-loop', 'four crashes of a master without sentinels', { topology: 'replication' }, [
    CLIENTS,
    ...[1, 2, 3, 4].flatMap(() => [20, ...CRASH]),
  ]),
  plan('empty-group', 'a cold start without keys and without the master', { replicas: 2, keys: 0 }, [
    2,
    ...stop('shutdown', ...SENTINELS, 'replica-1', 'replica-2'),
    0.5,
    ...stop('shutdown', 'master'),
    1,
    ...start('replica-1', 'replica-2', 'voter-2', 'voter-3'),
  ]),
  plan(
    'late-replica',
    'a cold start from templates with late replicas',
    { replicas: 2, persistence: 'aof', keys: 1000 },
    [
      2,
      ...stop('shutdown', ...SENTINELS, 'replica-1'),
      0.5,
      { kind: 'write', target: 'master', keys: 400 },
      0.5,
      ...stop('shutdown', 'replica-2', 'master'),
      1,
      ...startFromTemplate('replica-1', 'replica-1', 'voter-1'),
      CLIENTS,
      20,
      ...startFromTemplate('replica-1', 'master', 'voter-2', 'replica-2', 'voter-3'),
    ],
  ),
  plan('late-sentinels', 'a reboot of the master with two late sentinels', { persistence: 'none' }, [
    2,
    ...stop('kill', 'voter-1', 'voter-2'),
    ...CRASH,
    CLIENTS,
    75,
    ...start('voter-1', 'voter-2'),
  ]),
  plan(
    'stock-empty-master',
    'a restart of a stock master without its data',
    { replicas: 2, persistence: 'none', stock: 'all', downAfterMs: [30_000] },
    [30, ...stop('kill', 'master'), 1.5, { kind: 'start', target: 'master', volume: 'lost' }],
  ),
  plan(
    'only-copy',
    'a crash of a master without persistence or sentinels',
    { topology: 'replication', persistence: 'none' },
    [2, ...CRASH],
  ),
  plan(
    'full-volume',
    'a partition of a master with a small volume',
    { hasSmallDisks: true, keys: 50, downAfterMs: [3000] },
    [
      { kind: 'save', target: 'master' },
      { kind: 'save', target: 'replica-1' },
      2,
      { kind: 'isolate', target: 'master' },
      { kind: 'overwrite', target: 'master' },
      10,
      { kind: 'write', target: 'replica-1', keys: 1 },
      1,
      { kind: 'heal' },
    ],
  ),
  ...(['files', 'run-time'] as const).flatMap((roles) =>
    [1, 20].map((delaySeconds) =>
      plan(
        `last-copy-${roles}-${delaySeconds}s`,
        'a cold start with small volumes, in which the master has lost its volume and gets new writes',
        { roles, hasSmallDisks: true, keys: 50, downAfterMs: [30_000] },
        [
          { kind: 'save', target: 'replica-1' },
          1,
          ...stop('kill', ...SENTINELS, 'replica-1', 'master'),
          { kind: 'start', target: 'master', volume: 'lost' },
          0.5,
          { kind: 'write', target: 'master', keys: 5 },
          delaySeconds,
          ...start('replica-1', ...SENTINELS),
        ],
      ),
    ),
  ),
  plan(
    'invoice-numbers',
    'a crash of a master that hands out numbers',
    { replicas: 2, downAfterMs: [30_000] },
    [CLIENTS, 30.3, ...stop('kill', 'master'), 0.2, ...start('master')],
  ),
  plan(
    'second-master',
    'a restart of a replica without its role',
    { replicas: 2, persistence: 'none', roles: 'run-time' },
    [
      2,
      ...stop('kill', 'replica-2'),
      { kind: 'start', target: 'replica-2', volume: 'lost', template: 'replica-2' },
      0.1,
      { kind: 'write', target: 'replica-2', keys: 1 },
    ],
  ),
  plan(
    'second-name',
    'a loss of a master with two names',
    { persistence: 'none', downAfterMs: [2000, 6000] },
    [2, ...stop('kill', 'master')],
  ),
  plan(
    'unrelated-server',
    "a reuse of a stock master's address",
    { persistence: 'aof', stock: 'all', downAfterMs: [2000] },
    [2, ...stop('kill', 'master'), 10, { kind: 'reuse-address', target: 'master' }],
  ),
];

/** The plan with this name, or else the one that is drawn from this seed. */
export function routinePlanOf(seed: string): RoutinePlan {
  return NAMED_PLANS.find((each) => each.seed === seed) ?? drawRoutinePlan(seed);
}
