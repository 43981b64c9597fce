/** The client libraries of the table: how each is started, its topologies, and the settings that are tried beside its defaults. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { MEASURED_LIBRARIES } from '../../../dist/apps/vedette/compare/verdict/client-settings.js';

const HERE = fileURLToPath(new URL('.', import.meta.url));
const ROOT = join(HERE, '../../..');
export const GLIDE = '@valkey/valkey-glide';

const output = (program, ...args) => execFileSync(program, args, { encoding: 'utf8' }).trim();
const debianVersion = (name) =>
  /^(?:\d+:)?([\d.]+)/.exec(output('dpkg-query', '-W', '-f', '${Version}', name))[1];

const PREDIS = { parameters: { timeout: 1, read_write_timeout: 1 } };
/** Debian's versions of these send no name, so `vedette compare` recommends no settings for them. */
const UNNAMED = {
  'redis-rb': { sentinel: { timeout: 1 }, cluster: { timeout: 1 } },
  Predis: { sentinel: PREDIS, cluster: PREDIS },
  phpredis: { cluster: { timeout: 1, read_timeout: 1 } },
};
const REDIS_PY_VERSION = '8.1.0';

/** The settings of the others are those that it recommends. */
function topologiesOf(name, version, proxy = null) {
  const known = MEASURED_LIBRARIES.filter((library) => library.name === name);
  const library = known.find((each) => parseInt(each.version) === parseInt(version)) ?? known.at(-1);
  const modes = ['sentinel', 'cluster'].filter((mode) => library?.[mode] !== undefined);
  return {
    ...Object.fromEntries(modes.map((mode) => [mode, library[mode].settings ?? null])),
    ...UNNAMED[name],
    proxy,
  };
}

/**
 * The value of a topology is its settings, or null if only the defaults are run.
 * @param directory has GLIDE, redis-py and the compiled program of Redigo
 */
export function librariesIn(directory) {
  const library = (name, version, command, environment, proxySettings) => ({
    name,
    version,
    command,
    environment,
    topologies: topologiesOf(name, version, proxySettings),
  });
  const node = (name, module, from = ROOT, proxySettings = null) => {
    const { version } = JSON.parse(readFileSync(join(from, 'node_modules', module, 'package.json'), 'utf8'));
    const command = `"${process.execPath}" "${join(HERE, 'node.mjs')}"`;
    return library(name, version, command, { CLIENT: module, CLIENT_DIRECTORY: from }, proxySettings);
  };
  const debian = (name, packageName, command) =>
    library(name, debianVersion(packageName), command, { CLIENT: name.toLowerCase() });
  const python = `/usr/bin/python3 "${join(HERE, 'client.py')}"`;
  const php = `php "${join(HERE, 'client.php')}"`;
  return [
    node('ioredis', 'ioredis'),
    node('ioredis', 'ioredis-6'),
    node('iovalkey', 'iovalkey'),
    node('node-redis', 'redis'),
    node('node-redis', 'redis-6'),
    node('Valkey GLIDE', GLIDE, directory, { requestTimeout: 10_000 }),
    debian('redis-py', 'python3-redis', python),
    library('redis-py', REDIS_PY_VERSION, python, { PYTHONPATH: join(directory, 'python') }),
    debian('redis-rb', 'ruby-redis', `ruby "${join(HERE, 'client.rb')}"`),
    debian('Predis', 'php-predis', php),
    debian('phpredis', 'php-redis', php),
    debian('Redigo', 'golang-github-gomodule-redigo-dev', `"${join(directory, 'redigo')}"`),
  ];
}

/** Installs GLIDE, which is too large for a development dependency, and the latest redis-py, and compiles the program of Redigo. */
export function prepare(directory) {
  const stdio = ['ignore', 'ignore', 'inherit'];
  const flags = ['--prefix', directory, '--no-save', '--ignore-scripts', '--no-audit', '--no-fund'];
  execFileSync('npm', ['install', ...flags, `${GLIDE}@2.6.2`], { stdio });
  const target = ['--quiet', '--upgrade', '--no-deps', '--target', join(directory, 'python')];
  execFileSync('pip', ['install', ...target, `redis==${REDIS_PY_VERSION}`], { stdio });
  execFileSync('go', ['build', '-o', join(directory, 'redigo'), join(HERE, 'client.go')], {
    stdio,
    env: { ...process.env, GOPATH: '/usr/share/gocode', GO111MODULE: 'off' },
  });
}
