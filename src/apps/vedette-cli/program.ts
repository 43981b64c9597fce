/** Runs vedette-cli from its command line to its exit status. */
import { credentialsFromText } from '../../client/credentials.js';
import { TlsFileError, withTlsFiles } from '../../client/tls-files.js';
import { withoutPasswords } from '../../base/config/password-redaction.js';
import { VEDETTE_VERSION } from '../../base/config/version.js';
import { decodeEscaping } from '../../base/platform/surrogate-escape.js';
import type { Platform, Disk } from '../../base/platform/platform.js';
import { supportsEscapeCodes, type Terminal } from '../../base/platform/terminal.js';
import { bytesFromText, isWord, splitArgs } from '../../base/resp/ascii.js';
import { runClusterManager } from './cluster/program.js';
import { CommandRunner, type RunOutcome } from './command-runner.js';
import { CliError } from './errors.js';
import { HelpLoader } from './help/help-loader.js';
import { History } from './history.js';
import { helpText, InteractiveSession } from './interactive.js';
import { LoginSource } from './logins.js';
import { chosenMode } from './modes/index.js';
import { parseCommandLine, type CliOptions } from './options.js';
import { writeStyledText } from './styled-text.js';
import { PasswordFileError } from '../../base/config/password-file.js';
import { readPassword } from './password.js';
import { Preferences } from './preferences.js';
import type { FormatOptions } from './reply-format.js';
import { defaultCaFile, type TlsOptions } from './tls-options.js';
import { USAGE } from './usage.js';
import { systemErrorText } from '../../base/platform/system-errors.js';

/** Separates the keys from the other arguments. */
const SEPARATOR = ',';

const PASSWORD_WARNING =
  "Warning: Using a password with '-a' or '-u' option on the command line interface may not be safe.\n";

/** Resolves to the exit status. */
export async function runCli(
  platform: Platform,
  terminal: Terminal,
  args: readonly string[],
): Promise<number> {
  try {
    const parsed = parseCommandLine(args);
    switch (parsed.kind) {
      case 'help':
        terminal.write(USAGE);
        return 0;
      case 'version':
        terminal.write(`vedette-cli ${VEDETTE_VERSION}\n`);
        return 0;
      case 'run':
        return await run(platformFor(platform, parsed.options.tls), terminal, parsed.options);
    }
  } catch (error) {
    if (!(error instanceof CliError || error instanceof PasswordFileError)) throw error;
    terminal.writeError(`${bytesFromText(withoutPasswords(error.message))}\n`);
    return 1;
  }
}

/** @throws CliError when a file for TLS cannot be used */
function platformFor(platform: Platform, { isOn, files }: TlsOptions): Platform {
  const caFile = defaultCaFile(platform.processes);
  try {
    return withTlsFiles(platform, isOn || caFile !== undefined ? { caFile, ...files } : null);
  } catch (error) {
    if (error instanceof TlsFileError) throw new CliError(error.message);
    throw error;
  }
}

async function resolveLogins(platform: Platform, terminal: Terminal, options: CliOptions): Promise<void> {
  if (options.warnsOfPassword) terminal.writeError(PASSWORD_WARNING);
  const typed = options.promptsForPassword && {
    password: decodeEscaping(await readPassword(terminal)),
    passwordFile: undefined,
  };
  const { server, sentinel } = new LoginSource(platform, { ...options.loginFlags, ...typed }).read({
    warning: (text) => terminal.writeError(`Warning: ${bytesFromText(text)}\n`),
  });
  options.credentials = credentialsFromText(server.username, server.password);
  if (sentinel !== server)
    options.sentinelCredentials = credentialsFromText(sentinel.username, sentinel.password);
}

