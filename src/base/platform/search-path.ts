/** The folders in which a shell looks for programs. */
import type { Platform } from './platform.js';
import { isSystemError } from './system-errors.js';

export function searchPath({
  environment,
  operatingSystem,
}: Pick<Platform['processes'], 'environment' | 'operatingSystem'>): string[] {
  const separator = operatingSystem.startsWith('Windows') ? ';' : ':';
  return (environment.PATH ?? '').split(separator).filter((folder) => folder !== '');
}

/** Like a shell, this finds nothing in a folder that the user may not enter, or that is no folder. */
export function hasProgram(disk: Platform['disk'], folder: string, name: string): boolean {
  try {
    return ['', '.exe'].some((suffix) => disk.statusSync(`${folder}/${name}${suffix}`)?.isFile === true);
  } catch (error) {
    if (isSystemError(error)) return false;
    throw error;
  }
}
