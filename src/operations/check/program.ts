/** The programs vedette-check-rdb and vedette-check-aof: they read the command line and return the exit status. */
import { VEDETTE_VERSION } from '../../base/config/version.js';
import type { Platform } from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import type { Terminal } from '../../base/platform/terminal.js';
import { bytesFromText } from '../../base/resp/ascii.js';
import { parseSafeInteger } from '../../base/resp/numbers.js';
import { CheckFailed, AofCheck, type CheckOptions } from './check-aof.js';
import { RdbCheck } from './check-rdb.js';
import { fileBlocks } from './file-block-io.js';

const RDB_USAGE = 'Usage: vedette-check-rdb <rdb-file-name>\n';
const AOF_USAGE =
  'Usage: vedette-check-aof [--fix|--accept-edits|--truncate-to-timestamp $timestamp] <file.manifest|file.aof>\n';

/** Resolves to the exit status. */
export async function runCheckRdb(
  platform: Platform,
  terminal: Terminal,
  args: readonly string[],
): Promise<number> {
  const [path] = args;
  if (path === undefined || args.length !== 1) {
    terminal.writeError(RDB_USAGE);
    return 1;
  }
  if (isVersionRequest(path)) {
    terminal.write(`vedette-check-rdb ${VEDETTE_VERSION}\n`);
    return 0;
  }
  if (isHelpRequest(path)) {
    terminal.write(RDB_USAGE);
    return 0;
  }
  const check = new RdbCheck(platform, path, (line) => terminal.write(`${bytesFromText(line)}\n`));
  try {
    for await (const block of fileBlocks(platform.disk, path)) {
      if (!check.push(block)) return 1;
      if (check.isComplete) return 0;
    }
  } catch (error) {
    terminal.writeError(`Cannot open file ${bytesFromText(path)}: ${systemErrorText(error)}\n`);
    return 1;
  }
  return check.end() ? 0 : 1;
}

/** Resolves to the exit status. */
export async function runCheckAof(
  platform: Platform,
  terminal: Terminal,
  args: readonly string[],
): Promise<number> {
  if (args.length === 1 && isVersionRequest(args[0])) {
    terminal.write(`vedette-check-aof ${VEDETTE_VERSION}\n`);
    return 0;
  }
  if (args.length === 1 && isHelpRequest(args[0])) {
    terminal.write(AOF_USAGE);
    return 0;
  }
  const request = readRequest(args);
  if (typeof request === 'string') {
    terminal.write(request);
    return 1;
  }
  const check = new AofCheck(platform, request.options, {
    print: (text) => terminal.write(bytesFromText(text)),
    confirm: (prompt) => confirm(terminal, prompt),
  });
  try {
    await check.check(request.path);
    return 0;
  } catch (error) {
    if (!(error instanceof CheckFailed)) throw error;
    return 1;
  }
}

/** Resolves to true if the next line of standard input begins with a y. */
function confirm(terminal: Terminal, prompt: string): Promise<boolean> {
  if (!terminal.isInputTerminal) terminal.write(prompt);
  const lines = terminal.openLines({ history: [], complete: () => [], isRemembered: () => false });
  return new Promise((resolve) => {
    lines.next(prompt, (line) => {
      lines.close();
      resolve(line !== null && /^[yY]/.test(line));
    });
  });
}

/** Returns the text to print if the command line is invalid. */
function readRequest(args: readonly string[]): { path: string; options: CheckOptions } | string {
  const [first = '', second = '', third = ''] = args;
  if (args.length === 1) return { path: first, options: { fix: false, toTimestamp: null } };
  if (args.length === 2 && first === '--fix') {
    return { path: second, options: { fix: true, toTimestamp: null } };
  }
  if (args.length === 2 && first === '--accept-edits') {
    return { path: second, options: { fix: false, acceptsEdits: true, toTimestamp: null } };
  }
  if (args.length !== 3 || first !== '--truncate-to-timestamp') return AOF_USAGE;
  const seconds = parseSafeInteger(second);
  if (Number.isNaN(seconds)) return 'Invalid timestamp, aborting...\n';
  return { path: third, options: { fix: false, toTimestamp: seconds } };
}

function isVersionRequest(arg: string): boolean {
  return arg === '-v' || arg === '--version';
}

function isHelpRequest(arg: string): boolean {
  return arg === '-h' || arg === '--help';
}