async function run(platform: Platform, terminal: Terminal, options: CliOptions): Promise<number> {
  await resolveLogins(platform, terminal, options);
  if (options.cluster.subcommand !== null) return await manageCluster(platform, terminal, options);
  const { environment } = platform.processes;
  // Tests set FAKETTY to get the terminal format without a terminal.
  const isHumanReadable = terminal.isOutputTerminal || environment.FAKETTY !== undefined;
  const format: FormatOptions = {
    ...options,
    mode: options.output ?? (isHumanReadable ? 'terminal' : 'raw'),
  };
  const mode = chosenMode(options.modes);
  if (mode !== null) return await mode({ platform, terminal, options, output: format.mode });
  const isInteractive = options.command.length === 0 && options.modes.scriptPath === null;
  const runner = new CommandRunner(platform, terminal, {
    options,
    format,
    showsPushes: options.showsPushes ?? isHumanReadable,
    isInteractive,
  });
  if (options.modes.scriptPath !== null) {
    const command = evalCommand(platform.disk, options.modes.scriptPath, options.command);
    return await runScript(runner, command, options);
  }
  const helpLoader = new HelpLoader((...args) => runner.query(args));
  if (!isInteractive) return await runOnce(platform, terminal, runner, helpLoader, options);

  const history = History.open(platform);
  const preferences = new Preferences();
  if (terminal.isInputTerminal) {
    preferences.load(platform, (problem) => terminal.write(`${problem}\n`));
  }
  const hasEscapeCodes = supportsEscapeCodes(terminal, environment);
  const lines = terminal.openLines({
    history: history.entries,
    complete: (line) => helpLoader.help?.completions(line) ?? [],
    hint: (line) => (hasEscapeCodes && preferences.showsHints ? (helpLoader.help?.hint(line) ?? '') : ''),
    isRemembered: (line) => history.shouldStore(line),
  });
  const session = new InteractiveSession({
    platform,
    terminal,
    lines,
    runner,
    helpLoader,
    preferences,
    isForTerminal: isHumanReadable && format.mode !== 'raw',
    hasColor: hasEscapeCodes && /xterm/.test(environment.TERM ?? ''),
    onLine: (line) => {
      if (terminal.isInputTerminal) history.add(line);
    },
  });
  return await session.run();
}

async function manageCluster(platform: Platform, terminal: Terminal, options: CliOptions): Promise<number> {
  const { cluster, credentials, lastArgumentFromInput } = options;
  if (lastArgumentFromInput) cluster.subcommandArgs.push(decodeEscaping(await readInput(terminal)));
  return await runClusterManager(platform, terminal, cluster, credentials, options.timeoutMs);
}

async function runOnce(
  platform: Platform,
  terminal: Terminal,
  runner: CommandRunner,
  helpLoader: HelpLoader,
  options: CliOptions,
): Promise<number> {
  const command = options.quotedInput ? unquoteAll(options.command) : [...options.command];
  if (command === null) {
    // redis-cli prints this on the standard output as well.
    terminal.write('Invalid quoted string\n');
    return 1;
  }
  if (options.lastArgumentFromInput) {
    command.push(await readInput(terminal));
  } else if (options.inputTag !== null) {
    const position = command.indexOf(bytesFromText(options.inputTag));
    if (position < 0) throw new CliError('Using -X option but stdin tag not match.');
    command[position] = await readInput(terminal);
  }
  if (isWord(command[0]!, 'help') || command[0] === '?') {
    writeStyledText(terminal, platform, await helpText(helpLoader, command.slice(1)));
    return 0;
  }
  // If this first attempt fails, `run` connects again and prints the error. Two attempts would take twice the time of `-t`.
  if (options.timeoutMs === null) await runner.connect(true);
  const outcome = await runner.run(command, options.repeat);
  if (hasFailed(outcome, options)) return 1;
  while (runner.isSubscribed) {
    const printed = await new Promise<boolean>((resolve) =>
      runner.printNextMessage(() => undefined, resolve),
    );
    if (!printed) return 1;
  }
  runner.disconnect();
  return 0;
}

async function runScript(runner: CommandRunner, command: string[], options: CliOptions): Promise<number> {
  if (!(await runner.connect())) return 1;
  const outcome = await runner.run(command, options.repeat);
  runner.disconnect();
  return hasFailed(outcome, options) ? 1 : 0;
}

function hasFailed(outcome: RunOutcome, { failsOnError }: CliOptions): boolean {
  return outcome === 'error' ? failsOnError : outcome !== 'replied';
}

function readInput(terminal: Terminal): Promise<string> {
  return new Promise((resolve) => terminal.readAll(resolve));
}

/** Unquotes the arguments, each of which must be one quoted string. Returns null if one is not. */
function unquoteAll(args: readonly string[]): string[] | null {
  const parsedArgs = args.map(splitArgs);
  return parsedArgs.every((found) => found?.length === 1) ? parsedArgs.flatMap((found) => found ?? []) : null;
}

/**
 * `--eval script.lua key ... , argument ...`
 * @throws CliError when the file cannot be read
 */
function evalCommand(disk: Disk, path: string, args: readonly string[]): string[] {
  let script;
  try {
    script = disk.readFileSync(path).latin1Slice();
  } catch (error) {
    throw new CliError(`Can't open file '${path}': ${systemErrorText(error as Error)}`);
  }
  const separator = args.indexOf(SEPARATOR);
  const keys = separator === -1 ? args : args.slice(0, separator);
  const rest = separator === -1 ? [] : args.slice(separator + 1);
  return ['EVAL', script, String(keys.length), ...keys, ...rest];
}
