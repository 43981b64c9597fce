/** The directories in which a shell looks for executables (PATH). */
import type { Platform } from './platform.js';
import { isSystemError } from './system-errors.js';

export function searchPath({
  environment,
  operatingSystem,
}: Pick<Platform['processes'], 'environment' | 'operatingSystem'>): string[] {
  const separator = operatingSystem.startsWith('Windows') ? ';' : ':';
  return (environment.PATH ?? '').split(separator).filter((directory) => directory !== '');
}

/** Like a shell, this finds nothing in a directory that the user may not enter, or in a path that is not a directory. */
export function hasProgram(disk: Platform['disk'], directory: string, name: string): boolean {
  try {
    return ['', '.exe'].some((suffix) => disk.statusSync(`${directory}/${name}${suffix}`)?.isFile === true);
  } catch (error) {
    if (isSystemError(error)) return false;
    throw error;
  }
}
