/**
 * The acknowledgements of a durable group's members: up to which offset enough of them have the stream, and whether
 * enough of them are connected.
 *
 * All requirements must be met. This class runs in every turn, so it allocates only for a new record.
 */
import { membershipsOf, type GroupRecord } from '../../failover/durable/membership-record.js';
import { isFormed, type QuorumRequirement } from '../../failover/durable/quorum.js';
import type { MemberId } from '../../failover/durable/term.js';
import type { ReplicaSession } from '../master/replica-session.js';

interface CountedMembership {
  /** The replicas whose acknowledgements count. */
  readonly replicas: ReadonlySet<MemberId>;
  /** How many replicas must have a write before it is acknowledged. */
  readonly acknowledgements: number;
  /** How many replicas must confirm a read. A master that serves alone needs no more replicas than it has. */
  readonly needed: number;
  /** The highest acknowledged offsets, in descending order. */
  readonly topOffsets: number[];
}

export interface MeasuredGroup {
  readonly record: GroupRecord | null;
  readonly servesAlone: boolean;
  /** The conditions for acknowledging a write. The array is replaced at each change, and is empty unless the server leads. */
  readonly requirements: readonly QuorumRequirement[];
}

export class MemberOffsets {
  /** Enough replicas have the stream up to here. Infinity for a master without replicas, which needs none. */
  reachedOffset = -1;
  /** Enough replicas are connected to confirm writes, and to confirm that this is still the master. */
  canConfirmWrites = false;
  canConfirmReads = false;
  /** The group has enough replicas to confirm writes, whether they are connected or not. */
  hasEnoughMembers = false;
  private requirements: readonly QuorumRequirement[] | null = null;
  private servesAlone = false;
  private memberships: readonly CountedMembership[] = [];

  /** @param offsetOf the offset up to which a replica's acknowledgement counts; -1 if it does not count */
  constructor(private readonly offsetOf = confirmedOffsetOf) {}

  /** @param onDisk a replica's acknowledgement counts only up to its fsynced AOF offset */
  measure(group: MeasuredGroup, sessions: readonly ReplicaSession[], onDisk: boolean): void {
    const { record, requirements, servesAlone } = group;
    if (requirements !== this.requirements || servesAlone !== this.servesAlone) {
      this.servesAlone = servesAlone;
      this.requirements = requirements;
      this.memberships = requirements.map((each) => counted(each, servesAlone));
      this.hasEnoughMembers = record !== null && membershipsOf(record).every(isFormed);
    }
    const isLeading = requirements.length > 0;
    this.reachedOffset = isLeading ? Infinity : -1;
    this.canConfirmWrites = isLeading;
    this.canConfirmReads = isLeading;
    for (const membership of this.memberships) this.measureMembership(membership, sessions, onDisk);
  }

  private measureMembership(
    { replicas, acknowledgements, needed, topOffsets }: CountedMembership,
    sessions: readonly ReplicaSession[],
    onDisk: boolean,
  ): void {
    let connected = 0;
    // `fill` would be a call into C++.
    for (let i = 0; i < needed; i++) topOffsets[i] = -1;
    for (let i = 0; i < sessions.length; i++) {
      const session = sessions[i];
      if (session.memberId === null || !replicas.has(session.memberId)) continue;
      if (hasLaterSession(sessions, i)) continue;
      const offset = this.offsetOf(session, onDisk);
      if (offset < 0) continue;
      connected++;
      insert(topOffsets, offset);
    }
    if (connected < acknowledgements) this.canConfirmWrites = false;
    if (connected < needed) this.canConfirmReads = false;
    if (needed > 0) this.reachedOffset = Math.min(this.reachedOffset, topOffsets[needed - 1]);
  }
}

function confirmedOffsetOf(session: ReplicaSession, onDisk: boolean): number {
  return session.confirmedOffset(onDisk);
}

function counted(
  { replicas, needed: acknowledgements }: QuorumRequirement,
  servesAlone: boolean,
): CountedMembership {
  const needed = servesAlone ? Math.min(acknowledgements, replicas.length) : acknowledgements;
  return {
    replicas: new Set(replicas),
    acknowledgements,
    needed,
    topOffsets: new Array<number>(needed).fill(-1),
  };
}

/** A replica can have two sessions while the end of its older connection is unnoticed. */
function hasLaterSession(sessions: readonly ReplicaSession[], index: number): boolean {
  for (let i = index + 1; i < sessions.length; i++) {
    if (sessions[i].memberId === sessions[index].memberId) return true;
  }
  return false;
}

/** The list keeps its length, so the smallest number falls out. */
function insert(descending: number[], added: number): void {
  let number = added;
  for (let i = 0; i < descending.length; i++) {
    if (descending[i] >= number) continue;
    const smaller = descending[i];
    descending[i] = number;
    number = smaller;
  }
}
