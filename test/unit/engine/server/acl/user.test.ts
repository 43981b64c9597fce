/** Users and their rules: the permissions, and the text of the rules. */
import { beforeEach, describe, expect, test } from 'vitest';
import { dataCommands } from '../../../../../src/engine/commands/index.js';
import { serverCommands } from '../../../../../src/engine/commands/server-commands.js';
import { NodeHashing } from '../../../../../src/base/platform/node/hashing.js';
import { requestOf } from '../../../../../src/base/resp/command-writer.js';
import { CommandTable } from '../../../../../src/engine/server/dispatch/command-table.js';
import { ruleProblemText } from '../../../../../src/engine/server/acl/rule-error.js';
import { User, type RuleContext } from '../../../../../src/engine/server/acl/user.js';

const HASH_OF_P = '148de9c5a7a44d19e56cd9ae1a554bf67847afb0c58f6e12fa29ac7ddfca9940';

const SCOPE = { selected: 0, count: 16 };

const commands = new CommandTable();
commands.register([...dataCommands, ...serverCommands]);
const context: RuleContext = { commands, hash: new NodeHashing(), allChannelsByDefault: false };

let user: User;
beforeEach(() => {
  user = User.create('alice', context);
});

/** Applies rules one after the other. Returns the text of the first error, or null. */
function apply(...rules: string[]): string | null {
  for (const rule of rules) {
    const problem = user.apply(rule, context);
    if (problem !== null) return ruleProblemText(problem);
  }
  return null;
}

/** The missing permission of a command: null, or the kind and the argument. */
function denial(...args: string[]): string | null {
  const [name = '', sub = ''] = args;
  const command = commands.findFull(`${name}|${sub}`) ?? commands.find(name);
  if (command === undefined) throw new Error(`no command ${name}`);
  const denied = user.denialFor(command, requestOf(args), SCOPE);
  if (denied === null) return null;
  return denied.kind === 'command' ? 'command' : `${denied.kind} ${args[denied.position]}`;
}

describe('a new user', () => {
  test('a new user is off and has no permissions', () => {
    expect(user.describe()).toBe('off sanitize-payload resetchannels -@all');
    expect(denial('get', 'a')).toBe('command');
  });

  test('a new user may use every channel with acl-pubsub-default allchannels', () => {
    const open = User.create('bob', { ...context, allChannelsByDefault: true });
    expect(open.describe()).toBe('off sanitize-payload &* -@all');
  });

  test('a new user may run HELLO and AUTH', () => {
    expect(denial('auth', 'x')).toBeNull();
    expect(denial('hello')).toBeNull();
  });
});

describe('passwords', () => {
  test('passwords are stored as hashes and can be removed by password or hash', () => {
    expect(apply('on', '>p', '>p')).toBeNull();
    expect(user.describe()).toContain(`on sanitize-payload #${HASH_OF_P} `);
    expect(user.acceptsPassword(HASH_OF_P)).toBe(true);
    expect(apply(`!${HASH_OF_P}`)).toBeNull();
    expect(user.acceptsPassword(HASH_OF_P)).toBe(false);
    expect(apply('<p')).toBe('The password you are trying to remove from the user does not exist');
  });

  test('a password is refused while the user is off', () => {
    apply('>p');
    expect(user.acceptsPassword(HASH_OF_P)).toBe(false);
  });

  test('a password hash must have 64 lower-case hexadecimal characters', () => {
    for (const hash of ['12', HASH_OF_P.toUpperCase(), `${HASH_OF_P.slice(1)}q`]) {
      expect(apply(`#${hash}`)).toContain('exactly 64 characters');
    }
  });

  test('nopass removes the passwords, and a new password ends nopass', () => {
    apply('>p', 'nopass');
    expect(user.passwords).toEqual([]);
    expect(user.noPassword).toBe(true);
    apply('>p');
    expect(user.noPassword).toBe(false);
  });
});

