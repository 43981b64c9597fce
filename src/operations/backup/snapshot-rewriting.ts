/** Copies an RDB snapshot while filtering or replacing its entries. */
import { EntryScanner, type RawEntry } from '../../engine/persistence/rdb/entry-scanner.js';
import { RawWriter } from '../../engine/persistence/rdb/raw-writer.js';
import { writeAux, writeFunction } from '../../engine/persistence/rdb/writer.js';
import { MAGIC_BYTES } from '../../data/rdb/magic.js';

export interface Rewriting {
  /** Writes the replacement for an entry, if any. */
  onEntry(entry: RawEntry, writer: RawWriter): void;
  /** Data of a module that belong to no key are left out. */
  onModuleAux(moduleName: string): void;
  readonly keptField?: string;
}

/** @throws RdbError */
export async function* rewritten(
  snapshot: Iterable<Buffer> | AsyncIterable<Buffer>,
  rewriting: Rewriting,
): AsyncIterable<Buffer> {
  const writer = new RawWriter();
  const scanner = new EntryScanner({
    onEntry: (entry) => rewriting.onEntry(entry, writer),
    onAux: (name, value) => name === rewriting.keptField && writeAux(writer.output, name, value),
    onFunction: (source) => writeFunction(writer.output, source),
    onModuleAux: (name) => rewriting.onModuleAux(name),
  });
  let receivedBytes = 0;
  for await (const chunk of snapshot) {
    if (receivedBytes < MAGIC_BYTES) writer.output.raw(chunk.subarray(0, MAGIC_BYTES - receivedBytes));
    receivedBytes += chunk.length;
    scanner.push(chunk);
    yield writer.take();
  }
  scanner.end();
  yield writer.end();
}
