/** Finds out how a user types a command of this package in the current directory. */
import type { Platform } from '../../base/platform/platform.js';
import { hasProgram, searchPath } from '../../base/platform/search-path.js';
import { executablePath } from '../topologies/programs.js';

type CommandContext = Pick<Platform, 'disk'> & {
  readonly processes: Pick<Platform['processes'], 'environment' | 'operatingSystem'>;
};

/** `vedette-cli` after a global installation, `npx vedette-cli` in a project, and the path in a checkout. */
export function invocationOf({ disk, processes }: CommandContext, name: string): string {
  const { npm_command: npmCommand } = processes.environment;
  const isOnPath = searchPath(processes).some((directory) => hasProgram(disk, directory, name));
  // npm adds a project's commands to the path of the processes that it starts, but not to the path of the user's shell.
  if (isOnPath) return npmCommand === undefined ? name : `npx ${name}`;
  const path = executablePath(name);
  const here = `${disk.absolutePath('.')}/`;
  return path.startsWith(here) ? path.slice(here.length) : path;
}
