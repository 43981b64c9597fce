/** Runs redis-cli and vedette-cli with the same arguments and input. */
import { spawn } from 'node:child_process';
import { expect } from 'vitest';
import { runCli } from '../../src/apps/vedette-cli/program.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { ScriptedTerminal, TerminalStopped } from './scripted-terminal.js';

const platform = createNodePlatform();
/** Disables colors and hints for both programs. */
const TERM = 'dumb';
const processes = Object.create(platform.processes, {
  environment: { value: { ...process.env, TERM } },
}) as typeof platform.processes;

/** redis-cli writes some escape codes to every terminal and into pipes. */
export function withoutEscapeCodes(text: string): string {
  return text.replace(/\x1b\[0?G/g, '\r').replace(/\x1b\[[0-9;]*[A-Za-z]/g, '');
}

export interface CliResult {
  readonly output: string;
  readonly errors: string;
  /** -1 when a signal ended the program. */
  readonly status: number;
}

export interface CliSurroundings {
  readonly input?: string;
  /** Output in the format for terminals. */
  readonly isHumanReadable?: boolean;
  /**
   * For modes without an end: the program is stopped when its output contains this text, and later output is ignored.
   */
  readonly until?: RegExp;
}

export function runStock(args: readonly string[], surroundings: CliSurroundings = {}): Promise<CliResult> {
  const { input = '', isHumanReadable = false, until } = surroundings;
  const environment = { ...process.env, ...(isHumanReadable ? { FAKETTY: '1' } : {}), TERM };
  const child = spawn('redis-cli', args, { env: environment });
  const result = { output: '', errors: '', status: -1 };
  child.stdout.setEncoding('latin1').on('data', (text: string) => {
    result.output += text;
    if (until?.test(result.output) === true) child.kill('SIGKILL');
  });
  child.stderr.setEncoding('latin1').on('data', (text: string) => (result.errors += text));
  // The program may exit without reading its input.
  child.stdin.on('error', () => undefined);
  child.stdin.end(Buffer.from(input, 'latin1'));
  return new Promise((resolve) => {
    child.once('close', (status) => {
      const output = withoutEscapeCodes(upTo(until, result.output));
      resolve({ ...result, output, status: status ?? -1 });
    });
  });
}

export async function runOurs(
  args: readonly string[],
  surroundings: CliSurroundings = {},
): Promise<CliResult> {
  const { input = '', isHumanReadable = false, until } = surroundings;
  const terminal = new ScriptedTerminal(false, isHumanReadable, input);
  terminal.stopsAt = until ?? null;
  try {
    const status = await runCli({ ...platform, processes }, terminal, args);
    return { output: terminal.output, errors: terminal.errors, status };
  } catch (error) {
    if (!(error instanceof TerminalStopped)) throw error;
    return { output: upTo(until, terminal.output), errors: terminal.errors, status: -1 };
  }
}

function upTo(end: RegExp | undefined, text: string): string {
  const found = end?.exec(text);
  return found === undefined || found === null ? text : text.slice(0, found.index + found[0].length);
}

/** Runs both programs in turn with a server and expects no difference. */
export async function compareClis(
  port: number,
  args: readonly string[],
  surroundings: CliSurroundings = {},
): Promise<void> {
  const withPort = args.includes('-p') || args.includes('-s') ? args : ['-p', String(port), ...args];
  const stock = await runStock(withPort, surroundings);
  expect(await runOurs(withPort, surroundings)).toEqual(stock);
}
