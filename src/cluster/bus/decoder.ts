/**
 * Decodes and checks messages of the bus.
 *
 * Any process can connect to the bus. So no input makes the decoder throw, or allocate more than the length of the
 * message. Ids and names end up in nodes.conf and in replies, so values in another format are dropped. A message with
 * an epoch or an offset out of range is refused and logged: a node that adopted the epoch could never hold an
 * election again. Reference: the bus of Redis Cluster 7.2.
 */
import { payloadIn } from '../../base/resp/pubsub-payload.js';
import { LAST_EPOCH, type Epoch } from '../../failover/epoch.js';
import { toNodeId, type NodeId } from '../../failover/node-ids.js';
import { SLOT_BITMAP_BYTES } from '../view/slots.js';
import {
  EXTENSION_HEADER_BYTES,
  ExtensionType,
  GOSSIP_ENTRY_BYTES,
  GossipOffset,
  HEADER_BYTES,
  HOST_BYTES,
  ELECTION_PENALTY_SHIFT,
  HeaderOffset,
  ID_BYTES,
  MODULE_HEAD_BYTES,
  MessageFlag,
  MoreVedetteFlag,
  VedetteFlag,
  PROTOCOL_VERSION,
  PUBLISH_HEAD_BYTES,
  UPDATE_BYTES,
  RedisExtensionType,
  VALKEY_NODE_FLAGS,
  ValkeyExtensionType,
} from './wire-format.js';
import {
  MESSAGE_TYPES,
  type Extensions,
  type ForgottenNode,
  type GossipEntry,
  type Message,
  type MessageBody,
  type MessageHeader,
  type MessageType,
} from './message.js';
import type { ClientAddress } from '../view/node.js';

export type Decoded =
  | { readonly outcome: 'message'; readonly message: Message; readonly unknownExtensions: readonly number[] }
  /** Another version of the protocol. Redis does not log it. */
  | { readonly outcome: 'other-version' }
  /** A message type of a newer release. The header is still usable unless it is null. */
  | { readonly outcome: 'unknown-type'; readonly typeNumber: number; readonly header: MessageHeader | null }
  /** The length in the header differs from the length of the content. */
  | { readonly outcome: 'wrong-length'; readonly type: MessageType; readonly expectedBytes: number }
  /** An impossible value; `reason` is for the log. */
  | { readonly outcome: 'refused'; readonly reason: string };

