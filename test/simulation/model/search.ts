/** A breadth-first search of all states that a group can reach within bounds. It ends at the first broken promise. */
import { EMPTY, Group, newLeading, type Delivery, type Restart } from './group.js';
import { othersThan, Progress } from './progress.js';
import { Rules, type Policy, type Rule } from './rules.js';
import {
  bit,
  describeRecord,
  draftState,
  forgetFiles,
  idOf,
  keyOf,
  knownRecord,
  knownServer,
  memberAt,
  nameOf,
  namesIn,
  NOBODY,
  placesIn,
  termOf,
  withServer,
  WRITES,
  type Place,
  type Server,
  type State,
} from './state.js';

export type Fault = Restart | 'lost disk' | 'failed candidate' | 'long absence' | 'catch-up';

export interface Bounds {
  /** A is the first master. A spare server is empty, and joins when it has followed a master. */
  readonly servers: readonly ('copy' | 'witness' | 'spare')[];
  /** Under `vedette serve`: each server's name and wish, as `D:ABD`. The first record lists its own voters. */
  readonly declarations?: readonly string[];
  readonly policy: Policy;
  readonly faults: readonly Fault[];
  /**
   * The greatest number of each in one run. A candidate that fails uses an election, and a lost disk a restart. In every state the
   * search also tries one further election, and checks its winner.
   */
  readonly elections: number;
  readonly writes: number;
  readonly restarts: number;
  /** The records after the first one of a term. */
  readonly changes: number;
  /** The steps before the search begins. They count for the bounds. */
  readonly opening?: readonly string[];
}

export interface Outcome {
  readonly stateCount: number;
  /** The shortest run that breaks a promise: one line for each step, and the broken promise. */
  readonly counterexample: { readonly violation: string; readonly trace: string } | null;
}

interface Step {
  readonly text: string;
  /** A bit for each server that takes part. */
  readonly actors: number;
  readonly take: (state: State) => State | null;
}

interface Visit {
  readonly state: State;
  readonly step: Step | null;
  readonly before: Visit | null;
}

/** @param removed the rule that is taken out */
export function search(bounds: Bounds, removed: Rule | null = null, checksProgress = true): Outcome {
  const declarations = (bounds.declarations ?? []).map(([name, , ...names]) => ({
    name,
    wish: { names, version: 0 },
  }));
  const group = new Group(new Rules(bounds.policy, removed, declarations), bounds.policy);
  const progress = new Progress(group);
  const steps = stepsOf(bounds, group, progress);
  let first: Visit = { state: firstState(bounds), step: null, before: null };
  for (const text of bounds.opening ?? []) {
    const step = steps.find((each) => each.text === text);
    const state = step && after(first.state, step);
    if (step === undefined || !state) throw new Error(`"${text}" is not a possible step`);
    first = { state, step, before: first };
  }
  const isSymmetric = bounds.servers[1] === bounds.servers[2] && declarations.length === 0;
  const seen = new Set([keyOf(first.state, isSymmetric)]);
  const queue = [first];
  for (const before of queue) {
    for (const step of steps) {
      let state = after(before.state, step);
      if (state === null || state.changes > bounds.changes) continue;
      if (state.violation === null && state.terms > bounds.elections + 1) continue;
      if (state.restarts === bounds.restarts) state = forgetFiles(state);
      const key = keyOf(state, isSymmetric);
      if (state.violation === null && seen.has(key)) continue;
      seen.add(key);
      const visit = { state, step, before };
      const violation = state.violation ?? (checksProgress ? progress.violationIn(state) : null);
      if (violation !== null)
        return { stateCount: seen.size, counterexample: { violation, trace: traceOf(visit, violation) } };
      queue.push(visit);
    }
  }
  return { stateCount: seen.size, counterexample: null };
}

function after(state: State, { take, actors }: Step): State | null {
  const next = take(state);
  return next !== null && next.longAway !== NOBODY && actors & bit(next.longAway)
    ? withLongAway(next, NOBODY)
    : next;
}

function withLongAway(state: State, place: Place): State {
  const next = draftState(state);
  next.longAway = place;
  return next;
}

/** A leads a settled group in term 1. */
function firstState({ servers, declarations }: Bounds): State {
  const voters = [...servers.keys()].filter((place) => servers[place] !== 'spare');
  const witnesses = voters.filter((place) => servers[place] === 'witness').map(idOf);
  const record = knownRecord({
    group: idOf(0),
    term: termOf(1),
    version: 1,
    master: idOf(0),
    acknowledgements: (voters.length - 1) / 2,
    members: voters.map((place) => ({ ...memberAt(place), name: declarations && nameOf(place) })),
    list: declarations && { names: voters.map(nameOf), version: 0, dismissed: [] },
    former: null,
    rules: 2,
    witnesses,
    away: [],
    since: witnesses.length === 0 ? null : { term: termOf(1), offset: 1 },
  });
  const offsets = servers.map((kind, place) => (kind === 'spare' || place === 0 ? 0 : 1)).join('');
  const leading = { ...newLeading(servers.length), committed: record, offsets, acknowledgedOffset: 1 };
  const copy: Server = { ...EMPTY, promised: 1, record, stream: '1', writtenOffset: 1, syncedOffset: 1 };
  const witness: Server = { ...EMPTY, kind: 'witness', promised: 1, record };
  return {
    servers: servers.map((kind, place) =>
      knownServer(place === 0 ? { ...copy, leading } : { copy, witness, spare: EMPTY }[kind]),
    ),
    terms: 1,
    restarts: 0,
    changes: 0,
    holders: [],
    longAway: NOBODY,
    leftOut: 0,
    violation: null,
  };
}

