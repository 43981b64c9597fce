/**
 * Reads the configuration at start: the file with its includes, standard input, and the command line's options, which
 * count as lines after the file.
 *
 * Directives of the table go into the ServerConfig. Other lines (`user`, `rename-command`, `sentinel`) are returned
 * with their line numbers, so that their reader can report errors. A line that cannot be accepted ends the start.
 */

import { bytesFromText, splitArgs, textFromBytes, toLowerAscii } from '../resp/ascii.js';
import { hasGlobCharacters, matchingPaths } from './include-paths.js';
import type { ReadableDisk } from './include-paths.js';
import { textOfReplacedFile } from '../platform/in-place-file-replacement.js';
import { systemErrorText } from '../platform/system-errors.js';
import { ConfigFileError, ConfigFileUnreadable } from './errors.js';
import type { ConfigLine } from './errors.js';
import { NOT_UTF8, isUtf8, textOfFile } from './config-file-decoding.js';
import { newerLineProblem } from './unsupported-directives.js';
import { ANNOTATION, trimLine } from './rewriter.js';
import { directiveNameOf } from './server-config.js';
import type { ServerConfig } from './server-config.js';
import { findConflict } from './directive-conflicts.js';
import { DIRECTIVES } from './directives/index.js';
import type { DirectiveName } from './directives/index.js';

/** Later sources override earlier ones. */
export interface ConfigSources {
  /** Absolute path of the file. */
  readonly path: string | null;
  /** The content of standard input if `-` was given. */
  readonly standardInput: string | null;
  /** The command line's options, as lines of a configuration file. */
  readonly options: string;
}

/** Lines that are not in the table of directives, in the order of the file. */
export interface OtherLines {
  readonly renamedCommands: readonly ConfigLine[];
  readonly users: readonly ConfigLine[];
  readonly sentinel: readonly ConfigLine[];
  /** The comments with a sentinel's state. */
  readonly annotations: readonly string[];
  /** Messages for the log, which is opened later. */
  readonly warnings: readonly string[];
}

export interface LoadedLines extends OtherLines {
  /** The last line that sets each directive. */
  readonly locations: ReadonlyMap<DirectiveName, ConfigLine>;
}

type OnError = (configError: ConfigFileError) => void;

/** Directives that Redis or Valkey has removed. Files that still have them are accepted. */
const RETIRED: ReadonlySet<string> = new Set([
  'events-per-io-thread',
  'list-max-ziplist-entries',
  'list-max-ziplist-value',
  'lua-replicate-commands',
]);

/**
 * Reads all sources into `config`.
 * @param onError receives each error, and the reading continues; by default the first error is thrown
 * @throws {ConfigFileError} when a line cannot be accepted
 * @throws {ConfigFileUnreadable} when a file cannot be read
 */
export function loadConfig(
  config: ServerConfig,
  disk: ReadableDisk,
  sources: ConfigSources,
  onError: OnError | null = null,
): LoadedLines {
  config.filePath = sources.path;
  let text = sources.path === null ? '' : readText(disk, sources.path);
  if (sources.standardInput !== null) {
    if (text !== '' && !text.endsWith('\n')) text += '\n';
    text += decode(Buffer.from(sources.standardInput, 'latin1'), 'Standard input');
  }
  if (sources.options !== '') text += `\n${sources.options}`;
  const reader = new ConfigReader(config, disk, onError);
  reader.readLines(text, sources.path === null ? [] : [disk.absolutePath(sources.path)], null);
  reader.checkConflicts();
  return reader;
}

function readText(disk: ReadableDisk, path: string): string {
  let bytes: Buffer;
  try {
    bytes = textOfReplacedFile(disk.readFileSync(path));
  } catch (error) {
    throw new ConfigFileUnreadable(path, systemErrorText(error));
  }
  return decode(bytes, `The file '${path}'`);
}

function decode(bytes: Buffer, source: string): string {
  const text = textOfFile(bytes);
  if ('refusal' in text) throw new ConfigFileError(bytesFromText(`${source} ${text.refusal}`), null);
  return text.value;
}

class ConfigReader implements LoadedLines {
  readonly renamedCommands: ConfigLine[] = [];
  readonly users: ConfigLine[] = [];
  readonly sentinel: ConfigLine[] = [];
  readonly annotations: string[] = [];
  readonly warnings: string[] = [];
  readonly locations = new Map<DirectiveName, ConfigLine>();

  constructor(
    private readonly config: ServerConfig,
    private readonly disk: ReadableDisk,
    private readonly onError: OnError | null,
  ) {}

  private refuse(reason: string, line: ConfigFileError['line']): void {
    const configError = new ConfigFileError(reason, line);
    if (this.onError === null) throw configError;
    this.onError(configError);
  }

  /** `openFiles` are the files that include this one, outermost first. */
  readLines(text: string, openFiles: readonly string[], includedFrom: string | null): void {
    text.split('\n').forEach((rawLine, index) => {
      const line = trimLine(rawLine);
      if (line.startsWith(ANNOTATION)) this.annotations.push(line);
      if (line === '' || line.startsWith('#')) return;
      const location = { text: line, lineNumber: index + 1, includedFrom };
      const args = splitArgs(line);
      if (args === null) return this.refuse('Unbalanced quotes in configuration line', location);
      const [first, ...rest] = args;
      if (first === undefined) return;
      if (!isUtf8(line)) {
        const file = bytesFromText(includedFrom ?? 'configuration');
        this.warnings.push(`WARNING: ${file}:${index + 1}: ${NOT_UTF8}`);
      }
      const refusal = this.readLine({ ...location, args: [toLowerAscii(first), ...rest] }, openFiles);
      if (refusal !== null) this.refuse(refusal, location);
    });
  }

