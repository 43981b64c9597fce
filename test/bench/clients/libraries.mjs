/** The client libraries of the table: how each is started, its topologies, and the settings that are tried beside its defaults. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const HERE = fileURLToPath(new URL('.', import.meta.url));
const ROOT = join(HERE, '../../..');
export const GLIDE = '@valkey/valkey-glide';

const output = (program, ...args) => execFileSync(program, args, { encoding: 'utf8' }).trim();
const debianVersion = (name) =>
  /^(?:\d+:)?([\d.]+)/.exec(output('dpkg-query', '-W', '-f', '${Version}', name))[1];

const IOREDIS = {
  sentinel: { socketTimeout: 1000 },
  cluster: { maxRedirections: 100, redisOptions: { socketTimeout: 1000 } },
  proxy: null,
};
const NODE_REDIS_TIMEOUTS = {
  defaults: { pingInterval: 500, socket: { socketTimeout: 1000, reconnectStrategy: 100 } },
};
const GLIDE_SETTINGS = {
  cluster: { requestTimeout: 5000, periodicChecks: { duration_in_sec: 1 } },
  proxy: { requestTimeout: 10_000 },
};

/**
 * The value of a topology is its settings, or null if only the defaults are run.
 * @param directory has GLIDE and the compiled program of Redigo
 */
export function librariesIn(directory) {
  const node = (name, module, topologies, from = ROOT) => ({
    name,
    version: JSON.parse(readFileSync(join(from, 'node_modules', module, 'package.json'), 'utf8')).version,
    command: `"${process.execPath}" "${join(HERE, 'node.mjs')}"`,
    environment: { CLIENT: module, CLIENT_DIRECTORY: from },
    topologies,
  });
  const debian = (name, packageName, command, topologies) => ({
    name,
    version: debianVersion(packageName),
    command,
    environment: { CLIENT: name.toLowerCase() },
    topologies,
  });
  const php = `php "${join(HERE, 'client.php')}"`;
  const python = { socket_timeout: 1, socket_connect_timeout: 1 };
  const predis = { parameters: { timeout: 1, read_write_timeout: 1 } };
  return [
    node('ioredis', 'ioredis', IOREDIS),
    node('iovalkey', 'iovalkey', IOREDIS),
    node('node-redis', 'redis', { sentinel: null, cluster: NODE_REDIS_TIMEOUTS, proxy: null }),
    node('node-redis', 'redis-6', {
      sentinel: null,
      cluster: { topologyRefreshOnReconnectionAttemptStrategy: 100, ...NODE_REDIS_TIMEOUTS },
      proxy: null,
    }),
    node('Valkey GLIDE', GLIDE, GLIDE_SETTINGS, directory),
    debian('redis-py', 'python3-redis', `/usr/bin/python3 "${join(HERE, 'client.py')}"`, {
      sentinel: python,
      cluster: python,
      proxy: null,
    }),
    debian('redis-rb', 'ruby-redis', `ruby "${join(HERE, 'client.rb')}"`, {
      sentinel: { timeout: 1 },
      cluster: { timeout: 1 },
      proxy: null,
    }),
    debian('Predis', 'php-predis', php, { sentinel: predis, cluster: predis, proxy: null }),
    debian('phpredis', 'php-redis', php, { cluster: { timeout: 1, read_timeout: 1 }, proxy: null }),
    debian('Redigo', 'golang-github-gomodule-redigo-dev', `"${join(directory, 'redigo')}"`, { proxy: null }),
  ];
}

/** Installs GLIDE, which is too large for a development dependency, and compiles the program of Redigo. */
export function prepare(directory) {
  const stdio = ['ignore', 'ignore', 'inherit'];
  const flags = ['--prefix', directory, '--no-save', '--ignore-scripts', '--no-audit', '--no-fund'];
  execFileSync('npm', ['install', ...flags, `${GLIDE}@2.5.3`], { stdio });
  execFileSync('go', ['build', '-o', join(directory, 'redigo'), join(HERE, 'client.go')], {
    stdio,
    env: { ...process.env, GOPATH: '/usr/share/gocode', GO111MODULE: 'off' },
  });
}
