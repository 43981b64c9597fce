/** Tells whether dist/ is a complete build of the present sources. Times of files cannot tell that. */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { dist, root, write } from './dist.ts';

const STAMP = 'build-stamp';
const INPUTS = [
  ...['src', 'test/simulator', 'bin', 'scripts/build', 'scripts/build.ts'],
  ...['package.json', 'package-lock.json', 'tsconfig.json', 'tsconfig.build.json'],
];

function inputsDigest(): string {
  const filesAt = (path: string): string[] =>
    statSync(join(root, path)).isDirectory()
      ? readdirSync(join(root, path))
          .sort()
          .flatMap((name) => filesAt(`${path}/${name}`))
      : [path];
  const hash = createHash('sha256');
  for (const path of INPUTS.filter((input) => existsSync(join(root, input))).flatMap(filesAt))
    hash.update(`\0${path}\0`).update(readFileSync(join(root, path)));
  return hash.digest('hex');
}

/** Returns the last step of the build. */
export function beginBuild(): () => void {
  rmSync(join(dist, STAMP), { force: true });
  const digest = inputsDigest();
  return () => write(STAMP, digest);
}

export function isBuildCurrent(): boolean {
  return existsSync(join(dist, STAMP)) && readFileSync(join(dist, STAMP), 'utf8') === inputsDigest();
}
