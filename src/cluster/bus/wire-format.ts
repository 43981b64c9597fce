/** Sizes and offsets of the bus's messages, as in Redis Cluster 7.2. All integers are big endian. */

export const SIGNATURE = 'RCmb';
export const PROTOCOL_VERSION = 1;
export const HEADER_BYTES = 2256;
export const GOSSIP_ENTRY_BYTES = 104;
export const ID_BYTES = 40;
export const HOST_BYTES = 46;
export const EXTENSION_HEADER_BYTES = 8;

/** Offsets in the header. */
export const HeaderOffset = {
  signature: 0,
  totalLength: 4,
  version: 8,
  port: 10,
  type: 12,
  gossipCount: 14,
  currentEpoch: 16,
  configEpoch: 24,
  offset: 32,
  sender: 40,
  slots: 80,
  master: 2128,
  host: 2168,
  extensionCount: 2214,
  secondaryPort: 2246,
  busPort: 2248,
  flags: 2250,
  state: 2252,
  messageFlags: 2253,
  /** Vedette's flags, in two bytes that Redis neither sets nor reads. */
  moreOwnFlags: 2254,
  ownFlags: 2255,
} as const;

/** Offsets in a gossip entry. */
export const GossipOffset = {
  id: 0,
  pingSent: 40,
  pongReceived: 44,
  host: 48,
  port: 94,
  busPort: 96,
  flags: 98,
  secondaryPort: 100,
} as const;

export const MessageFlag = { paused: 1, forceAck: 2, extensions: 4 } as const;

export const VedetteFlag = { preferredZone: 1, cannotWrite: 2, shardElections: 4, leadsShard: 8 } as const;
export const MoreVedetteFlag = { nonDurable: 1, conditionalRequest: 2 } as const;
/** The upper bits of the header byte `ownFlags` hold the election penalty. */
export const ELECTION_PENALTY_SHIFT = 4;

export const ExtensionType = { hostname: 0, humanName: 1, forgottenNode: 2, shardId: 3 } as const;
/** Extension types from 4 on differ between Redis and Valkey. Redis has only one: the secret for its slot migration connections. */
export const RedisExtensionType = { internalSecret: 4 } as const;
export const ValkeyExtensionType = {
  clientIpv4: 4,
  clientIpv6: 5,
  clientPort: 6,
  clientTlsPort: 7,
  zone: 8,
} as const;
/** Every node of Valkey 8 and later sets some of these flags in its headers. Redis sets none. */
export const VALKEY_NODE_FLAGS = 0x1c00;

/** Sizes of the fixed parts of PUBLISH (two lengths), UPDATE and MODULE. */
export const PUBLISH_HEAD_BYTES = 8;
export const UPDATE_BYTES = 8 + ID_BYTES + 2048;
export const MODULE_HEAD_BYTES = 13;

/**
 * The greatest accepted length of a message. The protocol has no limit, so that a hostile length could make this node
 * buffer 4 GiB. Published messages may be as large as the largest value. All other types need less than 8 MB, even
 * with 65535 gossip entries and extensions.
 */
export const MAX_PUBLISH_BYTES = 1024 * 1024 * 1024;
export const MAX_MESSAGE_BYTES = 8 * 1024 * 1024;
