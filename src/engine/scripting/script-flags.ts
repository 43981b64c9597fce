/** The flags of scripts and functions. A script declares them in its first line: `#!lua flags=no-writes`. */
import { splitArgs } from '../../base/resp/ascii.js';

const SCRIPT_FLAGS = [
  'no-writes',
  'allow-oom',
  'allow-stale',
  'no-cluster',
  'allow-cross-slot-keys',
] as const;

export type ScriptFlag = (typeof SCRIPT_FLAGS)[number];

export class ScriptFlags {
  constructor(
    readonly flags: readonly ScriptFlag[],
    /** The script has no `#!` line, so its permissions are checked command by command. */
    readonly isUndeclared: boolean,
  ) {}

  get forbidsWrites(): boolean {
    return this.flags.includes('no-writes');
  }

  /** A script that does not write may also run when memory is short. */
  get allowsOutOfMemory(): boolean {
    return this.flags.includes('allow-oom') || this.forbidsWrites;
  }

  get allowsStale(): boolean {
    return this.flags.includes('allow-stale');
  }

  get forbidsCluster(): boolean {
    return this.flags.includes('no-cluster');
  }

  get allowsCrossSlotKeys(): boolean {
    return this.isUndeclared || this.flags.includes('allow-cross-slot-keys');
  }
}

/** The maximum length of the first line of a script or library. Splitting it into arguments takes many times its size. */
export const MAX_SHEBANG_BYTES = 1024 * 1024;

const UNDECLARED = new ScriptFlags([], true);

export function parseFlag(name: string): ScriptFlag | null {
  return SCRIPT_FLAGS.find((flag) => flag === name) ?? null;
}

export type Declaration =
  | { readonly kind: 'declared'; readonly flags: ScriptFlags; readonly source: string }
  | { readonly kind: 'invalid'; readonly text: string };

/** Separates the `#!` line of a script from its source. The source keeps its line break, and so its line numbers. */
export function readDeclaration(source: string): Declaration {
  if (!source.startsWith('#!')) return { kind: 'declared', flags: UNDECLARED, source };
  const end = source.indexOf('\n');
  if (end === -1 || end > MAX_SHEBANG_BYTES) return invalid('Invalid script shebang');
  const args = splitArgs(source.slice(0, end));
  if (args === null || args.length === 0) return invalid('Invalid engine in script shebang');
  if (args[0] !== '#!lua') return invalid(`Unexpected engine in script shebang: ${args[0]}`);
  const flags: ScriptFlag[] = [];
  for (const word of args.slice(1)) {
    if (!word.startsWith('flags=')) return invalid(`Unknown lua shebang option: ${word}`);
    for (const name of word.slice('flags='.length).split(',')) {
      if (name === '') continue;
      const flag = parseFlag(name);
      if (flag === null) return invalid(`Unexpected flag in script shebang: ${name}`);
      if (!flags.includes(flag)) flags.push(flag);
    }
  }
  return { kind: 'declared', flags: new ScriptFlags(flags, false), source: source.slice(end) };
}

function invalid(text: string): Declaration {
  return { kind: 'invalid', text: `ERR ${text}` };
}
