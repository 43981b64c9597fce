/**
 * The master's part in the membership of a durable group: writes records into the replication stream, and counts a
 * replica only when it has found a record of this term in its stream.
 *
 * Without that rule a replica could acknowledge writes of a term that it does not know, and later believe that it has
 * fewer data than an older master.
 */
import {
  formatRecord,
  hasReplaced,
  isRecordSafe,
  membershipsOf,
  type GroupMember,
  type GroupRecord,
} from '../../failover/durable/group-record.js';
import { nextRecord, type SynchronisedReplica } from '../../failover/durable/membership-change.js';
import type { MemberId } from '../../failover/durable/term.js';
import type { ReplicaSession } from '../master/replica-session.js';

/** A member that is away for longer is no longer needed for a decision, if the group has enough replicas without it. */
const LONG_ABSENCE_MS = 60_000;

export interface KeeperContext {
  readonly sessions: () => Iterable<ReplicaSession>;
  readonly self: () => GroupMember;
  readonly acknowledgements: () => number;
  readonly steadyMs: () => number;
  /** False while the stream must not grow, because a replica is about to take over. */
  readonly mayWrite: () => boolean;
  /** The present record is on this server's disk. After a crash it would otherwise forget members that have acknowledged. */
  readonly isSaved: () => boolean;
  /** Appends the record to the stream. Returns the offset after it. */
  readonly append: (text: string) => number;
  readonly onRecord: (record: GroupRecord) => void;
  /** Too many members have lost data at once to confirm the present record, and all of them are back. */
  readonly onStranded: () => void;
}

export class MembershipKeeper {
  private offset: number;
  /** The offset of the record that a replica must have before it counts. */
  private readonly joining = new Map<ReplicaSession, number>();
  private readonly absentSinceMs = new Map<MemberId, number>();
  private mustLook = true;

  constructor(
    private readonly context: KeeperContext,
    private record: GroupRecord,
  ) {
    this.offset = context.append(formatRecord(record));
    context.onRecord(record);
  }

  /** Replicas have connected or disconnected, or `min-replicas-to-acknowledge` has changed. */
  noteChange(): void {
    this.mustLook = true;
  }

  /** Called after acknowledgements. Returns at once if no record is under way and no replica joins. */
  onProgress(): void {
    if (!this.mustLook || !this.context.mayWrite()) return;
    this.countJoined();
    const newcomers = this.newcomers();
    const isRecorded = this.context.isSaved() && this.isRecorded();
    const next = isRecorded ? this.next() : null;
    if (next !== null) this.write(next);
    else if (newcomers.length > 0) this.write({ ...this.record, version: this.record.version + 1 });
    for (const session of newcomers) this.joining.set(session, this.offset);
    this.mustLook = !isRecorded || next !== null || this.hasUncounted();
  }

  /** Notes which members are away. */
  everySecond(): void {
    const nowMs = this.context.steadyMs();
    const connected = new Set(this.counted().map(({ id }) => id));
    for (const { id } of this.record.members) {
      if (connected.has(id) || id === this.record.master) this.absentSinceMs.delete(id);
      else if (!this.absentSinceMs.has(id)) this.absentSinceMs.set(id, nowMs);
    }
    if (this.longAbsent().size > 0) this.mustLook = true;
    this.onProgress();
    if (this.isStranded()) this.context.onStranded();
  }

  /** A replica of the group is connected whose acknowledgements do not count yet. */
  private hasUncounted(): boolean {
    for (const { options, memberId } of this.context.sessions()) {
      if (options.memberId !== null && memberId === null) return true;
    }
    return false;
  }

  private countJoined(): void {
    // After a failover the replicas resume before the present record. Another one would cost the first write a round trip.
    for (const session of this.newcomers()) {
      if ((session.resumedOffset ?? Infinity) < this.offset) this.joining.set(session, this.offset);
    }
    for (const [session, offset] of this.joining) {
      if (session.client.closed) this.joining.delete(session);
      else if (session.hasApplied(offset)) {
        session.memberId = session.options.memberId;
        this.joining.delete(session);
      }
    }
  }

  private newcomers(): ReplicaSession[] {
    return [...this.context.sessions()].filter(
      (session) =>
        session.isOnline &&
        session.options.memberId !== null &&
        session.memberId === null &&
        session.hasApplied(0) &&
        !this.joining.has(session),
    );
  }

  private next(): GroupRecord | null {
    const { self, acknowledgements } = this.context;
    return nextRecord(this.record, {
      self: self(),
      replicas: this.counted(),
      absentForLong: this.longAbsent(),
      acknowledgements: acknowledgements(),
    });
  }

  /** Whether everybody who is asked before another server becomes master would tell of the present record. */
  private isRecorded(): boolean {
    const { self, sessions } = this.context;
    const replaced = new Set(this.replacedAt(self()));
    for (const { options, address, port } of sessions()) {
      const { memberId, formerMemberId } = options;
      if (memberId === null) continue;
      if (formerMemberId !== null) replaced.add(formerMemberId);
      for (const id of this.replacedAt({ id: memberId, host: address, port })) replaced.add(id);
    }
    return isRecordSafe(this.record, this.informed(), replaced);
  }

  /**
   * Whether every member has the record, or is connected and says that it has lost data. If the record is not safe then, it
   * never will be.
   */
  private isStranded(): boolean {
    const informed = this.informed();
    const back = new Set(this.replacedAt(this.context.self()));
    for (const { options } of this.context.sessions())
      if (options.formerMemberId !== null) back.add(options.formerMemberId);
    const isBack = ({ id }: GroupMember): boolean =>
      id === this.record.master || informed.has(id) || back.has(id);
    return (
      membershipsOf(this.record).every(({ members }) => members.every(isBack)) &&
      !isRecordSafe(this.record, informed, back)
    );
  }

  private informed(): ReadonlySet<MemberId> {
    const informed = new Set<MemberId>();
    for (const session of this.context.sessions())
      if (session.memberId !== null && session.hasApplied(this.offset)) informed.add(session.memberId);
    return informed;
  }

  /** The members whose place this server has taken. They never answer a candidate again. */
  private *replacedAt(server: GroupMember): Iterable<MemberId> {
    for (const { members } of membershipsOf(this.record)) {
      for (const member of members) if (hasReplaced(server, member)) yield member.id;
    }
  }

  private counted(): SynchronisedReplica[] {
    const counted: SynchronisedReplica[] = [];
    for (const { memberId, address, port, isOnline } of this.context.sessions()) {
      if (memberId !== null && isOnline) counted.push({ id: memberId, host: address, port });
    }
    return counted;
  }

  private longAbsent(): ReadonlySet<MemberId> {
    const limitMs = this.context.steadyMs() - LONG_ABSENCE_MS;
    return new Set([...this.absentSinceMs].filter(([, sinceMs]) => sinceMs <= limitMs).map(([id]) => id));
  }

  private write(record: GroupRecord): void {
    this.record = record;
    this.offset = this.context.append(formatRecord(record));
    this.context.onRecord(record);
  }
}