describe('command rules', () => {
  test.each([
    [['+@all', '-@hash', '-@slow', '+hget'], '+@all -@hash -@slow +hget'],
    [['+@all', '-@hash', '-@slow', '+hget', '-@hash'], '+@all -@slow +hget -@hash'],
    [['+@all', '-@slow', '-@all'], '-@all'],
    [['-@string', '-@slow', '+@all'], '+@all'],
    [['+@HASH', '+@hash', '+@HaSh'], '-@all +@hash'],
    [['+GET', '+get', '+gEt'], '-@all +get'],
    [['+get', '-set', '+set', '-get'], '-@all +set -get'],
    [['+client|list', '+client|list', '+acl|list', '-acl'], '-@all +client|list -acl'],
    [['+select|0', '+select|0', '+debug|segfault', '+debug'], '-@all +select|0 +debug'],
    [['-@dangerous'], '-@all -@dangerous'],
    [['+client', '+client|id', '-client|kill', '+client'], '-@all +client'],
    [['allcommands', '+client|id'], '+@all +client|id'],
  ])('the rules %j are written as %s', (rules, text) => {
    expect(apply(...rules)).toBeNull();
    expect(user.selectors[0]?.commands.describe()).toBe(text);
  });

  test('a rule for a container applies to its subcommands, a rule for a subcommand to it alone', () => {
    apply('allkeys', '+@all', '-client', '+client|id');
    expect(denial('client', 'id')).toBeNull();
    expect(denial('client', 'list')).toBe('command');
    apply('+@all', '-client|kill');
    expect(denial('client', 'list')).toBeNull();
    expect(denial('client', 'kill', 'x')).toBe('command');
  });

  test('a rule for a category applies to all its commands', () => {
    apply('allkeys', '+@list');
    expect(denial('lpush', 'a', 'b')).toBeNull();
    expect(denial('get', 'a')).toBe('command');
  });

  test('a rule can allow a first argument of an otherwise denied command', () => {
    apply('+select|0');
    expect(denial('select', '0')).toBeNull();
    expect(denial('select', '1')).toBe('command');
    apply('-select');
    expect(denial('select', '0')).toBe('command');
  });

  test.each([
    ['+nosuch', 'Unknown command or category name in ACL'],
    ['-nosuch', 'Unknown command or category name in ACL'],
    ['+@nosuch', 'Unknown command or category name in ACL'],
    ['+client|nosuch', 'Unknown command or category name in ACL'],
    ['-get|a', 'Unknown command or category name in ACL'],
    ['+get|a|b', 'Unknown command or category name in ACL'],
    ['+client|id|x', 'Allowing first-arg of a subcommand is not supported'],
    ['+get|', 'Syntax error'],
    ['nonsense', 'Syntax error'],
  ])('%s is refused: %s', (rule, text) => {
    expect(apply(rule)).toBe(text);
  });

  test('commands that are registered later follow the last rule for all commands', () => {
    const growing = new CommandTable();
    growing.register(serverCommands);
    const early = User.create('early', { ...context, commands: growing });
    early.apply('+@all', { ...context, commands: growing });
    early.apply('-info', { ...context, commands: growing });
    growing.register([{ name: 'late', summary: '', since: '', group: 'server', arity: 1, flags: [] }]);
    const late = growing.find('late');
    const info = growing.find('info');
    if (late === undefined || info === undefined) throw new Error('not registered');
    expect(early.denialFor(late, requestOf(['late']), SCOPE)).toBeNull();
    expect(early.denialFor(info, requestOf(['info']), SCOPE)).toEqual({ kind: 'command' });
  });
});

