/** Removes the proxies' sessions from a snapshot. They are not data, and contain replies that clients received. */
import { SESSIONS_FIELD } from '../../../engine/persistence/snapshot/snapshot-frame.js';
import { Crc64 } from '../../../data/rdb/crc64.js';
import { Opcode } from '../../../data/rdb/format.js';
import { RdbInput, UNDERFLOW } from '../../../data/rdb/input.js';
import { MAGIC_BYTES } from '../../../data/rdb/magic.js';

const CHECKSUM_BYTES = 8;

/** A snapshot without sessions passes unchanged. One with sessions gets a new checksum. */
export async function* withoutSessions(snapshot: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  let head: Buffer | null = Buffer.alloc(0);
  let crc: Crc64 | null = null;
  let held: Buffer = Buffer.alloc(0);
  for await (let chunk of snapshot) {
    if (head !== null) {
      head = chunk = Buffer.concat([head, chunk]);
      const field = sessionsIn(head);
      if (field === 'unknown') continue;
      head = null;
      if (field !== null) {
        crc = new Crc64();
        chunk = Buffer.concat([chunk.subarray(0, field.start), chunk.subarray(field.end)]);
      }
    }
    if (crc !== null) {
      const all = Buffer.concat([held, chunk]);
      [chunk, held] = [all.subarray(0, -CHECKSUM_BYTES), all.subarray(-CHECKSUM_BYTES)];
      crc.update(chunk);
    }
    yield chunk;
  }
  if (head !== null) yield head;
  if (crc === null) return;
  crc.writeTo(held, 0);
  yield held;
}

function sessionsIn(head: Buffer): { start: number; end: number } | null | 'unknown' {
  const input = new RdbInput();
  input.restart(head, head.length);
  try {
    input.skip(MAGIC_BYTES);
    for (let start = input.mark; (input.byte() as Opcode) === Opcode.Aux; start = input.mark) {
      const name = input.string();
      input.blob();
      if (name === SESSIONS_FIELD) return { start, end: input.mark };
    }
    return null;
  } catch (problem) {
    if (problem === UNDERFLOW) return 'unknown';
    throw problem;
  }
}
