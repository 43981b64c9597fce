/**
 * A place stores objects by name. An object appears whole or not at all, and never changes. Names are paths with `/`.
 * All methods reject with a BackupError: `MISSING` for an object that is absent, otherwise `PLACE`.
 */
export interface Place {
  /** The place as the user names it. It has no secret. */
  readonly description: string;
  /**
   * The names below a folder at any depth, in ascending order.
   * @param folder ends with `/`
   * @param after only greater names
   * @param through no greater names
   */
  list(folder: string, after?: string, through?: string): Promise<string[]>;
  /** The caller may keep the buffers. A range ends early at the end of the object. */
  read(name: string, range?: ByteRange): AsyncIterable<Buffer>;
  /** Stores a small object durably. Resolves to false, and changes nothing, if the name exists. */
  create(name: string, bytes: Buffer): Promise<boolean>;
  /** Stores an object of any size durably, with bounded memory. If `bytes` throws, nothing is stored. */
  upload(name: string, bytes: AsyncIterable<Buffer>): Promise<void>;
  /** Does nothing if the object is absent. */
  remove(name: string): Promise<void>;
  /** Frees the space of unfinished uploads into a folder that are older than a time. */
  removeAbandoned(folder: string, beforeMs: number): Promise<void>;
}

export interface ByteRange {
  readonly start: number;
  /** At least 1. */
  readonly length: number;
}

export async function readWhole(place: Place, name: string, range?: ByteRange): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const chunk of place.read(name, range)) chunks.push(chunk);
  return chunks.length === 1 ? chunks[0] : Buffer.concat(chunks);
}
