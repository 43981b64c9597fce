/** Finds a commit, and builds it and the checkout. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { RELEASES } from '../compatibility/release-archives.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

export interface Build {
  readonly name: string;
  /** The directory of its executables. */
  readonly bin: string;
}

/** Its message tells the user all, so it is shown without a stack. */
export class UsageError extends Error {}

/** Resolves to the output. @throws UsageError with the output of a failure */
async function runIn(folder: string, program: string, ...args: string[]): Promise<string> {
  try {
    return (await promisify(execFile)(program, args, { cwd: folder, maxBuffer: 1e9 })).stdout.trim();
  } catch (cause) {
    const { message, stdout = '' } = cause as Error & { stdout?: string };
    throw new UsageError(`In ${folder}: ${message}${stdout}`.trim(), { cause });
  }
}

const git = (...args: string[]): Promise<string> => runIn(ROOT, 'git', ...args);

/** The short id of a commit. Without a name it is the last release that test/compatibility/ has. */
export async function findCommit(name?: string): Promise<string> {
  if (name !== undefined) return idOf(name);
  const releases = RELEASES.map((release) => release.split('-')).map(([version, commit]) => ({
    version,
    commit,
  }));
  const ofLastVersion = releases.filter(({ version }) => version === releases.at(-1)!.version);
  const ids = await Promise.all(ofLastVersion.map(({ commit }) => idOf(commit)));
  return idOf(await git('rev-list', '--max-count=1', ...ids));
}

async function idOf(name: string): Promise<string> {
  const isShallow = (await git('rev-parse', '--is-shallow-repository')) === 'true';
  try {
    return await git('rev-parse', '--verify', '--short=8', '--end-of-options', `${name}^{commit}`);
  } catch (cause) {
    const advice = isShallow ? ' The clone is shallow: `git fetch --unshallow` gets the older commits.' : '';
    throw new UsageError(`This repository has no commit "${name}".${advice}`, { cause });
  }
}

/** The commit gets the dependencies of its own lock file. */
export async function buildCommit(commit: string, folder: string): Promise<Build> {
  mkdirSync(folder, { recursive: true });
  await git('archive', '--output', `${folder}.tar`, commit);
  await runIn(folder, 'tar', '-xf', `${folder}.tar`);
  rmSync(`${folder}.tar`);
  const flags = ['--ignore-scripts', '--include=dev', '--prefer-offline', '--no-audit', '--no-fund'];
  await runIn(folder, 'npm', 'ci', ...flags);
  return build(commit, folder);
}

/** The folder of the last release. It is built at the first call, and kept for later runs. */
export async function builtRelease(): Promise<string> {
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

export function buildCheckout(): Promise<Build> {
  return build('the checkout', ROOT);
}

async function build(name: string, folder: string): Promise<Build> {
  await runIn(folder, 'npm', 'run', 'build');
  return { name, bin: join(folder, 'bin') };
}
