/** Tells whether dist/ is a complete build of the present sources. Times of files cannot tell that. */
import { existsSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { dist, root, write } from './dist.mjs';
import { filesDigest } from './files-digest.mjs';

const STAMP = 'build-stamp';
const INPUTS = [
  ...['src', 'test/simulator', 'bin', 'scripts/build', 'scripts/build.mjs'],
  ...['package.json', 'package-lock.json', 'tsconfig.json', 'tsconfig.build.json'],
];

function inputsDigest() {
  const filesAt = (path) =>
    statSync(join(root, path)).isDirectory()
      ? readdirSync(join(root, path))
          .sort()
          .flatMap((name) => filesAt(`${path}/${name}`))
      : [path];
  return filesDigest(root, INPUTS.filter((input) => existsSync(join(root, input))).flatMap(filesAt));
}

/** Returns the last step of the build. */
export function beginBuild() {
  rmSync(join(dist, STAMP), { force: true });
  const digest = inputsDigest();
  return () => write(STAMP, digest);
}

export function isBuildCurrent() {
  return existsSync(join(dist, STAMP)) && readFileSync(join(dist, STAMP), 'utf8') === inputsDigest();
}
