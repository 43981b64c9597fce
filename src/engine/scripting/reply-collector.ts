/**
 * Turns the reply of a command that a script calls into Lua values. The command's handler writes to this buffer as to
 * that of a connection, but no RESP is encoded. The form of the values depends on the protocol that the script chose.
 */
import { withoutLineBreaks } from '../../base/resp/ascii.js';
import { OutputBuffer, type ChunkPool } from '../../base/resp/output-buffer.js';
import { integerIn } from '../../base/resp/in-buffer-numbers.js';
import { formatDouble } from '../../base/resp/numbers.js';
import { sliceBytes } from '../../base/resp/bytes-to-string.js';
import { MAX_STRING_BYTES, STRING_TOO_LONG } from '../../base/resp/string-limits.js';
import type { Heap } from './lua/heap.js';
import { STRING_BYTES } from './lua/strings.js';
import { LuaTable } from './lua/table.js';
import type { LuaValue } from './lua/value.js';
import type { SharedBuffer } from '../../base/resp/shared-buffer.js';

const LINE_FEED = 10;
/** A longer array grows with its elements, so that the memory limit can stop it. */
const MAX_PREALLOCATED_ELEMENTS = 1024;

/** An array, map, set or attribute that does not have all of its elements yet. */
interface Container {
  readonly table: LuaTable;
  /** A `list` is an array without nil that already has a place for each element. */
  readonly kind: 'list' | 'array' | 'map' | 'set' | 'attribute';
  /** The number of missing elements. A pair of a map counts as two. */
  missing: number;
  /** For a map: the key whose value is the next element. For an array: the index of the last element. */
  key: LuaValue;
  hasKey: boolean;
  /** The value that stands for the complete container: its table, or a table around that. */
  readonly result: LuaTable;
  readonly outer: Container | null;
}

export class ReplyCollector extends OutputBuffer {
  private value: LuaValue = undefined;
  private innermost: Container | null = null;

  constructor(
    pool: ChunkPool,
    private readonly heap: Heap,
  ) {
    super(pool);
  }

  takeValue(): LuaValue {
    const { value } = this;
    this.value = undefined;
    this.innermost = null;
    return value;
  }

  override ok(): void {
    this.simple('OK');
  }

  override simple(text: string): void {
    this.put(this.wrapped('ok', text));
  }

  override error(text: string): void {
    this.errorCount++;
    this.lastError = text;
    const table = this.wrapped('err', withoutLineBreaks(text));
    table.set('ignore_error_stats_update', true);
    this.put(table);
  }

  override integer(value: number): void {
    this.put(value);
  }

  override bigInteger(value: bigint): void {
    this.put(Number(value));
  }

  override bulk(bytes: string): void {
    this.heap.allocatedBytes += STRING_BYTES + bytes.length;
    this.put(bytes);
  }

  override bulkBuffer(bytes: Buffer, start = 0, end = bytes.length): void {
    if (end - start > MAX_STRING_BYTES) this.error(STRING_TOO_LONG);
    else {
      // The string is counted before it is made, because it may be too long for the memory.
      this.heap.allocatedBytes += STRING_BYTES + end - start;
      if (!this.heap.isExhausted) this.put(sliceBytes(bytes, start, end - start));
    }
  }

  override bulkShared({ bytes }: SharedBuffer, start: number, end: number): void {
    this.bulkBuffer(bytes, start, end);
  }

  override encodedBulks(bytes: Buffer, from: number, to: number): void {
    for (let at = from; at < to;) {
      let start = at + 1;
      while (bytes[start - 1] !== LINE_FEED) start++;
      const end = start + integerIn(bytes, at + 1, start - 2);
      this.bulkBuffer(bytes, start, end);
      at = end + 2;
    }
  }

  override bulkInteger(value: number): void {
    this.put(String(value));
  }

  override nullBulk(): void {
    this.put(this.protocol === 2 ? false : undefined);
  }

