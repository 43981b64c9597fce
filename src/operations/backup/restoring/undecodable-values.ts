/**
 * Carries values that Vedette cannot decode, such as those of modules, through a replay. Each is replaced by a placeholder string, so that
 * commands for keys of any type work on it: DEL, RENAME, EXPIRE and the like.
 */
import { ValueTypeCode } from '../../../data/rdb/format.js';
import { rewritten } from '../snapshot-rewriting.js';
import { isForeign } from '../../../engine/persistence/rdb/value-conversion.js';

const INDEX_DIGITS = 10;
const onModuleAux = (): void => undefined;

export class UndecodableValues {
  private readonly values: { readonly type: ValueTypeCode; readonly bytes: Buffer }[] = [];

  /** @param prefix the start of each placeholder; random, so that no other value has it */
  constructor(private readonly prefix: string) {}

  takeFrom(snapshot: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
    return rewritten(snapshot, {
      keptField: 'repl-stream-db',
      onModuleAux,
      onEntry: (entry, writer) => {
        if (!isForeign(entry.type)) return writer.copy(entry);
        const bytes = Buffer.from(entry.bytes.subarray(entry.valueStart, entry.end));
        const index = this.values.push({ type: entry.type, bytes }) - 1;
        const output = writer.beginValue(
          entry.database,
          entry.expiresAtMs,
          ValueTypeCode.String,
          entry.keyText,
        );
        output.string(this.prefix + String(index).padStart(INDEX_DIGITS, '0'));
      },
    });
  }

  /** @param snapshot has no compressed strings */
  putInto(snapshot: Iterable<Buffer>): AsyncIterable<Buffer> {
    const length = this.prefix.length + INDEX_DIGITS;
    return rewritten(snapshot, {
      onModuleAux,
      onEntry: (entry, writer) => {
        const mayBeName = entry.type === ValueTypeCode.String && entry.stringBytes === length;
        const name = mayBeName ? entry.bytes.latin1Slice(entry.end - length, entry.end) : '';
        if (!name.startsWith(this.prefix)) return writer.copy(entry);
        const { type, bytes } = this.values[Number(name.slice(-INDEX_DIGITS))];
        const output = writer.beginValue(entry.database, entry.expiresAtMs, type, entry.keyText);
        output.raw(bytes);
      },
    });
  }
}
