/**
 * Finds the slot of a command. The first key is enough, because a node refuses a command with keys in several slots, and names the
 * slot of a command that has come to the wrong node.
 */
import { isWord, toLowerAscii } from '../../../base/resp/ascii.js';
import { keySlot, slotOfRange } from '../../../base/resp/key-slot.js';
import { FIRST_KEY_INDEXES } from '../../commands/declared-commands.js';
import { Kind } from '../../commands/kinds.js';
import { indexOfName, NAME_INDEX_COUNT } from '../../commands/command-table.js';
import { textOfArgument, type Argument } from '../../framing/command-scanner.js';

export const NO_SLOT = -1;

/** The commands that are split by slot, with the number of arguments for each key. */
export const SPLIT_STEPS: ReadonlyMap<string, number> = new Map([
  ...['mget', 'del', 'unlink', 'exists', 'touch'].map((name) => [name, 1] as const),
  ['mset', 2],
]);

const SCRIPTS: ReadonlySet<string> = new Set([
  'eval',
  'eval_ro',
  'evalsha',
  'evalsha_ro',
  'fcall',
  'fcall_ro',
]);

/**
 * The index of the first key among the arguments; -1 if the command has none, or is not known.
 * @param name in lower case
 */
export function firstKeyIndex(name: string, args: readonly string[]): number {
  const index = expectedKeyIndex(name, args);
  return index < args.length ? index : -1;
}

function expectedKeyIndex(name: string, args: readonly string[]): number {
  if (SCRIPTS.has(name)) return Number(args[2]) > 0 ? 3 : -1;
  if (name === 'memory') return isWord(args[1] ?? '', 'usage') ? 2 : -1;
  if (name === 'xread' || name === 'xreadgroup') {
    const from = name === 'xread' ? 1 : 4;
    const index = args.findIndex((arg, at) => at >= from && isWord(arg, 'streams'));
    return index < 0 ? -1 : index + 1;
  }
  return FIRST_KEY_INDEXES.get(name) ?? -1;
}

export function slotOf(name: string, args: readonly string[]): number {
  const index = firstKeyIndex(name, args);
  return index < 0 ? NO_SLOT : keySlot(args[index]);
}

/** How many arguments decide the route of a command. A message and a script's values may be long, and need not become strings. */
export function routedArgumentCount(kind: Kind): number {
  if (kind === Kind.Publish) return 2;
  return kind === Kind.ScriptCall || kind === Kind.Eval || kind === Kind.ReadOnlyEval ? 4 : Infinity;
}

/** The arguments as strings. Large values of a script, or of a write with a key, are left empty, because no route depends on them. */
export function routedArguments(name: string, rawArgs: readonly Argument[], kind: Kind): readonly string[] {
  if (rawArgs.every((arg) => typeof arg === 'string')) return rawArgs;
  const args = rawArgs.map((arg) => (typeof arg === 'string' ? arg : ''));
  const keyIndex = firstKeyIndex(name, args);
  if (!isScript(name) && (kind !== Kind.Write || keyIndex < 0)) return rawArgs.map(textOfArgument);
  if (keyIndex >= 0) args[keyIndex] = textOfArgument(rawArgs[keyIndex]);
  return args;
}

export function isScript(name: string): boolean {
  return SCRIPTS.has(name);
}

const ASTERISK = 42;
const CR = 13;
const ZERO = 48;
const NEEDS_INSPECTION = -1;
const ANY_COUNT = 2 ** 31 - 1;
/** By command index: the maximum argument count up to which the command is routed by its second argument. 0 before the first use. */
const maxPlainArgs = new Int32Array(NAME_INDEX_COUNT);

function maxPlainArgsOf(name: string): number {
  const step = SPLIT_STEPS.get(name);
  if (step !== undefined) return 1 + step;
  return FIRST_KEY_INDEXES.get(name) === 1 ? ANY_COUNT : NEEDS_INSPECTION;
}

/** The hot path: the slot of a complete read or write whose first argument is its key; {@link NO_SLOT} for any other command. */
export function slotOfPlainCommand(bytes: Buffer, start: number): number {
  if (bytes[start] !== ASTERISK) return NO_SLOT;
  let at = start + 1;
  let count = 0;
  while (bytes[at] !== CR) count = count * 10 + bytes[at++] - ZERO;
  if (count < 2) return NO_SLOT;
  let length = 0;
  for (at += 3; bytes[at] !== CR;) length = length * 10 + bytes[at++] - ZERO;
  at += 2;
  const index = indexOfName(bytes, at, length);
  if (maxPlainArgs[index] === 0)
    maxPlainArgs[index] = maxPlainArgsOf(toLowerAscii(bytes.latin1Slice(at, at + length)));
  if (count > maxPlainArgs[index]) return NO_SLOT;
  at += length + 3;
  for (length = 0; bytes[at] !== CR;) length = length * 10 + bytes[at++] - ZERO;
  return slotOfRange(bytes, at + 2, at + 2 + length);
}
