/** A target shard's position in the stream of a source shard, as its record has it. Pure. */
import type { Position } from '../../backup/format/types.js';

export interface StreamPosition extends Position {
  /** The database that the stream has selected. */
  readonly database: number;
  /**
   * The offset after the last write. Only heartbeats and messages follow it, which a failover or a restart may lose. If absent, all bytes
   * count as writes.
   */
  readonly lastWriteOffset?: number;
}

export function formatPosition({
  replid,
  offset,
  database,
  lastWriteOffset = offset,
}: StreamPosition): string {
  return `${replid} ${offset} ${database} ${lastWriteOffset}`;
}

export function parsePosition(text: string | undefined): StreamPosition | null {
  if (text === undefined) return null;
  const [replid, offset, database, lastWrite = offset] = text.split(' ');
  return { replid, offset: Number(offset), database: Number(database), lastWriteOffset: Number(lastWrite) };
}
