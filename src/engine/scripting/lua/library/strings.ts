/** `string`. The methods of strings are the functions of this table. */
import { toLowerAscii, toUpperAscii } from '../../../../base/resp/ascii.js';
import { BadArgument, LuaRuntimeError } from '../error.js';
import {
  call,
  CallbackFunction,
  Closure,
  NativeFunction,
  type Callback,
  type MachineRequest,
} from '../function.js';
import type { Machine } from '../machine.js';
import { numberToString } from '../numbers.js';
import { checkStringLength } from '../operator-slow-paths.js';
import { builderFor, finishFor, substring } from '../strings.js';
import { LuaTable } from '../table.js';
import { isTruthy, typeName, type LuaValue } from '../value.js';
import { addFunctions, checkFunction, checkInteger, checkString, optionalInteger } from './arguments.js';
import { format } from './format.js';
import { isPlain, PatternMatch } from './pattern.js';

const ITERATOR_BYTES = 300;

export function openStrings(machine: Machine): void {
  const library = new LuaTable(machine.heap);
  const gmatch = new NativeFunction(gmatchIterator);
  library.set('gmatch', gmatch);
  library.set('gfind', gmatch);
  library.set('gsub', new CallbackFunction(gsub));
  addFunctions(library, {
    format,
    len: (args) => [checkString(args, 0).length],
    lower: (args, owner) => [toLowerAscii(copiedText(args, owner))],
    upper: (args, owner) => [toUpperAscii(copiedText(args, owner))],
    reverse: (args, owner) => [Buffer.from(copiedText(args, owner), 'latin1').reverse().latin1Slice()],
    sub: (args, owner) => {
      const text = checkString(args, 0);
      const [from, to] = range(text.length, checkInteger(args, 1), optionalInteger(args, 2, -1));
      return [from > to ? '' : substring(owner, text, from - 1, to)];
    },
    byte: (args) => {
      const text = checkString(args, 0);
      const first = optionalInteger(args, 1, 1);
      const [from, to] = range(text.length, first, optionalInteger(args, 2, first));
      if (to - from >= 8000) throw new LuaRuntimeError('string slice too long');
      const codes: number[] = [];
      for (let i = from; i <= to; i++) codes.push(text.charCodeAt(i - 1));
      return codes;
    },
    char: (args, owner) => {
      const text = builderFor(owner);
      for (let i = 0; i < args.length; i++) {
        const code = checkInteger(args, i);
        if (code < 0 || code > 255) throw new BadArgument(i + 1, 'invalid value');
        text.add(String.fromCharCode(code));
      }
      return [finishFor(owner, text)];
    },
    rep: (args, owner) => {
      const text = checkString(args, 0);
      const count = checkInteger(args, 1);
      if (count <= 0) return [''];
      checkStringLength(owner, text.length * count);
      owner.account(text.length * count);
      return [text.repeat(count)];
    },
    find: (args, owner) => find(args, owner, true),
    match: (args, owner) => find(args, owner, false),
    // The result is only the header of compiled code, because compiled code cannot be loaded.
    dump: (args) => {
      if (checkFunction(args, 0) instanceof Closure) return ['\x1bLua'];
      throw new LuaRuntimeError('unable to dump given function');
    },
  });
  machine.globals.set('string', library);
  const metatable = new LuaTable(machine.heap);
  metatable.set('__index', library);
  machine.stringMetatable = metatable;
}

/** The argument of a function whose result is a new string of the same length. */
function copiedText(args: LuaValue[], machine: Machine): string {
  const text = checkString(args, 0);
  machine.account(text.length);
  return text;
}

/** Converts two positions, of which negative ones count from the end, to a range within the string. */
function range(length: number, from: number, to: number): [number, number] {
  const first = from < 0 ? Math.max(length + from + 1, 1) : Math.max(from, 1);
  const last = to < 0 ? length + to + 1 : Math.min(to, length);
  return [first, last];
}

