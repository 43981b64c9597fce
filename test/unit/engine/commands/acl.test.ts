/** The ACL command, and the effects of access rules on clients. */
import { beforeEach, describe, expect, test } from 'vitest';
import { ConfigFileError, type ConfigLine } from '../../../../src/base/config/errors.js';
import { splitArgs } from '../../../../src/base/resp/ascii.js';
import { errorReply } from '../../../support/resp.js';
import { TestServer, type TestClient } from '../../../support/test-server.js';

let server: TestServer;
let admin: TestClient;
let alice: TestClient;
beforeEach(() => {
  server = new TestServer();
  admin = server.connect();
  admin.call('acl', 'setuser', 'alice', 'on', '>p', '+@all', '-flushall', '~a*', '&c*');
  alice = server.connect();
  alice.call('auth', 'alice', 'p');
});

/** The latest entry of ACL LOG. */
function latestDenial(): Record<string, unknown> {
  admin.call('hello', '3');
  const [entry] = admin.call('acl', 'log') as { map: [string, unknown][] }[];
  admin.call('hello', '2');
  return Object.fromEntries(entry?.map ?? []);
}

describe('a denied command', () => {
  test('gets the error text of Redis 7.2', () => {
    expect(alice.call('flushall')).toEqual(
      errorReply("NOPERM User alice has no permissions to run the 'flushall' command"),
    );
    expect(alice.call('get', 'b')).toEqual(errorReply('NOPERM No permissions to access a key'));
    expect(alice.call('publish', 'b', 'x')).toEqual(errorReply('NOPERM No permissions to access a channel'));
    expect(alice.call('get', 'a')).toBeNull();
  });

  test('is counted in INFO and recorded in ACL LOG', () => {
    alice.call('get', 'b');
    alice.call('get', 'b');
    expect(latestDenial()).toMatchObject({
      count: 2,
      reason: 'key',
      context: 'toplevel',
      object: 'b',
      username: 'alice',
      'entry-id': 0,
      'client-info': expect.stringMatching(/ cmd=get user=alice /),
    });
    expect(admin.call('info', 'stats')).toMatch(/acl_access_denied_key:2\r\n/);
    expect(admin.call('info', 'commandstats')).toMatch(
      /cmdstat_get:calls=0,usec=0,.*,rejected_calls=2,failed_calls=0\r\n/,
    );
  });

  test('makes the transaction that contains it fail', () => {
    alice.call('multi');
    alice.call('get', 'b');
    expect(latestDenial()).toMatchObject({ context: 'multi' });
    expect(alice.call('exec')).toEqual(
      errorReply('EXECABORT Transaction discarded because of previous errors.'),
    );
  });

  test('is refused by EXEC when the rules changed after it was queued', () => {
    alice.call('multi');
    alice.call('incr', 'a');
    admin.call('acl', 'setuser', 'alice', '-incr');
    expect(alice.call('exec')).toEqual([
      errorReply(
        'NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. ' +
          "This command is no longer allowed for the following reason: User alice has no permissions to run the 'incr' command",
      ),
    ]);
    expect(latestDenial()).toMatchObject({ context: 'multi', object: 'incr' });
  });

  test('is refused when the rules changed while its client was blocked', () => {
    alice.send('blpop', 'a', 0);
    admin.call('acl', 'setuser', 'alice', 'resetkeys');
    admin.call('rpush', 'a', 'x');
    expect(alice.replies()).toEqual([errorReply('NOPERM No permissions to access a key')]);
    expect(admin.call('lrange', 'a', 0, -1)).toEqual(['x']);
  });
});

