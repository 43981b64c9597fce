/**
 * What the servers of the model do, and the promises that they must keep. Each method is one step, and returns null if the step
 * is not possible.
 *
 * A server that is down or cut off takes no step, and a lost message is a step that is not taken. A master never forgets an
 * acknowledgement, because that may arrive after its sender has restarted or has voted for another server.
 */
import { allMembers, hasMember, type GroupRecord } from '../../../src/failover/durable/membership-record.js';
import { compareHistories } from '../../../src/failover/durable/history-position.js';
import type { Condition, Policy, Rules } from './rules.js';
import {
  bit,
  bitsOf,
  draftLeading,
  draftServer,
  draftState,
  historyOf,
  idOf,
  nameOf,
  namesIn,
  placesIn,
  withServer,
  WRITES,
  type Draft,
  type Leading,
  type Place,
  type Server,
  type State,
  type Stream,
} from './state.js';

/** How far a replica gets with its master's stream. */
export type Delivery = 'receives' | 'acknowledges' | 'saves';
export type Restart = 'kill' | 'power loss' | 'orderly reboot';

export class Group {
  constructor(
    private readonly rules: Rules,
    private readonly policy: Policy,
  ) {}

  write(state: State, master: Place): State | null {
    if (state.servers[master].leading === null) return null;
    const server = draftServer(state.servers[master]);
    server.stream += WRITES[state.holders.length];
    const next = draftState(state);
    next.holders = [...state.holders, 0];
    return this.lead(next, master, server);
  }

  /** A replica or the witness gets all that a master has now. */
  follow(state: State, place: Place, master: Place, delivery: Delivery): State | null {
    const before = state.servers[place];
    const source = state.servers[master];
    if (source.leading === null || before.kind === 'wiped') return null;
    if (source.promised < before.promised && this.rules.has('a voter ignores the masters before its promise'))
      return null;
    const record = source.record!;
    const isWitness = before.kind === 'witness';
    const follower = isWitness
      ? this.rules.informedWitness(before, place, record)
      : this.caughtUp(before, source, delivery);
    const next = withServer(state, place, follower);
    if (delivery === 'receives') return next;
    const server = draftServer(source);
    const leading = (server.leading = draftLeading(source.leading));
    const { offsets } = leading;
    leading.offsets =
      offsets.slice(0, place) + (isWitness ? 1 : source.stream.length) + offsets.slice(place + 1);
    if (follower.file === null) {
      if (leading.committed !== record) leading.informed |= bit(place);
      if (leading.proposal === null && !record.away.includes(idOf(place))) next.leftOut &= ~bit(place);
    }
    return this.lead(next, master, server);
  }

  /** A replica gets another replica's history, whatever it has promised. It acknowledges nothing. */
  copyTail(state: State, place: Place, other: Place): State | null {
    const [before, { stream, record, leading }] = [state.servers[place], state.servers[other]];
    if (
      before.kind !== 'copy' ||
      before.record === null ||
      before.leading !== null ||
      leading !== null ||
      record === null
    )
      return null;
    const isLonger = compareHistories(historyOf(stream), historyOf(before.stream)) > 0;
    if (!isLonger && this.rules.has('a replica copies only from a longer history')) return null;
    const server = draftServer(before);
    server.stream = stream;
    if (!stream.startsWith(before.stream)) {
      server.writtenOffset = server.syncedOffset = stream.length;
      server.stoppedAt = null;
    }
    server.isRestored = false;
    // The stream has the records of its terms.
    const { number } = historyOf(stream).term;
    if (number > before.record.term.number) {
      if (record?.term.number !== number) return null;
      server.record = record;
      server.promised = Math.max(before.promised, number);
    }
    return withServer(state, place, server);
  }

  /** A master saves its next record. It appends the record in the same step, unless the members change. */
  propose(state: State, master: Place, present: number): State | null {
    const { leading } = state.servers[master];
    if (leading === null || leading.proposal !== null) return null;
    if (placesIn(present).some((place) => leading.offsets[place] === '0')) return null;
    const proposal = this.rules.proposalOf(state, master, present);
    if (proposal === null) return null;
    const server = draftServer(state.servers[master]);
    server.file = null;
    (server.leading = draftLeading(leading)).proposal = proposal;
    const next = withServer(state, master, server);
    next.changes++;
    this.checkVotes(next, proposal);
    next.leftOut |= bitsOf(proposal.away);
    return proposal.former === null ? this.append(next, master) : next;
  }

  append(state: State, master: Place): State | null {
    const before = state.servers[master];
    if (before.leading === null || before.leading.proposal === null) return null;
    const server = draftServer(before);
    const leading = (server.leading = draftLeading(before.leading));
    server.record = leading.proposal;
    leading.proposal = null;
    leading.informed = 0;
    return this.lead(draftState(state), master, server);
  }

