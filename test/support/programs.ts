/**
 * Outside programs that tests need. A test is skipped without its program, and test/runner/summary-reporter.ts tells how
 * to get the program.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { TestRunner } from 'vitest';
import {
  CURRENT_ORACLES,
  isActionlintInstalled,
  isHelmInstalled,
  isMinioInstalled,
  isOldRedisInstalled,
  isOracleInstalled,
  NODE_RELEASES,
  nodeReleaseDirectory,
  type CurrentOracle,
} from '../../scripts/oracles.ts';
import { oracleOf } from './oracles.js';

export interface MissingProgram {
  readonly name: string;
  readonly howToGet: string;
}

declare module 'vitest' {
  interface TaskMeta {
    missingProgram?: MissingProgram;
  }
}

export const SYSTEMD = '/lib/systemd/systemd';
export const NGINX = '/usr/sbin/nginx';
export const DEBIAN_GO_PATH = '/usr/share/gocode';
const REDIS_PROGRAMS = ['redis-server', 'redis-sentinel', 'redis-cli', 'redis-check-aof', 'redis-benchmark'];

const PROGRAMS = {
  redis: {
    name: 'Redis 7.0',
    howToGet: 'apt-get install redis-server redis-sentinel (Debian 12, Ubuntu 24.04)',
    // Other versions have other replies and file formats than the tests expect.
    isInstalled: () => REDIS_PROGRAMS.every(isOnPath) && versionText('redis-server').includes(' v=7.0.'),
  },
  redis8: currentOracle('redis8'),
  valkey9: currentOracle('valkey9'),
  'old-redis': {
    name: 'Redis 6.2',
    howToGet: 'npm run fetch-oracles (needs micromamba)',
    isInstalled: isOldRedisInstalled,
  },
  minio: {
    name: 'MinIO',
    howToGet: 'npm run fetch-oracles (needs micromamba)',
    isInstalled: isMinioInstalled,
  },
  'redis-py': {
    name: 'redis-py',
    howToGet: 'apt-get install python3-redis',
    isInstalled: () => spawnSync('/usr/bin/python3', ['-c', 'import redis']).status === 0,
  },
  pytest: {
    name: 'pytest',
    howToGet: 'apt-get install python3-pytest',
    isInstalled: () => spawnSync('/usr/bin/python3', ['-c', 'import pytest']).status === 0,
  },
  java: {
    name: 'a JDK',
    howToGet: 'apt-get install default-jdk-headless',
    isInstalled: () => isOnPath('javac'),
  },
  'redis-rb': {
    name: 'redis-rb',
    howToGet: 'apt-get install ruby-redis',
    isInstalled: () => spawnSync('ruby', ['-e', 'require "redis"']).status === 0,
  },
  predis: {
    name: 'Predis',
    howToGet: 'apt-get install php-cli php-predis',
    isInstalled: () => spawnSync('php', ['-r', 'require "Predis/Autoloader.php";']).status === 0,
  },
  phpredis: {
    name: 'phpredis',
    howToGet: 'apt-get install php-cli php-redis',
    isInstalled: () => spawnSync('php', ['--ri', 'redis']).status === 0,
  },
  redigo: {
    name: 'Go and Redigo',
    howToGet: 'apt-get install golang-go golang-github-gomodule-redigo-dev',
    isInstalled: () => isOnPath('go') && existsSync(join(DEBIAN_GO_PATH, 'src/github.com/gomodule/redigo')),
  },
  chromium: {
    name: 'Chromium',
    howToGet: 'apt-get install chromium',
    isInstalled: () => isOnPath('chromium'),
  },
  prometheus: {
    name: 'Prometheus',
    howToGet: 'apt-get install prometheus',
    isInstalled: () => isOnPath('prometheus') && isOnPath('promtool'),
  },
  helm: { name: 'Helm', howToGet: 'npm run fetch-oracles (needs micromamba)', isInstalled: isHelmInstalled },
  busybox: { name: 'BusyBox', howToGet: 'apt-get install busybox', isInstalled: () => isOnPath('busybox') },
  'cmd-shim': {
    name: "npm's cmd-shim",
    howToGet: 'install npm as Node ships it',
    isInstalled: () => npmModulePath('cmd-shim') !== undefined,
  },
  'shell-tools': {
    name: 'dirname, sed and uname',
    howToGet: 'apt-get install coreutils sed',
    isInstalled: () => ['dirname', 'sed', 'uname'].every(isOnPath),
  },
  age: { name: 'age', howToGet: 'apt-get install age', isInstalled: () => isOnPath('age') },
  nginx: { name: 'nginx', howToGet: 'apt-get install nginx', isInstalled: () => existsSync(NGINX) },
  curl: { name: 'curl', howToGet: 'apt-get install curl', isInstalled: () => isOnPath('curl') },
  openssl: { name: 'openssl', howToGet: 'apt-get install openssl', isInstalled: () => isOnPath('openssl') },
  systemd: {
    name: 'systemd, Perl and Python',
    howToGet: 'apt-get install systemd python3',
    isInstalled: () => [SYSTEMD, '/usr/bin/perl', '/usr/bin/python3'].every((path) => existsSync(path)),
  },
  script: {
    name: "util-linux's script",
    howToGet: 'apt-get install bsdutils',
    isInstalled: () => isOnPath('script') && versionText('script').includes('util-linux'),
  },
  namespaces: {
    name: 'network and mount namespaces',
    howToGet: 'apt-get install iproute2, on a Linux that lets users make namespaces',
    isInstalled: () => {
      const commands = 'ip link set lo up && mount --bind /etc/hosts /etc/hosts';
      return spawnSync('unshare', ['--map-root-user', '--net', '--mount', 'sh', '-c', commands]).status === 0;
    },
  },
  'loopback-addresses': {
    name: 'the address 127.0.0.2',
    howToGet: 'sudo ifconfig lo0 alias 127.0.0.2 (macOS)',
    isInstalled: () => {
      const program = "net.createServer().listen(0, '127.0.0.2', () => process.exit())";
      return spawnSync(process.execPath, ['-e', program]).status === 0;
    },
  },
  root: {
    name: 'the user root, to change owners',
    howToGet: 'run the tests in a container',
    isInstalled: () => process.getuid?.() === 0,
  },
  posix: {
    name: "POSIX's signals, file modes, Unix sockets and shell",
    howToGet: 'run the tests on Linux or macOS',
    isInstalled: () => process.platform !== 'win32',
  },
  actionlint: {
    name: 'actionlint',
    howToGet: 'npm run fetch-oracles (needs micromamba)',
    isInstalled: isActionlintInstalled,
  },
  'node-releases': {
    name: 'other releases of Node',
    howToGet: 'npm run fetch-oracles (Linux on x64)',
    isInstalled: () => NODE_RELEASES.every((version) => existsSync(nodeReleaseDirectory(version))),
  },
} satisfies Record<string, MissingProgram & { isInstalled(): boolean }>;

export type Program = keyof typeof PROGRAMS;

const installed = new Map<Program, boolean>();

/**
 * Skips the caller if a program is missing. The caller is a test, the body of a `describe`, or the top of a file. The
 * hooks of a skipped suite or file do not run.
 */