function find(args: LuaValue[], machine: Machine, wantsPositions: boolean): LuaValue[] {
  const subject = checkString(args, 0);
  const pattern = checkString(args, 1);
  let start = optionalInteger(args, 2, 1);
  start = start < 0 ? Math.max(subject.length + start, 0) : Math.max(start - 1, 0);
  if (start > subject.length) start = subject.length;
  if (wantsPositions && (isTruthy(args[3]) || isPlain(pattern))) {
    const found = subject.indexOf(pattern, start);
    return found === -1 ? [undefined] : [found + 1, found + pattern.length];
  }
  const isAnchored = pattern.startsWith('^');
  const match = new PatternMatch(machine, subject, pattern);
  for (let at = start; at <= subject.length; at++) {
    const end = match.at(at, isAnchored ? 1 : 0);
    if (end !== -1) {
      if (!wantsPositions) return match.allCaptures(at, end);
      return [at + 1, end, ...(match.captureCount === 0 ? [] : match.allCaptures(at, end))];
    }
    if (isAnchored) break;
  }
  return [undefined];
}

function gmatchIterator(args: LuaValue[], machine: Machine): LuaValue[] {
  const subject = checkString(args, 0);
  const match = new PatternMatch(machine, subject, checkString(args, 1));
  machine.account(ITERATOR_BYTES);
  let position = 0;
  return [
    new NativeFunction(() => {
      for (; position <= subject.length; position++) {
        const at = position;
        const end = match.at(at, 0);
        if (end === -1) continue;
        position = end === at ? end + 1 : end;
        return match.allCaptures(at, end);
      }
      return [undefined];
    }, args),
  ];
}

function* gsub(args: LuaValue[], machine: Machine): Callback {
  const subject = checkString(args, 0);
  const pattern = checkString(args, 1);
  const replacement = args[2];
  const type = typeName(replacement);
  if (type !== 'string' && type !== 'number' && type !== 'table' && type !== 'function') {
    throw new BadArgument(3, 'string/function/table expected');
  }
  const limit = optionalInteger(args, 3, subject.length + 1);
  const isAnchored = pattern.startsWith('^');
  const match = new PatternMatch(machine, subject, pattern);
  const result = builderFor(machine);
  let copiedTo = 0;
  let position = 0;
  let count = 0;
  while (count < limit) {
    const end = match.at(position, isAnchored ? 1 : 0);
    if (end !== -1) {
      count++;
      const fullMatch = subject.slice(position, end);
      const value = yield* replacementFor(match, replacement, position, end);
      const text = replaced(fullMatch, value);
      machine.account(position - copiedTo + text.length);
      result.add(subject.slice(copiedTo, position));
      result.add(text);
      copiedTo = end;
    }
    if (end !== -1 && end > position) position = end;
    else if (position < subject.length) position++;
    else break;
    if (isAnchored) break;
  }
  result.add(subject.slice(copiedTo));
  machine.account(subject.length - copiedTo);
  return [result.finish(), count];
}

function* replacementFor(
  match: PatternMatch,
  replacement: LuaValue,
  start: number,
  end: number,
): Generator<MachineRequest, LuaValue, LuaValue[]> {
  if (replacement instanceof LuaTable) {
    const key = match.capture(0, start, end);
    return key === undefined ? undefined : replacement.get(key);
  }
  if (typeName(replacement) === 'function') {
    const [value] = yield* call(replacement, match.allCaptures(start, end));
    return value;
  }
  const template = typeof replacement === 'number' ? numberToString(replacement) : String(replacement);
  return expand(template, match, start, end);
}

/** Replaces `%0` to `%9` in a replacement text with the match and its captures. */
function expand(template: string, match: PatternMatch, start: number, end: number): string {
  if (!template.includes('%')) return template;
  const text = builderFor(match.machine);
  for (let i = 0; i < template.length; i++) {
    const character = template[i];
    if (character !== '%') {
      text.add(character);
      continue;
    }
    const next = template[++i] ?? '\0';
    if (next < '0' || next > '9') text.add(next);
    else if (next === '0') text.add(match.fullMatch(start, end));
    else {
      const capture = match.capture(Number(next) - 1, start, end);
      text.add(typeof capture === 'number' ? numberToString(capture) : String(capture));
    }
  }
  return text.finish();
}

function replaced(fullMatch: string, value: LuaValue): string {
  if (!isTruthy(value)) return fullMatch;
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return numberToString(value);
  throw new LuaRuntimeError(`invalid replacement value (a ${typeName(value)})`);
}
