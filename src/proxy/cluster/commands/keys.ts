/**
 * Finds the slot of a command. The first key is enough, because a node refuses a command with keys in several slots, and names the
 * slot of a command that has come to the wrong node. A test compares this table with the key specifications of the server.
 */
import { isWord, toLowerAscii } from '../../../base/resp/ascii.js';
import { keySlot, slotOfRange } from '../../../base/resp/key-slot.js';
import { Kind } from '../../commands/kinds.js';
import { indexOfName, NAME_INDEX_COUNT } from '../../commands/names.js';
import { textOfWord, type Word } from '../../framing/command-scanner.js';

export const NO_SLOT = -1;

function nameSet(text: string): ReadonlySet<string> {
  return new Set(text.split(/\s+/));
}

/** The commands that are split by slot, with the number of arguments for each key. */
export const SPLIT_STEPS: ReadonlyMap<string, number> = new Map([
  ...['mget', 'del', 'unlink', 'exists', 'touch'].map((name) => [name, 1] as const),
  ['mset', 2],
]);

const AT_SECOND = nameSet(
  'bitop object xinfo xgroup pfdebug sintercard zdiff zinter zintercard zunion lmpop zmpop msetex',
);
const AT_THIRD = nameSet('blmpop bzmpop');
const SCRIPTS = nameSet('eval eval_ro evalsha evalsha_ro fcall fcall_ro');
const STREAM_READS = nameSet('xread xreadgroup');
/** Those that have no key although their kind is that of a command for data, and those that have one although it is not. */
const WITHOUT_KEY = nameSet(
  `ping echo time info role lastsave lolwut command pubsub keys randomkey dbsize scan flushdb flushall swapdb trimslots
   client script function config slowlog acl multi discard reset unwatch`,
);
const AT_FIRST = nameSet('spublish ssubscribe sunsubscribe watch');

/** The index of the first key among the arguments; -1 if the command has none, or is not known. @param name in lower case */
export function firstKeyIndex(name: string, args: readonly string[], kind: Kind): number {
  const index = expectedKeyIndex(name, args, kind);
  return index < args.length ? index : -1;
}

function expectedKeyIndex(name: string, args: readonly string[], kind: Kind): number {
  if (AT_SECOND.has(name)) return 2;
  if (AT_THIRD.has(name)) return 3;
  if (SCRIPTS.has(name)) return Number(args[2]) > 0 ? 3 : -1;
  if (name === 'memory') return isWord(args[1] ?? '', 'usage') ? 2 : -1;
  if (STREAM_READS.has(name)) {
    const from = name === 'xread' ? 1 : 4;
    const index = args.findIndex((word, at) => at >= from && isWord(word, 'streams'));
    return index < 0 ? -1 : index + 1;
  }
  const isForData =
    kind === Kind.Read || kind === Kind.Write || kind === Kind.Scan || kind === Kind.BlockingWrite;
  return AT_FIRST.has(name) || (isForData && !WITHOUT_KEY.has(name)) ? 1 : -1;
}

export function slotOf(name: string, args: readonly string[], kind: Kind): number {
  const index = firstKeyIndex(name, args, kind);
  return index < 0 ? NO_SLOT : keySlot(args[index]);
}

/** The words that decide the route of a command. A message and the values of a script may be long, and need not become strings. */
export function routedWordCount(kind: Kind): number {
  if (kind === Kind.Publish) return 2;
  return kind === Kind.ScriptCall || kind === Kind.Eval || kind === Kind.ReadOnlyEval ? 4 : Infinity;
}

/** The words as strings. The large values of a script, and of a write with a key, are left empty: no route depends on them. */
export function routedArguments(name: string, words: readonly Word[], kind: Kind): readonly string[] {
  if (words.every((word) => typeof word === 'string')) return words;
  const args = words.map((word) => (typeof word === 'string' ? word : ''));
  const keyIndex = firstKeyIndex(name, args, kind);
  if (!isScript(name) && (kind !== Kind.Write || keyIndex < 0)) return words.map(textOfWord);
  if (keyIndex >= 0) args[keyIndex] = textOfWord(words[keyIndex]);
  return args;
}

export function isScript(name: string): boolean {
  return SCRIPTS.has(name);
}

const ASTERISK = 42;
const CR = 13;
const ZERO = 48;
const NEEDS_LOOK = -1;
const ANY_COUNT = 2 ** 31 - 1;
/** By the index of a name: up to how many words its commands go to the slot of their second word. 0 before the first use. */
const mostPlainWords = new Int32Array(NAME_INDEX_COUNT);

function mostPlainWordsOf(name: string): number {
  const step = SPLIT_STEPS.get(name);
  if (step !== undefined) return 1 + step;
  const isSpecial = [AT_SECOND, SCRIPTS, STREAM_READS, WITHOUT_KEY].some((names) => names.has(name));
  return isSpecial || name === 'memory' ? NEEDS_LOOK : ANY_COUNT;
}

/** The hot path: the slot of a whole read or write that begins with its key; {@link NO_SLOT} if the command needs a closer look. */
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
  if (mostPlainWords[index] === 0)
    mostPlainWords[index] = mostPlainWordsOf(toLowerAscii(bytes.latin1Slice(at, at + length)));
  if (count > mostPlainWords[index]) return NO_SLOT;
  at += length + 3;
  for (length = 0; bytes[at] !== CR;) length = length * 10 + bytes[at++] - ZERO;
  return slotOfRange(bytes, at + 2, at + 2 + length);
}
