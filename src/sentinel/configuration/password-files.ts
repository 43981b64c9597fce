/**
 * The lines `sentinel requirepass-file`, `sentinel sentinel-pass-file` and `sentinel auth-pass-file`. Their files are read at the
 * start, and override the directives without `-file`, which are then kept out of the configuration file.
 *
 * No command sets them, because a client could otherwise make a sentinel send any file's first line to a server.
 */
import { ConfigFileError, type ConfigLine } from '../../base/config/errors.js';
import { PasswordFileError, readPasswordFile } from '../../base/config/password-file.js';
import type { OptionLines } from '../../base/config/rewriter.js';
import type { Logger } from '../../base/log/logger.js';
import type { Disk } from '../../base/platform/platform.js';
import { bytesFromText, textFromBytes, toLowerAscii } from '../../base/resp/ascii.js';
import type { MasterConfiguration } from './configuration.js';

/** The number of arguments in each kind of line, the directive included. The last one is the path. */
const ARG_COUNTS: ReadonlyMap<string, number> = new Map([
  ['requirepass-file', 3],
  ['sentinel-pass-file', 3],
  ['auth-pass-file', 4],
]);

interface MasterFile {
  readonly line: ConfigLine;
  readonly password: string;
}

export class PasswordFiles {
  /** The `sentinel` lines, with the passwords in place of their files. */
  readonly lines: readonly ConfigLine[];
  /** The password from `sentinel requirepass-file`; null without such a file. */
  readonly requirepass: string | null = null;
  /** The options whose values are not saved, such as `sentinel auth-pass mymaster`. */
  private readonly unsaved = new Set<string>();
  /** The `auth-pass-file` line of each master, by its name. */
  private readonly masterFiles = new Map<string, MasterFile>();

  /** @throws ConfigFileError */
  constructor(lines: readonly ConfigLine[], disk: Pick<Disk, 'readFileSync'>, log: Pick<Logger, 'warning'>) {
    const nameOf = ({ args }: ConfigLine): string => toLowerAscii(args[1] ?? '');
    const namesFile = (line: ConfigLine): boolean => ARG_COUNTS.get(nameOf(line)) === line.args.length;
    const resolved: ConfigLine[] = [];
    for (const line of lines.filter(namesFile)) {
      const password = passwordOf(line, disk, log);
      const option = ['sentinel', nameOf(line).replace(/-file$/, ''), ...line.args.slice(2, -1)];
      if (option[1] === 'requirepass') {
        this.requirepass = password;
      } else {
        this.unsaved.add(option.join(' '));
        if (option[1] === 'auth-pass') this.masterFiles.set(option[2], { line, password });
        // An error shows the text of its line, which still has the path.
        resolved.push({ ...line, args: [...option, password] });
      }
    }
    this.lines = [...lines.filter((line) => !namesFile(line)), ...resolved];
  }

  /** Puts the lines of the files in place of these passwords, in the lines of a rewrite. */
  rewritten(options: OptionLines[], masters: readonly MasterConfiguration[]): OptionLines[] {
    const fileOptions: OptionLines[] = [];
    for (const [name, { line, password }] of this.masterFiles) {
      const option = `sentinel auth-pass ${name}`;
      const master = masters.find((each) => each.name === name);
      // A removed master's name may return for other servers, so the file applies again only once a command has set its password.
      if (master === undefined) this.unsaved.delete(option);
      else if (master.settings.authPass === password) this.unsaved.add(option);
      fileOptions.push({
        option: `sentinel auth-pass-file ${name}`,
        lines: this.unsaved.has(option) ? [{ text: line.text, force: line.includedFrom === null }] : [],
      });
    }
    return [
      ...options.map((each) => (this.unsaved.has(each.option) ? { option: each.option, lines: [] } : each)),
      ...fileOptions,
    ];
  }
}

/** An empty file is refused, because it would leave the sentinel open. */
function passwordOf(
  line: ConfigLine,
  disk: Pick<Disk, 'readFileSync'>,
  log: Pick<Logger, 'warning'>,
): string {
  const path = textFromBytes(line.args.at(-1)!);
  try {
    const password = readPasswordFile(disk, path, log).at(0);
    if (password === undefined) throw new PasswordFileError(`${path} has no password`);
    return bytesFromText(password);
  } catch (error) {
    throw error instanceof PasswordFileError
      ? new ConfigFileError(bytesFromText(error.message), line)
      : error;
  }
}
