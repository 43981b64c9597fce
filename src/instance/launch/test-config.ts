/**
 * `--test-config`: checks a configuration and the files that it names, and reports all errors with their lines.
 *
 * The checks are those of a start: the server is composed, on a disk that drops all writes, and never started. A start stops at the first
 * error, so a refused line is left out and the server is composed again.
 */
import { loadConfig, type LoadedLines } from '../../base/config/config-file.js';
import { ConfigFileError, ConfigFileUnreadable, type ConfigLine } from '../../base/config/errors.js';
import { quotableLine } from '../../base/config/quotable-line.js';
import { ServerConfig } from '../../base/config/server-config.js';
import { ClusterStartError } from '../../cluster/nodes-file/open-nodes-file.js';
import { createLogger } from '../../base/log/logger.js';
import { pushAll } from '../../base/platform/arrays.js';
import type { Disk, Platform } from '../../base/platform/platform.js';
import { GroupStateFile, GroupFileError } from '../../replication/group/group-state-file.js';
import { bytesFromText, textFromBytes } from '../../base/resp/ascii.js';
import { AclStartError } from '../../engine/server/acl/acl.js';
import { findFiles, readFilesSync } from '../../engine/server/tls/files.js';
import { configuredFiles, settingsFrom, TlsConfigurationError } from '../../engine/server/tls/settings.js';
import type { StartRequest } from './command-line.js';
import { findBindProblems, portProblems, type ConfigProblem } from './listener-checks.js';
import type { Compose } from './server-lifecycle.js';

/** @param done called with the exit status */
export function testConfig(
  machine: Platform,
  request: StartRequest,
  input: string | null,
  compose: Compose,
  done: (status: number) => void,
): void {
  const platform = { ...machine, disk: withoutWrites(machine.disk) };
  const config = new ServerConfig(platform.processes, request.mode);
  const path = request.path === null ? null : platform.disk.absolutePath(request.path);
  const configErrors: ConfigFileError[] = [];
  let warnings: readonly string[] = [];
  let places: LoadedLines['locations'] = new Map();
  const add = ([directive, reason]: ConfigProblem): number =>
    configErrors.push(new ConfigFileError(reason, places.get(directive) ?? null));
  try {
    const sources = { path, standardInput: input, options: request.options };
    const lines = loadConfig(config, platform.disk, sources, (configError) => configErrors.push(configError));
    if (request.mode === 'sentinel' && (path === null || !machine.disk.isWritableSync(path))) {
      configErrors.push(
        new ConfigFileError('A sentinel needs a file that it can write, to keep its state', null),
      );
    }
    places = lines.locations;
    [...portProblems(platform, config), ...dataFileProblems(platform, config)].forEach(add);
    pushAll(configErrors, [
      ...fileProblems(platform, config, lines),
      ...componentProblems(platform, config, lines, compose),
    ]);
    warnings = [...lines.warnings, ...config.ineffectiveDirectives()];
  } catch (error) {
    if (error instanceof ConfigFileError) configErrors.push(error);
    else if (error instanceof ConfigFileUnreadable)
      configErrors.push(new ConfigFileError(bytesFromText(error.message), null));
    else throw error;
  }
  findBindProblems(machine, config, (found) => {
    found.forEach(add);
    report(machine, bytesFromText(request.path ?? 'configuration'), configErrors, warnings);
    done(configErrors.length === 0 ? 0 : 1);
  });
}

function report(
  machine: Platform,
  name: string,
  configErrors: ConfigFileError[],
  warnings: readonly string[],
): void {
  const fileOf = ({ line }: ConfigFileError): string =>
    line?.includedFrom ? bytesFromText(line.includedFrom) : '';
  configErrors.sort(
    (a, b) => fileOf(a).localeCompare(fileOf(b)) || (a.line?.lineNumber ?? 0) - (b.line?.lineNumber ?? 0),
  );
  const errors = machine.logs.standardError();
  for (const warning of warnings) errors.write(`${warning}\n`);
  for (const configError of configErrors) {
    const { line, reason } = configError;
    const location = line === null ? name : `${fileOf(configError) || name}:${line.lineNumber}`;
    errors.write(`${location}: ${reason}\n${line === null ? '' : `    ${quotableLine(line.text)}\n`}`);
  }
  if (configErrors.length === 0) machine.logs.standardOutput().write(`${name}: OK\n`);
  else errors.write(`${configErrors.length} ${configErrors.length === 1 ? 'mistake' : 'mistakes'}\n`);
}

