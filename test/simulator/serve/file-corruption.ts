/** Corrupts single files in the data directory of a stopped member. */
import { join } from 'node:path';
import { DIRECTORY, type ServedWorld } from './served-world.js';

export const CORRUPTIBLE_FILES = {
  log: /\.incr\.aof$/,
  snapshot: /\.base\.rdb$/,
  manifest: /\.manifest$/,
  vote: /(durable-group|witness)\.json$/,
  state: /member\.json$/,
  nodes: /nodes\.conf$/,
  configuration: /(server|sentinel)\.conf$|addresses\.txt$/,
} as const;

const JOURNAL = /\.journal-[ab]$/;

export type CorruptibleFile = keyof typeof CORRUPTIBLE_FILES;

/** `zeros` are those of a bad sector. `older`: the file gets the content that it had some time ago. */
export const CORRUPTION_KINDS = ['zeros', 'cut', 'emptied', 'removed', 'older'] as const;

/** `flipped`: one bit of an argument changes, so the file stays well-formed. */
export type CorruptionKind = (typeof CORRUPTION_KINDS)[number] | 'flipped';

/** The contents of the matching files, by path. */
export function readFiles(world: ServedWorld, host: string, pattern: RegExp): Map<string, string> {
  const { disk } = world.virtualWorld.host(host);
  const paths = filesOf(world, host, DIRECTORY).filter((path) => pattern.test(path));
  return new Map(paths.map((path) => [path, disk.text(path) ?? '']));
}

export function writeFiles(world: ServedWorld, host: string, texts: ReadonlyMap<string, string>): void {
  for (const [path, text] of texts) world.virtualWorld.host(host).disk.put(path, text);
}

export function corruptFiles(
  world: ServedWorld,
  host: string,
  pattern: RegExp,
  harm: Exclude<CorruptionKind, 'older'> = 'zeros',
): void {
  const { disk } = world.virtualWorld.host(host);
  // The journal could undo such harm to a short log. Its files stay, because their absence alone would reveal a loss.
  if (pattern === CORRUPTIBLE_FILES.log && (harm === 'cut' || harm === 'zeros'))
    for (const path of readFiles(world, host, JOURNAL).keys()) disk.put(path, '');
  for (const [path, text] of readFiles(world, host, pattern)) {
    const quarter = Math.ceil(text.length / 4);
    if (harm === 'removed') disk.unlink(path);
    else if (harm === 'flipped') disk.put(path, withFlippedBit(text));
    else if (harm === 'zeros')
      disk.put(path, `${text.slice(0, quarter)}${'\0'.repeat(quarter)}${text.slice(2 * quarter)}`);
    else disk.put(path, harm === 'cut' ? text.slice(0, 2 * quarter) : '');
  }
}

/** Changes the first byte of the value in the first SET. */
function withFlippedBit(text: string): string {
  const firstValueByte = /(?<=\nSET\r\n\$\d+\r\n.+\r\n\$\d+\r\n)./;
  return text.replace(firstValueByte, (byte) => String.fromCharCode(byte.charCodeAt(0) ^ 1));
}

/** The files in a directory, except those that were set aside. */
function filesOf(world: ServedWorld, host: string, directory: string): string[] {
  const { disk } = world.virtualWorld.host(host);
  if (disk.status(directory) === null) return [];
  return disk.list(directory).flatMap((name) => {
    const path = join(directory, name);
    if (name.startsWith('damaged-')) return [];
    return disk.status(path)?.isDirectory === true ? filesOf(world, host, path) : [path];
  });
}
