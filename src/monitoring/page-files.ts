/** The built files of the live page and of reports. This module and the bundle of `vedette` lie at the same depth of the build. */
import { fileURLToPath } from 'node:url';

export function pageFilePath(name: string): string {
  return fileURLToPath(new URL(`../page/${name}`, import.meta.url));
}
