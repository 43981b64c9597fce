/** Runs vedette-cli in this process and redis-cli as a process, with the same arguments and input. */
import { spawn } from 'node:child_process';
import { runCli as runOurCli } from '../../src/apps/vedette-cli/program.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import type { Platform } from '../../src/base/platform/platform.js';
import { oracleProgram, type Oracle } from './oracles.js';
import { ScriptedTerminal } from './scripted-terminal.js';

export interface CliResult {
  /** The text on the standard output. */
  readonly output: string;
  /** The text on the standard error. */
  readonly errors: string;
  readonly status: number;
}

export interface CliRun {
  /** The standard input. */
  readonly input?: string;
  readonly environment?: Readonly<Record<string, string>>;
  /** Whether the standard output is a terminal. */
  readonly isHumanReadable?: boolean;
  /** Whether the standard input and output are terminals. */
  readonly isAtKeyboard?: boolean;
}

export async function runVedetteCli(args: readonly string[], run: CliRun = {}): Promise<CliResult> {
  const { isAtKeyboard = false, isHumanReadable = isAtKeyboard, input = '' } = run;
  const terminal = new ScriptedTerminal(isAtKeyboard, isHumanReadable, input);
  const status = await runOurCli(platformWith({ TERM: 'dumb', ...run.environment }), terminal, args);
  return { output: terminal.output, errors: terminal.errors, status };
}

export function runRedisCli(
  args: readonly string[],
  run: CliRun = {},
  oracle: Oracle = 'redis',
): Promise<CliResult> {
  const child = spawn(oracleProgram(oracle, 'cli'), args, {
    env: { ...process.env, TERM: 'dumb', ...run.environment },
  });
  const result = { output: '', errors: '', status: -1 };
  child.stdout.setEncoding('latin1').on('data', (text: string) => (result.output += text));
  child.stderr.setEncoding('latin1').on('data', (text: string) => (result.errors += text));
  // The program may exit without reading its input.
  child.stdin.on('error', () => undefined);
  child.stdin.end(Buffer.from(run.input ?? '', 'latin1'));
  return new Promise((resolve) => {
    child.once('close', (status) => resolve({ ...result, status: status ?? -1 }));
  });
}

/** The platform with another environment. */
function platformWith(environment: Readonly<Record<string, string>>): Platform {
  const platform = createNodePlatform();
  const processes = Object.create(platform.processes, {
    environment: { value: environment },
  }) as Platform['processes'];
  return { ...platform, processes };
}
