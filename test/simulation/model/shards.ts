/**
 * All runs of one slot with one key that moves between shards which elect by themselves (docs/internals/failover.md#shard-elections).
 *
 * A shard is a replicated log, which group.ts models in detail. An election keeps the committed state, may keep the uncommitted one, and
 * ends the leader's connections. A claim on the bus may arrive at any later time, and always has the greater epoch.
 */

export type ShardRule =
  | 'the grant is committed before it is sent'
  | 'granted slots are not served'
  | 'a successor inherits the grant'
  | 'a successor takes its slots from the log'
  | 'an answer waits for a commit'
  | 'a question ends the import'
  | 'the target remembers the move'
  | 'a claim only causes a question'
  | 'a granted or migrating slot is not held';

export interface ShardBounds {
  readonly shards: number;
  readonly moves: number;
  /** For each shard. */
  readonly elections: number;
}

interface Move {
  readonly name: number;
  readonly source: number;
  readonly target: number;
}

interface Data {
  readonly owns: boolean;
  readonly hasKey: boolean;
  readonly grant: Move | null;
  readonly migratingTo: number | null;
  /** By source: the name of the last move that this shard has taken. */
  readonly took: readonly number[];
}

interface Shard {
  readonly committed: Data;
  /** The leader acts on this state. */
  readonly latest: Data;
  /** The move whose connection is open at this target. */
  readonly receiving: Move | null;
  readonly hasClaimed: boolean;
  readonly electionsLeft: number;
}

interface State {
  readonly shards: readonly Shard[];
  readonly movesLeft: number;
}

type Step = readonly [text: string, next: State];

const NAMES = 'ABC';

export class ShardModel {
  constructor(
    private readonly bounds: ShardBounds,
    private readonly removed: ShardRule | null = null,
  ) {}

  /** Searches breadth first. The trace is the shortest run to the violation. */
  search(): { stateCount: number; violation: string | null; trace: string } {
    const queue = [{ state: this.firstState(), trace: '' }];
    const seen = new Set<string>();
    for (const { state, trace } of queue) {
      const progress = state.shards.flatMap((_, at) => [...this.progress(state, at)]);
      const violation = this.violationIn(state, progress.length === 0);
      if (violation !== null) return { stateCount: seen.size, violation, trace };
      const choices = state.shards.flatMap((_, at) => [
        ...this.elections(state, at),
        ...this.moves(state, at),
      ]);
      for (const [text, next] of [...progress, ...choices]) {
        const key = JSON.stringify(next);
        if (!seen.has(key)) queue.push({ state: next, trace: `${trace}${text}\n` });
        seen.add(key);
      }
    }
    return { stateCount: seen.size, violation: null, trace: '' };
  }

  private has(rule: ShardRule): boolean {
    return rule !== this.removed;
  }

  private firstState(): State {
    const took = new Array<number>(this.bounds.shards).fill(0);
    const shards = took.map((_, at): Shard => {
      const data = { owns: at === 0, hasKey: at === 0, grant: null, migratingTo: null, took };
      return {
        committed: data,
        latest: data,
        receiving: null,
        hasClaimed: at === 0,
        electionsLeft: this.bounds.elections,
      };
    });
    return { shards, movesLeft: this.bounds.moves };
  }

  private violationIn({ shards }: State, isFinal: boolean): string | null {
    const all = shards.map(({ committed }) => committed);
    const serving = all.filter(
      ({ owns, grant, migratingTo, hasKey }) =>
        owns &&
        (grant === null || !this.has('granted slots are not served')) &&
        (migratingTo === null || hasKey),
    );
    if (serving.length > 1) return 'two shards acknowledge writes';
    if (serving.some(({ hasKey }) => !hasKey) || all.every(({ hasKey }) => !hasKey)) return 'the key is lost';
    const hasOneOwner = serving.length === 1 && all.filter(({ owns }) => owns).length === 1;
    return isFinal && !hasOneOwner ? 'the slot does not end with one owner' : null;
  }

  private *elections(state: State, at: number): Generator<Step> {
    const { committed, latest, electionsLeft, hasClaimed } = state.shards[at];
    if (electionsLeft === 0) return;
    for (const data of new Set([committed, latest])) {
      const inherited = {
        ...data,
        owns: this.has('a successor takes its slots from the log') ? data.owns : hasClaimed,
        grant: this.has('a successor inherits the grant') ? data.grant : null,
      };
      yield [
        `${NAMES[at]} elects a leader with the ${data === committed ? 'committed' : 'latest'} state`,
        change(state, at, { latest: inherited, receiving: null, electionsLeft: electionsLeft - 1 }),
      ];
    }
  }

