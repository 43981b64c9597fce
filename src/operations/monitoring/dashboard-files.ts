/** The built files of the dashboard and of reports. */
import { join } from 'node:path';
import { packageRoot } from '../../base/package-files.js';

export function pageFilePath(name: string): string {
  return join(packageRoot() ?? '.', 'dist', 'page', name);
}
