/**
 * `npm run fetch-oracles`: installs the versions of Redis and Valkey that tests compare with, beside the Redis 7.0 of the
 * PATH, the Helm that checks the chart, MinIO for backups, and actionlint.
 * They come from conda-forge, so micromamba must be on the PATH.
 */
import { spawnSync } from 'node:child_process';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const DOWNLOADS = fileURLToPath(new URL('../.oracles', import.meta.url));

/** `prefix` begins the names of the programs. `variable` may name a directory that has them already. */
export const CURRENT_ORACLES = {
  redis8: { title: 'Redis 8.8', prefix: 'redis', version: '8.8.0', variable: 'VEDETTE_REDIS8_BIN' },
  valkey9: { title: 'Valkey 9.1', prefix: 'valkey', version: '9.1.0', variable: 'VEDETTE_VALKEY9_BIN' },
};

/** The path of one of an oracle's programs, such as `server` or `cli`. The file may be missing. */
export function oracleProgramPath(oracle, tool) {
  const { prefix, variable } = CURRENT_ORACLES[oracle];
  return resolve(process.env[variable] ?? join(DOWNLOADS, oracle, 'bin'), `${prefix}-${tool}`);
}

/** Any patch release counts, because it has the same replies and file formats. */
export function isOracleInstalled(oracle) {
  const series = CURRENT_ORACLES[oracle].version.replace(/\d+$/, '');
  const { stdout } = spawnSync(oracleProgramPath(oracle, 'server'), ['--version'], { encoding: 'utf8' });
  return stdout?.includes(` v=${series}`) ?? false;
}

/** Only a source of migrations. `VEDETTE_OLD_REDIS` may name the server of another release, such as Redis 5. */
export const OLD_REDIS = process.env.VEDETTE_OLD_REDIS ?? join(DOWNLOADS, 'redis6', 'bin', 'redis-server');
const OLD_REDIS_VERSION = '6.2.6';

export function isOldRedisInstalled() {
  return spawnSync(OLD_REDIS, ['--version']).status === 0;
}

export const HELM = join(DOWNLOADS, 'helm', 'bin', 'helm');
const HELM_VERSION = '4.2.0';

export function isHelmInstalled() {
  return spawnSync(HELM, ['version']).status === 0;
}

export const MINIO = join(DOWNLOADS, 'minio', 'bin', 'minio');
const MINIO_VERSION = '2025.01.20.14.49.07';

export function isMinioInstalled() {
  return spawnSync(MINIO, ['--version']).status === 0;
}

export const ACTIONLINT = join(DOWNLOADS, 'actionlint', 'bin', 'actionlint');
const ACTIONLINT_VERSION = '1.7.12';

export function isActionlintInstalled() {
  return spawnSync(ACTIONLINT, ['-version']).status === 0;
}

/** Returns why the oracle could not be installed, or null. */
function install(oracle) {
  const { title, prefix, version, variable } = CURRENT_ORACLES[oracle];
  if (isOracleInstalled(oracle)) return null;
  if (process.env[variable] !== undefined) return `${variable} names a directory without ${title}.`;
  return installPackage(title, oracle, `${prefix}-server=${version}`);
}

function installOldRedis() {
  return isOldRedisInstalled()
    ? null
    : installPackage('Redis 6.2', 'redis6', `redis-server=${OLD_REDIS_VERSION}`);
}

function installHelm() {
  return isHelmInstalled() ? null : installPackage('Helm', 'helm', `kubernetes-helm=${HELM_VERSION}`);
}

function installMinio() {
  return isMinioInstalled() ? null : installPackage('MinIO', 'minio', `minio-server=${MINIO_VERSION}`);
}

function installActionlint() {
  return isActionlintInstalled()
    ? null
    : installPackage('actionlint', 'actionlint', `actionlint=${ACTIONLINT_VERSION}`);
}

function installPackage(title, folder, specification) {
  const place = ['--prefix', join(DOWNLOADS, folder), '--override-channels', '--channel', 'conda-forge'];
  const words = ['create', '--yes', '--quiet', ...place, specification];
  const { error, status } = spawnSync('micromamba', words, { stdio: 'inherit' });
  if (error !== undefined)
    return `${title} is installed with micromamba, which does not start: ${error.message}`;
  return status === 0 ? null : `micromamba could not install ${title}.`;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const tools = [installOldRedis, installHelm, installMinio, installActionlint];
  for (const problem of [...Object.keys(CURRENT_ORACLES).map(install), ...tools.map((each) => each())]) {
    if (problem === null) continue;
    console.error(problem);
    process.exitCode = 1;
  }
}
