/** Finds the key that a restore keeps in its target until it is complete. Data with this key may lack any of their keys. */

export const MARKER_KEY = 'vedette:restore';

/** No server compresses a key as short as this one. */
const MARKER_BYTES = Buffer.from(String.fromCharCode(MARKER_KEY.length) + MARKER_KEY, 'latin1');
/** The type of a string comes before its key. */
const ENTRY_BYTES = Buffer.concat([Buffer.of(0), MARKER_BYTES]);

export function isMarker(bytes: Buffer, start: number, end: number): boolean {
  if (end - start !== MARKER_KEY.length) return false;
  for (let i = start; i < end; i++) if (bytes[i] !== MARKER_KEY.charCodeAt(i - start)) return false;
  return true;
}

/** Searches the bytes of a snapshot, which costs far less than reading its entries. A value may have the same bytes. */
export class MarkerSearch {
  mayHaveMarker = false;
  /** Whether the bytes of the marker's entry were found. Only a binary value, such as another snapshot, can also contain them. */
  hasEntryBytes = false;
  private tail: Buffer = Buffer.alloc(0);

  add(chunk: Buffer): void {
    const { length } = MARKER_BYTES;
    const border = Buffer.concat([this.tail, chunk.subarray(0, length)]);
    this.mayHaveMarker ||= border.includes(MARKER_BYTES) || chunk.includes(MARKER_BYTES);
    if (this.mayHaveMarker)
      this.hasEntryBytes ||= border.includes(ENTRY_BYTES) || chunk.includes(ENTRY_BYTES);
    this.tail = Buffer.from((chunk.length > length ? chunk : border).subarray(-length));
  }
}
