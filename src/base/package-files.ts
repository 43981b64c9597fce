/** Finds files of the package. This module is two levels below the package's root in src/, in dist/ and in every bundle. */
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Null inside an application's own bundle, which may have no URL. */
export function packageRoot(): string | null {
  const url = import.meta.url as string | undefined;
  // Bundlers would take `new URL(path, import.meta.url)` for a file to copy.
  return url === undefined ? null : join(dirname(fileURLToPath(url)), '..', '..');
}
