/** Writes strings and packed collections from the bytes of their records, without making objects of them. */
import { Packed, type StoredValue } from '../../keyspace/store/packed-collections.js';
import { countIn, elementEnd, elementStart, scoreAt } from '../../keyspace/store/packed-elements.js';
import { ListContainer, ValueTypeCode, type WritableRdbVersion } from '../../rdb/format.js';
import type { ListpackBuilder } from '../../rdb/listpack-builder.js';
import type { RdbOutput } from '../../rdb/output.js';

const TYPES: Readonly<Record<Packed, ValueTypeCode>> = {
  [Packed.Not]: ValueTypeCode.String,
  [Packed.Hash]: ValueTypeCode.HashListpack,
  [Packed.List]: ValueTypeCode.ListQuicklist2,
  [Packed.Set]: ValueTypeCode.SetListpack,
  [Packed.SortedSet]: ValueTypeCode.SortedSetListpack,
  [Packed.IntegerSet]: ValueTypeCode.SetIntset,
};

export function isStored(value: unknown): value is StoredValue {
  return typeof value === 'object' && value !== null && 'type' in value && value.type === 'stored';
}

export class StoredEncoder {
  constructor(
    private readonly output: RdbOutput,
    private readonly listpack: ListpackBuilder,
    private readonly version: WritableRdbVersion,
  ) {}

  typeOf({ kind }: StoredValue): ValueTypeCode {
    return kind === Packed.Set && this.version < 11 ? ValueTypeCode.Set : TYPES[kind];
  }

  write(value: StoredValue): void {
    const { output } = this;
    const { kind, bytes, start, end } = value;
    if (kind === Packed.Not || kind === Packed.IntegerSet) return output.range(bytes, start, end);
    if (this.typeOf(value) === ValueTypeCode.Set) return this.writeElements(value);
    if (kind === Packed.List) {
      output.lengthOf(1);
      output.lengthOf(ListContainer.Packed);
    }
    output.blob(this.asListpack(value));
  }

  private asListpack({ kind, bytes, start, end }: StoredValue): Buffer {
    const { listpack } = this;
    for (let at = start, index = 0; at < end; at = elementEnd(bytes, at), index++) {
      if (kind === Packed.SortedSet && index % 2 === 1) listpack.appendScore(scoreAt(bytes, at));
      else listpack.appendRange(bytes, elementStart(bytes, at), elementEnd(bytes, at));
    }
    return listpack.finish();
  }

  private writeElements({ bytes, start, end }: StoredValue): void {
    this.output.lengthOf(countIn(bytes, start, end));
    for (let at = start; at < end; at = elementEnd(bytes, at)) {
      this.output.range(bytes, elementStart(bytes, at), elementEnd(bytes, at));
    }
  }
}
