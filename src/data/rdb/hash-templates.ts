/** The hash templates of a snapshot of Redis 8.10: lists of field names, to which hashes refer by an id. */
import { ByteRange } from '../../base/resp/byte-range.js';
import { readListpack } from './compact-encodings.js';
import { corrupt, ExpansionOutOfMemory, unsupported } from './errors.js';
import { RdbInput } from './input.js';
import { RdbOutput } from './output.js';

/** The ids are on V8's heap, and the process aborts when the heap is full. */
const MAX_TEMPLATES = 4_000_000;
const MAX_NAME_BYTES = 1024 * 1024 * 1024;

const name = new ByteRange();

/** Lists of names outside of the heap. Each is a count and that many strings. */
export class FieldNames {
  private readonly output = new RdbOutput(false);
  /** The names that the last list still lacks. */
  private missing = 0;

  get isComplete(): boolean {
    return this.missing === 0;
  }

  /** Begins a list, and returns its offset. */
  begin(count: number): number {
    if (count === 0 || count === Infinity) corrupt('Invalid number of fields in a hash template');
    const offset = this.output.length;
    this.output.lengthOf(count);
    this.missing = count;
    return offset;
  }

  readName(input: RdbInput): void {
    this.add(input, input.range(name));
  }

  readListpack(input: RdbInput): void {
    const elements = readListpack(input.blob(), 'Hash template listpack', input.mayExpand);
    this.begin(elements.length);
    for (let i = 0; i < elements.length; i++) this.add(input, elements.range(i, name));
  }

  /** Returns an input that is positioned at the count of a complete list. */
  open(offset = 0): RdbInput {
    const input = new RdbInput();
    input.restart(this.output.collected, this.output.length, offset);
    return input;
  }

  private add({ mayExpand }: RdbInput, { bytes, start, end }: ByteRange): void {
    const { output } = this;
    const sizeBytes = output.length + end - start;
    if (sizeBytes > MAX_NAME_BYTES) unsupported(`Hash templates have more than ${MAX_NAME_BYTES} bytes`);
    if (sizeBytes > output.collected.length && mayExpand?.(2 * sizeBytes) === false)
      throw new ExpansionOutOfMemory();
    output.range(bytes, start, end);
    name.clear();
    this.missing--;
  }
}

export class HashTemplates {
  private readonly names = new FieldNames();
  private readonly offsets = new Map<number, number>();

  /** Reads the next piece of a definition, which has an id, a count and the names. Returns true at its end. */
  readNext(input: RdbInput): boolean {
    const { names, offsets } = this;
    if (names.isComplete) {
      const id = input.lengthOf();
      if (id === Infinity || offsets.has(id)) corrupt(`Invalid or repeated hash template ${id}`);
      if (offsets.size === MAX_TEMPLATES) unsupported(`There are more than ${MAX_TEMPLATES} hash templates`);
      offsets.set(id, names.begin(input.lengthOf()));
    } else names.readName(input);
    return names.isComplete;
  }

  /** See {@link FieldNames.open}. Null for an unknown id. */
  open(id: number): RdbInput | null {
    const offset = this.offsets.get(id);
    return offset === undefined ? null : this.names.open(offset);
  }
}
