/** Finds the files that an `include` with wildcards names, in alphabetical order. No match is not an error. */

import type { Disk } from '../platform/platform.js';
import { compareBytes } from '../resp/ascii.js';
import { matchesGlob } from '../resp/glob.js';

export type ReadableDisk = Pick<
  Disk,
  'readFileSync' | 'appendFileSync' | 'statusSync' | 'listDirectorySync' | 'absolutePath'
>;

export function hasGlobCharacters(path: string): boolean {
  return /[*?[]/.test(path);
}

/**
 * The existing files that match a pattern, which is compared component by component. A leading dot must match a dot.
 */
export function matchingPaths(disk: ReadableDisk, pattern: string): string[] {
  const components = pattern.split('/');
  let bases = [''];
  components.forEach((component, index) => {
    const isLast = index === components.length - 1;
    const separator = isLast ? '' : '/';
    bases = bases.flatMap((base) =>
      hasGlobCharacters(component)
        ? entriesOf(disk, base)
            .filter((name) => name.startsWith('.') === component.startsWith('.'))
            .filter((name) => matchesGlob(component, name))
            .map((name) => base + name + separator)
        : [base + component + separator],
    );
  });
  return bases.filter((path) => disk.statusSync(path)?.isFile === true);
}

function entriesOf(disk: ReadableDisk, directory: string): string[] {
  const path = directory === '' ? '.' : directory;
  if (disk.statusSync(path)?.isDirectory !== true) return [];
  return disk.listDirectorySync(path).sort(compareBytes);
}
