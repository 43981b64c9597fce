/** The kinds of rescued files. A file's name tells its kind, so the directory is the only record, and earlier releases wrote the same. */
import type { Disk } from '../../../base/platform/platform.js';
import { MIB } from '../../../base/platform/units.js';

/**
 * Why a dataset or its last writes are saved. `lost`: the master has provably lost them. `diverged`: a failover has left them behind.
 * `unknown`: nothing shows how the two histories are related.
 */
export type SaveReason = 'lost' | 'diverged' | 'unknown';

export interface Kind {
  readonly reason: SaveReason | 'unloaded' | 'truncated' | 'unused-journal';
  /** `commands` can be sent to a server. `log` is an AOF, or a part of one. */
  readonly format: 'rdb' | 'commands' | 'log';
  /** Captures the stem that the files with a common limit share, and a number that is higher for a newer file. */
  readonly pattern: RegExp;
  readonly isInAofDirectory?: true;
  /** Only a routine kind has a limit, and gives up its space to the server. The operator deletes the others. */
  readonly limit?: { readonly count: number; readonly bytes?: number };
}

const MAX_FAILOVER_BYTES = 256 * MIB;

/** The most valuable kinds come first. */
export const KINDS: readonly Kind[] = [
  { reason: 'lost', format: 'rdb', pattern: /^(lost-data-)(\d+)-[\w-]+\.rdb$/ },
  { reason: 'lost', format: 'commands', pattern: /^(lost-writes-)(\d+)-[\d-]+\.aof$/ },
  { reason: 'truncated', format: 'log', pattern: /^(.+\.truncated-)(\d+)[\d+-]*$/, isInAofDirectory: true },
  {
    reason: 'unused-journal',
    format: 'log',
    pattern: /^(.+\.journal-[ab]\.unused)(?:-(\d+))?$/,
    isInAofDirectory: true,
  },
  {
    reason: 'unloaded',
    format: 'log',
    pattern: /^(.+\.unloaded-)(\d{1,9})$/,
    isInAofDirectory: true,
    limit: { count: 3 },
  },
  { reason: 'unloaded', format: 'rdb', pattern: /^(.+\.unloaded-)(\d{1,9})$/, limit: { count: 3 } },
  {
    reason: 'diverged',
    format: 'commands',
    pattern: /^(rewound-writes-)(\d+)-[\d-]+\.aof$/,
    limit: { count: 10, bytes: MAX_FAILOVER_BYTES },
  },
  {
    reason: 'diverged',
    format: 'rdb',
    pattern: /^(rewound-data-)(\d+)-[\w-]+\.rdb$/,
    limit: { count: 2, bytes: MAX_FAILOVER_BYTES },
  },
  { reason: 'unknown', format: 'rdb', pattern: /^(replaced-data-)(\d+)-[\w-]+\.rdb$/, limit: { count: 1 } },
];

export const SNAPSHOT_STEMS = { lost: 'lost-data-', diverged: 'rewound-data-', unknown: 'replaced-data-' };
export const TAIL_STEMS = { lost: 'lost-writes-', diverged: 'rewound-writes-' };

export interface RescuedFile {
  readonly kind: Kind;
  readonly path: string;
  /** The path up to the number. */
  readonly stem: string;
  readonly number: number;
  readonly sizeBytes: number;
}

/** Lists the files in the order of their kinds, the newest first. The directories end with a slash. @throws the system's error */
export function listRescuedFiles(disk: Disk, dataDirectory: string, aofDirectory: string): RescuedFile[] {
  const [dataNames, aofNames] = [namesIn(disk, dataDirectory), namesIn(disk, aofDirectory)];
  return KINDS.flatMap((kind) => {
    const [directory, names] = kind.isInAofDirectory ? [aofDirectory, aofNames] : [dataDirectory, dataNames];
    const files = names.flatMap((name) => {
      const [, stem, number = 1] = kind.pattern.exec(name) ?? [];
      if (stem === undefined) return [];
      const path = directory + name;
      return { kind, path, stem: directory + stem, number: Number(number), sizeBytes: sizeOf(disk, path) };
    });
    return files.sort((a, b) => b.number - a.number);
  });
}

/** The first of no suffix, `-2`, `-3` and so on with which none of the paths exists. @throws the system's error */
export function unusedSuffix(disk: Disk, pathsWith: (suffix: string) => readonly string[]): string {
  for (let number = 1; ; number++) {
    const suffix = number === 1 ? '' : `-${number}`;
    if (pathsWith(suffix).every((path) => disk.statusSync(path) === null)) return suffix;
  }
}

/** The size of a file, or of the files in a directory; 0 if there is none. @throws the system's error */
export function sizeOf(disk: Disk, path: string): number {
  const status = disk.statusSync(path);
  if (status?.isDirectory !== true) return status?.sizeBytes ?? 0;
  return disk.listDirectorySync(path).reduce((sum, name) => sum + sizeOf(disk, `${path}/${name}`), 0);
}

function namesIn(disk: Disk, directory: string): string[] {
  return disk.statusSync(directory)?.isDirectory === true ? disk.listDirectorySync(directory) : [];
}
