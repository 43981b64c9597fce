/** Finds a commit, and builds it and the checkout. A build is `{ name, bin }`, with the folder of its executables. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** Its message tells the user all, so it is shown without a stack. */
export class UsageError extends Error {}

/** Resolves to the output. @throws UsageError with the output of a failure */
async function runIn(folder, program, ...args) {
  try {
    return (await promisify(execFile)(program, args, { cwd: folder, maxBuffer: 1e9 })).stdout.trim();
  } catch (cause) {
    throw new UsageError(`In ${folder}: ${cause.message}${cause.stdout ?? ''}`.trim(), { cause });
  }
}

const git = (...args) => runIn(ROOT, 'git', ...args);

/** The short id of a commit. Without a name it is the last release that test/compatibility/ has. */
export async function findCommit(name) {
  if (name !== undefined) return idOf(name);
  const releases = readdirSync(join(ROOT, 'test', 'compatibility'))
    .flatMap((folder) => /^(?<version>\d.*)-(?<commit>[0-9a-f]+)$/.exec(folder)?.groups ?? [])
    .sort((a, b) => a.version.localeCompare(b.version, 'en', { numeric: true }));
  const ofLastVersion = releases.filter(({ version }) => version === releases.at(-1).version);
  const ids = await Promise.all(ofLastVersion.map(({ commit }) => idOf(commit)));
  return idOf(await git('rev-list', '--max-count=1', ...ids));
}

async function idOf(name) {
  const isShallow = (await git('rev-parse', '--is-shallow-repository')) === 'true';
  try {
    return await git('rev-parse', '--verify', '--short=8', '--end-of-options', `${name}^{commit}`);
  } catch (cause) {
    const advice = isShallow ? ' The clone is shallow: `git fetch --unshallow` gets the older commits.' : '';
    throw new UsageError(`This repository has no commit "${name}".${advice}`, { cause });
  }
}

/** The commit gets the dependencies of its own lock file. */
export async function buildCommit(commit, folder) {
  mkdirSync(folder, { recursive: true });
  await git('archive', '--output', `${folder}.tar`, commit);
  await runIn(folder, 'tar', '-xf', `${folder}.tar`);
  rmSync(`${folder}.tar`);
  const flags = ['--ignore-scripts', '--include=dev', '--prefer-offline', '--no-audit', '--no-fund'];
  await runIn(folder, 'npm', 'ci', ...flags);
  return build(commit, folder);
}

/** The folder of the last release. It is built at the first call, and kept for later runs. */
export async function builtRelease() {
  const commit = await findCommit();
  // Not in node_modules/.cache: below node_modules, a release's bundler takes its sources for a library.
  const folder = join(ROOT, '.oracles', `vedette-${commit}`);
  if (existsSync(folder)) return folder;
  // Several test files may build it at the same time.
  const unfinished = `${folder}.${process.pid}`;
  try {
    await buildCommit(commit, unfinished);
    if (!existsSync(folder)) renameSync(unfinished, folder);
  } finally {
    rmSync(unfinished, { recursive: true, force: true });
  }
  return folder;
}

export function buildCheckout() {
  return build('the checkout', ROOT);
}

async function build(name, folder) {
  await runIn(folder, 'npm', 'run', 'build');
  return { name, bin: join(folder, 'bin') };
}
