/** `cjson.encode`. */
import { LuaRuntimeError } from '../lua/error.js';
import type { Machine } from '../lua/machine.js';
import { formatGeneral } from '../lua/numbers.js';
import { isStackOverflow } from '../lua/stack-overflow.js';
import type { StringBuilder } from '../../../base/resp/string-builder.js';
import { builderFor, finishFor } from '../lua/strings.js';
import { LuaTable } from '../lua/table.js';
import { typeName, Userdata, type LuaValue } from '../lua/value.js';
import { ARRAY_MARK, type JsonSettings } from './json-settings.js';

const NEEDS_ESCAPE = /[\0-\x1f"\\/\x7f]/;
const ESCAPED = /[\0-\x1f"\\/\x7f]/g;
const SHORT_ESCAPES: Readonly<Record<string, string | undefined>> = {
  '\b': '\\b',
  '\t': '\\t',
  '\n': '\\n',
  '\f': '\\f',
  '\r': '\\r',
  '"': '\\"',
  '\\': '\\\\',
  '/': '\\/',
};

export class JsonEncoder {
  private depth = 0;
  private readonly output: StringBuilder;

  constructor(
    private readonly machine: Machine,
    private readonly settings: JsonSettings,
  ) {
    this.output = builderFor(machine);
  }

  encode(value: LuaValue): string {
    try {
      this.write('', value);
    } catch (error) {
      throw isStackOverflow(error) ? this.depthError() : error;
    }
    return finishFor(this.machine, this.output);
  }

  /** Writes a value after its comma or its key. */
  private write(prefix: string, value: LuaValue): void {
    if (value instanceof LuaTable) this.table(prefix, value);
    else this.output.add(prefix + this.scalar(value));
  }

  private scalar(value: LuaValue): string {
    switch (typeof value) {
      case 'undefined':
        return 'null';
      case 'boolean':
        return String(value);
      case 'number':
        return this.number(value);
      case 'string':
        return this.string(value);
      default:
        if (value instanceof Userdata) return 'null';
        throw new LuaRuntimeError(`Cannot serialise ${typeName(value)}: type not supported`);
    }
  }

  private string(text: string): string {
    if (!NEEDS_ESCAPE.test(text)) return `"${text}"`;
    return `"${builderFor(this.machine).addReplaced(text, ESCAPED, escapeOf).finish()}"`;
  }

  private number(value: number): string {
    if (!Number.isFinite(value)) {
      if (this.settings.encodesInvalidNumbers === 'null') return 'null';
      if (this.settings.encodesInvalidNumbers === false) {
        throw new LuaRuntimeError('Cannot serialise number: must not be NaN or Inf');
      }
      return formatGeneral(value, this.settings.numberPrecision);
    }
    const isShort = Number.isInteger(value) && Math.abs(value) < 1e14 && this.settings.numberPrecision >= 14;
    return isShort && !Object.is(value, -0)
      ? String(value)
      : formatGeneral(value, this.settings.numberPrecision);
  }

  private depthError(): LuaRuntimeError {
    return new LuaRuntimeError(`Cannot serialise, excessive depth (${this.depth})`);
  }

  private table(prefix: string, table: LuaTable): void {
    if (++this.depth > this.settings.encodeMaxDepth) throw this.depthError();
    const mark = table.metatable?.get(ARRAY_MARK);
    const isMarked = mark !== undefined && mark !== false;
    const length = isMarked ? table.length : this.arrayLength(table);
    if (isMarked || length > 0) this.array(prefix, table, length);
    else this.object(prefix, table);
    this.depth--;
  }

  /** The length of a table that is encoded as an array; -1 for an object. */
  private arrayLength(table: LuaTable): number {
    let max = 0;
    let count = 0;
    let isArray = true;
    table.forEach((key) => {
      if (typeof key === 'number' && Number.isInteger(key) && key >= 1) {
        max = Math.max(max, key);
        count++;
      } else isArray = false;
    });
    if (!isArray) return -1;
    const { sparseRatio, sparseSafe, convertsSparse } = this.settings;
    if (sparseRatio > 0 && max > count * sparseRatio && max > sparseSafe) {
      if (!convertsSparse) throw new LuaRuntimeError('Cannot serialise table: excessively sparse array');
      return -1;
    }
    return max;
  }

  private array(prefix: string, table: LuaTable, length: number): void {
    this.output.add(`${prefix}[`);
    for (let i = 1; i <= length; i++) this.write(i > 1 ? ',' : '', table.get(i));
    this.output.add(']');
  }

  private object(prefix: string, table: LuaTable): void {
    this.output.add(`${prefix}{`);
    const first = table.nextOccupied(0);
    for (let at = first; at !== -1; at = table.nextOccupied(at + 1)) {
      this.write(`${at === first ? '' : ','}${this.key(table.keyAt(at))}:`, table.valueAt(at));
    }
    this.output.add('}');
  }

  private key(key: LuaValue): string {
    if (typeof key === 'number') return `"${this.number(key)}"`;
    if (typeof key === 'string') return this.string(key);
    throw new LuaRuntimeError(`Cannot serialise ${typeName(key)}: table key must be a number or string`);
  }
}

function escapeOf(character: string): string {
  return SHORT_ESCAPES[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
