/** Reads the files of the TLS directives, at the start and while the server runs. */
import type { ConfigValues } from '../../../base/config/directives/index.js';
import type { Disk } from '../../../base/platform/platform.js';
import { systemErrorText } from '../../../base/platform/system-errors.js';
import { textFromBytes } from '../../../base/resp/ascii.js';
import { configuredFiles, type FileContents } from './settings.js';

/** The names that OpenSSL looks for in a directory of certificates. */
const HASHED_NAME = /^[0-9a-f]{8}\.[0-9]+$/;

export interface TlsFiles {
  /** The paths in the directives, with their absolute forms. These stay the same if `dir` changes. */
  readonly paths: ReadonlyMap<string, string>;
  /** The paths that are in `tls-ca-cert-dir`. */
  readonly caFiles: readonly string[];
  /** The absolute form of `tls-ca-cert-dir`; empty: not configured. */
  readonly directory: string;
  /** Why `tls-ca-cert-dir` cannot be listed; null if it can. */
  readonly directoryProblem: string | null;
}

export function findFiles(values: ConfigValues, disk: Disk): TlsFiles {
  const configured = textFromBytes(values['tls-ca-cert-dir']);
  const directory = configured === '' ? '' : disk.absolutePath(configured);
  const paths = new Map(configuredFiles(values).map((path) => [path, disk.absolutePath(path)]));
  return listAgain({ paths, caFiles: [], directory, directoryProblem: null }, disk);
}

/** The same files, with the current entries of `tls-ca-cert-dir`. */
export function listAgain(files: TlsFiles, disk: Disk): TlsFiles {
  const { directory } = files;
  if (directory === '') return files;
  let names: readonly string[] = [];
  let directoryProblem: string | null = null;
  try {
    names = disk.listDirectorySync(directory);
  } catch (error) {
    directoryProblem = `${directory}: ${systemErrorText(error)}`;
  }
  const caFiles = names
    .filter((name) => HASHED_NAME.test(name))
    .sort()
    .map((name) => `${directory}/${name}`);
  const named = [...files.paths].filter(([path]) => !files.caFiles.includes(path));
  const paths = new Map([...named, ...caFiles.map((path) => [path, path] as const)]);
  return { paths, caFiles, directory, directoryProblem };
}

export function readFilesSync({ paths }: TlsFiles, disk: Disk): FileContents {
  const contents = new Map<string, Buffer | NodeJS.ErrnoException>();
  for (const [path, absolute] of paths) {
    try {
      contents.set(path, disk.readFileSync(absolute));
    } catch (error) {
      contents.set(path, error as NodeJS.ErrnoException);
    }
  }
  return contents;
}

export function readFiles({ paths }: TlsFiles, disk: Disk, done: (contents: FileContents) => void): void {
  const contents = new Map<string, Buffer | NodeJS.ErrnoException>();
  for (const [path, absolute] of paths) {
    disk.readFile(absolute, (error, bytes) => {
      contents.set(path, error ?? bytes);
      if (contents.size === paths.size) done(contents);
    });
  }
}

/** A text that changes when one of the files changes. */
export function versionsOf(files: TlsFiles, disk: Disk): string {
  const paths = [...files.paths.values(), ...(files.directory === '' ? [] : [files.directory])];
  return paths.map((path) => disk.versionSync(path) ?? '-').join(' ');
}

export function areEqual(first: FileContents, second: FileContents): boolean {
  if (first.size !== second.size) return false;
  for (const [path, content] of first) {
    const other = second.get(path);
    const isSame = Buffer.isBuffer(content)
      ? Buffer.isBuffer(other) && content.equals(other)
      : !Buffer.isBuffer(other) && content.code === other?.code;
    if (!isSame) return false;
  }
  return true;
}
