/** Explicit plans for `vedette serve`. node-1 is the first master. A member whose fault has no end never returns. */
import { PERMANENT, type Fault, type FaultDetail } from '../faults/fault.js';
import type { PlannedMembers, ServedPlan } from '../plan/plan.js';
import { at } from './scenarios.js';

const [M, A, B] = ['node-1', 'node-2', 'node-3'];
/** The time of the first fault, and a time at which the group has gone on without the member that it hit. */
const FIRST_MS = 1000;
const LATER_MS = 5000;
const RESTART_MS = 100;

export function servedScenario(
  seed: string,
  faults: readonly Fault[],
  members: Partial<PlannedMembers> = {},
): ServedPlan {
  const topology: PlannedMembers = {
    shape: 'three',
    persistence: 'aof-always',
    downAfterMs: 500,
    startSpreadMs: 0,
    acceptsLoss: true,
    ...members,
  };
  const endsMs = faults.map(({ atMs, forMs }) => atMs + (forMs === PERMANENT ? 0 : forMs));
  return {
    kind: 'serve',
    seed,
    topology,
    durability: { acknowledgements: topology.shape === 'five' ? 2 : 1, exceedsPromise: false },
    workload: { clients: 3, thinkMs: 20, waitShare: 0, mixShare: 0 },
    latency: { minMs: 0.1, maxMs: 2 },
    syncLatency: { minMs: 1, maxMs: 10 },
    keySaveDelayMicroseconds: 0,
    splitsChunks: false,
    clocks: new Map(),
    chaosMs: endsMs.reduce((a, b) => Math.max(a, b), 0) + 100,
    faults,
  };
}

export interface ServedScenario {
  readonly faults: readonly Fault[];
  readonly members?: Partial<PlannedMembers>;
  /** What serve/majority-table.ts requires while the missing members stay down. */
  readonly result: 'serves' | 'waits';
}

const kill = (target: string): FaultDetail => ({ kind: 'kill', target });
const stop = (target: string): FaultDetail => ({ kind: 'shutdown', target, how: 'SIGTERM' });
const reboot = (target: string): FaultDetail => ({ kind: 'reboot', target });
const losePower = (target: string): FaultDetail => ({ kind: 'power-loss', target, torn: false });
const loseDisk = (target: string): FaultDetail => ({ kind: 'replacement', target });
const cutOff = (target: string, ...from: string[]): FaultDetail => ({
  kind: 'partition',
  left: [target],
  right: from,
});
const gone = (detail: FaultDetail, atMs = FIRST_MS): Fault => at(atMs, PERMANENT, detail);
const back = (detail: FaultDetail, atMs = FIRST_MS): Fault => at(atMs, RESTART_MS, detail);
const serves = (...faults: Fault[]): ServedScenario => ({ faults, result: 'serves' });
const waits = (...faults: Fault[]): ServedScenario => ({ faults, result: 'waits' });
const withEverysec = (scenario: ServedScenario): ServedScenario => ({
  ...scenario,
  members: { persistence: 'aof-everysec' },
});
const withWitness = (scenario: ServedScenario): ServedScenario => ({
  ...scenario,
  members: { shape: 'witness' },
});

/** B lags, so only the master and A have the last writes. */
const twoFailTogether = (atMs: number): Fault[] => [
  at(atMs, 400, cutOff(B, M)),
  gone(losePower(M), atMs + 350),
  back(losePower(A), atMs + 350),
];