function stepsOf(bounds: Bounds, group: Group, progress: Progress): Step[] {
  const { servers, faults } = bounds;
  const steps: Step[] = [];
  const sets = Array.from({ length: bit(servers.length) }, (_, bits) => bits);
  const add = (text: string, actors: number, take: Step['take']): void => {
    steps.push({ text, actors, take });
  };
  const mayElect = (state: State): boolean => state.terms <= bounds.elections;
  const mayRestart = (state: State): boolean => state.restarts < bounds.restarts;

  for (const place of servers.keys()) {
    const [name, own] = [nameOf(place), bit(place)];
    if (faults.includes('lost disk'))
      add(`${name} loses its disk`, own, (state) =>
        mayRestart(state) ? group.loseDisk(state, place) : null,
      );
    if (servers[place] === 'witness') continue;
    add(`${name} executes a write`, own, (state) =>
      state.holders.length < bounds.writes ? group.write(state, place) : null,
    );
    add(`${name} appends its proposal`, own, (state) => group.append(state, place));
    for (const others of sets.filter((bits) => !(bits & own))) {
      const names = namesIn(others) || 'nobody';
      add(`${name} is elected by ${names}`, own | others, (state) =>
        mayElect(state) || lacksWrite(state, place) ? group.elect(state, place, own | others) : null,
      );
      add(`${name} hears ${names}, and saves a record`, own | others, (state) =>
        state.changes < bounds.changes ? group.propose(state, place, others) : null,
      );
    }
    for (const other of [...servers.keys()].filter((each) => each !== place)) {
      for (const delivery of servers[other] === 'witness' ? (['saves'] as const) : DELIVERIES) {
        add(`${nameOf(other)} follows ${name}, and ${DELIVERY_TEXTS[delivery]}`, own | bit(other), (state) =>
          group.follow(state, other, place, delivery),
        );
      }
      if (faults.includes('catch-up'))
        add(`${nameOf(other)} copies the last writes from ${name}`, own | bit(other), (state) =>
          group.copyTail(state, other, place),
        );
      if (faults.includes('long absence'))
        add(`${name} leads for some seconds without ${nameOf(other)}`, ~bit(other), (state) =>
          state.servers[place].leading === null ? null : afterAbsence(progress, state, place, other),
        );
    }
    for (const kind of RESTARTS.filter((each) => faults.includes(each))) {
      const isOrderly = kind === 'orderly reboot';
      for (let lostCount = 0; lostCount <= (isOrderly ? 0 : bounds.writes + bounds.elections); lostCount++) {
        for (const losesRecord of isOrderly ? [false] : [false, true]) {
          const log = lostCount === 0 ? '' : `, without the last ${lostCount} of its stream`;
          const file = losesRecord ? ', before it has saved its record' : '';
          add(`${name} restarts (${kind})${log}${file}`, own, (state) =>
            mayRestart(state) ? group.restart(state, place, kind, lostCount, losesRecord) : null,
          );
        }
      }
    }
  }
  if (faults.includes('failed candidate'))
    for (const voters of sets.slice(1))
      add(`a candidate gets the promises of ${namesIn(voters)}, and fails`, voters, (state) =>
        mayElect(state) ? group.promise(state, voters) : null,
      );
  return steps;
}

const RESTARTS: readonly Restart[] = ['kill', 'power loss', 'orderly reboot'];
const DELIVERIES: readonly Delivery[] = ['saves', 'acknowledges', 'receives'];
const DELIVERY_TEXTS: Readonly<Record<Delivery, string>> = {
  saves: 'confirms',
  acknowledges: 'acknowledges before it has saved the record',
  receives: 'does not acknowledge',
};

function lacksWrite({ servers, holders }: State, place: Place): boolean {
  return holders.some((bits, write) => bits !== 0 && !servers[place].stream.includes(WRITES[write]));
}

/** The servers that are left have exchanged all messages, and have synced their logs. */
function afterAbsence(progress: Progress, before: State, master: Place, absent: Place): State | null {
  const reachable = othersThan(before, absent);
  let state = progress.settled(before, master, reachable);
  if (state === null) return null;
  for (const place of placesIn(reachable)) {
    const server: Server = state.servers[place];
    const offset = server.stream.length;
    state = withServer(state, place, { ...server, writtenOffset: offset, syncedOffset: offset });
  }
  return withLongAway(state, absent);
}

/** Each line has a step, the streams after it, and a new record. A star marks a master, and a question mark a recovering copy. */
function traceOf(last: Visit, violation: string): string {
  const lines = [violation];
  for (let visit = last; visit.before !== null; visit = visit.before) {
    const { servers } = visit.state;
    const earlier = visit.before.state;
    const streams = servers.map(
      ({ stream, leading, isRecovering }, place) =>
        `${nameOf(place)}${leading === null ? '' : '*'}${isRecovering ? '?' : ''}=${stream || '-'}`,
    );
    const records = servers.flatMap(({ record, leading }) => (leading && (leading.proposal ?? record)) ?? []);
    const news = records
      .filter((each) => !earlier.servers.some(({ record, file }) => each === record || each === file?.record))
      .map((record) => `; record ${describeRecord(record)}`);
    lines.unshift(`${visit.step!.text}  [${streams.join(' ')}${news.join('')}]`);
  }
  return lines.join('\n');
}
