/** Encodes messages of the bus. decoder.ts is the counterpart. */
import { copyPayload } from '../../base/resp/pubsub-payload.js';
import type { NodeId } from '../../failover/node-ids.js';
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
  MessageFlag,
  MoreVedetteFlag,
  VedetteFlag,
  PROTOCOL_VERSION,
  PUBLISH_HEAD_BYTES,
  SIGNATURE,
  UPDATE_BYTES,
} from './wire-format.js';
import {
  typeNumberOf,
  type Extensions,
  type GossipEntry,
  type Message,
  type MessageBody,
  type MessageHeader,
} from './message.js';

export function lengthWithoutExtensions(body: MessageBody): number {
  return HEADER_BYTES + payloadBytes(body);
}

/** @param target the buffer to encode into; by default a new one */
export function encodeMessage({ header, body }: Message, target?: Buffer): Buffer {
  const extensions = 'extensions' in body ? encodeExtensions(body.extensions) : [];
  const length = lengthWithoutExtensions(body) + totalLength(extensions);
  // Allocate from Node's pool, because a separate allocation costs more than the rest of a PUBLISH.
  const bytes = target?.subarray(0, length) ?? Buffer.allocUnsafe(length);
  bytes.fill(0, 0, 'message' in body ? HEADER_BYTES : length);
  writeHeader(bytes, header);
  bytes.writeUInt16BE(typeNumberOf(body.type), HeaderOffset.type);
  writePayload(bytes, body);
  if ('gossip' in body) {
    bytes.writeUInt16BE(body.gossip.length, HeaderOffset.gossipCount);
    bytes.writeUInt16BE(extensions.length, HeaderOffset.extensionCount);
    let at = HEADER_BYTES + body.gossip.length * GOSSIP_ENTRY_BYTES;
    for (const extension of extensions) {
      extension.copy(bytes, at);
      at += extension.length;
    }
  }
  return bytes;
}

function payloadBytes(body: MessageBody): number {
  switch (body.type) {
    case 'ping':
    case 'pong':
    case 'meet':
      return body.gossip.length * GOSSIP_ENTRY_BYTES;
    case 'fail':
      return ID_BYTES;
    case 'publish':
    case 'publishshard':
      return PUBLISH_HEAD_BYTES + body.channel.length + body.message.length;
    case 'update':
      return UPDATE_BYTES;
    case 'auth-req':
    case 'auth-ack':
    case 'mfstart':
    case 'module':
      return 0;
  }
}

function writeHeader(bytes: Buffer, header: MessageHeader): void {
  bytes.latin1Write(SIGNATURE, HeaderOffset.signature, SIGNATURE.length);
  bytes.writeUInt32BE(bytes.length, HeaderOffset.totalLength);
  bytes.writeUInt16BE(PROTOCOL_VERSION, HeaderOffset.version);
  bytes.writeUInt16BE(header.port, HeaderOffset.port);
  bytes.writeBigUInt64BE(header.currentEpoch, HeaderOffset.currentEpoch);
  bytes.writeBigUInt64BE(header.configEpoch, HeaderOffset.configEpoch);
  bytes.writeBigUInt64BE(BigInt(header.offset), HeaderOffset.offset);
  writeId(bytes, header.sender, HeaderOffset.sender);
  bytes.set(header.slots, HeaderOffset.slots);
  if (header.masterId !== null) writeId(bytes, header.masterId, HeaderOffset.master);
  writeText(bytes, header.host, HeaderOffset.host, HOST_BYTES);
  bytes.writeUInt16BE(header.secondaryPort, HeaderOffset.secondaryPort);
  bytes.writeUInt16BE(header.busPort, HeaderOffset.busPort);
  bytes.writeUInt16BE(header.flags, HeaderOffset.flags);
  bytes[HeaderOffset.state] = header.isServing ? 0 : 1;
  bytes[HeaderOffset.messageFlags] =
    (header.isPaused ? MessageFlag.paused : 0) |
    (header.isForced ? MessageFlag.forceAck : 0) |
    (header.knowsExtensions ? MessageFlag.extensions : 0);
  bytes[HeaderOffset.ownFlags] =
    (header.electionPenalty << ELECTION_PENALTY_SHIFT) |
    (header.isInPreferredZone ? VedetteFlag.preferredZone : 0) |
    (header.cannotWrite ? VedetteFlag.cannotWrite : 0) |
    (header.shardElections === 'unsupported' ? 0 : VedetteFlag.shardElections) |
    (header.shardElections === 'leading' ? VedetteFlag.leadsShard : 0);
  bytes[HeaderOffset.moreOwnFlags] =
    (header.shardElections === 'non-durable' ? MoreVedetteFlag.nonDurable : 0) |
    (header.isConditional ? MoreVedetteFlag.conditionalRequest : 0);
}

