/** Finds out how a user types a command of this package in the current directory. */
import { join } from 'node:path';
import type { Platform } from '../../base/platform/platform.js';
import { hasProgram, searchPath } from '../../base/platform/search-path.js';
import { executablePath } from '../topologies/programs.js';

type CommandContext = Pick<Platform, 'disk'> & {
  readonly processes: Pick<Platform['processes'], 'environment' | 'operatingSystem'>;
};

/**
 * `vedette-cli` after a global installation, and otherwise its path. Never `npx vedette-cli`, because outside the project that would
 * download whichever package has this name.
 */
export function invocationOf({ disk, processes }: CommandContext, name: string): string {
  const found = searchPath(processes).find((directory) => hasProgram(disk, directory, name));
  // npm adds a project's commands to the path of the processes that it starts, but not to the path of the user's shell.
  if (found !== undefined && processes.environment.npm_command === undefined) return name;
  const path = found === undefined ? executablePath(name) : join(found, name);
  const here = `${disk.absolutePath('.')}/`;
  return path.startsWith(here) && path.includes('/', here.length) ? path.slice(here.length) : path;
}