describe('key rules', () => {
  test('a key rule allows the keys that match its pattern', () => {
    apply('+@all', '~foo:*', '~bar');
    expect(denial('set', 'foo:1', 'x')).toBeNull();
    expect(denial('mget', 'bar', 'zap', 'zip')).toBe('key zap');
  });

  test('a key rule can allow reading only or writing only', () => {
    apply('+@all', '%R~read*', '%W~write*', '%RW~both');
    expect(denial('get', 'read1')).toBeNull();
    expect(denial('get', 'write1')).toBe('key write1');
    expect(denial('lpush', 'write1', 'x')).toBeNull();
    expect(denial('lpush', 'read1', 'x')).toBe('key read1');
    expect(denial('copy', 'read1', 'write1')).toBeNull();
    expect(denial('copy', 'write1', 'read1')).toBe('key write1');
    // EXISTS does not reveal the value, so either permission is enough.
    expect(denial('exists', 'write1')).toBeNull();
    expect(denial('exists', 'other')).toBe('key other');
    expect(user.selectors[0]?.describeKeys()).toBe('%R~read* %W~write* ~both');
  });

  test('a read rule and a write rule for the same pattern are joined', () => {
    apply('%R~foo', '%W~foo');
    expect(user.selectors[0]?.describeKeys()).toBe('~foo');
  });

  test('the options of a command decide which key permissions it needs', () => {
    apply('+@all', '%W~w', '%R~r');
    expect(denial('set', 'w', 'x')).toBeNull();
    expect(denial('set', 'w', 'x', 'get')).toBe('key w');
    expect(denial('sort', 'r', 'store', 'w')).toBeNull();
    expect(denial('sort', 'r', 'store', 'r')).toBe('key r');
  });

  test('keys after a count are checked, and an invalid count means no keys', () => {
    apply('+@all', '~rw*');
    expect(denial('lmpop', '2', 'rw1', 'other', 'left')).toBe('key other');
    expect(denial('lmpop', '5', 'rw1', 'left')).toBeNull();
  });

  test('a key pattern is refused after allkeys', () => {
    expect(apply('~*', '~b')).toContain("Adding a pattern after the * pattern (or the 'allkeys' flag)");
    expect(apply('resetkeys', '~b')).toBeNull();
  });

  test.each(['%', '%~a', '%X~a', '~a b', '%R~a\0'])('%j is a syntax error', (rule) => {
    expect(apply(rule)).toBe('Syntax error');
  });
});

describe('channel rules', () => {
  test('a channel must match an allowed pattern, a subscribed pattern must be equal to one', () => {
    apply('+@all', '&news:*');
    expect(denial('publish', 'news:1', 'x')).toBeNull();
    expect(denial('publish', 'other', 'x')).toBe('channel other');
    expect(denial('subscribe', 'news:1', 'other')).toBe('channel other');
    expect(denial('psubscribe', 'news:*')).toBeNull();
    expect(denial('psubscribe', 'news:1*')).toBe('channel news:1*');
    expect(denial('unsubscribe', 'other')).toBeNull();
  });

  test('a channel pattern is refused after allchannels', () => {
    expect(apply('&*', '&b')).toContain("(or the 'allchannels' flag)");
  });
});

describe('selectors', () => {
  test('one selector must allow the whole command', () => {
    apply('(%R~read* +@all)', '(%W~write* +@all)');
    expect(denial('get', 'read1')).toBeNull();
    expect(denial('lpush', 'write1', 'x')).toBeNull();
    expect(denial('copy', 'read1', 'write1')).toBe('key write1');
  });

  test('the denial of the selector that allowed the most is reported', () => {
    apply('+mget', '~key', '(+mget ~key ~otherkey)');
    expect(denial('get', 'key')).toBe('command');
    expect(denial('mget', 'otherkey', 'someotherkey')).toBe('key someotherkey');
    expect(denial('mget', 'key', 'otherkey', 'someotherkey')).toBe('key someotherkey');
  });

  test('selectors are written in parentheses', () => {
    apply('on', 'nopass', '+get', '~a', '(+set ~b &c)');
    expect(user.describe()).toBe(
      'on nopass sanitize-payload ~a resetchannels -@all +get (~b resetchannels &c -@all +set)',
    );
    apply('clearselectors');
    expect(user.selectors).toHaveLength(1);
  });

  test('a selector with an invalid rule is refused', () => {
    expect(apply('(nonsense)')).toBe('Syntax error');
    expect(apply('(&* &b)')).toContain('allchannels');
    expect(apply(' () ')).toBe('Syntax error');
    expect(apply(')')).toBe('Syntax error');
  });
});

describe('allowsEverything', () => {
  test('allowsEverything follows the rules', () => {
    expect(User.createOpen('default').allowsEverything).toBe(true);
    apply('+@all', '~*');
    expect(user.allowsEverything).toBe(false);
    apply('&*');
    expect(user.allowsEverything).toBe(true);
    apply('-debug');
    expect(user.allowsEverything).toBe(false);
    apply('(~* &* +@all)');
    expect(user.allowsEverything).toBe(true);
    apply('reset');
    expect(user.allowsEverything).toBe(false);
  });
});