export const SERVED_SCENARIOS = {
  'the master is killed': serves(gone(kill(M))),
  'the master is cut off': serves(gone(cutOff(M, A, B))),
  'one is dead, the other replica is killed and starts': serves(gone(kill(A)), back(kill(B), LATER_MS)),
  'one is dead, the master is killed and starts': serves(gone(kill(A)), back(kill(M), LATER_MS)),
  'one is dead, the master stops in order and starts': serves(gone(kill(A)), back(stop(M), LATER_MS)),
  'one is dead, both others stop in order and start': serves(
    gone(kill(A)),
    back(stop(M), LATER_MS),
    back(stop(B), LATER_MS),
  ),
  'the master dies while a replica restarts in order': serves(
    at(FIRST_MS, 400, stop(A)),
    gone(kill(M), FIRST_MS + 300),
  ),
  'one is dead, the master dies, the first returns': serves(
    at(FIRST_MS, LATER_MS - FIRST_MS + RESTART_MS, kill(A)),
    gone(kill(M), LATER_MS),
  ),
  'all are killed, all start': serves(back(kill(M)), back(kill(A)), back(kill(B))),
  'all are killed, the master and a replica start': serves(back(kill(M)), back(kill(A)), gone(kill(B))),
  'all are killed, the replicas start': serves(gone(kill(M)), back(kill(A)), back(kill(B))),
  'all stop in order, two start': serves(gone(stop(M)), back(stop(A)), back(stop(B))),
  'all reboot, two start': serves(gone(reboot(M)), back(reboot(A)), back(reboot(B))),
  'all lose power, and the replicas return': serves(
    gone(losePower(M)),
    back(losePower(A)),
    back(losePower(B)),
  ),
  'all lose power, and the master and a replica return': serves(
    back(losePower(M)),
    back(losePower(A)),
    gone(losePower(B)),
  ),
  'with everysec one is away, and the master loses power and returns': withEverysec(
    serves(gone(kill(A)), back(losePower(M), LATER_MS)),
  ),
  'with everysec one is away, and both others lose power and return': withEverysec(
    serves(gone(kill(A)), back(losePower(M), LATER_MS), back(losePower(B), LATER_MS)),
  ),
  'the master dies while names do not resolve': serves(
    gone({ kind: 'look-ups', names: null, delayMs: 1, fails: true }),
    gone(kill(M), FIRST_MS + 500),
  ),
  'two fail together, and one returns from a power failure': {
    faults: twoFailTogether(FIRST_MS),
    result: 'serves',
  },
  'with everysec two fail together, and one returns from a power failure': withEverysec({
    faults: twoFailTogether(FIRST_MS),
    result: 'waits',
  }),
  'the same after that one has stopped in order before': withEverysec({
    faults: [back(stop(A)), ...twoFailTogether(LATER_MS - 1200)],
    result: 'waits',
  }),
  'one is away, and a second has lost its disk': waits(gone(kill(A)), back(loseDisk(B), LATER_MS)),
  'beside a witness the master loses power': withWitness(serves(gone(losePower(M)))),
  'beside a witness the master is cut off with a client': withWitness(
    serves(gone({ kind: 'partition', left: [M, 'client-2'], right: null })),
  ),
  'beside a witness the replica is killed': withWitness(serves(gone(kill(A)))),
  'the witness is killed': withWitness(serves(gone(kill(B)))),
  'beside a witness the two copies are cut off from each other': withWitness(serves(gone(cutOff(M, A)))),
  'beside a witness the only copy that counts stops, and the stale one starts': withWitness(
    waits(at(FIRST_MS, LATER_MS, stop(A)), gone(stop(M), LATER_MS)),
  ),
  'beside a witness the only copy that counts comes back with an older log': withWitness(
    waits(
      gone(kill(A)),
      at(2 * FIRST_MS, LATER_MS, { kind: 'damage', target: M, file: 'log', harm: 'older' }),
    ),
  ),
  'the witness gets its file from before the stale copy left, while the master is away': withWitness(
    waits(
      at(FIRST_MS, LATER_MS, stop(A)),
      at(FIRST_MS / 2, LATER_MS, { kind: 'damage', target: B, file: 'vote', harm: 'older' }),
      gone(kill(M), LATER_MS),
    ),
  ),
  'a former master meets a member whose folder is from before the failover': waits(
    at(FIRST_MS, LATER_MS, kill(M)),
    gone(kill(B), LATER_MS),
    at(FIRST_MS / 2, LATER_MS, { kind: 'damage', target: A, file: 'vote', harm: 'older' }),
    at(FIRST_MS / 2, LATER_MS + 1, { kind: 'damage', target: A, file: 'log', harm: 'older' }),
  ),
  'the replica and the witness lose their disks, and the witness stays away': withWitness(
    waits(back(loseDisk(A)), gone(loseDisk(B))),
  ),
} as const satisfies Record<string, ServedScenario>;

export type ServedScenarioName = keyof typeof SERVED_SCENARIOS;

export function namedScenario(name: ServedScenarioName, seed: string): ServedPlan {
  const { faults, members }: ServedScenario = SERVED_SCENARIOS[name];
  return servedScenario(seed, faults, members);
}

export function witnessChange(seed: string, shape: 'witness' | 'three' = 'witness'): ServedPlan {
  return {
    ...servedScenario(seed, [], { shape }),
    trials: [at(0, 0, { kind: 'procedure', name: 'a failure while the witness changes' })],
  };
}

/** The new member needs several seconds for its full resynchronization, as with a large dataset. */
export function slowReplacementInCluster(seed: string): ServedPlan {
  return {
    ...servedScenario(seed, [], { shape: 'cluster', directives: ['repl-diskless-sync-delay 4'] }),
    trials: [at(0, 0, { kind: 'procedure', name: 'replacement' })],
  };
}
