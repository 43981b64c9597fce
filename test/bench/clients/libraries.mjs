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

/** The settings are those that `vedette compare` recommends. */
function topologiesOf(name, version, proxy = null) {
  const known = MEASURED_LIBRARIES.filter((library) => library.name === name);
  const library = known.find((each) => parseInt(each.version) === parseInt(version)) ?? known.at(-1);
  const modes = ['sentinel', 'cluster'].filter((mode) => library?.[mode] !== undefined);
  return { ...Object.fromEntries(modes.map((mode) => [mode, library[mode].settings ?? null])), proxy };
}

/**
 * The value of a topology is its settings, or null if only the defaults are run.
 * @param directory has GLIDE and the compiled program of Redigo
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
  const php = `php "${join(HERE, 'client.php')}"`;
  return [
    node('ioredis', 'ioredis'),
    node('iovalkey', 'iovalkey'),
    node('node-redis', 'redis'),
    node('node-redis', 'redis-6'),
    node('Valkey GLIDE', GLIDE, directory, { requestTimeout: 10_000 }),
    debian('redis-py', 'python3-redis', `/usr/bin/python3 "${join(HERE, 'client.py')}"`),
    debian('redis-rb', 'ruby-redis', `ruby "${join(HERE, 'client.rb')}"`),
    debian('Predis', 'php-predis', php),
    debian('phpredis', 'php-redis', php),
    debian('Redigo', 'golang-github-gomodule-redigo-dev', `"${join(directory, 'redigo')}"`),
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