  override nullArray(): void {
    this.nullBulk();
  }

  override boolean(value: boolean): void {
    if (this.protocol === 2) this.put(value ? 1 : 0);
    else this.put(value);
  }

  override double(value: number): void {
    this.put(this.protocol === 2 ? formatDouble(value) : this.wrapped('double', value));
  }

  override bigNumber(digits: string): void {
    this.put(this.protocol === 2 ? digits : this.wrapped('big_number', digits));
  }

  override verbatim(format: string, text: string): void {
    if (this.protocol === 2) {
      this.put(text);
      return;
    }
    const table = this.wrapped('string', text);
    table.set('format', format);
    this.put(this.wrapped('verbatim_string', table));
  }

  override arrayHeader(count: number): void {
    const isList = this.protocol === 2 && count > 0 && count <= MAX_PREALLOCATED_ELEMENTS;
    const table = new LuaTable(this.heap, new Array<LuaValue>(isList ? count : 0));
    this.open(isList ? 'list' : 'array', table, table, count);
  }

  override mapHeader(pairCount: number): void {
    if (this.protocol === 2) {
      this.arrayHeader(pairCount * 2);
      return;
    }
    const table = new LuaTable(this.heap);
    this.open('map', table, this.wrapped('map', table), pairCount * 2);
  }

  override setHeader(count: number): void {
    if (this.protocol === 2) {
      this.arrayHeader(count);
      return;
    }
    const table = new LuaTable(this.heap);
    this.open('set', table, this.wrapped('set', table), count);
  }

  override pushHeader(count: number): void {
    this.arrayHeader(count);
  }

  /** Scripts do not see attributes, so they are collected and dropped. */
  override attributeHeader(pairCount: number): void {
    const table = new LuaTable(this.heap);
    this.open('attribute', table, table, pairCount * 2);
  }

  /** RESP that a handler encoded itself: always one double or one null. */
  override raw(bytes: string): void {
    if (bytes.startsWith(',')) this.put(this.wrapped('double', Number(bytes.slice(1, -2))));
    else this.nullBulk();
  }

  override append(bytes: Buffer): void {
    this.raw(bytes.latin1Slice());
  }

  override clear(): void {
    this.takeValue();
  }

  private wrapped(name: string, value: LuaValue): LuaTable {
    const table = new LuaTable(this.heap);
    table.set(name, value);
    return table;
  }

  private open(kind: Container['kind'], table: LuaTable, result: LuaTable, missing: number): void {
    if (this.heap.isExhausted) return;
    if (missing > 0) {
      this.innermost = { table, kind, missing, key: undefined, hasKey: false, result, outer: this.innermost };
    } else if (kind !== 'attribute') this.put(result);
  }

  /** Adds a complete element to the innermost container. Without a container the element is the reply. */
  private put(element: LuaValue): void {
    const { innermost: container } = this;
    // The command runs to its end, so that its changes are complete. The script gets an error instead of the reply.
    if (this.heap.isExhausted) return;
    if (container === null) {
      this.value = element;
      return;
    }
    const { table, kind } = container;
    if (kind === 'list') table.array[table.length - container.missing] = element;
    else if (kind === 'array') this.appendTo(table, container, element);
    else if (kind === 'set') {
      if (element !== undefined) table.set(element, true);
    } else if (container.hasKey) {
      if (container.key !== undefined) table.set(container.key, element);
      container.hasKey = false;
    } else {
      container.key = element;
      container.hasKey = true;
    }
    if (--container.missing > 0) return;
    this.innermost = container.outer;
    if (kind !== 'attribute') this.put(container.result);
  }

  /** A nil element takes an index too. */
  private appendTo(table: LuaTable, container: Container, element: LuaValue): void {
    const index = typeof container.key === 'number' ? container.key + 1 : 1;
    container.key = index;
    if (element !== undefined) table.set(index, element);
  }
}
