/** The types of a sentinel's work as failover leader: its facts, inputs, reports and actions. */
import type { Epoch } from '../epoch.js';
import type { AbortReason, LeaderStage, ReconfigurationStage } from '../events.js';
import type { EligibilityLimits, ReplicaFacts } from '../replica-ranking.js';

/** How the leader of a failover installs the new master. */
export type PromotionMethod =
  /** The leader promotes a replica. */
  | 'promotion'
  /** The leader promotes a replica even if acknowledged writes are lost. */
  | 'lossy-promotion'
  /** The leader instructs the live master to switch over. */
  | 'switchover'
  /** A switchover, but a replica is promoted directly if the master is down. */
  | 'planned-switchover'
  /** A replica has already become master, and only the sentinels' configuration is missing. */
  | 'adoption';

/** A replica as its INFO replies describe it. */
export interface ObservedReplica extends ReplicaFacts {
  /** The number of INFO replies received so far. */
  readonly reportNumber: number;
  readonly reportsMaster: boolean;
  /** Whether the replica reports the promoted server as its master, and whether that link is up. */
  readonly followsPromoted: boolean;
  readonly masterLinkUp: boolean;
  /** Its master is another replica, for example because the leader of the last failover has yet to reconfigure it. */
  readonly followsReplica?: boolean;
  /** The replica's next INFO will show whether REPLICAOF may be sent to it. */
  readonly isAwaited?: boolean;
  /** REPLICAOF must not be sent to the replica, because that could destroy data. */
  readonly isProtected?: boolean;
}

/** `serving`: the last INFO shows a master that runs no FAILOVER. */
export type MasterService =
  { readonly kind: 'unconfirmed' } | { readonly kind: 'serving'; readonly requestedAtMs: number };

export interface LeadershipFacts {
  /** False in TILT mode: no step begins, but results of earlier steps are recorded. */
  readonly acting: boolean;
  readonly replicas: readonly ObservedReplica[];
  /** The limits for replica selection. The leader adds a limit of its own for the age of INFO. */
  readonly limits: EligibilityLimits;
  readonly failoverTimeoutMs: number;
  readonly reconfigurationTimeoutMs: number;
  /** The sentinels agree that the master has failed, so a switchover is impossible. */
  readonly isMasterLost: boolean;
  /** The master of a durable group accepts no connections, so a switchover command has no effect. */
  readonly isMasterClosed: boolean;
  /** This sentinel suspects the master, or the master's port refuses connections. */
  readonly isMasterDown: boolean;
  readonly masterSilentMs: number;
  readonly masterService: MasterService;
  readonly downAfterMs: number;
  /** The replica that is the master already; null if there is none. */
  readonly successor: string | null;
  /** How many replicas may synchronize with the new master at a time; at least one always may. */
  readonly parallelSyncs: number;
}

export type LeadershipInput =
  /** The facts changed, or {@link Leadership.wakeAtMs} has come. */
  | { readonly kind: 'look' }
  /** The master rejected FAILOVER or the fencing REPLICAOF. */
  | { readonly kind: 'master-refused'; readonly text: string }
  /** The fenced master accepts no more writes, and its replication stream ends at this offset. */
  | { readonly kind: 'master-fenced'; readonly offset: bigint }
  /** `isUnsafe`: the replica may lack an acknowledged write. */
  | { readonly kind: 'promotion-refused'; readonly text: string; readonly isUnsafe: boolean }
  /** The replica of a durable group replied that it leads. */
  | { readonly kind: 'promotion-accepted' }
  | { readonly kind: 'configuration-recorded' }
  | { readonly kind: 'configuration-not-recorded' };

/** The reason given for choosing a non-durable server to which the master has already switched over. */
export const ALREADY_MASTER_REASON = 'it has taken over already';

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
  /** Request INFO from every replica that has had no such request since `sinceMs`. */
  | { readonly do: 'ask-all'; readonly sinceMs: number }
  /** Promote the replica, and request its INFO right afterwards. */
  | { readonly do: 'promote'; readonly replica: string; readonly acceptsLoss: boolean }
  /** Instruct the live master to switch over to the replica. */
  | { readonly do: 'switchover'; readonly replica: string; readonly timeoutMs: number }
  | { readonly do: 'cancel-switchover' }
  /** Fence the master: make it a replica of nobody, so that it accepts no writes while its replicas catch up. */
  | { readonly do: 'fence'; readonly replica: string }
  | { readonly do: 'unfence' }
  /** Make the replaced master follow the promoted replica, if it answers. */
  | { readonly do: 'demote-master'; readonly to: string; readonly isFenced: boolean }
  /** The master and this replica have swapped roles by themselves; update their configuration files and their clients. */
  | { readonly do: 'complete-switchover'; readonly replica: string }
  /** Write the configuration with this replica as master and `epoch` to disk, then feed the input `then` to the state machine. */
  | {
      readonly do: 'persist';
      readonly epoch: Epoch;
      readonly then: LeadershipInput;
      readonly otherwise: LeadershipInput;
    }
  /** Point the replicas of a durable group at the new master immediately. Their complete reconfiguration follows later. */
  | { readonly do: 'gather'; readonly replicas: readonly string[]; readonly to: string }
  /** Let the server of a durable group save its new role in its configuration file. */
  | { readonly do: 'save-role'; readonly replica: string }
  /** Make the replica of a durable group disconnect its clients, so that they rediscover the servers. */
  | { readonly do: 'disconnect-clients'; readonly replica: string }
  /** Announce the new master's address to clients, servers and sentinels. */
  | { readonly do: 'advertise'; readonly replica: string }
  /** Make the replica follow the promoted one. */
  | { readonly do: 'point'; readonly replica: string; readonly to: string }
  /** Make the promoted replica the monitored master. */
  | { readonly do: 'switch'; readonly replica: string }
  | { readonly do: 'give-up'; readonly noGoodReplica: boolean };
