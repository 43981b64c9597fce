/**
 * One node of the cluster, as this node knows it. This node itself is one of them.
 *
 * It only holds data. Times are Unix milliseconds; 0: never.
 * Reference: the bus of Redis Cluster 7.2.
 */
import { NO_EPOCH, type Epoch } from '../../failover/epoch.js';
import type { NodeId } from '../../failover/node-ids.js';
import type { ClientAddress } from '../bus/message.js';
import { SlotSet } from './slots.js';

/** `suspected`: this node suspects it (PFAIL). `failed`: a majority of the masters does (FAIL). */
export type HealthState = 'alive' | 'suspected' | 'failed';

/** `handshake`: only the address is known. `member`: the id is known, too. `probe`: see node-rediscovery.ts. */
export type MembershipState = 'handshake' | 'member' | 'probe';

/**
 * Whether a node has `cluster-shard-elections`. `non-durable`: it has the setting, but is not in durable mode. `leading`: it leads a shard
 * that elects by itself.
 */
export type ShardElections = 'unsupported' | 'non-durable' | 'supported' | 'leading';

/** The master and the offset in a node's last message as a replica. */
export interface ReplicaReport {
  readonly masterId: NodeId;
  readonly offset: number;
  readonly receivedAtMs: number;
}

export class KnownNode {
  /** Random during the handshake, then the node's own. */
  id: NodeId;
  shardId: string;
  membership: MembershipState = 'member';
  /** The next connection opens with MEET instead of PING. */
  sendsMeet = false;
  /**
   * When the last MEET left for this node, or a handshake with it ended. Infinity: a MEET still waits for this node's
   * disk. 0: the node has shown that it knows this one.
   */
  lastMeetMs = 0;
  role: 'master' | 'replica' = 'master';
  /** The master of a replica; null for a master, and while the master is unknown. */
  master: KnownNode | null = null;
  readonly replicas = new Set<KnownNode>();
  health: HealthState = 'alive';
  /** The node's address is unknown, or a different node has responded there. */
  hasNoAddress = false;
  /** When a different node last responded at this node's address. */
  displacedAtMs = 0;
  /** A new node without slots has responded in this node's place, so this node's machine has lost its disk. */
  isReplaced = false;
  /** A replica of another master may move to this master (flag MIGRATE_TO). */
  acceptsMigration = false;
  /** `cluster-replica-no-failover` of that node. */
  neverFailsOver = false;
  /** Whether the node's `availability-zone` is its `cluster-preferred-zone`. */
  isInPreferredZone = false;
  /** The node's `durable-handicap`. */
  electionPenalty = 0;
  /** The node's support for shard elections according to its last message; null before the first one. */
  shardElections: ShardElections | null = null;
  /** Since when the node has reported that it cannot write; 0 if it can. */
  unwritableSinceMs = 0;
  /** The node's last message said that it has paused writes for a replica to take over. */
  isPausedForFailover = false;

  /** The address for clients and for the bus. `host` is a numeric address; empty: not known yet. */
  host: string;
  port: number;
  /** The TLS port if `port` is the plain one, and the reverse; 0: none. See ports.ts. */
  secondaryPort = 0;
  busPort: number;
  /** `cluster-announce-hostname` of that node; empty: none. */
  hostname = '';
  /** The `name=value` fields of a newer server in nodes.conf, which are written back for it. */
  readonly unknownFields: string[] = [];
  /** `cluster-announce-human-nodename` of that node; empty: none. */
  humanName = '';
  /**
   * The client addresses that a Valkey node announces (`cluster-announce-client-ipv4` and related directives). They come with each of its
   * PINGs, and are not saved.
   */
  forClients: Readonly<ClientAddress> | null = null;

  /** The slots of a master. Only ClusterView changes them, together with the owners. */
  readonly slots = new SlotSet();
  /** The bitmap of the slots that the node claimed in its last message. */
  readonly lastClaims = new SlotSet().bitmap;
  /** The configuration epoch of a master. See {@link effectiveConfigEpoch} for replicas. */
  configEpoch: Epoch = NO_EPOCH;
  /** The replication offset in the node's last message. */
  replicationOffset = 0;
  /** The node's last message as a replica. Null after its first PING, PONG or MEET as a master. */
  lastReplicaReport: ReplicaReport | null = null;

  /** This node's connection to the node exists or is being opened. The bus maintains it. */
  isLinked = false;

  createdAtMs: number;
  /** When the pending PING was sent; 0: no PING is pending. */
  pingSentMs = 0;
  pongReceivedMs = 0;
  dataReceivedMs = 0;
  failedAtMs = 0;
  /** This node's last vote for a replica of this master; null: none. */
  lastVote: { readonly candidate: KnownNode; readonly epoch: Epoch; readonly atMs: number } | null = null;
  /** Since when this master has been without a working replica. */
  orphanedAtMs = 0;

  constructor(
    identity: { id: NodeId; shardId: string; host: string; port: number; busPort: number },
    nowMs: number,
  ) {
    this.id = identity.id;
    this.shardId = identity.shardId;
    this.host = identity.host;
    this.port = identity.port;
    this.busPort = identity.busPort;
    this.createdAtMs = nowMs;
  }

  get isMaster(): boolean {
    return this.role === 'master';
  }

  /** Whether the node is a member, has an address, and is not marked as FAIL. */
  get isUsable(): boolean {
    return this.membership === 'member' && this.health !== 'failed' && !this.hasNoAddress;
  }

  /** The configuration epoch; that of a replica is its master's. */
  get effectiveConfigEpoch(): Epoch {
    return this.master?.configEpoch ?? this.configEpoch;
  }
}