  /** These voters save their promises to a candidate, which is not master yet and may never be. */
  promise(state: State, voters: number): Draft<State> {
    let next = draftState(state);
    next.terms++;
    for (const place of placesIn(voters)) {
      const server = draftServer(state.servers[place]);
      if (server.kind === 'wiped') continue;
      server.promised = next.terms;
      server.file = server.leading = null;
      next = withServer(next, place, server);
    }
    return next;
  }

  /** A candidate wins with the answers of these voters, its own among them. */
  elect(state: State, candidate: Place, voters: number): State | null {
    const before = state.servers[candidate];
    if (before.kind !== 'copy' || before.record === null) return null;
    const term = state.terms + 1;
    const record = this.rules.victoryOf(state, candidate, voters, term);
    if (record === null) return null;
    let next = this.promise(state, voters);
    checkSuccessor(next, candidate, record);
    this.checkVotes(next, record);
    next.servers.forEach((earlier, place) => {
      if (earlier.leading === null) return;
      const server = draftServer(earlier);
      const leading = (server.leading = draftLeading(earlier.leading));
      let shared = 0;
      while (shared < server.stream.length && server.stream[shared] === before.stream[shared]) shared++;
      leading.replacedAtOffset = Math.min(leading.replacedAtOffset ?? shared, shared);
      next = withServer(next, place, server);
    });
    next.leftOut |= bitsOf(record.away);
    const server = wholeServer(before, term, record, before.stream + term);
    // A member sends its first record while it saves it.
    const isMember = hasMember(record.former ?? record, idOf(candidate));
    server.file = isMember ? { promised: term, record: before.record } : null;
    server.leading = newLeading(state.servers.length);
    return this.lead(next, candidate, server);
  }

  /**
   * @param lostCount how many offsets the log loses
   * @param losesRecord the last write of the group file has not ended
   */
  restart(state: State, place: Place, kind: Restart, lostCount: number, losesRecord: boolean): State | null {
    const before = state.servers[place];
    if (before.kind !== 'copy' || (losesRecord && before.file === null)) return null;
    const offset = before.stream.length - lostCount;
    if (offset < (kind === 'kill' ? before.writtenOffset : before.syncedOffset)) return null;
    const server = draftServer(before);
    server.stream = before.stream.slice(0, offset);
    server.writtenOffset = offset;
    // A log is synced when it is opened.
    server.syncedOffset = offset;
    server.record = before.leading?.proposal ?? before.record;
    if (losesRecord) ({ promised: server.promised, record: server.record } = before.file!);
    if (kind === 'orderly reboot' && !before.isRecovering) server.stoppedAt = server.stream;
    server.isRecovering = server.record !== null && !this.rules.isWholeAfter(server, kind !== 'kill');
    server.isRestored = true;
    server.isInDoubt ||= kind === 'power loss' && this.policy === 'everysec';
    server.isInDoubt ||= lostCount > 0 && state.servers.some((each) => each.kind === 'witness');
    server.file = server.leading = null;
    const next = withServer(state, place, server);
    next.restarts++;
    return next;
  }

  /** An empty server answers at this address from now on. It has another id, so a spare server stands for it when it joins. */
  loseDisk(state: State, place: Place): State | null {
    if (state.servers.some(({ kind }) => kind === 'wiped')) return null;
    const next = withServer(state, place, WIPED);
    next.restarts++;
    return next;
  }

  /** Whether a master would acknowledge the next write with these replicas. */
  canAcknowledge({ servers }: State, master: Place, running: number): boolean {
    const { record, leading } = servers[master];
    if (leading === null || leading.committed === null) return false;
    return this.rules
      .conditionsOf(record!, leading)
      .every(({ replicas, needed }) => replicas.filter((place) => running & bit(place)).length >= needed);
  }

  /** A name that most of the first three voters wish for keeps its vote or has a stand-in, and a group never has fewer than three. */
  private checkVotes(state: Draft<State>, { members, list }: GroupRecord): void {
    if (list === undefined) return;
    const first = this.rules.declarations.slice(0, 3);
    const isWished = (name: string): boolean =>
      first.filter(({ wish }) => wish.names.includes(name)).length > 1;
    const votes = (name: string): boolean => members.some((voter) => voter.name === name);
    const hasStandIn = (name: string): boolean =>
      list.names.includes(name) &&
      this.rules.declarations.some(
        (each) => votes(each.name) && !list.names.includes(each.name) && !each.wish.names.includes(name),
      );
    const lost = first.find(({ name }) => isWished(name) && !votes(name) && !hasStandIn(name));
    if (lost !== undefined) state.violation = `${lost.name} loses its vote, although most voters list it`;
    if (members.length < 3) state.violation = 'a member loses its vote before its successor has one';
  }

