/**
 * Judges the outcomes of a plan by the promises of the guards. Pure. The run without guards stands for Redis.
 *
 * - `availability`: where Redis ends with one writable master and synchronized replicas, so do the guards, unless a refusal names
 *   data that would otherwise be lost.
 * - `kept-by-redis`: a write that Redis keeps in the group stays there, unless it was acknowledged within the window.
 * - `destroyed-write`: no server destroys the last copy of an acknowledged write without a file.
 * - `repeated-counter`: a restarted master that knows of its group hands out no value that a replica has.
 */
import {
  isHealthy,
  STRANGER,
  type Removal,
  type RoutineOutcome,
  type ServerState,
  type WriteFate,
} from './outcome.js';
import { writesNoFiles, type Routine, type RoutinePlan, type Setup, type Step } from './plan.js';

export const WINDOW_MS = 10_000;
/** The window begins when the data are loaded, which is a little after the start of the process. */
const LOADING_MS = 250;
/** A replica may refuse its master during the window, and then needs a retry and the delay of a diskless synchronization. */
export const MAX_UNREPLICATED_MS = WINDOW_MS + 10_000;

export type Rule = 'availability' | 'kept-by-redis' | 'destroyed-write' | 'repeated-counter';

export interface Breach {
  readonly rule: Rule;
  /** The index of the routine after which it shows. */
  readonly routine: number;
  readonly text: string;
}

/** The breaches after the first routine that has any. A run has fewer outcomes than routines if its group has not recovered. */
export function compare(
  plan: RoutinePlan,
  guarded: readonly RoutineOutcome[],
  redis: readonly RoutineOutcome[],
): Breach[] {
  const comparable = comparableRoutines(guarded, redis);
  for (const [routine, outcome] of guarded.entries()) {
    const breaches: Breach[] = [];
    const report = (rule: Rule, text: string | null): void => {
      if (text !== null)
        breaches.push({ rule, routine, text: `After ${plan.routines[routine].name}, ${text}.` });
    };
    if (routine < comparable) {
      const earlier = [guarded, redis].flatMap((run) => (routine === 0 ? [] : [run[routine - 1]]));
      report('availability', findUnavailability(plan.setup, outcome));
      report(
        'kept-by-redis',
        findWritesKeptByRedis(plan.setup, plan.routines[routine], outcome, redis[routine], earlier),
      );
    }
    report('destroyed-write', findDestroyedWrites(plan.setup, outcome));
    report('repeated-counter', findRepeatedValue(outcome));
    if (breaches.length > 0) return breaches;
  }
  return [];
}

/** The number of routines that Redis has survived. Steps name servers by role, so both runs must begin a routine with the same master. */
export function comparableRoutines(
  guarded: readonly RoutineOutcome[],
  redis: readonly RoutineOutcome[],
): number {
  let count = 0;
  while (count < Math.min(guarded.length, redis.length) && isHealthy(redis[count])) {
    count++;
    if (guarded[count - 1].master !== redis[count - 1].master) break;
  }
  return count;
}

function findUnavailability(setup: Setup, outcome: RoutineOutcome): string | null {
  const { master, problem, servers } = outcome;
  const prefix = 'Redis has a writable master with synchronized replicas, but with guards';
  if (isRightlyWithoutMaster(setup, outcome)) return null;
  if (master === null) return `${prefix} there is no master: ${servers.map(describeServer).join(', and ')}`;
  if (problem !== null) return `${prefix} ${problem}`;
  const server = servers.find((each) => each.problem !== null && !isRightlyApart(setup, each));
  return server === undefined ? null : `${prefix} ${describeServer(server)}`;
}

/** Any promotion would lose writes, and each candidate is marked for that. One that has lost its role runs as a master that nobody names. */
function isRightlyWithoutMaster(setup: Setup, { master, problem, servers }: RoutineOutcome): boolean {
  const isStale = ({ refusals, missingWrites }: ServerState): boolean =>
    missingWrites > 0 &&
    (refusals.includes('history:stale') || refusals.includes('replica_dataset:unsynchronised'));
  return (master === null || problem !== null) && !setup.prefersAvailability && servers.every(isStale);
}

/** `empty_master:refused` is no excuse, because that refusal must lapse with the window. */
function isRightlyApart(
  setup: Setup,
  { refusals, writesLostByMaster, looksUnrelated }: ServerState,
): boolean {
  const cannotSave =
    (setup.hasSmallDisks && refusals.includes('resync_blocked:cannot-save')) ||
    refusals.includes('history:ahead');
  const isLeftAlone = refusals.includes('history:unknown') || refusals.includes('history:foreign');
  return (cannotSave && writesLostByMaster > 0) || (isLeftAlone && looksUnrelated);
}