describe('SETUSER', () => {
  test('changes nothing when one rule is invalid', () => {
    expect(admin.call('acl', 'setuser', 'bob', 'on', '+get', '+nosuch')).toEqual(
      errorReply("ERR Error in ACL SETUSER modifier '+nosuch': Unknown command or category name in ACL"),
    );
    expect(admin.call('acl', 'getuser', 'bob')).toBeNull();
  });

  test('accepts a selector in one argument or in several', () => {
    admin.call('acl', 'setuser', 'bob', '(~key1 +get )', '(', '~key2', '+get', ')');
    const fields = admin.call('acl', 'getuser', 'bob') as unknown[];
    expect(fields.at(-1)).toEqual([
      ['commands', '-@all +get', 'keys', '~key1', 'channels', ''],
      ['commands', '-@all +get', 'keys', '~key2', 'channels', ''],
    ]);
    expect(admin.call('acl', 'setuser', 'bob', '(+get', '~x')).toEqual(
      errorReply("ERR Unmatched parenthesis in acl selector starting at '(+get'."),
    );
  });

  test('refuses names that an ACL file cannot store', () => {
    const text = "ERR Usernames can't contain spaces or null characters";
    expect(admin.call('acl', 'setuser', 'a b')).toEqual(errorReply(text));
    expect(admin.call('acl', 'setuser', 'a\0b')).toEqual(errorReply(text));
  });

  test('disconnects only the subscribers whose channels are no longer permitted', () => {
    alice.call('subscribe', 'c1');
    const second = server.connect();
    second.call('auth', 'alice', 'p');
    second.call('psubscribe', 'c*');
    admin.call('acl', 'setuser', 'alice', 'resetchannels', '&c*', '&more');
    expect(alice.client.closed).toBe(false);
    admin.call('acl', 'setuser', 'alice', 'resetchannels', '&c1');
    expect(alice.client.closed).toBe(false);
    expect(second.client.closed).toBe(true);
  });
});

describe('GETUSER and LIST', () => {
  test('show the rules of a user', () => {
    expect(admin.call('acl', 'getuser', 'alice')).toEqual([
      'flags',
      ['on', 'sanitize-payload'],
      'passwords',
      ['148de9c5a7a44d19e56cd9ae1a554bf67847afb0c58f6e12fa29ac7ddfca9940'],
      'commands',
      '+@all -flushall',
      'keys',
      '~a*',
      'channels',
      '&c*',
      'selectors',
      [],
    ]);
    expect(admin.call('acl', 'list')).toEqual([
      'user alice on sanitize-payload #148de9c5a7a44d19e56cd9ae1a554bf67847afb0c58f6e12fa29ac7ddfca9940 ~a* resetchannels &c* +@all -flushall',
      'user default on nopass sanitize-payload ~* &* +@all',
    ]);
    expect(admin.call('acl', 'users')).toEqual(['alice', 'default']);
    expect(alice.call('acl', 'whoami')).toBe('alice');
  });
});

describe('DELUSER', () => {
  test('disconnects the clients of the user, the sender after its reply', () => {
    const second = server.connect();
    second.call('auth', 'alice', 'p');
    expect(alice.call('acl', 'deluser', 'alice', 'nobody')).toBe(1);
    expect(second.client.closed).toBe(true);
    expect(alice.client.closeAfterReply).toBe(true);
  });

  test('refuses to delete the default user', () => {
    expect(admin.call('acl', 'deluser', 'alice', 'default')).toEqual(
      errorReply("ERR The 'default' user cannot be removed"),
    );
    expect(admin.call('acl', 'users')).toEqual(['alice', 'default']);
  });
});

describe('AUTH', () => {
  test('records a failure in ACL LOG with the given user name', () => {
    alice.call('auth', 'alice', 'wrong');
    expect(latestDenial()).toMatchObject({ reason: 'auth', object: 'auth', username: 'alice' });
    expect(admin.call('info', 'stats')).toMatch(/acl_access_denied_auth:1\r\n/);
  });

  test('fails for a disabled user', () => {
    admin.call('acl', 'setuser', 'alice', 'off');
    expect(alice.call('auth', 'alice', 'p')).toEqual(
      errorReply('WRONGPASS invalid username-password pair or user is disabled.'),
    );
  });
});

