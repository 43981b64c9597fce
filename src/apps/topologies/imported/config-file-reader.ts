/** Reads the lines of the user's configuration files, and of the files that they include. It only reads. */
import { basename, dirname, join, resolve } from 'node:path';
import { textOfFile } from '../../../base/config/config-file-decoding.js';
import { hasGlobCharacters, matchingPaths } from '../../../base/config/include-paths.js';
import type { Disk } from '../../../base/platform/platform.js';
import { textOfReplacedFile } from '../../../base/platform/in-place-file-replacement.js';
import { isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import { splitArgs, textFromBytes, toLowerAscii } from '../../../base/resp/ascii.js';
import { LabError } from '../errors.js';

export interface SourceLine {
  /** The arguments of the line, as bytes. The first one is in lower case. */
  readonly args: readonly string[];
  /** `redis.conf, line 12` */
  readonly location: string;
}

export interface SourceFile {
  readonly lines: readonly SourceLine[];
  /** The path of this file, and those of the files that it includes. */
  readonly paths: readonly string[];
  /** The files that this file refers to and that do not exist on this machine. */
  readonly missing: readonly string[];
}

/**
 * Reads the lines of a file. Included files replace their `include` line, and the users of an `aclfile` follow that line.
 * @throws LabError BAD_CONFIGURATION
 */
export function readSourceFile(disk: Disk, path: string): SourceFile {
  const lines: SourceLine[] = [];
  const missing: string[] = [];
  const paths: string[] = [];
  const read = (file: string, openFiles: readonly string[], isAclFile: boolean): void => {
    paths.push(file);
    for (const line of linesIn(disk, file, isAclFile)) {
      const [name, value = ''] = line.args;
      if (isAclFile && name !== 'user') throw badLine(line, 'a line of an ACL file must begin with user');
      if (name !== 'include') lines.push(line);
      if ((name !== 'include' && name !== 'aclfile') || value === '') continue;
      const named = textFromBytes(value);
      const found = filesNamed(disk, named, dirname(disk.absolutePath(path)), openFiles);
      if (found.length === 0) missing.push(named);
      for (const each of found) {
        if (openFiles.includes(each)) throw badLine(line, `${each} includes itself`);
        read(each, [...openFiles, each], name === 'aclfile');
      }
    }
  };
  read(path, [disk.absolutePath(path)], false);
  return { lines, paths, missing };
}

export function badLine({ location }: SourceLine, reason: string): LabError {
  return new LabError('BAD_CONFIGURATION', `${location}: ${reason}`);
}

/**
 * Resolves a path from a configuration file. The path is from another machine, so a copy next to the main file takes precedence over a
 * local file that happens to have that path.
 */
function filesNamed(disk: Disk, named: string, directory: string, openFiles: readonly string[]): string[] {
  const path = resolve(directory, named);
  if (hasGlobCharacters(named)) return matchingPaths(disk, path);
  const copy = join(directory, basename(named));
  const candidates = path.startsWith(`${directory}/`) ? [path, copy] : [copy, path];
  const files = candidates.filter(
    (each) => (each === path || !openFiles.includes(each)) && isFile(disk, each),
  );
  return files.slice(0, 1);
}

function isFile(disk: Disk, path: string): boolean {
  try {
    return disk.statusSync(path)?.isFile === true;
  } catch (error) {
    // The path leads through a directory that this user cannot enter.
    if (isSystemError(error)) return false;
    throw error;
  }
}

/** An ACL file has no quoting. */
function linesIn(disk: Disk, path: string, isAclFile: boolean): SourceLine[] {
  return textOf(disk, path)
    .split('\n')
    .flatMap((raw, index) => {
      const text = raw.replace(/^[ \t]+|[ \t]+$/g, '');
      if (text === '' || text.startsWith('#')) return [];
      const location = `${path}, line ${index + 1}`;
      const args = isAclFile ? text.split(/[ \t]+/) : splitArgs(text);
      if (args === null) throw badLine({ args: [], location }, 'the quotes are unbalanced');
      return args.length === 0 ? [] : [{ args: [toLowerAscii(args[0]), ...args.slice(1)], location }];
    });
}

function textOf(disk: Disk, path: string): string {
  let bytes: Buffer;
  try {
    bytes = textOfReplacedFile(disk.readFileSync(path));
  } catch (error) {
    if (!isSystemError(error)) throw error;
    throw new LabError('BAD_CONFIGURATION', `${path} cannot be read: ${systemErrorText(error)}`);
  }
  const text = textOfFile(bytes);
  if ('refusal' in text) throw new LabError('BAD_CONFIGURATION', `${path} ${text.refusal}`);
  return text.value;
}
