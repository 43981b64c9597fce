/**
 * The recorded files of each release are one archive, releases/VERSION-COMMIT.tar.gz. It has files/, their description in
 * contents.json, and durable-messages.json. A kind of file is in it only if its format is new (scripts/record-release.ts).
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

const ARCHIVES = join(import.meta.dirname, 'releases');
const EXTENSION = '.tar.gz';
const CACHE = join(import.meta.dirname, '..', '..', 'node_modules', '.cache', 'vedette', 'releases');

/** The names, by rising version. */
export const RELEASES = readdirSync(ARCHIVES)
  .filter((name) => name.endsWith(EXTENSION))
  .map((name) => name.slice(0, -EXTENSION.length))
  .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));

export function pack(directory: string, release: string): void {
  const flags = ['--sort=name', '--mtime=2000-01-01Z', '--owner=0', '--group=0', '--numeric-owner'];
  const archive = join(ARCHIVES, release + EXTENSION);
  execFileSync('tar', [...flags, '-czf', archive, ...readdirSync(directory).sort()], { cwd: directory });
}

/** The unpacked archive. It is kept for later runs, so a test copies what it changes. */
export function directoryOf(release: string): string {
  const input = readFileSync(join(ARCHIVES, release + EXTENSION));
  const directory = join(
    CACHE,
    `${release}-${createHash('sha256').update(input).digest('hex').slice(0, 16)}`,
  );
  if (existsSync(directory)) return directory;
  const unfinished = `${directory}.${process.pid}`;
  mkdirSync(unfinished, { recursive: true });
  try {
    execFileSync('tar', ['-xzf', '-'], { cwd: unfinished, input });
    renameSync(unfinished, directory);
  } catch (error) {
    // Another test file may have unpacked it at the same time.
    if (!existsSync(directory)) throw error;
  } finally {
    rmSync(unfinished, { recursive: true, force: true });
  }
  return directory;
}

export function filesOf(release: string): string {
  return join(directoryOf(release), 'files');
}

/** The releases that have recorded this path below files/. The gate takes only the newest one (test/runner/suites.ts). */
export function releasesWith(path: string): string[] {
  const releases = RELEASES.filter((release) => existsSync(join(filesOf(release), path)));
  if (releases.length === 0) throw new Error(`No release has recorded ${path}`);
  return process.env.VEDETTE_RECORDS === 'newest' ? releases.slice(-1) : releases;
}

export function contentsOf<Contents>(release: string): Contents {
  return JSON.parse(readFileSync(join(directoryOf(release), 'contents.json'), 'utf8')) as Contents;
}