test('ACL CAT lists the categories, or the commands of one', () => {
  expect(admin.call('acl', 'cat')).toHaveLength(21);
  expect(admin.call('acl', 'cat', 'transaction')).toEqual(
    expect.arrayContaining(['multi', 'exec', 'discard', 'watch', 'unwatch']),
  );
  expect(admin.call('acl', 'cat', 'dangerous')).toContain('client|kill');
  expect(admin.call('acl', 'cat', 'x')).toEqual(errorReply("ERR Unknown category 'x'"));
});

test('ACL DRYRUN names the key, channel or command that would be denied', () => {
  expect(admin.call('acl', 'dryrun', 'alice', 'get', 'a')).toBe('OK');
  expect(admin.call('acl', 'dryrun', 'alice', 'get', 'b')).toBe(
    "User alice has no permissions to access the 'b' key",
  );
  expect(admin.call('acl', 'dryrun', 'alice', 'publish', 'b', 'x')).toBe(
    "User alice has no permissions to access the 'b' channel",
  );
  expect(admin.call('acl', 'dryrun', 'alice', 'client', 'nosuch')).toEqual(
    errorReply("ERR Command 'client' not found"),
  );
  expect(admin.call('acl', 'dryrun', 'alice', 'set', 'a')).toEqual(
    errorReply("ERR wrong number of arguments for 'set' command"),
  );
  expect(admin.call('acl', 'dryrun', 'nobody', 'get', 'a')).toEqual(
    errorReply("ERR User 'nobody' not found"),
  );
});

test('ACL GENPASS generates a password of the requested number of bits', () => {
  expect(admin.call('acl', 'genpass')).toMatch(/^[0-9a-f]{64}$/);
  expect(admin.call('acl', 'genpass', 5)).toMatch(/^[0-9a-f]{2}$/);
  for (const bits of ['0', '-1', '4097', 'x']) {
    expect(admin.call('acl', 'genpass', bits)).toMatchObject({
      text: expect.stringMatching(/^ERR ACL GENPASS/),
    });
  }
});

test('ACL LOG returns the requested number of entries, and RESET deletes them', () => {
  for (let i = 0; i < 12; i++) alice.call('get', `b${i}`);
  expect(admin.call('acl', 'log')).toHaveLength(10);
  expect(admin.call('acl', 'log', 2)).toHaveLength(2);
  expect(admin.call('acl', 'log', -5)).toEqual([]);
  expect(admin.call('acl', 'log', 'reset')).toBe('OK');
  expect(admin.call('acl', 'log')).toEqual([]);
});

