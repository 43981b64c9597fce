/**
 * The messages of the cluster bus in decoded form. Reference: the bus of Redis Cluster 7.2.
 */
import type { Payload } from '../../base/resp/pubsub-payload.js';
import type { Epoch } from '../../failover/epoch.js';
import type { NodeId } from '../../failover/node-ids.js';
import type { ShardElections, ClientAddress } from '../view/node.js';

/** Names of the message types by their number on the wire. */
export const MESSAGE_TYPES = [
  'ping',
  'pong',
  'meet',
  'fail',
  'publish',
  'auth-req',
  'auth-ack',
  'update',
  'mfstart',
  'module',
  'publishshard',
] as const;

export type MessageType = (typeof MESSAGE_TYPES)[number];

export function typeNumberOf(type: MessageType): number {
  return MESSAGE_TYPES.indexOf(type);
}

/** Bits of a node's flags in headers and gossip. Receivers test single bits, because newer releases may have more. */
export const NodeFlag = {
  master: 1,
  replica: 2,
  suspected: 4,
  failed: 8,
  myself: 16,
  handshake: 32,
  noAddress: 64,
  meet: 128,
  acceptsMigration: 256,
  neverFailsOver: 512,
} as const;

/** The sender's state, in every message. */
export interface MessageHeader {
  readonly port: number;
  readonly secondaryPort: number;
  readonly busPort: number;
  readonly currentEpoch: Epoch;
  /** The sender's config epoch. A replica sends its master's. */
  readonly configEpoch: Epoch;
  /** The sender's offset in the replication stream. */
  readonly offset: number;
  readonly sender: NodeId;
  /** The sender's slots as a bitmap of 2048 bytes. A replica sends its master's. */
  readonly slots: Uint8Array;
  /** The sender's master; null for a master, and for a replica that does not know its master. */
  readonly masterId: NodeId | null;
  /** `cluster-announce-ip`; empty: the remote address of the connection. */
  readonly host: string;
  readonly flags: number;
  /** The sender's `cluster_state` is `ok`. */
  readonly isServing: boolean;
  /** The sender is a master that has paused writes for a manual failover, so that its offset does not change. */
  readonly isPaused: boolean;
  /** A request for votes in a manual failover: the master need not have failed. */
  readonly isForced: boolean;
  /** A request for votes that a voter must deny if the sender's master answers it. Stock voters ignore the flag. */
  readonly isConditional: boolean;
  /** The sender is in the zone that it prefers for masters. */
  readonly isInPreferredZone: boolean;
  /** The sender's `durable-handicap`. */
  readonly electionPenalty: number;
  /** The sender refuses writes, because its disk fails or its durable shard does not acknowledge them. */
  readonly cannotWrite: boolean;
  readonly shardElections: ShardElections;
  /** The sender understands ping extensions. */
  readonly knowsExtensions: boolean;
}

/** An entry of a PING, PONG or MEET about another node than its sender. */
export interface GossipEntry {
  readonly id: NodeId;
  /** Unix times in whole seconds; 0: no PING is pending, or there was no PONG yet. */
  readonly pingSentSeconds: number;
  readonly pongReceivedSeconds: number;
  readonly host: string;
  readonly port: number;
  readonly busPort: number;
  readonly secondaryPort: number;
  readonly flags: number;
}

export interface ForgottenNode {
  readonly id: NodeId;
  readonly forSeconds: number;
}

/** The ping extensions after the gossip. An omitted name means an empty name, not an unchanged one. */
export interface Extensions {
  readonly hostname: string;
  readonly humanName: string;
  readonly shardId: string | null;
  readonly forgotten: readonly ForgottenNode[];
  /** The sender's addresses for clients, which only Valkey sends. */
  readonly forClients?: ClientAddress;
}

export type GossipMessage = {
  readonly type: 'ping' | 'pong' | 'meet';
  readonly gossip: readonly GossipEntry[];
  readonly extensions: Extensions;
};

export type MessageBody =
  | GossipMessage
  | { readonly type: 'fail'; readonly failed: NodeId }
  | { readonly type: 'publish' | 'publishshard'; readonly channel: string; readonly message: Payload }
  | { readonly type: 'auth-req' | 'auth-ack' | 'mfstart' | 'module' }
  | {
      readonly type: 'update';
      readonly configEpoch: Epoch;
      readonly owner: NodeId;
      /** A bitmap of 2048 bytes. */
      readonly slots: Uint8Array;
    };

export interface Message {
  readonly header: MessageHeader;
  readonly body: MessageBody;
}