/** Checks the paths of the data files that a start opens. `vedette-check-rdb` and `vedette-check-aof` check their content. */
function* dataFileProblems({ disk }: Platform, { values, mode }: ServerConfig): Iterable<ConfigProblem> {
  if (mode === 'sentinel') return;
  const statusOf = (name: string) => (name === '' ? null : disk.statusSync(textFromBytes(name)));
  const nodesFile = disk.absolutePath(textFromBytes(values['cluster-config-file']));
  const isLocked = [nodesFile, disk.absolutePath(`${nodesFile}/..`)].every(
    (path) => !disk.isWritableSync(path),
  );
  if (values['cluster-enabled'] && disk.statusSync(nodesFile) !== null && isLocked)
    yield ['cluster-config-file', 'Permission denied'];
  if (!values.appendonly) {
    if (statusOf(values.dbfilename)?.isDirectory === true) yield ['dbfilename', 'Is a directory'];
    return;
  }
  const log = statusOf(values.appenddirname);
  if (log?.isDirectory === false) yield ['appenddirname', 'Not a directory'];
  else if (!disk.isWritableSync(log === null ? '.' : textFromBytes(values.appenddirname)))
    yield ['appendonly', "Can't write the append-only log: Permission denied"];
}

/** Wraps a disk so that a write fails if the real one would, and otherwise does nothing. */
function withoutWrites(disk: Disk): Disk {
  const tryWrite = (path: string): void => {
    const directory = disk.absolutePath(`${path}/..`);
    if (disk.statusSync(directory)?.isDirectory !== true) throw new Error('No such file or directory');
    if (disk.statusSync(path)?.isDirectory === true) throw new Error('Is a directory');
    if (!disk.isWritableSync(disk.statusSync(path) === null ? directory : path))
      throw new Error('Permission denied');
  };
  return Object.assign(Object.create(disk) as Disk, { appendFileSync: tryWrite, replaceFileSync: tryWrite });
}

function* fileProblems(
  { disk, tls }: Platform,
  { values, isDurable }: ServerConfig,
  { locations }: LoadedLines,
): Iterable<ConfigFileError> {
  const naming = (text: string): ConfigLine | null =>
    [...locations].find(
      ([name, { args }]) => name.startsWith('tls-') && text.includes(`: ${textFromBytes(args[1])}`),
    )?.[1] ?? null;
  try {
    if (isDurable) new GroupStateFile(disk, textFromBytes(values['durable-group-file'])).read();
  } catch (error) {
    if (!(error instanceof GroupFileError)) throw error;
    yield new ConfigFileError(bytesFromText(error.message), locations.get('durable-group-file') ?? null);
  }
  if (values['tls-port'] === 0 && !values['tls-replication'] && !values['tls-cluster']) return;
  const files = findFiles(values, disk);
  const contents = readFilesSync(files, disk);
  const problems = configuredFiles(values)
    .filter((file) => !Buffer.isBuffer(contents.get(file)))
    .map((file) => `Can't read the file: ${file}`);
  try {
    if (problems.length === 0) settingsFrom(values, contents, files.caFiles, tls);
  } catch (error) {
    if (!(error instanceof TlsConfigurationError)) throw error;
    problems.push(error.message);
  }
  for (const text of problems)
    yield new ConfigFileError(bytesFromText(text), naming(text) ?? locations.get('tls-port') ?? null);
}

function* componentProblems(
  platform: Platform,
  config: ServerConfig,
  all: LoadedLines,
  compose: Compose,
): Iterable<ConfigFileError> {
  const log = createLogger({
    platform,
    level: 'nothing',
    file: '',
    role: 'M',
    format: config.values['log-format'],
  });
  for (let lines = all; ;) {
    try {
      compose({ platform, config, log, lines, onRoleChange: () => undefined, exit: () => undefined });
      return;
    } catch (error) {
      if (error instanceof ConfigFileError) {
        yield error;
        const others = (list: readonly ConfigLine[]) => list.filter((line) => line !== error.line);
        const { users, sentinel, renamedCommands } = lines;
        if (![users, sentinel, renamedCommands].some((list) => others(list).length < list.length)) return;
        lines = {
          ...lines,
          users: others(users),
          sentinel: others(sentinel),
          renamedCommands: others(renamedCommands),
        };
      } else if (error instanceof AclStartError) {
        const file = textFromBytes(config.values.aclfile);
        const text = error.message
          .replace(/WARNING: ACL errors detected.*/, '')
          .replaceAll(`${file}:`, `\n  ${file}:`);
        yield new ConfigFileError(bytesFromText(text), all.locations.get('aclfile') ?? null);
        config.assign('aclfile', '');
      } else if (error instanceof ClusterStartError) {
        const line = all.locations.get('cluster-config-file') ?? all.locations.get('cluster-enabled') ?? null;
        yield new ConfigFileError(bytesFromText(error.message), line);
        config.assign('cluster-enabled', false);
      } else throw error;
    }
  }
}
