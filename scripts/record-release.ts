/**
 * `node scripts/record-release.ts [KIND...]` writes the archive of the release that is checked out (test/compatibility/). It needs
 * Linux and the build. It records every kind of file, and keeps the named ones and those whose outline has something that no earlier
 * record of their kind has. The messages of durable groups are always kept, because the next release must work with exactly this one.
 */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Argument, program } from 'commander';
import { outlineOf } from '../test/compatibility/recording/format-outline.ts';
import { recordDurableMessages } from '../test/compatibility/recording/groups.ts';
import { KINDS } from '../test/compatibility/recording/kinds.ts';
import { filesOf, pack, RELEASES } from '../test/compatibility/release-archives.ts';
import { root } from './build/dist.ts';

const forced = program
  .addArgument(
    new Argument('[kinds...]', 'keep these also with an unchanged outline').choices(Object.keys(KINDS)),
  )
  .parse().args;
const release = releaseName();
const work = mkdtempSync(join(tmpdir(), 'vedette-files-'));
try {
  const target = join(work, 'record');
  const contents = await recordNewFormats(join(target, 'files'));
  const messages = await recordDurableMessages(join(work, 'messages'));
  writeFileSync(join(target, 'durable-messages.json'), `${JSON.stringify(messages, null, 2)}\n`);
  writeFileSync(join(target, 'contents.json'), `${JSON.stringify(contents, null, 1)}\n`);
  checkPortable(target);
  pack(target, release);
} finally {
  rmSync(work, { recursive: true, force: true });
}

/** The name has the commit, because a version can have several releases. */
function releaseName(): string {
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trimEnd();
  const changes = git('status', '--short', '--', 'src', 'bin', 'charts', 'package.json');
  if (changes !== '') program.error(`A record describes a commit. Commit these changes first:\n${changes}`);
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string };
  return `${version}-${git('rev-parse', '--short=8', 'HEAD')}`;
}

/** Resolves to the description of what is kept. */
async function recordNewFormats(files: string): Promise<object> {
  mkdirSync(files, { recursive: true });
  const earlier = RELEASES.filter((name) => name !== release).map(filesOf);
  const contents = {};
  for (const [kind, { paths, record }] of Object.entries(KINDS)) {
    const description = await record(work, files);
    const traitsIn = (directory: string): string[] =>
      paths
        .filter((path) => existsSync(join(directory, path)))
        .flatMap((path) => outlineOf(join(directory, path)).map((trait) => `${path}: ${trait}`));
    const added = [...new Set(traitsIn(files)).difference(new Set(earlier.flatMap(traitsIn)))];
    const isKept = added.length > 0 || forced.includes(kind);
    console.log([`${kind}: ${isKept ? 'recorded' : 'unchanged'}`, ...added].join('\n  new in '));
    if (isKept) Object.assign(contents, description);
    else for (const path of paths) rmSync(join(files, path), { recursive: true });
  }
  return contents;
}

/** Windows refuses some names, and a path of this machine means nothing on another one. */
function checkPortable(target: string): void {
  for (const name of readdirSync(target, { recursive: true, encoding: 'utf8' })) {
    const path = join(target, name);
    if (!/^[\w./-]+$/.test(name)) throw new Error(`${name} has a name that some systems refuse`);
    if (
      lstatSync(path).isFile() &&
      [`${tmpdir()}/`, root].some((local) => readFileSync(path).includes(local))
    )
      throw new Error(`${name} has a path of this machine`);
  }
}
