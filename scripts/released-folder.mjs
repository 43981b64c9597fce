/** The folder of the release that is checked out: test/compatibility/VERSION-COMMIT. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('..', import.meta.url));

/** The name has the commit, because a version can have several releases. */
export function releaseFolder() {
  const git = (...args) => execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).trimEnd();
  const changes = git('status', '--short', '--', 'src', 'bin', 'charts', 'package.json');
  if (changes !== '') throw new Error(`A record describes a commit. Commit these changes first:\n${changes}`);
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  return join(ROOT, 'test', 'compatibility', `${version}-${git('rev-parse', '--short=8', 'HEAD')}`);
}
