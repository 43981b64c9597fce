/** The interface to which command handlers write replies: a client's output buffer or a script's collector. */
import type { SharedBuffer } from './shared-buffer.js';

export type ProtocolVersion = 2 | 3;

/**
 * Handlers write replies directly and build no reply objects. For a RESP2 client each RESP3 type is written in its
 * RESP2 form (a map as a flat array, a double as a bulk string, ...), so handlers need not check the version. All
 * strings are bytes, one latin1 character each.
 */
export interface ReplySink {
  protocol: ProtocolVersion;
  /** The number of errors written so far. Dispatch compares it to see whether a command failed. */
  errorCount: number;
  /** The text of the last error, with its code but without the leading dash. */
  lastError: string;
  readonly minSharedBytes: number;

  ok(): void;
  simple(text: string): void;
  /** `text` begins with an error code, e.g. `ERR syntax error`. Line breaks become spaces. */
  error(text: string): void;
  integer(value: number): void;
  /** For integers beyond the safe range. */
  bigInteger(value: bigint): void;
  bulk(bytes: string): void;
  /** Writes the bytes from `start` up to but not including `end`; all of them by default. */
  bulkBuffer(bytes: Buffer, start?: number, end?: number): void;
  /** As {@link bulkBuffer}, without a copy. For at least {@link minSharedBytes}. */
  bulkShared(shared: SharedBuffer, start: number, end: number): void;
  bulkInteger(value: number): void;
  /** The null reply in place of a string or of any type: `$-1` / `_`. */
  nullBulk(): void;
  /** The null reply in place of an array: `*-1` / `_`. */
  nullArray(): void;
  boolean(value: boolean): void;
  double(value: number): void;
  /** A big number in RESP3, a bulk string in RESP2. */
  bigNumber(digits: string): void;
  /** A verbatim string with a three-letter format in RESP3, a bulk string in RESP2. */
  verbatim(format: string, text: string): void;

  /** Headers. The caller must write that many elements after them; for maps, that many pairs. */
  arrayHeader(count: number): void;
  mapHeader(pairCount: number): void;
  setHeader(count: number): void;
  /** A push in RESP3, an array in RESP2. */
  pushHeader(count: number): void;
  attributeHeader(pairCount: number): void;

  /** Writes encoded RESP. */
  raw(bytes: string): void;
}

export function writeBulks(reply: ReplySink, items: readonly string[]): void {
  reply.arrayHeader(items.length);
  for (const item of items) reply.bulk(item);
}

export function writeSimpleStrings(reply: ReplySink, items: readonly string[]): void {
  reply.setHeader(items.length);
  for (const item of items) reply.simple(item);
}

/** A string is written as a bulk string, and a number as an integer. A function writes one reply of any other type. */
type MapValue = string | number | null | ReplyMap | (() => void);

/** Undefined fields are omitted. No name may be an integer, because an object lists those first. */
export interface ReplyMap {
  readonly [name: string]: MapValue | undefined;
}

/** For commands that describe the server. Commands on keys write their maps directly, because this function allocates. */
export function writeMap(reply: ReplySink, fields: ReplyMap): void {
  const entries = Object.entries(fields).filter(
    (entry): entry is [string, MapValue] => entry[1] !== undefined,
  );
  writeMapEntries(reply, entries);
}

export function writeMapEntries(reply: ReplySink, entries: readonly (readonly [string, MapValue])[]): void {
  reply.mapHeader(entries.length);
  for (const [name, value] of entries) {
    reply.bulk(name);
    if (typeof value === 'string') reply.bulk(value);
    else if (typeof value === 'number') reply.integer(value);
    else if (typeof value === 'function') value();
    else if (value === null) reply.nullBulk();
    else writeMap(reply, value);
  }
}