describe('with an ACL file', () => {
  const path = '/users.acl';

  beforeEach(() => {
    server = new TestServer({ aclfile: path });
    server.server.platform.disk.writeFileSync(
      path,
      Buffer.from('user alice on +@all ~* >p\nuser default on nopass ~* &* +@all\n'),
    );
    server.server.acl.loadAtStart([]);
    admin = server.connect();
  });

  test('LOAD reads the users and SAVE writes them', () => {
    expect(admin.call('acl', 'users')).toEqual(['alice', 'default']);
    admin.call('acl', 'setuser', 'bob', 'on');
    expect(admin.call('acl', 'save')).toBe('OK');
    expect(server.server.platform.disk.readFileSync(path).toString()).toMatch(/^user bob on .*$/m);
    expect(admin.call('acl', 'deluser', 'bob')).toBe(1);
    expect(admin.call('acl', 'load')).toBe('OK');
    expect(admin.call('acl', 'users')).toEqual(['alice', 'bob', 'default']);
  });

  test('LOAD keeps the clients of users that stay and gives them the new rules, and disconnects the others', () => {
    const load = (text: string): void => {
      server.server.platform.disk.writeFileSync(path, Buffer.from(text));
      expect(admin.call('acl', 'load')).toBe('OK');
    };
    load('user alice on >p ~* &* +@all\nuser bob on >p +@all\n');
    const [reader, subscriber, bob] = ['alice', 'alice', 'bob'].map((name) => {
      const client = server.connect();
      client.call('auth', name, 'p');
      return client;
    });
    subscriber!.call('subscribe', 'news');
    load('user alice on >p ~* +get\n');
    expect([reader, subscriber, bob, admin].map((each) => each!.client.closed)).toEqual([
      false,
      true,
      true,
      false,
    ]);
    expect(reader!.call('get', 'k')).toBeNull();
    expect(reader!.call('del', 'k')).toMatchObject({ text: expect.stringContaining('NOPERM') as string });
  });

  test.each([[['nopass', "~it's:*", '~"a"*', '+@read']], [['nopass', '(~"it\'s:*" +get)', '+ping']]])(
    'a user with %j is the same after SAVE and LOAD',
    (rules) => {
      expect(admin.call('acl', 'setuser', 'app', 'on', ...rules)).toBe('OK');
      const before = server.server.acl.find('app')?.describe();
      expect(admin.call('acl', 'save')).toBe('OK');
      expect(admin.call('acl', 'load')).toBe('OK');
      expect(server.server.acl.find('app')?.describe()).toBe(before);
    },
  );

  test('a file with a byte-order mark is loaded, a file in UTF-16 is refused', () => {
    const text = '\ufeffuser bob on >p ~* +@all\r\n';
    const write = (encoding: 'utf8' | 'utf16le'): void =>
      server.server.platform.disk.writeFileSync(path, Buffer.from(text, encoding));
    write('utf8');
    expect(admin.call('acl', 'load')).toBe('OK');
    expect(admin.call('acl', 'users')).toEqual(['bob', 'default']);
    write('utf16le');
    expect(admin.call('acl', 'load')).toMatchObject({
      text: `ERR Error loading ACLs, the file '${path}' is saved as UTF-16: save it as UTF-8`,
    });
  });

  test('a file with an invalid rule changes no user', () => {
    server.server.platform.disk.writeFileSync(path, Buffer.from('user bob on\nuser alice +nosuch\n'));
    expect(admin.call('acl', 'load')).toMatchObject({
      text: expect.stringMatching(/^ERR \/users.acl:2: .* no change to the previously active ACL rules/),
    });
    expect(admin.call('acl', 'users')).toEqual(['alice', 'default']);
  });
});

test('LOAD and SAVE fail when no ACL file is configured', () => {
  for (const subcommand of ['load', 'save']) {
    expect(admin.call('acl', subcommand)).toMatchObject({
      text: expect.stringMatching(/^ERR This Redis instance is not configured to use an ACL file\./),
    });
  }
});

