/**
 * Publishes the events that the leader among sentinels would publish during a failover. The member whose server has won the election does
 * this, until all reachable replicas follow the new master.
 */
import type { Epoch } from '../../failover/epoch.js';
import type { LeaderStage, ReconfigurationStage } from '../../failover/events.js';
import type { NodeId, PeerReference } from '../../failover/node-ids.js';
import type { SentinelEventPublisher } from '../../sentinel/event-publisher.js';

/** A reachable replica other than the former master. */
export interface ReplicaProgress {
  readonly peer: PeerReference;
  readonly followsWinner: boolean;
  readonly isLinkUp: boolean;
}

const STAGES = ['sent', 'in-progress', 'done'] as const satisfies readonly ReconfigurationStage[];

export class FailoverEvents {
  /** The number of {@link STAGES} that were published, by the name of the replica. */
  private readonly published = new Map<string, number>();

  /** @param master the former master, which all events of a failover name */
  constructor(
    private readonly events: SentinelEventPublisher,
    readonly master: PeerReference,
    readonly startedAtMs: number,
  ) {}

  /** Publishes all events up to the promotion together, because the servers elect and promote in one step. */
  publishPromotion(peer: PeerReference, leader: NodeId, epoch: Epoch): void {
    const { events, master } = this;
    const enter = (stage: LeaderStage): void =>
      events.publishFailover({ kind: 'stage-entered', master, stage, peer });
    events.publishFailover({ kind: 'attempt-started', master });
    events.publishFailover({ kind: 'vote-cast', master, candidate: leader, votedEpoch: epoch });
    events.publishFailover({ kind: 'elected', master, electedEpoch: epoch, forced: false });
    enter('selecting');
    events.publishFailover({ kind: 'replica-chosen', master, peer });
    enter('sending-promotion');
    enter('awaiting-promotion');
    events.publishFailover({ kind: 'promoted', master, peer });
    enter('reconfiguring');
  }

  /** Publishes the stages of a replica up to this one, each of them once. */
  advance(peer: PeerReference, reached: (typeof STAGES)[number]): void {
    const { events, master, published } = this;
    for (let index = published.get(peer.name) ?? 0; index <= STAGES.indexOf(reached); index++) {
      published.set(peer.name, index + 1);
      events.publishFailover({ kind: 'reconfiguration', master, peer, stage: STAGES[index] });
    }
  }

  /** Returns whether the failover has ended. */
  update(replicas: readonly ReplicaProgress[], isOverdue: boolean): boolean {
    const { events, master } = this;
    for (const { peer, followsWinner, isLinkUp } of replicas)
      if (followsWinner) this.advance(peer, isLinkUp ? 'done' : 'in-progress');
    const isComplete = replicas.every(({ peer }) => this.published.get(peer.name) === STAGES.length);
    if (!isComplete && !isOverdue) return false;
    if (!isComplete) events.publishFailover({ kind: 'ended', master, timedOut: true });
    events.publishFailover({ kind: 'ended', master, timedOut: false });
    return true;
  }
}
