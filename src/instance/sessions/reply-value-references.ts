/**
 * Keeps values out of marks. A mark follows its unit, so the server that applies it has the same data as the master that made it.
 * A part of a reply that a read gives at this moment is replaced by that read, and each receiver makes the part again at once.
 * Later changes of the key therefore do not change the reply.
 *
 * Such an entry is `?` and a JSON array of texts and references. A proxy treats it as missing.
 */
import { allocateBytes } from '../../base/resp/buffer-operations.js';
import type { ProtocolVersion } from '../../base/resp/reply-sink.js';
import { encodeCommand } from '../../base/resp/command-writer.js';
import { Request } from '../../base/resp/request.js';
import { TypeCode } from '../../data/keyspace/value.js';
import { Client } from '../../engine/server/clients/client.js';
import type { Command } from '../../engine/server/dispatch/command.js';
import type { Server } from '../../engine/server/server.js';
import { mapEntries } from './reply-log.js';

const MAX_READS_PER_COMMAND = 16;
const MAX_READ_BYTES = 4096;
/** The maximum RESP framing around a value in a reply. */
const BULK_FRAME_BYTES = 16;
const LF = 10;
const REFERENCE_PREFIX = '?[';

/** Reads whose replies depend only on the content of their keys. */
const REPRODUCIBLE_READS: ReadonlySet<string> = new Set(
  `get mget getrange hget hmget hgetall hkeys hvals lindex lrange smembers
   zrange zrevrange zrangebyscore zrevrangebyscore xrange xrevrange`.split(/\s+/),
);

/** A read that may reproduce a part of a command's reply. */
export interface SourceRead {
  /** The sequence number of the command. */
  readonly number: number;
  readonly database: number;
  readonly protocol: ProtocolVersion;
  readonly args: readonly string[];
}

type Reference = [database: number, protocol: ProtocolVersion, checksum: number, ...words: string[]];

/**
 * Adds the reads that may reproduce parts of a command's reply.
 * @param caller given if the command has already run
 */
export function collectReads(command: Command, request: Request, reads: string[][], caller?: Client): void {
  if (reads.length >= MAX_READS_PER_COMMAND || command.parent !== null) return;
  if (REPRODUCIBLE_READS.has(command.name)) {
    if (request.end - request.start <= MAX_READ_BYTES) reads.push([command.name, ...request.texts(1)]);
  } else if (command.name === 'getex') {
    reads.push(['get', request.text(1)]);
  } else if (command.spec.group === 'scripting') {
    const count = Math.min(request.safeInteger(2), request.count - 3, MAX_READS_PER_COMMAND);
    for (let index = 3; index < 3 + count; index++)
      if (caller === undefined || isLongString(caller, request, index))
        reads.push(['get', request.text(index)]);
  }
}

/** Job queue scripts declare a dozen keys of other types, and trying to read each would cost as much as the script itself. */
function isLongString({ database, server }: Client, request: Request, index: number): boolean {
  const entry = database.at(request, index);
  return (
    entry.type === TypeCode.String &&
    entry.sizeBytes + BULK_FRAME_BYTES >= server.knobs.sessionReferencedBytes
  );
}

export class ReplyValueReferences {
  private reader: Client | null = null;

  constructor(private readonly server: Server) {}

  /**
   * @param first the number of the first entry
   * @param sources ordered by their numbers
   */
  shorten(entries: string, first: number, sources: readonly SourceRead[]): string {
    let next = 0;
    return mapEntries(entries, (reply, index) => {
      const parts: (string | Reference)[] = [];
      let rest = reply;
      for (; next < sources.length && sources[next].number <= first + index; next++) {
        const { number, database, protocol, args } = sources[next];
        if (number < first + index || this.isLongerThan(rest.length, database, args)) continue;
        const part = this.read(database, protocol, args);
        const at =
          part === null || part.length < this.server.knobs.sessionReferencedBytes ? -1 : rest.indexOf(part);
        if (part === null || at < 0) continue;
        parts.push(rest.slice(0, at), [database, protocol, checksumOf(part), ...args]);
        rest = rest.slice(at + part.length);
      }
      const short = parts.length === 0 ? reply : `?${JSON.stringify([...parts, rest])}`;
      return short.length < reply.length ? short : reply;
    });
  }

