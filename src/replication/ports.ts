/** What replication needs from the components above it (engine/server/port-table.ts). */
import type { Request } from '../base/resp/request.js';
import type { MemberAddress } from '../failover/durable/membership-record.js';
import type { MasterIdentity } from './replica/handshake.js';
import type { SwitchoverStrategy } from './switchover/shutdown-switchover.js';

export interface ClusterNode {
  readonly id: () => string;
  readonly identifyMaster: (id: string) => MasterIdentity;
  /** The dataset is that of a shard which this node has left. */
  hasOtherShardData(): boolean;
  onMasterRefused(): void;
  /** Apply the result of a shard's own election, which changes the node's role in the cluster too. */
  follow(leader: MemberAddress): void;
  promote(): void;
  /** How the node switches over before a shutdown. */
  readonly switchover: SwitchoverStrategy;
  /** Handles a record about a slot move, from the master's stream (`isLive`) or from the AOF. */
  onRecord(record: string, isLive: boolean): void;
  electsInShard(): boolean;
  /** The verdict of the node's failure detector. */
  hasLostMaster(): boolean;
  shardAddresses(): readonly MemberAddress[];
  isOnlyNode(): boolean;
  /** The node reaches too few masters to win their election. */
  lacksMasters(): boolean;
}

export interface RecordReader {
  /** Handles the last argument of `REPLCONF CAPA`, from the master's stream (`isLive`) or from the AOF. */
  onRecord(request: Request, isLive: boolean): void;
}

export interface SessionsPort extends RecordReader {
  /** Handles a record about the pub/sub messages that are retained for proxies. These records are only in the stream. */
  onMessageRecord(request: Request): void;
}

/** The member of `vedette serve` that supervises this server. */
export interface SupervisingMember {
  /** The id of the group's dataset; null if the member has named none. */
  readonly datasetId: string | null;
  /** Called when this master is about to become a replica. */
  beforeDemotion(): void;
  /** Whether to defer a snapshot for a full resynchronization, because another server of the machine may be writing one. */
  defersFullSync(): boolean;
}

export interface ReplicationPorts {
  cluster: ClusterNode | null;
  sessions: SessionsPort | null;
  migration: RecordReader | null;
  administration: SupervisingMember | null;
}
