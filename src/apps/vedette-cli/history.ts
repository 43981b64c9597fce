/** The lines entered by the user, stored in a file between sessions. Lines with passwords are left out. */
import type { Platform } from '../../base/platform/platform.js';
import { splitArgs } from '../../base/resp/ascii.js';
import { PRIVATE_FILE_MODE } from '../../base/platform/backup-storage.js';
import { isSensitive } from './command-kinds.js';
import { dotFilePath } from './dot-file.js';
import { isRepetition, strictInteger } from './number-parsing.js';

const MAX_LINES = 1000;
const FILE_VARIABLE = 'REDISCLI_HISTFILE';
const DEFAULT_FILE = '.vedette_cli_history';

export class History {
  private readonly lines: string[];

  private constructor(
    private readonly platform: Pick<Platform, 'disk'>,
    private readonly path: string | null,
  ) {
    this.lines = path === null ? [] : this.load(path);
  }

  static open(platform: Pick<Platform, 'disk' | 'processes'>): History {
    const path = dotFilePath(platform.processes, FILE_VARIABLE, DEFAULT_FILE);
    // A path that is not a regular file must not be replaced.
    const status = path === null ? null : platform.disk.statusSync(path);
    return new History(platform, status !== null && !status.isFile ? null : path);
  }

  /** Ordered from oldest to newest. */
  get entries(): readonly string[] {
    return this.lines;
  }

  /** Also saves the history to its file. */
  add(line: string): void {
    if (!this.shouldStore(line) || this.lines.at(-1) === line) return;
    this.lines.push(line);
    if (this.lines.length > MAX_LINES) this.lines.shift();
    this.save();
  }

  /**
   * False for lines with passwords, empty lines, and invalid repeat counts. A line with unbalanced quotes is stored,
   * so that the user can correct it, unless it has a password.
   */
  shouldStore(line: string): boolean {
    const args = splitArgs(line) ?? line.split(/[\s"']+/).filter((word) => word !== '');
    const repeat = args.length > 1 ? strictInteger(args[0]!) : null;
    if (args.length === 0 || (repeat !== null && !isRepetition(repeat))) return false;
    return !isSensitive(repeat === null ? args : args.slice(1));
  }

  private load(path: string): string[] {
    try {
      const text = this.platform.disk.readFileSync(path).latin1Slice();
      return text
        .split('\n')
        .filter((line) => this.shouldStore(line))
        .slice(-MAX_LINES);
    } catch {
      // Without a readable file the session starts with an empty history.
      return [];
    }
  }

  private save(): void {
    if (this.path === null) return;
    try {
      const bytes = Buffer.from(this.lines.join('\n') + '\n', 'latin1');
      this.platform.disk.replaceFileSync(this.path, bytes, PRIVATE_FILE_MODE);
    } catch {
      // If the file cannot be written, the history lasts for this session only.
    }
  }
}