  /** Resolves the references in a record's entries. A reply that cannot be reproduced is recorded as missing. */
  expand(entries: string): string {
    return mapEntries(entries, (reply) => {
      if (!reply.startsWith(REFERENCE_PREFIX)) return reply;
      const parts = parseParts(reply)?.map((part) => (typeof part === 'string' ? part : this.resolve(part)));
      return parts === undefined || parts.includes(null) ? null : parts.join('');
    });
  }

  private resolve([database, protocol, checksum, ...args]: Reference): string | null {
    const part = REPRODUCIBLE_READS.has(args[0]) ? this.read(database, protocol, args) : null;
    return part !== null && checksumOf(part) === checksum ? part : null;
  }

  /** Checks the length before reading a value, because a script may have returned only a small part of its key. */
  private isLongerThan(bytes: number, database: number, args: readonly string[]): boolean {
    return args[0] === 'get' && !(Number(this.read(database, 2, ['strlen', args[1]])?.slice(1)) <= bytes);
  }

  /** Executes a read without side effects: no statistics, no keyspace events, and no expiry. */
  private read(databaseIndex: number, protocol: ProtocolVersion, args: readonly string[]): string | null {
    const { server } = this;
    const { keyspace } = server;
    const command = server.commands.find(args[0]);
    const database = keyspace.databases.at(databaseIndex);
    const bytes = encodeCommand(args);
    const request = new Request();
    if (command?.name !== args[0] || !command.acceptsArgumentCount(args.length)) return null;
    if (database === undefined || !request.locate(bytes, 0, bytes.length)) return null;
    const reader = (this.reader ??= new Client(server, 0, null, 0));
    Object.assign(reader, { database, command, request });
    reader.reply.protocol = protocol;
    const { expiryMode, marksAccess, notifiedClasses, hits, misses } = keyspace;
    Object.assign(keyspace, { expiryMode: 'see', marksAccess: false, notifiedClasses: 0 });
    try {
      command.handler?.(reader, request);
      const reply = allocateBytes(reader.reply.pendingBytes);
      reader.reply.copyLast(reply.length, reply, 0);
      return reply.latin1Slice();
    } finally {
      reader.reply.clear();
      Object.assign(keyspace, { expiryMode, marksAccess, notifiedClasses, hits, misses });
    }
  }
}

function parseParts(entry: string): (string | Reference)[] | null {
  let parts: unknown;
  try {
    parts = JSON.parse(entry.slice(1));
  } catch {
    return null;
  }
  return Array.isArray(parts) && parts.every(isPart) ? parts : null;
}

function isPart(part: unknown): part is string | Reference {
  if (!Array.isArray(part)) return typeof part === 'string';
  const [database, protocol, checksum, ...args] = part as unknown[];
  const hasNumbers =
    Number.isInteger(database) && (protocol === 2 || protocol === 3) && Number.isInteger(checksum);
  return hasNumbers && args.length > 0 && args.every((arg) => typeof arg === 'string');
}

/** Sums the hashes of the lines, and so ignores their order, because each server orders the members of a set or hash differently. */
function checksumOf(text: string): number {
  let sum = 0;
  let hash = 0;
  for (let at = 0; at < text.length; at++) {
    const byte = text.charCodeAt(at);
    hash = Math.imul(hash ^ byte, 0x01000193);
    if (byte !== LF) continue;
    sum = (sum + (hash ^ (hash >>> 15))) | 0;
    hash = 0;
  }
  return sum >>> 0;
}