export function needs(...programs: Program[]): void {
  const missing = programs.find((program) => !isInstalled(program));
  if (missing === undefined) return;
  const { name, howToGet } = PROGRAMS[missing];
  const test = TestRunner.getCurrentTest();
  const { suite, file, name: suiteName } = TestRunner.getCurrentSuite();
  const skipped = test ?? (suiteName === '' ? file! : suite!);
  skipped.meta.missingProgram = { name, howToGet };
  if (test === undefined) skipped.mode = 'skip';
  else test.context.skip(`needs ${name}`);
}

/** For tests that run with several engines or executables: `needs` for those that are oracles. */
export function needsEngines(...engines: readonly unknown[]): void {
  needs(...engines.flatMap((engine) => oracleOf(engine) ?? []));
}

/** The path of an executable on the PATH. */
export function pathOf(executable: string): string | undefined {
  const directories = (process.env.PATH ?? '').split(delimiter);
  return directories.map((directory) => join(directory, executable)).find((path) => existsSync(path));
}

/** The directory of a module that is bundled with the npm on the PATH. */
export function npmModulePath(name: string): string | undefined {
  const npm = pathOf('npm');
  const path = npm === undefined ? undefined : join(realpathSync(npm), '..', '..', 'node_modules', name);
  return path !== undefined && existsSync(path) ? path : undefined;
}

function currentOracle(oracle: CurrentOracle): MissingProgram & { isInstalled(): boolean } {
  const { title, variable } = CURRENT_ORACLES[oracle];
  return {
    name: title,
    howToGet: `npm run fetch-oracles (needs micromamba), or name the directory of its programs in ${variable}`,
    isInstalled: () => isOracleInstalled(oracle),
  };
}

function isInstalled(program: Program): boolean {
  if (!installed.has(program)) installed.set(program, PROGRAMS[program].isInstalled());
  return installed.get(program)!;
}

function isOnPath(executable: string): boolean {
  return pathOf(executable) !== undefined;
}

function versionText(executable: string): string {
  return spawnSync(executable, ['--version'], { encoding: 'utf8' }).stdout ?? '';
}