/** @param earlier the outcomes of the previous routine in both runs */
function findWritesKeptByRedis(
  setup: Setup,
  { steps }: Routine,
  guarded: RoutineOutcome,
  redis: RoutineOutcome,
  earlier: readonly RoutineOutcome[],
): string | null {
  if (isRightlyWithoutMaster(setup, guarded)) return null;
  const inRedis = byKey(redis);
  const before = earlier.map(byKey);
  // What an unsynced file keeps depends on the time of the last fsync. With the same master in both runs, that alone has decided.
  const dependsOnFsync = guarded.master === redis.master && steps.some(dropsUnsyncedData);
  const lost = guarded.writes.filter(({ key, acknowledgedBy, sinceRestartMs, place, removal }) => {
    const twin = inRedis.get(key);
    if (twin?.place !== 'master' || acknowledgedBy === STRANGER) return false;
    if (place === 'master' || (place === 'server' && guarded.master === null)) return false;
    if (place === 'nowhere' && removal?.cause === 'fault' && removal.unreplicatedMs <= MAX_UNREPLICATED_MS)
      return false;
    if (dependsOnFsync && removal?.cause === 'resync' && removal.wasLostByMaster) return false;
    if (before.some((writes) => writes.has(key)))
      return before.every((writes) => writes.get(key)?.place === 'master');
    // A failover comes a little earlier in one run, so a write may reach the old master in one and the new one in the other.
    return acknowledgedBy === twin.acknowledgedBy && !isWithinWindow(sinceRestartMs);
  });
  if (lost.length === 0) return null;
  const [first] = lost;
  const where = first.place === 'nowhere' ? 'gone' : `only in a ${first.place}`;
  return `${lost.length} writes that Redis keeps have left the group: ${describeWrite(first)} is ${where}, as ${describeRemoval(first.removal)}`;
}

function dropsUnsyncedData(step: Step): boolean {
  return step.kind === 'back-up' || (step.kind === 'stop' && step.how === 'power-loss');
}

function findDestroyedWrites(setup: Setup, { writes }: RoutineOutcome): string | null {
  const destroyed = writes.filter(({ place, removal }) => place === 'nowhere' && !mayDestroy(setup, removal));
  if (destroyed.length === 0) return null;
  const [first] = destroyed;
  return `${destroyed.length} writes are on no server and in no file: ${describeWrite(first)} is gone, as ${describeRemoval(first.removal)}`;
}

function mayDestroy(setup: Setup, removal: Removal | null): boolean {
  switch (removal?.cause) {
    case 'fault':
      return true;
    case 'resync':
      if (removal.isStock || (writesNoFiles(setup) && removal.server !== STRANGER))
        return !removal.wasPreventable;
      return setup.hasSmallDisks && !removal.wasLostByMaster && removal.server !== STRANGER;
    case 'deletion':
      if (removal.file.startsWith('lost-') || removal.wasLostByMaster) return false;
      return removal.hasNewerFile || setup.hasSmallDisks;
    case undefined:
      return false;
  }
}

/** After the window a master serves, and repeats values as Redis does, if nothing could replace it. */
function findRepeatedValue({ repeatedValues }: RoutineOutcome): string | null {
  const repeated = repeatedValues.find(
    ({ hadReasonToWait, sinceRestartMs, wasReplaceable }) =>
      hadReasonToWait && (sinceRestartMs < WINDOW_MS || wasReplaceable),
  );
  if (repeated === undefined) return null;
  const { server, value, replica, sinceRestartMs } = repeated;
  return `${server} has handed out the counter value ${value} again, ${seconds(sinceRestartMs)} after its restart, while its replica ${replica} had it`;
}

function isWithinWindow(sinceRestartMs: number): boolean {
  return sinceRestartMs <= WINDOW_MS + LOADING_MS;
}

function byKey({ writes }: RoutineOutcome): Map<string, WriteFate> {
  return new Map(writes.map((write) => [write.key, write]));
}

export function describeServer({ name, problem, refusals }: ServerState): string {
  return `${name} ${problem ?? 'is in order'}${refusals.length > 0 ? ` (${refusals.join(', ')})` : ''}`;
}

function describeWrite({ key, acknowledgedBy, sinceRestartMs }: WriteFate): string {
  const when = sinceRestartMs === Infinity ? '' : ` ${seconds(sinceRestartMs)} after its restart`;
  return `${key} (acknowledged by ${acknowledgedBy}${when})`;
}

function describeRemoval(removal: Removal | null): string {
  switch (removal?.cause) {
    case 'fault':
      return removal.unreplicatedMs === 0
        ? `${removal.server} ended with it`
        : `${removal.server} ended with it, unreplicated for ${seconds(removal.unreplicatedMs)}`;
    case 'resync':
      return `${removal.isStock ? 'the stock server ' : ''}${removal.server} dropped it for a master that ${removal.wasLostByMaster ? 'had lost it' : 'never had it'}`;
    case 'deletion':
      return `${removal.server} deleted ${removal.file}`;
    case undefined:
      return 'its server stopped being the master';
  }
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
