/** The ACL file: it is loaded as a whole or not at all, and all errors are reported. */
import { describe, expect, test } from 'vitest';
import { dataCommands } from '../../../../../src/engine/commands/index.js';
import { serverCommands } from '../../../../../src/engine/commands/server-commands.js';
import { NodeHashing } from '../../../../../src/base/platform/node/hashing.js';
import { readAclFile, writeAclFile } from '../../../../../src/engine/server/acl/acl-file.js';
import { CommandTable } from '../../../../../src/engine/server/dispatch/command-table.js';

const commands = new CommandTable();
commands.register([...dataCommands, ...serverCommands]);
const context = { commands, hash: new NodeHashing(), allChannelsByDefault: false };
const NOTHING_CHANGED =
  'WARNING: ACL errors detected, no change to the previously active ACL rules was performed';

function errorsOf(text: string): string {
  const contents = readAclFile(text, 'u.acl', context);
  if (contents.kind === 'users') return '';
  expect(contents.text.endsWith(NOTHING_CHANGED)).toBe(true);
  return contents.text.slice(0, -NOTHING_CHANGED.length);
}

describe('an ACL file', () => {
  test('the roles of Valkey 9.2 are refused by name, and the advised selector is accepted', () => {
    expect(errorsOf('role reader ~* +@read\nuser a on role=reader\n')).toMatch(
      /^u.acl:1: ACL roles .* u.acl:2: .*ACL roles .* as a selector/,
    );
    expect(errorsOf('user a on (~* +@read)\n')).toBe('');
  });

  test('a written file is read back unchanged', () => {
    const text =
      'user alice on sanitize-payload ~* resetchannels +@all\n' +
      'user bob off sanitize-payload resetchannels -@all +get (~x resetchannels -@all +set)\n';
    const contents = readAclFile(text, 'u.acl', context);
    if (contents.kind !== 'users') throw new Error(contents.text);
    expect(writeAclFile(contents.users.values())).toBe(text);
  });

  test("rules for Redis 8's modules are kept, and a mistyped command is still refused", () => {
    expect(read('user app on +@all -@search -ft.dropindex +json.get\n').rules).toContain(
      '-@search -ft.dropindex +json.get',
    );
    expect(errorsOf('user app on +jsno.get\n')).toContain('Unknown command');
  });

  test('comments and empty lines are ignored', () => {
    expect(errorsOf('# who is who\n\n  user alice on  \n')).toBe('');
  });

  test.each([
    ['foo bar', 'u.acl:1 should start with user keyword followed by the username. '],
    ['user', 'u.acl:1 should start with user keyword followed by the username. '],
    [
      'user dan on +foo ~* ~b',
      "u.acl:1: Error in applying operation '+foo': Unknown command or category name in ACL. " +
        "u.acl:1: Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns. ",
    ],
    ['user carl (+get', 'u.acl:1: Unmatched parenthesis in selector definition.'],
    [
      'user x on (+get +foo)',
      "u.acl:1: Error in applying operation '(+get +foo)': Unknown command or category name in ACL. ",
    ],
    ['user a on\nuser a off', "WARNING: Duplicate user 'a' found on line 2. "],
    ['user dan on )', 'u.acl:1: Syntax error. '],
  ])('a file with %j is refused', (text, errors) => {
    expect(errorsOf(text)).toBe(errors);
  });

  /** The rules of the user `app` and the warnings, or the errors. */
  function read(text: string): { rules: string; warnings: readonly string[] } {
    const contents = readAclFile(text, 'u.acl', context);
    if (contents.kind === 'errors') throw new Error(contents.text);
    return { rules: contents.users.get('app')?.describe() ?? '', warnings: contents.warnings };
  }

  const withPassword = (password: string): string =>
    `on sanitize-payload #${context.hash.sha256Hex(password)} ~* resetchannels -@all`;

  test.each([
    ['user app on >"secret" ~*', '"secret"'],
    ["user app on >it's ~*", "it's"],
    ['user app on >a\\x41 ~*', 'a\\x41'],
    ['user app  on\t>secret  ~*', 'secret'],
  ])('quotes are part of the password in %s', (line, password) => {
    expect(read(line).rules).toBe(withPassword(password));
  });

  test('a line that is valid only with quotes as syntax is accepted', () => {
    const warnings = [
      'u.acl:1: ACL files have no quoting: Redis refuses this line until ACL SAVE has written it again',
    ];
    expect(read('user app on ">secret" "~*"')).toEqual({ rules: withPassword('secret'), warnings });
    expect(read('user app on >"two words" ~*')).toEqual({ rules: withPassword('two words'), warnings });
  });

  test('a password between quotes causes a warning', () => {
    expect(read('user app on >"secret" ~*').warnings).toEqual([
      'u.acl:1: ACL files have no quoting, so the quotes are part of the password',
    ]);
    expect(read("user app on >it's ~*").warnings).toEqual([]);
  });

  test('a selector that was saved without its quotes is accepted', () => {
    const saved = "user app on sanitize-payload resetchannels -@all (~it's resetchannels -@all +get)";
    expect(`user app ${read(saved).rules}`).toBe(saved);
  });

  test('all errors of the file are reported', () => {
    expect(errorsOf('foo\nuser a +nosuch\nuser a on')).toBe(
      'u.acl:1 should start with user keyword followed by the username. ' +
        "u.acl:2: Error in applying operation '+nosuch': Unknown command or category name in ACL. " +
        "WARNING: Duplicate user 'a' found on line 3. ",
    );
  });
});
