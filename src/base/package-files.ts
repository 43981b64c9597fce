/** Finds files of the package. This module is two levels below the package's root in src/, in dist/ and in every bundle. */
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The package's root directory; null inside an application's own bundle, which may have no module URL. */
export function packageRoot(): string | null {
  const url = import.meta.url as string | undefined;
  // Not `new URL(path, import.meta.url)`, because bundlers would treat that as a file to copy.
  return url === undefined ? null : join(dirname(fileURLToPath(url)), '..', '..');
}
