/**
 * Finds the end of a value in a snapshot. The frequent types, and those that Vedette cannot hold, are skipped without decoding.
 * Any other type is read by its loader, so a new type needs nothing here.
 */
import { DEFAULT_ENCODING_LIMITS } from '../../../data/keyspace/encoding-limits.js';
import { freePostponedBlocks } from '../../../data/keyspace/store/block-allocator.js';
import type { DetachedValue } from '../../../data/keyspace/value.js';
import { corrupt } from '../../../data/rdb/errors.js';
import { StringEncoding, ValueTypeCode } from '../../../data/rdb/format.js';
import { RdbInput } from '../../../data/rdb/input.js';
import { beginLoad } from '../../../data/value-types/index.js';
import { readModuleName, skipModuleValue } from './module-data.js';

const STREAM_ID_BYTES = 16;
const TIME_BYTES = 8;

/** Decodes the next value of the input, for the duration of a call. Throws as the input does. */
export function withLoadedValue<Result>(
  input: RdbInput,
  type: ValueTypeCode,
  use: (value: DetachedValue) => Result,
): Result {
  const { value, step } = beginLoad(type, input.version, DEFAULT_ENCODING_LIMITS);
  try {
    while (!step(input));
    return use(value);
  } finally {
    value.free();
    while (freePostponedBlocks(Infinity));
  }
}

/** Measures values. The fields describe the last measured value. */
export class ValueEndFinder {
  /** The expanded length of the value's longest string, and of all its strings. */
  maxStringBytes = 0;
  stringBytes = 0;
  /** The elements, pairs or nodes of a collection that is not one packed string. */
  itemCount = 0;
  /** Only for the value of a module. */
  moduleName = '';
  private input = new RdbInput();

  /** Moves the input past the value. Throws as the input does. */
  measure(input: RdbInput, type: ValueTypeCode): void {
    this.input = input;
    this.maxStringBytes = this.stringBytes = this.itemCount = 0;
    switch (type) {
      case ValueTypeCode.String:
      case ValueTypeCode.HashZipmap:
      case ValueTypeCode.ListZiplist:
      case ValueTypeCode.SetIntset:
      case ValueTypeCode.SortedSetZiplist:
      case ValueTypeCode.HashZiplist:
      case ValueTypeCode.HashListpack:
      case ValueTypeCode.SortedSetListpack:
      case ValueTypeCode.SetListpack:
      case ValueTypeCode.HashListpackExPreRelease:
        return this.string();
      case ValueTypeCode.List:
      case ValueTypeCode.Set:
      case ValueTypeCode.ListQuicklist:
        return this.items(0, 1, 0);
      case ValueTypeCode.Hash:
        return this.items(0, 2, 0);
      case ValueTypeCode.SortedSet2:
        return this.items(0, 1, 8);
      case ValueTypeCode.ListQuicklist2:
        return this.items(1, 1, 0);
      case ValueTypeCode.ValkeyHashWithExpiry:
        return this.items(0, 2, TIME_BYTES);
      case ValueTypeCode.HashMetadata:
        input.skip(TIME_BYTES);
        return this.items(1, 2, 0);
      case ValueTypeCode.HashListpackEx:
        input.skip(TIME_BYTES);
        return this.string();
      case ValueTypeCode.Stream:
      case ValueTypeCode.Stream2:
      case ValueTypeCode.Stream3:
      case ValueTypeCode.StreamWithProducers:
      case ValueTypeCode.StreamWithReleased:
        return this.stream(type);
      case ValueTypeCode.Array:
        return this.array();
      case ValueTypeCode.Module:
        this.moduleName = readModuleName(input);
        while (!skipModuleValue(input));
        return;
      default:
        this.maxStringBytes = this.stringBytes = withLoadedValue(input, type, (value) => value.sizeBytes);
    }
  }

  private string(): void {
    const { input } = this;
    const first = input.byte() as StringEncoding;
    let length: number;
    if (first < StringEncoding.Int8) {
      input.rewind(input.mark - 1);
      length = input.lengthOf();
      input.skip(length);
    } else if (first === StringEncoding.Compressed) {
      const packedLength = input.lengthOf();
      length = input.lengthOf();
      input.skip(packedLength);
    } else {
      if (first > StringEncoding.Int32) corrupt(`Unknown RDB string encoding type ${first & 0x3f}`);
      return input.skip(1 << (first - StringEncoding.Int8));
    }
    this.stringBytes += length;
    if (length > this.maxStringBytes) this.maxStringBytes = length;
  }

  private numbers(count: number): void {
    for (let i = 0; i < count; i++) this.input.lengthOf();
  }

  /** A count, and that many items of numbers, strings and raw bytes. */
  private items(numbers: number, strings: number, rawBytes: number): void {
    const count = this.input.lengthOf();
    this.itemCount += count;
    for (let left = count; left > 0; left--) {
      this.numbers(numbers);
      for (let i = 0; i < strings; i++) this.string();
      this.input.skip(rawBytes);
    }
  }

  private stream(type: ValueTypeCode): void {
    const { input } = this;
    const hasCounters = type !== ValueTypeCode.Stream;
    this.items(0, 2, 0);
    this.numbers(hasCounters ? 8 : 3);
    for (let groups = input.lengthOf(); groups > 0; groups--) {
      this.string();
      this.numbers(hasCounters ? 3 : 2);
      for (let pending = input.lengthOf(); pending > 0; pending--) {
        input.skip(STREAM_ID_BYTES + TIME_BYTES);
        input.lengthOf();
      }
      for (let consumers = input.lengthOf(); consumers > 0; consumers--) {
        this.string();
        input.skip(type >= ValueTypeCode.Stream3 ? 2 * TIME_BYTES : TIME_BYTES);
        this.items(0, 0, STREAM_ID_BYTES);
      }
      if (type === ValueTypeCode.StreamWithReleased) this.items(0, 0, STREAM_ID_BYTES);
    }
    if (type >= ValueTypeCode.StreamWithProducers) this.producers();
  }

  private producers(): void {
    const { input } = this;
    this.numbers(2);
    for (let producers = input.lengthOf(); producers > 0; producers--) {
      this.string();
      for (let messages = input.lengthOf(); messages > 0; messages--) {
        this.string();
        this.numbers(2);
      }
    }
    this.numbers(2);
  }

  /** An array of Redis 8.8. The tags 1 and 2 mark an integer and a double. */
  private array(): void {
    const { input } = this;
    const count = input.lengthOf();
    if (input.lengthOf() === 1) input.lengthOf();
    for (let left = count; left > 0; left--) {
      input.lengthOf();
      const tag = input.lengthOf();
      if (tag === 1 || tag === 2) input.skip(8);
      else this.string();
    }
  }
}
