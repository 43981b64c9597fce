/**
 * The master's view of its replicas during one term: whose acknowledgements count, and which ones respond.
 *
 * A replica's acknowledgements count only after it has applied a membership record of this term. Otherwise it could acknowledge writes of a
 * term that it does not know, and later report a history that is shorter than its real one.
 */
import { isSameAddress } from './addresses.js';
import type { GroupMember } from './membership-record.js';
import type { Step } from './election-policy.js';
import type { ReplicaLink } from './server-facts.js';
import type { MemberId } from './term.js';
import { REPLICA_SILENCE_MS } from './timeouts.js';

interface Progress {
  /** The offset from which the replica's acknowledgements count. Null: no record is on its way. Infinity: one is being appended. */
  joinOffset: number | null;
  isCounted: boolean;
  ackOffset: number;
  receivedOffset: number;
  /** Since when the replica has stayed at these offsets although the stream is longer. */
  stalledSinceMs: number;
}

export class ReplicaTracker {
  #progress = new Map<number, Progress>();

  /**
   * Updates the replicas' offsets. Returns true if the acknowledgements of another replica have begun to count.
   * @param recordOffset the offset after the current record
   */
  observe({ nowMs, facts, actions }: Step, recordOffset: number): boolean {
    const known = this.#progress;
    this.#progress = new Map();
    let hasJoined = false;
    for (const replica of facts.replicas) {
      const { link, ackOffset, receivedOffset, isOnline } = replica;
      if (!isOnline) continue;
      if (!replica.hasCheckedMaster) {
        actions.push({ do: 'disconnect', link });
        continue;
      }
      const progress = known.get(link) ?? {
        joinOffset: null,
        isCounted: false,
        ackOffset,
        receivedOffset,
        stalledSinceMs: Infinity,
      };
      this.#progress.set(link, progress);
      if (ackOffset < 0 || ackOffset >= facts.offset) progress.stalledSinceMs = Infinity;
      else if (hasAdvanced(replica, progress) || progress.stalledSinceMs === Infinity)
        progress.stalledSinceMs = nowMs;
      progress.ackOffset = ackOffset;
      progress.receivedOffset = receivedOffset;
      // After a failover the replicas find the record in the backlog. Another record would delay the first write.
      if ((replica.resumedOffset ?? Infinity) < recordOffset) progress.joinOffset ??= recordOffset;
      if (progress.isCounted || replica.countedOffset < (progress.joinOffset ?? Infinity)) continue;
      progress.isCounted = hasJoined = true;
      actions.push({ do: 'count', link, id: replica.introduction.id });
    }
    return hasJoined;
  }

  /** Whether a replica receives the stream, but its acknowledgements do not count yet. */
  get hasUncounted(): boolean {
    return [...this.#progress.values()].some(({ isCounted }) => !isCounted);
  }

  /** Whether a replica has loaded the dataset, and needs a membership record in its stream. */
  get needsRecord(): boolean {
    return [...this.#progress.values()].some(
      ({ joinOffset, ackOffset }) => joinOffset === null && ackOffset >= 0,
    );
  }

  onAppending(): void {
    for (const progress of this.#progress.values())
      if (progress.ackOffset >= 0) progress.joinOffset ??= Infinity;
  }

  onAppended(offset: number): void {
    for (const progress of this.#progress.values()) {
      if (progress.joinOffset === Infinity) progress.joinOffset = offset;
    }
  }

  /** The replicas whose acknowledgements count, that have reached `offset`, and that have persisted the records up to it. */
  informed(replicas: readonly ReplicaLink[], offset: number): Set<MemberId> {
    const informed = replicas.filter(
      (replica) => this.isCounted(replica) && replica.countedOffset >= offset && replica.hasSavedRecords,
    );
    return new Set(informed.map(({ introduction }) => introduction.id));
  }

  /** Whether a replica has acknowledged the record with which another one has joined. */
  hasSeenJoin(replica: ReplicaLink, { link }: ReplicaLink): boolean {
    return replica.ackOffset >= (this.#progress.get(link)?.joinOffset ?? Infinity);
  }

  isCounted({ link }: ReplicaLink): boolean {
    return this.#progress.get(link)?.isCounted === true;
  }

  /**
   * When a replica is considered absent unless it responds first. Infinity during a snapshot transfer, in which a replica sends nothing.
   */
  silentAtMs(replica: ReplicaLink, nowMs: number): number {
    if (!replica.isOnline) return Infinity;
    const progress = this.#progress.get(replica.link);
    const stalledSinceMs =
      progress === undefined || hasAdvanced(replica, progress) ? Infinity : progress.stalledSinceMs;
    const sinceMs = Math.min(nowMs - replica.silentMs, stalledSinceMs);
    return Math.max(sinceMs, nowMs - (replica.sinceSlowCommandMs ?? Infinity)) + REPLICA_SILENCE_MS;
  }

  /** The replicas that respond, with the latest link of each id. */
  responsive(replicas: readonly ReplicaLink[], nowMs: number): readonly ReplicaLink[] {
    const latest = new Map(replicas.map((replica) => [replica.introduction.id, replica]));
    return [...latest.values()].filter((replica) => nowMs < this.silentAtMs(replica, nowMs));
  }
}

function hasAdvanced({ ackOffset, receivedOffset }: ReplicaLink, known: Progress): boolean {
  return ackOffset > known.ackOffset || receivedOffset > known.receivedOffset;
}

export function asMember({ introduction: { id, local }, address }: ReplicaLink): GroupMember {
  return local === undefined || isSameAddress(local, address)
    ? { id, ...address }
    : { id, ...address, local };
}