  /** Returns the reason if the line cannot be accepted. */
  private readLine(line: ConfigLine, openFiles: readonly string[]): string | null {
    const [name = '', ...args] = line.args;
    const directive = directiveNameOf(name);
    if (directive !== null) {
      this.warnOfOverriddenPassword(directive, line);
      this.locations.set(directive, line);
      return this.config.configure(name, argsOfLine(name, args), line.includedFrom !== null);
    }
    if (RETIRED.has(name) && args.length === 1) {
      this.warnings.push(`The directive '${name}' is accepted, but has no effect in this server`);
      return null;
    }
    if (name === 'include' && args.length === 1) return this.include(args[0] ?? '', openFiles);
    if (name === 'rename-command' && args.length === 2) {
      this.renamedCommands.push(line);
      return null;
    }
    if (name === 'user' && args.length >= 1) {
      this.users.push(line);
      return null;
    }
    if (name === 'loadmodule') return 'loadmodule is not supported, because modules are compiled for Redis';
    if (name === 'sentinel') return this.readSentinelLine(line);
    return newerLineProblem(name) ?? 'Bad directive or wrong number of arguments';
  }

  /**
   * Warns when a password from an included file is overridden. CONFIG REWRITE of other servers copies an included password into the main
   * file, and so does ours after CONFIG SET.
   */
  private warnOfOverriddenPassword(name: DirectiveName, line: ConfigLine): void {
    const earlier = this.locations.get(name);
    if (earlier === undefined || !this.config.isSensitive(name) || earlier.args[1] === line.args[1]) return;
    const locationOf = ({ includedFrom, lineNumber }: ConfigLine): string =>
      `${bytesFromText(includedFrom ?? 'configuration')}:${lineNumber}`;
    this.warnings.push(
      `WARNING: ${locationOf(line)}: this '${name}' overrides the one at ${locationOf(earlier)}`,
    );
  }

  private readSentinelLine(line: ConfigLine): string | null {
    if (line.args.length === 1) return null;
    if (this.config.mode !== 'sentinel') return 'sentinel directive while not in sentinel mode';
    this.sentinel.push(line);
    return null;
  }

  private include(name: string, openFiles: readonly string[]): string | null {
    const pattern = textFromBytes(name);
    const paths = hasGlobCharacters(pattern) ? matchingPaths(this.disk, pattern) : [pattern];
    for (const path of paths) {
      const absolute = this.disk.absolutePath(path);
      if (openFiles.includes(absolute)) return bytesFromText(`The file '${path}' includes itself`);
      let text: string;
      try {
        text = readText(this.disk, path);
      } catch (error) {
        if (this.onError === null) throw error;
        if (error instanceof ConfigFileUnreadable) return bytesFromText(error.message);
        if (error instanceof ConfigFileError) return error.reason;
        throw error;
      }
      this.readLines(text, [...openFiles, absolute], path);
    }
    return null;
  }

  /** The line to name for an error when the configuration is only tested. A real start names no line for these errors, as in Redis. */
  private locationForConfigTest(name: DirectiveName): ConfigLine | null {
    return this.onError === null ? null : (this.locations.get(name) ?? null);
  }

  /** Checks that need the complete configuration. */
  checkConflicts(): void {
    const { config } = this;
    const { logfile, databases } = config.values;
    if (logfile !== '') {
      try {
        this.disk.appendFileSync(textFromBytes(logfile), Buffer.alloc(0));
      } catch (error) {
        this.refuse(
          `Can't open the log file: ${systemErrorText(error)}`,
          this.locationForConfigTest('logfile'),
        );
      }
    }
    for (const { name, reason } of config.invalidForCluster()) {
      if (config.values['cluster-enabled']) this.refuse(reason, this.locations.get(name) ?? null);
      else this.warnings.push(`WARNING: '${name}' could not be used in cluster mode: ${reason}`);
    }
    const conflict = findConflict(config.values);
    if (conflict !== null) this.refuse(conflict.reason, this.locations.get(conflict.name) ?? null);
    if (!config.values['cluster-enabled']) return;
    if (config.values.replicaof !== null) {
      this.refuse('replicaof directive not allowed in cluster mode', this.locationForConfigTest('replicaof'));
    }
    if (databases > 1) {
      this.warnings.push(
        `WARNING: Changing databases number from ${databases} to 1 since we are in cluster mode`,
      );
      config.assign('databases', 1);
    }
  }
}

/**
 * In a file, a directive with several arguments may have them all in one quoted string (`save "3600 1"`), as in CONFIG SET. An empty
 * argument stays as it is, because it means "none".
 */
function argsOfLine(name: string, args: readonly string[]): readonly string[] {
  const [only = ''] = args;
  const directive = directiveNameOf(name);
  if (args.length !== 1 || only === '' || directive === null) return args;
  return DIRECTIVES[directive].type.takesMultipleArgs ? (splitArgs(only) ?? args) : args;
}
