/** The types of a leadership: its facts, inputs, reports and actions. */
import type { Epoch } from './epoch.js';
import type { AbortReason, LeaderStage, ReconfigurationStage } from './events.js';
import type { EligibilityLimits, ReplicaFacts } from './replica-ranking.js';

/** How the new master comes about. */
export type Succession =
  /** A replica is ordered to become master. */
  | 'promotion'
  /** The same, even if acknowledged writes are lost. */
  | 'lossy-promotion'
  /** The living master is ordered to hand over. */
  | 'hand-over'
  /** The same, but a replica is promoted if the master does not answer. */
  | 'planned-hand-over'
  /** A replica is the master already, and only the configuration is missing. */
  | 'adoption';

/** A replica as its INFO replies describe it. */
export interface LedReplica extends ReplicaFacts {
  /** The number of INFO replies received so far. */
  readonly reportNumber: number;
  /** It reports the role master. */
  readonly reportsMaster: boolean;
  /** It reports the promoted replica as its master, and whether that link is up. */
  readonly followsPromoted: boolean;
  readonly masterLinkUp: boolean;
  /** Its next INFO will show whether it may get REPLICAOF. */
  readonly isAwaited?: boolean;
  /** It must not get REPLICAOF, because that could destroy data. */
  readonly isLeftAlone?: boolean;
}

export interface LeadershipFacts {
  /** False in TILT mode: no step begins, but results of earlier steps are recorded. */
  readonly acting: boolean;
  readonly replicas: readonly LedReplica[];
  /** The limits for the choice. The leadership adds its own limit for the age of INFO. */
  readonly limits: EligibilityLimits;
  readonly failoverTimeoutMs: number;
  readonly reconfigurationTimeoutMs: number;
  /** The failure of a durable group's master is agreed upon, so it cannot hand over. */
  readonly isMasterLost: boolean;
  /** The master of a durable group takes no connections, so an order to hand over has no effect. */
  readonly isMasterClosed: boolean;
  /** For how long the master has not answered. */
  readonly masterSilentMs: number;
  readonly downAfterMs: number;
  /** The replica that is the master already; null if there is none. */
  readonly successor: string | null;
  /** How many replicas may synchronise with the new master at a time; at least one always may. */
  readonly parallelSyncs: number;
}

export type LeadershipInput =
  /** The facts changed, or {@link Leadership.wakeAtMs} has come. */
  | { readonly kind: 'look' }
  /** The master refused FAILOVER or the fence. `isUnavailable`: it refuses writes too. */
  | { readonly kind: 'master-refused'; readonly text: string; readonly isUnavailable: boolean }
  /** The master takes no more writes, and its stream ends at this offset. */
  | { readonly kind: 'master-fenced'; readonly offset: bigint }
  /** `isUnsafe`: the replica may lack an acknowledged write. */
  | { readonly kind: 'promotion-refused'; readonly text: string; readonly isUnsafe: boolean }
  /** The replica of a durable group replied that it leads. */
  | { readonly kind: 'promotion-accepted' }
  | { readonly kind: 'configuration-recorded' }
  | { readonly kind: 'configuration-not-recorded' };

/** The reason for the choice of a plain server to which the master has handed over. */
export const HAS_TAKEN_OVER = 'it has taken over already';

export type LeadershipReport =
  | { readonly kind: 'stage-entered'; readonly stage: LeaderStage; readonly replica: string | null }
  | { readonly kind: 'replica-chosen'; readonly replica: string; readonly reasons?: string }
  | { readonly kind: 'choice-refused'; readonly replica: string; readonly text: string }
  | { readonly kind: 'promoted'; readonly replica: string }
  | { readonly kind: 'reconfiguration'; readonly replica: string; readonly stage: ReconfigurationStage }
  | { readonly kind: 'ended'; readonly timedOut: boolean }
  | { readonly kind: 'aborted'; readonly reason: AbortReason };

export type LeadershipAction =
  | { readonly do: 'report'; readonly occurrence: LeadershipReport }
  /** Ask every replica for INFO, unless it has been asked since then. */
  | { readonly do: 'ask-all'; readonly sinceMs: number }
  /** Order the replica to become master, and ask for its INFO right after that. */
  | { readonly do: 'promote'; readonly replica: string; readonly acceptsLoss: boolean }
  /** Order the live master to hand over to the replica. */
  | { readonly do: 'hand-over'; readonly replica: string; readonly timeoutMs: number }
  | { readonly do: 'cancel-hand-over' }
  /** Make the master a replica of nobody, so that it takes no writes while its replicas catch up. */
  | { readonly do: 'fence'; readonly replica: string }
  /** Make the fenced server the master again. */
  | { readonly do: 'unfence' }
  /** Make the replaced master follow the promoted replica, if it answers. */
  | { readonly do: 'demote-master'; readonly to: string; readonly isFenced: boolean }
  /** The master and this replica have exchanged their roles by themselves, which neither their files nor their clients know. */
  | { readonly do: 'complete-hand-over'; readonly replica: string }
  /** Write the configuration with this replica as master and `epoch` to disk, then pass `then` in. */
  | {
      readonly do: 'persist';
      readonly epoch: Epoch;
      readonly then: LeadershipInput;
      readonly otherwise: LeadershipInput;
    }
  /** Make the replicas of a durable group follow the new master at once. Their orders with all steps come later. */
  | { readonly do: 'gather'; readonly replicas: readonly string[]; readonly to: string }
  /** Let the server of a durable group save its new role in its configuration file. */
  | { readonly do: 'save-role'; readonly replica: string }
  /** Let the replica of a durable group close the connections of its clients, so that they ask for the servers again. */
  | { readonly do: 'disconnect-clients'; readonly replica: string }
  /** Tell clients, servers and sentinels the new address. */
  | { readonly do: 'advertise'; readonly replica: string }
  /** Make the replica follow the promoted one. */
  | { readonly do: 'point'; readonly replica: string; readonly to: string }
  /** Make the promoted replica the monitored master. */
  | { readonly do: 'switch'; readonly replica: string }
  | { readonly do: 'give-up'; readonly noGoodReplica: boolean };