function writePayload(bytes: Buffer, body: MessageBody): void {
  switch (body.type) {
    case 'ping':
    case 'pong':
    case 'meet':
      body.gossip.forEach((entry, index) =>
        writeGossip(bytes, entry, HEADER_BYTES + index * GOSSIP_ENTRY_BYTES),
      );
      return;
    case 'fail':
      writeId(bytes, body.failed, HEADER_BYTES);
      return;
    case 'publish':
    case 'publishshard': {
      bytes.writeUInt32BE(body.channel.length, HEADER_BYTES);
      bytes.writeUInt32BE(body.message.length, HEADER_BYTES + 4);
      bytes.latin1Write(body.channel, HEADER_BYTES + PUBLISH_HEAD_BYTES, body.channel.length);
      copyPayload(body.message, bytes, HEADER_BYTES + PUBLISH_HEAD_BYTES + body.channel.length);
      return;
    }
    case 'update':
      bytes.writeBigUInt64BE(body.configEpoch, HEADER_BYTES);
      writeId(bytes, body.owner, HEADER_BYTES + 8);
      bytes.set(body.slots, HEADER_BYTES + 8 + ID_BYTES);
      return;
    case 'auth-req':
    case 'auth-ack':
    case 'mfstart':
    case 'module':
      return;
  }
}

function writeGossip(bytes: Buffer, entry: GossipEntry, at: number): void {
  writeId(bytes, entry.id, at + GossipOffset.id);
  bytes.writeUInt32BE(entry.pingSentSeconds >>> 0, at + GossipOffset.pingSent);
  bytes.writeUInt32BE(entry.pongReceivedSeconds >>> 0, at + GossipOffset.pongReceived);
  writeText(bytes, entry.host, at + GossipOffset.host, HOST_BYTES);
  bytes.writeUInt16BE(entry.port, at + GossipOffset.port);
  bytes.writeUInt16BE(entry.busPort, at + GossipOffset.busPort);
  bytes.writeUInt16BE(entry.flags, at + GossipOffset.flags);
  bytes.writeUInt16BE(entry.secondaryPort, at + GossipOffset.secondaryPort);
}

/** Encodes the ping extensions in the order of their type numbers. Empty names are left out. */
function encodeExtensions(extensions: Extensions): Buffer[] {
  const encoded: Buffer[] = [];
  if (extensions.hostname !== '') encoded.push(nameExtension(ExtensionType.hostname, extensions.hostname));
  if (extensions.humanName !== '') encoded.push(nameExtension(ExtensionType.humanName, extensions.humanName));
  for (const { id, forSeconds } of extensions.forgotten) {
    const extension = emptyExtension(ExtensionType.forgottenNode, ID_BYTES + 8);
    writeId(extension, id, EXTENSION_HEADER_BYTES);
    extension.writeBigUInt64BE(BigInt(forSeconds), EXTENSION_HEADER_BYTES + ID_BYTES);
    encoded.push(extension);
  }
  if (extensions.shardId !== null) {
    const extension = emptyExtension(ExtensionType.shardId, ID_BYTES);
    writeText(extension, extensions.shardId, EXTENSION_HEADER_BYTES, ID_BYTES);
    encoded.push(extension);
  }
  return encoded;
}

function nameExtension(type: number, name: string): Buffer {
  const extension = emptyExtension(type, name.length + 1);
  extension.latin1Write(name, EXTENSION_HEADER_BYTES, name.length);
  return extension;
}

/** The length of an extension includes its header and is a multiple of eight. */
function emptyExtension(type: number, dataBytes: number): Buffer {
  const extension = Buffer.alloc(EXTENSION_HEADER_BYTES + Math.ceil(dataBytes / 8) * 8);
  extension.writeUInt32BE(extension.length, 0);
  extension.writeUInt16BE(type, 4);
  return extension;
}

function totalLength(buffers: readonly Buffer[]): number {
  return buffers.reduce((sum, { length }) => sum + length, 0);
}

function writeId(bytes: Buffer, id: NodeId, at: number): void {
  writeText(bytes, id, at, ID_BYTES);
}

/** Writes text into a field that is already zeroed. */
function writeText(bytes: Buffer, text: string, at: number, fieldBytes: number): void {
  bytes.latin1Write(text, at, fieldBytes);
}