  private *moves(state: State, source: number): Generator<Step> {
    if (state.movesLeft === 0 || !holds(state.shards[source].latest)) return;
    const begun = { ...state, movesLeft: state.movesLeft - 1 };
    for (const [target, { latest, committed }] of state.shards.entries()) {
      if (latest.owns) continue;
      const grant = { name: state.movesLeft, source, target };
      yield [
        `${NAMES[source]} grants the slot to ${NAMES[target]}`,
        change(write(begun, source, { grant }), target, { receiving: grant }),
      ];
      // The reply to CLUSTER SETSLOT IMPORTING waits for a commit.
      if (committed.owns) continue;
      yield [
        `${NAMES[source]} opens the slot towards ${NAMES[target]}`,
        write(begun, source, { migratingTo: target }),
      ];
    }
  }

  /** The steps that happen eventually. */
  private *progress(state: State, at: number): Generator<Step> {
    const shard = state.shards[at];
    const { latest, receiving, hasClaimed } = shard;
    if (!isCommitted(shard)) yield [`${NAMES[at]} commits`, change(state, at, { committed: latest })];
    if (latest.owns && !hasClaimed)
      yield [`${NAMES[at]} claims the slot`, change(state, at, { hasClaimed: true })];
    if (receiving !== null) yield* this.take(state, receiving);
    if (latest.grant !== null) yield* this.askOutcome(state, latest.grant);
    else if (latest.owns) yield* this.hearClaims(state, at);
    if (latest.migratingTo !== null && isCommitted(shard)) yield* this.migrate(state, at, latest.migratingTo);
  }

  private *take(state: State, { name, source, target }: Move): Generator<Step> {
    const sent =
      state.shards[source][this.has('the grant is committed before it is sent') ? 'committed' : 'latest'];
    if (sent.grant?.name !== name) return;
    const took = state.shards[target].latest.took.with(source, name);
    yield [
      `${NAMES[target]} takes the slot`,
      change(write(state, target, { owns: true, hasKey: true, took }), target, { receiving: null }),
    ];
  }

  private *askOutcome(state: State, { name, source, target }: Move): Generator<Step> {
    const answer = this.answerOf(state.shards[target]);
    if (answer === null) return;
    const isTaken =
      holds(answer) || (this.has('the target remembers the move') && answer.took[source] === name);
    const asked = this.has('a question ends the import') ? change(state, target, { receiving: null }) : state;
    yield [
      `${NAMES[source]} learns that the slot was ${isTaken ? 'taken' : 'not taken'}`,
      write(asked, source, isTaken ? { grant: null, owns: false, hasKey: false } : { grant: null }),
    ];
  }

  private *hearClaims(state: State, at: number): Generator<Step> {
    for (const [other, claimant] of state.shards.entries()) {
      if (other === at || !claimant.hasClaimed) continue;
      const answer = this.answerOf(claimant);
      const isHeld =
        answer !== null &&
        (this.has('a granted or migrating slot is not held') ? holds(answer) : answer.owns);
      if (isHeld || !this.has('a claim only causes a question'))
        yield [
          `${NAMES[at]} concedes the slot to ${NAMES[other]}`,
          write(state, at, { owns: false, migratingTo: null }),
        ];
    }
  }

  /** MIGRATE and CLUSTER SETSLOT NODE. Each step waits for the reply to the one before it, and so for a commit. */
  private *migrate(state: State, source: number, target: number): Generator<Step> {
    const [from, to] = [state.shards[source].latest, state.shards[target].latest];
    if (!isCommitted(state.shards[target]) || to.owns) return;
    if (from.hasKey && !to.hasKey)
      yield [`${NAMES[target]} stores the key`, write(state, target, { hasKey: true })];
    else if (from.hasKey) yield [`${NAMES[source]} deletes the key`, write(state, source, { hasKey: false })];
    else if (to.hasKey) yield [`${NAMES[target]} ends the import`, write(state, target, { owns: true })];
  }

  private answerOf(shard: Shard): Data | null {
    return isCommitted(shard) || !this.has('an answer waits for a commit') ? shard.latest : null;
  }
}

function holds({ owns, grant, migratingTo }: Data): boolean {
  return owns && grant === null && migratingTo === null;
}

function isCommitted({ committed, latest }: Shard): boolean {
  return committed === latest || JSON.stringify(committed) === JSON.stringify(latest);
}

function change(state: State, at: number, fields: Partial<Shard>): State {
  return { ...state, shards: state.shards.with(at, { ...state.shards[at], ...fields }) };
}

function write(state: State, at: number, fields: Partial<Data>): State {
  return change(state, at, { latest: { ...state.shards[at].latest, ...fields } });
}
