/** Divides the lines of a user's file into those that members get, and those that are replaced or left out. Pure. */
import type { Directive } from '../../../base/config/directive.js';
import { DIRECTIVES, type DirectiveName } from '../../../base/config/directives/index.js';
import { directiveNameOf } from '../../../base/config/server-config.js';
import { quoteArg, splitArgs, toLowerAscii } from '../../../base/resp/ascii.js';
import { CONTROL_USER, type LineArgs } from './imported-logins.js';
import {
  ALLOWED_MASTER_SETTINGS,
  ALLOWED_SENTINEL_SETTINGS,
  isAllowed,
  isNeededCommand,
} from './allowed-directives.js';
import { badLine, type SourceLine } from './config-file-reader.js';

export interface FilteredFile {
  /** The lines that members get. Directives with an alias appear under their newer name. */
  readonly kept: readonly LineArgs[];
  /** The names of the lines for which the topology has its own values. */
  readonly replaced: readonly string[];
  /** The names of the lines that have no counterpart. */
  readonly leftOut: readonly string[];
}

/** The `sentinel` lines with addresses, and with the state that a sentinel writes. */
const REPLACED_SENTINEL_LINES =
  /^(monitor|known-(replica|slave|sentinel)|announce-(ip|port|hostnames)|resolve-hostnames|myid|(config|leader|current)-epoch)$/;
const NUMERIC_MASTER_SETTINGS = /(-milliseconds|-timeout|-syncs|-period)$/;

/**
 * @param masterName the master whose `sentinel` lines are kept, as bytes; null for the file of a server
 * @throws LabError BAD_CONFIGURATION for an invalid value in a line that would be kept
 */
export function filterLines(lines: readonly SourceLine[], masterName: string | null): FilteredFile {
  let kept: LineArgs[] = [];
  const [replaced, leftOut] = [new Set<string>(), new Set<string>()];
  for (const line of lines) {
    const [name, ...values] = line.args;
    const directive = directiveNameOf(name);
    if (directive !== null) {
      if (isAllowed(directive)) kept.push([directive, ...checkedValues(line, directive)]);
      else replaced.add(name);
    } else if (name === 'user' && values.length > 0) {
      // A server refuses a second line for a user.
      kept = kept.filter((args) => args[0] !== name || args[1] !== values[0]);
      // Valkey writes this default rule into each ACL user, and Redis refuses it.
      const args = line.args.filter(
        (word, index) => index < 2 || word !== 'alldbs' || line.args.some(limitsDatabases),
      );
      if (values[0] !== CONTROL_USER) kept.push(args);
    } else if (name === 'rename-command' && values.length === 2) {
      if (isNeededCommand(values[0])) leftOut.add(`${name} ${quoteArg(values[0])}`);
      else kept.push(line.args);
    } else if (name === 'sentinel' && values.length > 0) {
      if (masterName === null)
        throw badLine(line, 'this is a line of a sentinel: give the file as --sentinel-config');
      const setting = toLowerAscii(values[0]);
      if (isKeptSentinelLine(line, setting, masterName)) kept.push([name, setting, ...values.slice(1)]);
      else if (REPLACED_SENTINEL_LINES.test(setting)) replaced.add(`sentinel ${setting}`);
      // For the lines of another master, only the setting's name is reported.
      else if (!ALLOWED_MASTER_SETTINGS.includes(setting) || values[1] === masterName)
        leftOut.add(`sentinel ${quoteArg(setting)}`);
    } else {
      leftOut.add(quoteArg(name));
    }
  }
  return { kept, replaced: [...replaced], leftOut: [...leftOut] };
}

function limitsDatabases(word: string): boolean {
  return /^\(?(resetdbs|db=)/i.test(word);
}

function isKeptSentinelLine(line: SourceLine, setting: string, masterName: string): boolean {
  const values = line.args.slice(2);
  if (ALLOWED_SENTINEL_SETTINGS.includes(setting)) return values.length === 1;
  if (!ALLOWED_MASTER_SETTINGS.includes(setting) || values[0] !== masterName) return false;
  if (setting === 'rename-command') return values.length === 3 && !isNeededCommand(values[1]);
  if (values.length !== 2) throw badLine(line, `sentinel ${setting} takes the master's name and one value`);
  if (NUMERIC_MASTER_SETTINGS.test(setting) && !/^[0-9]{1,15}$/.test(values[1]))
    throw badLine(line, `sentinel ${setting} must be a number`);
  return true;
}

function checkedValues(line: SourceLine, name: DirectiveName): LineArgs {
  const { type, defaultValue } = DIRECTIVES[name] as Directive<unknown>;
  const given = line.args.slice(1);
  if (!type.takesMultipleArgs && given.length !== 1) throw badLine(line, `${name} takes one value`);
  const isOneQuotedText = type.takesMultipleArgs && given.length === 1 && given[0] !== '';
  const values = isOneQuotedText ? (splitArgs(given[0]) ?? given) : given;
  const parsed = type.parse(values, {
    present: defaultValue,
    repeated: false,
    atStart: true,
    changeDirectory: () => ({ refusal: 'a directory cannot be imported' }),
  });
  if ('refusal' in parsed) throw badLine(line, `${name}: ${parsed.refusal}`);
  return values;
}