const ID_PATTERN = /^[0-9a-z]{40}$/;
const HOST_PATTERN = /^[0-9A-Za-z.:_%-]*$/;
const HOSTNAME_PATTERN = /^[0-9A-Za-z.-]{0,255}$/;
/** Without control characters, and without characters that have a meaning in nodes.conf. */
const HUMAN_NAME_PATTERN = /^[^!#$%&()*+:;<>?@[\]^{|}~ ,="\\\x00-\x1f\x7f]*$/;

/**
 * @param bytes one complete message, at least as long as a header. The bitmaps in the result are views of these bytes, so a caller that
 * keeps one must copy it
 * @param minRangeBytes a published message of at least this size is also returned as a view
 */
export function decodeMessage(bytes: Buffer, minRangeBytes = Infinity): Decoded {
  if (bytes.readUInt16BE(HeaderOffset.version) !== PROTOCOL_VERSION) return { outcome: 'other-version' };
  const typeNumber = bytes.readUInt16BE(HeaderOffset.type);
  const type: MessageType | undefined = MESSAGE_TYPES[typeNumber];
  if (type === undefined) {
    const header = readHeader(bytes);
    return { outcome: 'unknown-type', typeNumber, header: typeof header === 'string' ? null : header };
  }
  const expectedBytes = expectedLength(bytes, type);
  if (expectedBytes !== bytes.length) return { outcome: 'wrong-length', type, expectedBytes };
  const header = readHeader(bytes);
  if (typeof header === 'string') return { outcome: 'refused', reason: header };
  const unknownExtensions: number[] = [];
  const body = readBody(bytes, type, unknownExtensions, minRangeBytes);
  if (typeof body === 'string') return { outcome: 'refused', reason: body };
  return { outcome: 'message', message: { header, body }, unknownExtensions };
}

/** The length that a message with this content must have. Reads only within `bytes`. */
function expectedLength(bytes: Buffer, type: MessageType): number {
  switch (type) {
    case 'ping':
    case 'pong':
    case 'meet':
      return endOfExtensions(bytes);
    case 'fail':
      return HEADER_BYTES + ID_BYTES;
    case 'publish':
    case 'publishshard': {
      const headEnd = HEADER_BYTES + PUBLISH_HEAD_BYTES;
      if (bytes.length < headEnd) return headEnd;
      return headEnd + bytes.readUInt32BE(HEADER_BYTES) + bytes.readUInt32BE(HEADER_BYTES + 4);
    }
    case 'update':
      return HEADER_BYTES + UPDATE_BYTES;
    case 'module': {
      const headEnd = HEADER_BYTES + MODULE_HEAD_BYTES;
      return bytes.length < headEnd ? headEnd : headEnd + bytes.readUInt32BE(HEADER_BYTES + 8);
    }
    case 'auth-req':
    case 'auth-ack':
    case 'mfstart':
      return HEADER_BYTES;
  }
}

/** The end of gossip and extensions. It differs from the message's length if one of them does not fit. */
function endOfExtensions(bytes: Buffer): number {
  let at = HEADER_BYTES + bytes.readUInt16BE(HeaderOffset.gossipCount) * GOSSIP_ENTRY_BYTES;
  if ((bytes[HeaderOffset.messageFlags] & MessageFlag.extensions) === 0) return at;
  for (let left = bytes.readUInt16BE(HeaderOffset.extensionCount); left > 0; left--) {
    if (at + EXTENSION_HEADER_BYTES > bytes.length) return at + EXTENSION_HEADER_BYTES;
    const length = bytes.readUInt32BE(at);
    if (length < EXTENSION_HEADER_BYTES || length % 8 !== 0) return -1;
    at += length;
  }
  return at;
}

function readHeader(bytes: Buffer): MessageHeader | string {
  const sender = readId(bytes, HeaderOffset.sender);
  if (sender === null) return 'the sender has no valid id';
  const currentEpoch = readEpoch(bytes, HeaderOffset.currentEpoch);
  const configEpoch = readEpoch(bytes, HeaderOffset.configEpoch);
  if (currentEpoch === null || configEpoch === null) return `${sender} sends an epoch beyond ${LAST_EPOCH}`;
  const offset = bytes.readBigUInt64BE(HeaderOffset.offset);
  if (offset > BigInt(Number.MAX_SAFE_INTEGER)) return `${sender} sends a replication offset of ${offset}`;
  const messageFlags = bytes[HeaderOffset.messageFlags];
  return {
    port: bytes.readUInt16BE(HeaderOffset.port),
    secondaryPort: bytes.readUInt16BE(HeaderOffset.secondaryPort),
    busPort: bytes.readUInt16BE(HeaderOffset.busPort),
    currentEpoch,
    configEpoch,
    offset: Number(offset),
    sender,
    slots: bitmapAt(bytes, HeaderOffset.slots),
    masterId: readId(bytes, HeaderOffset.master),
    host: readValidatedText(bytes, HeaderOffset.host, HOST_BYTES, HOST_PATTERN),
    flags: bytes.readUInt16BE(HeaderOffset.flags),
    isServing: bytes[HeaderOffset.state] === 0,
    electionPenalty: bytes[HeaderOffset.ownFlags] >> ELECTION_PENALTY_SHIFT,
    isInPreferredZone: (bytes[HeaderOffset.ownFlags] & VedetteFlag.preferredZone) !== 0,
    cannotWrite: (bytes[HeaderOffset.ownFlags] & VedetteFlag.cannotWrite) !== 0,
    shardElections: shardElectionsIn(bytes[HeaderOffset.ownFlags], bytes[HeaderOffset.moreOwnFlags]),
    isPaused: (messageFlags & MessageFlag.paused) !== 0,
    isForced: (messageFlags & MessageFlag.forceAck) !== 0,
    isConditional: (bytes[HeaderOffset.moreOwnFlags] & MoreVedetteFlag.conditionalRequest) !== 0,
    knowsExtensions: (messageFlags & MessageFlag.extensions) !== 0,
  };
}

function shardElectionsIn(vedetteFlags: number, moreFlags: number): MessageHeader['shardElections'] {
  if ((vedetteFlags & VedetteFlag.shardElections) === 0) return 'unsupported';
  if ((moreFlags & MoreVedetteFlag.nonDurable) !== 0) return 'non-durable';
  return (vedetteFlags & VedetteFlag.leadsShard) === 0 ? 'supported' : 'leading';
}

function readBody(
  bytes: Buffer,
  type: MessageType,
  unknownExtensions: number[],
  minRangeBytes: number,
): MessageBody | string {
  switch (type) {
    case 'ping':
    case 'pong':
    case 'meet': {
      const gossip = readGossip(bytes);
      const extensionsAt = HEADER_BYTES + bytes.readUInt16BE(HeaderOffset.gossipCount) * GOSSIP_ENTRY_BYTES;
      return { type, gossip, extensions: readExtensions(bytes, extensionsAt, unknownExtensions) };
    }
    case 'fail': {
      const failed = readId(bytes, HEADER_BYTES);
      return failed === null ? 'a FAIL with an invalid node id' : { type, failed };
    }
    case 'publish':
    case 'publishshard': {
      const channelAt = HEADER_BYTES + PUBLISH_HEAD_BYTES;
      const messageAt = channelAt + bytes.readUInt32BE(HEADER_BYTES);
      return {
        type,
        channel: bytes.latin1Slice(channelAt, messageAt),
        message: payloadIn(bytes, messageAt, bytes.length, minRangeBytes),
      };
    }
    case 'update': {
      const configEpoch = readEpoch(bytes, HEADER_BYTES);
      if (configEpoch === null) return `an UPDATE with an epoch beyond ${LAST_EPOCH}`;
      const owner = readId(bytes, HEADER_BYTES + 8);
      if (owner === null) return 'an UPDATE with an invalid node id';
      return {
        type,
        configEpoch,
        owner,
        slots: bitmapAt(bytes, HEADER_BYTES + 8 + ID_BYTES),
      };
    }
    case 'auth-req':
    case 'auth-ack':
    case 'mfstart':
    case 'module':
      return { type };
  }
}

/** Skips entries without a valid id. */
function readGossip(bytes: Buffer): GossipEntry[] {
  const entries: GossipEntry[] = [];
  const count = bytes.readUInt16BE(HeaderOffset.gossipCount);
  for (let index = 0; index < count; index++) {
    const at = HEADER_BYTES + index * GOSSIP_ENTRY_BYTES;
    const id = readId(bytes, at + GossipOffset.id);
    if (id === null) continue;
    entries.push({
      id,
      pingSentSeconds: bytes.readUInt32BE(at + GossipOffset.pingSent),
      pongReceivedSeconds: bytes.readUInt32BE(at + GossipOffset.pongReceived),
      host: readValidatedText(bytes, at + GossipOffset.host, HOST_BYTES, HOST_PATTERN),
      port: bytes.readUInt16BE(at + GossipOffset.port),
      busPort: bytes.readUInt16BE(at + GossipOffset.busPort),
      secondaryPort: bytes.readUInt16BE(at + GossipOffset.secondaryPort),
      flags: bytes.readUInt16BE(at + GossipOffset.flags),
    });
  }
  return entries;
}

/** The caller has checked the lengths of the extensions. */
function readExtensions(bytes: Buffer, startAt: number, unknown: number[]): Extensions {
  let hostname = '';
  let humanName = '';
  let shardId: string | null = null;
  const forgotten: ForgottenNode[] = [];
  const isValkey = (bytes.readUInt16BE(HeaderOffset.flags) & VALKEY_NODE_FLAGS) !== 0;
  const forClients: ClientAddress = {};
  for (let at = startAt; at < bytes.length;) {
    const length = bytes.readUInt32BE(at);
    const dataAt = at + EXTENSION_HEADER_BYTES;
    const dataBytes = length - EXTENSION_HEADER_BYTES;
    const type = bytes.readUInt16BE(at + 4);
    switch (type) {
      case ExtensionType.hostname:
        hostname = readValidatedText(bytes, dataAt, dataBytes, HOSTNAME_PATTERN);
        break;
      case ExtensionType.humanName:
        humanName = readValidatedText(bytes, dataAt, dataBytes, HUMAN_NAME_PATTERN);
        break;
      case ExtensionType.forgottenNode: {
        const id = dataBytes < ID_BYTES + 8 ? null : readId(bytes, dataAt);
        if (id !== null) forgotten.push({ id, forSeconds: Number(bytes.readBigUInt64BE(dataAt + ID_BYTES)) });
        break;
      }
      case ExtensionType.shardId:
        shardId = dataBytes < ID_BYTES ? null : readId(bytes, dataAt);
        break;
      default: {
        const isKnown = isValkey
          ? readValkeyExtension(type, bytes.subarray(dataAt, dataAt + dataBytes), forClients)
          : type === RedisExtensionType.internalSecret;
        if (!isKnown) unknown.push(type);
      }
    }
    at += length;
  }
  const extensions = { hostname, humanName, shardId, forgotten };
  return isValkey ? { ...extensions, forClients } : extensions;
}

/** Returns false for an unknown type. An empty or invalid part of the address is left out. */
function readValkeyExtension(type: number, data: Buffer, address: ClientAddress): boolean {
  const host = readValidatedText(data, 0, Math.min(data.length, HOST_BYTES), HOST_PATTERN);
  const port = data.length < 2 ? 0 : data.readUInt16BE(0);
  switch (type) {
    case ValkeyExtensionType.clientIpv4:
      if (host !== '') address.ipv4 = host;
      return true;
    case ValkeyExtensionType.clientIpv6:
      if (host !== '') address.ipv6 = host;
      return true;
    case ValkeyExtensionType.clientPort:
      if (port !== 0) address.port = port;
      return true;
    case ValkeyExtensionType.clientTlsPort:
      if (port !== 0) address.tlsPort = port;
      return true;
    default:
      return type === ValkeyExtensionType.zone;
  }
}

function readEpoch(bytes: Buffer, at: number): Epoch | null {
  const value = bytes.readBigUInt64BE(at);
  return value > LAST_EPOCH ? null : (value as Epoch);
}

function readId(bytes: Buffer, at: number): NodeId | null {
  if (bytes[at] === 0) return null;
  const text = bytes.latin1Slice(at, at + ID_BYTES);
  return ID_PATTERN.test(text) ? toNodeId(text) : null;
}

/** The text up to the first zero byte; empty if it does not match `form`. */
function readValidatedText(bytes: Buffer, at: number, fieldBytes: number, form: RegExp): string {
  let end = at;
  while (end < at + fieldBytes && bytes[end] !== 0) end++;
  const text = bytes.latin1Slice(at, end);
  return form.test(text) ? text : '';
}

function bitmapAt(bytes: Buffer, at: number): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset + at, SLOT_BITMAP_BYTES);
}