describe('user lines of the configuration', () => {
  const line = (...words: string[]): ConfigLine => ({
    args: ['user', ...words],
    text: words.join(' '),
    lineNumber: 1,
    includedFrom: null,
  });

  test('create users, and the one for the default user replaces all its rules', () => {
    server.server.acl.loadAtStart([line('bob', 'on', '+get'), line('default', 'on', 'nopass', '+ping')]);
    expect(admin.call('ping')).toBe('PONG');
    expect(admin.call('get', 'a')).toMatchObject({ text: expect.stringMatching(/^NOPERM/) });
    expect(server.server.acl.find('bob')?.describe()).toBe('on sanitize-payload resetchannels -@all +get');
  });

  test.each([
    [
      [line('a'), line('a')],
      "Error in user declaration 'a': Duplicate user found. A user can only be defined once in config files",
    ],
    [[line('a', '<secret')], "Error in user declaration '***': The password you are trying to remove"],
    [[line('a', '+nosuch')], "Error in user declaration '+nosuch': Unknown command or category name in ACL"],
    [
      [line('default on >secret ~* &* +@all')],
      "Error in user declaration '***': Usernames can't contain spaces or null characters; every rule is a word of its own",
    ],
  ])('stop the start when they are invalid', (lines, reason) => {
    const load = (): void => server.server.acl.loadAtStart(lines);
    expect(load).toThrow(ConfigFileError);
    expect(load).toThrow(reason);
  });

  test('replace the lines of an included file, because a rewritten file contains all users', () => {
    const included = { ...line('bob', 'on', '+get'), includedFrom: 'users.conf' };
    const own = line('bob', 'on', '+set');
    for (const lines of [
      [included, own],
      [own, included],
    ]) {
      server.server.acl.loadAtStart(lines);
      expect(server.server.acl.find('bob')?.describe()).toBe('on sanitize-payload resetchannels -@all +set');
    }
  });

  test('quote the words that contain quotes', () => {
    admin.call('acl', 'setuser', 'app', 'on', "~it's:*", '(~"it\'s" +get)');
    const users = server.server.config.rewriteLines().find(({ option }) => option === 'user');
    const text = users?.lines.find((each) => each.text.startsWith('user app '))?.text ?? '';
    const described = server.server.acl.find('app')?.describe();
    admin.call('acl', 'deluser', 'app');
    server.server.acl.loadAtStart([line(...(splitArgs(text) ?? []).slice(1))]);
    expect(described).toContain("~it's:*");
    expect(server.server.acl.find('app')?.describe()).toBe(described);
  });

  test('are written by CONFIG REWRITE, except an unchanged default user', () => {
    const users = server.server.config.rewriteLines().find(({ option }) => option === 'user');
    expect(users?.lines.map(({ text }) => text)).toEqual([
      expect.stringMatching(/^user alice on .* -flushall$/),
    ]);
  });
});

describe('a rule about databases', () => {
  const NO_DATABASE = errorReply('NOPERM No permissions to access database');

  beforeEach(() => {
    admin.call('acl', 'setuser', 'alice', 'allkeys', '+@all', 'db=2,1');
    alice.call('select', 1);
  });

  test.each(['select 0', 'move a 3', 'copy a b replace db 2 db 3', 'swapdb 1 0', 'swapdb 0 1', 'flushall'])(
    'refuses %s, which reaches another database',
    (command) => {
      expect(alice.call(...command.split(' '))).toEqual(NO_DATABASE);
      expect(latestDenial()).toMatchObject({ reason: 'database' });
      expect(admin.call('info', 'stats')).toContain('acl_access_denied_db:1\r');
    },
  );

  test('applies to a queued transaction when it is set later', () => {
    alice.call('multi');
    alice.call('set', 'a', '1');
    admin.call('acl', 'setuser', 'alice', 'db=2');
    expect(JSON.stringify(alice.call('exec'))).toContain('NOPERM');
    expect(alice.call('dbsize')).toEqual(NO_DATABASE);
    expect(alice.call('ping')).toBe('PONG');
  });

  test('holds for each selector by itself, also for the patterns of SORT', () => {
    admin.call('acl', 'setuser', 'alice', 'resetkeys', '~a*', '(~* +@read +sort db=2)');
    expect(alice.call('get', 'b')).toEqual(errorReply('NOPERM No permissions to access a key'));
    expect(JSON.stringify(alice.call('sort', 'a', 'get', 'b*'))).toContain('denied');
    alice.call('select', 2);
    expect(alice.call('sort', 'a', 'get', 'b*')).toEqual([]);
  });

  test('is shown only while it restricts, because Redis refuses such rules', () => {
    expect(admin.call('acl', 'list')).toContainEqual(expect.stringMatching(/^user alice .* db=1,2 \+@all$/));
    expect(admin.call('acl', 'getuser', 'alice')).toContain('db=1,2');
    admin.call('acl', 'setuser', 'alice', 'alldbs');
    expect(JSON.stringify([admin.call('acl', 'list'), admin.call('acl', 'getuser', 'alice')])).not.toMatch(
      /db|databases/,
    );
  });
});
