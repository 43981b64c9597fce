/** Input that is compressed, or that can be read only once. */
import { createHash, randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { PRIVATE_FILE_MODE, type Spool } from '../backup-storage.js';

const BLOCK_BYTES = 256 * 1024;
const GZIP_MAGIC = 0x1f8b;

/** Copies a pipe into a temporary file. The file has no name, so it disappears with this process, however the process exits. */
export async function spool(path: string): Promise<Spool> {
  const temporary = join(tmpdir(), `vedette-input-${randomUUID()}`);
  const file = await open(temporary, 'wx+', PRIVATE_FILE_MODE);
  await unlink(temporary);
  const hash = createHash('sha256');
  for await (const chunk of (path === '-'
    ? process.stdin
    : createReadStream(path)) as AsyncIterable<Buffer>) {
    hash.update(chunk);
    await file.writeFile(chunk);
  }
  async function* read(): AsyncIterable<Buffer> {
    for (let at = 0; ;) {
      const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(BLOCK_BYTES), 0, BLOCK_BYTES, at);
      if (bytesRead === 0) return;
      at += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
  }
  return { sha256: hash.digest('hex'), read };
}

export async function* uncompressed(blocks: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  const rest = blocks[Symbol.asyncIterator]();
  const first = await rest.next();
  if (first.done === true) return;
  const head = first.value;
  async function* all(): AsyncIterable<Buffer> {
    try {
      yield head;
      yield* { [Symbol.asyncIterator]: () => rest };
    } finally {
      await rest.return?.();
    }
  }
  if (head.length < 2 || head.readUInt16BE(0) !== GZIP_MAGIC) return yield* all();
  // The iteration throws the errors of the pipeline.
  yield* pipeline(
    Readable.from(all()),
    createGunzip({ chunkSize: BLOCK_BYTES }),
    () => undefined,
  ) as AsyncIterable<Buffer>;
}