  private caughtUp(before: Server, { promised, record, stream }: Server, delivery: Delivery): Server {
    const { rules } = this;
    const server = wholeServer(before, promised, record!, stream);
    if (delivery === 'saves') server.file = null;
    else if (before.record !== record) server.file ??= { promised: before.promised, record: before.record };
    // A full synchronization replaces the log.
    if (!stream.startsWith(before.stream)) {
      server.writtenOffset = server.syncedOffset = stream.length;
      server.stoppedAt = null;
    }
    const claims = before.isRecovering && rules.has('a copy claims to be whole only when its log is written');
    if (delivery === 'receives' && !claims) return server;
    if (server.file !== null && rules.has('a replica acknowledges only when its promise is saved'))
      server.file = { promised, record: server.file.record };
    this.keep(server, stream.length);
    return server;
  }

  /** Brings a server's files so far that it may acknowledge an offset. */
  private keep(server: Draft<Server>, offset: number): void {
    server.writtenOffset = Math.max(server.writtenOffset, offset);
    if (this.policy === 'always') server.syncedOffset = server.writtenOffset;
    if (this.rules.has('the mark of an orderly stop is removed before an acknowledgement'))
      server.stoppedAt = null;
  }

  /** A master commits its record and acknowledges its writes as soon as the rules allow. */
  private lead(next: Draft<State>, master: Place, server: Draft<Server>): State {
    const { rules } = this;
    const record = server.record!;
    const leading = (server.leading = draftLeading(server.leading!));
    if (leading.committed !== record && rules.isCommitted(record, leading.informed)) {
      leading.committed = record;
      leading.informed = 0;
      server.file = null;
      next.leftOut &= ~bit(master);
    }
    const waits = rules.has('a master acknowledges only when a record of its term is committed');
    if (leading.committed === null && waits) return withServer(next, master, server);
    const conditions = rules.conditionsOf(record, leading);
    for (let offset = leading.acknowledgedOffset; offset < server.stream.length; offset++) {
      const holders = holdersOf(conditions, leading, offset);
      if (holders === null) break;
      leading.acknowledgedOffset = offset + 1;
      this.keep(server, offset + 1);
      const write = WRITES.indexOf(server.stream[offset]);
      if (write === -1) continue;
      if (offset >= (leading.replacedAtOffset ?? Infinity))
        next.violation = `${nameOf(master)} acknowledges ${WRITES[write]}, which a later master lacks`;
      const away = bitsOf(record.away) | bitsOf(leading.proposal?.away ?? []);
      if (next.holders[write] === 0) next.holders = next.holders.with(write, (holders & ~away) | bit(master));
    }
    return withServer(next, master, server);
  }
}

/** The replicas that count and have the stream beyond an offset; null if they are too few. */
function holdersOf(conditions: readonly Condition[], { offsets }: Leading, offset: number): number | null {
  let holders = 0;
  for (const { replicas, needed } of conditions) {
    const having = replicas.filter((place) => Number(offsets[place]) > offset);
    if (having.length < needed) return null;
    for (const place of having) holders |= bit(place);
  }
  return holders;
}

/** A server that has won an election, or has caught up with a master. */
function wholeServer(before: Server, promised: number, record: GroupRecord, stream: Stream): Draft<Server> {
  const server = draftServer(before);
  server.promised = promised;
  server.record = record;
  server.stream = stream;
  server.isRecovering = server.isRestored = server.isInDoubt = false;
  server.leading = null;
  return server;
}

export const EMPTY: Server = {
  kind: 'copy',
  promised: 0,
  record: null,
  file: null,
  stream: '',
  writtenOffset: 0,
  syncedOffset: 0,
  stoppedAt: null,
  isRecovering: false,
  isRestored: false,
  leading: null,
  isInDoubt: false,
};

const WIPED: Server = { ...EMPTY, kind: 'wiped' };

export function newLeading(serverCount: number): Leading {
  return {
    committed: null,
    proposal: null,
    offsets: '0'.repeat(serverCount),
    informed: 0,
    acknowledgedOffset: 0,
    replacedAtOffset: null,
  };
}

/**
 * A new master may lack an acknowledged write only if each copy that counted for its acknowledgement has lost it. A copy loses such a
 * write only with its disk, or in a power failure with `everysec`. Once one has, a copy that has left the group need not be asked.
 */
function checkSuccessor(state: Draft<State>, master: Place, record: GroupRecord): void {
  const { servers } = state;
  state.holders = state.holders.map((bits, index) => {
    const write = WRITES[index];
    if (bits === 0 || servers[master].stream.includes(write)) return bits;
    let keepers = 0;
    for (const place of placesIn(bits)) if (servers[place].stream.includes(write)) keepers |= bit(place);
    if (keepers !== bits) keepers &= bitsOf(allMembers(record).map(({ id }) => id));
    if (keepers !== 0)
      state.violation = `${nameOf(master)} leads without the acknowledged write ${write}, which is still on ${namesIn(keepers)}`;
    return 0;
  });
}
