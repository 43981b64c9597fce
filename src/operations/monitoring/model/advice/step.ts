/** Advice as data. People get its sentences and command lines, and tests perform its actions. Pure. */

/** What a step does. `discards`: it can lose data, and the text before it says so. */
export type Effect = 'inspects' | 'repairs' | 'discards';

export interface CommandAction {
  readonly kind: 'command';
  readonly effect: Effect;
  readonly program: 'vedette' | 'vedette-cli' | 'vedette-server' | 'vedette-sentinel';
  readonly args: readonly string[];
}

/** Something to do with processes, for which only the operator knows the command. */
export interface ProcessAction {
  readonly kind: 'start' | 'restart' | 'stop' | 'start-empty';
  readonly effect: Effect;
  /** Addresses, or the names of members. */
  readonly targets: readonly string[];
}

export type Action = CommandAction | ProcessAction;

/** A command that is safe to paste, because values from other processes are quoted. */
export interface CommandStep {
  readonly kind: 'command';
  readonly line: string;
  readonly action: CommandAction;
}

export interface Sentence {
  readonly kind: 'advice';
  /** The sentence, which ends with a colon if it introduces a command. */
  readonly text: string;
  /** For the findings in the JSON: a command with words in capitals for the unknown values. */
  readonly line: string | null;
  /** The setting that this step changes. */
  readonly setting?: string;
  readonly action?: ProcessAction;
}

export type Step = CommandStep | Sentence;

export function advice(text: string, template: string | null = null): Sentence {
  return { kind: 'advice', text, line: template };
}

/** @param typed the command line with which this operator starts the program */
export function command(
  program: CommandAction['program'],
  args: readonly (string | number)[],
  effect: Effect,
  typed: readonly string[] = [program],
): CommandStep {
  return {
    kind: 'command',
    line: line([...typed, ...args]),
    action: { kind: 'command', effect, program, args: args.map(String) },
  };
}

export function processStep(
  text: string,
  kind: ProcessAction['kind'],
  targets: readonly string[],
  effect: Effect = 'repairs',
): Sentence {
  return { ...advice(text), action: { kind, effect, targets } };
}

/** Replaces a command that has placeholders in capitals with a sentence. */
export function withSentence(text: string, step: Step): Step {
  return step.kind === 'command' ? advice(text, step.line) : step;
}

export function line(argv: readonly (string | number)[]): string {
  return argv.map((arg) => quoted(String(arg))).join(' ');
}

function quoted(arg: string): string {
  return /^[\w@%+=:,./-]+$/.test(arg) ? arg : `'${arg.replaceAll("'", `'\\''`)}'`;
}
