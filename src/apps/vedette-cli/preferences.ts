/** The user's preferences, from `:set` at the prompt or from a file. */
import type { Platform } from '../../base/platform/platform.js';
import { isWord, splitArgs } from '../../base/resp/ascii.js';
import { dotFilePath } from './dot-file.js';

const FILE_VARIABLE = 'REDISCLI_RCFILE';
const DEFAULT_FILE = '.redisclirc';

export class Preferences {
  showsHints = true;

  /**
   * Applies a line such as `:set nohints`.
   * @returns the error, or null
   */
  apply(args: readonly string[]): string | null {
    const [command = '', name] = args;
    if (!isWord(command, ':set') || name === undefined) {
      return `unknown vedette-cli internal command '${command}'`;
    }
    if (isWord(name, 'hints')) this.showsHints = true;
    else if (isWord(name, 'nohints')) this.showsHints = false;
    else return `unknown vedette-cli preference '${name}'`;
    return null;
  }

  /** Reads the preferences file, if there is one. @param onError called for each invalid line */
  load({ disk, processes }: Pick<Platform, 'disk' | 'processes'>, onError: (problem: string) => void): void {
    const path = dotFilePath(processes, FILE_VARIABLE, DEFAULT_FILE);
    if (path === null || disk.statusSync(path)?.isFile !== true) return;
    for (const line of disk.readFileSync(path).latin1Slice().split('\n')) {
      const args = splitArgs(line) ?? [];
      const problem = args.length === 0 ? null : this.apply(args);
      if (problem !== null) onError(`.redisclirc: ${problem}`);
    }
  }
}
