import { describe, expect, test } from 'vitest';
import { CliError } from '../../../../src/apps/vedette-cli/errors.js';
import { parseCommandLine, type CliOptions } from '../../../../src/apps/vedette-cli/options.js';
import { parseRedisUri } from '../../../../src/apps/vedette-cli/uri.js';

function options(args: readonly string[]): CliOptions {
  const parsed = parseCommandLine(args);
  if (parsed.kind !== 'run') throw new Error(parsed.kind);
  return parsed.options;
}

describe('the command line', () => {
  test('options end at the first word that is not an option', () => {
    expect(options(['-h', 'there', '-p', '7', '-n', '2', 'SET', '-x', '-1'])).toMatchObject({
      host: 'there',
      port: 7,
      database: 2,
      lastArgumentFromInput: false,
      command: ['SET', '-x', '-1'],
    });
  });

  test('every address may be a URI', () => {
    expect(options(['-h', 'redis://:p@ss@there:7?timeout=1'])).toMatchObject({
      host: 'there',
      port: 7,
      loginFlags: { password: 'p@ss' },
    });
    expect(options(['--cluster', 'call', 'rediss://u:p@a', 'ECHO', 'redis://b'])).toMatchObject({
      cluster: { subcommandArgs: ['a:6379', 'ECHO', 'redis://b'] },
      loginFlags: { user: 'u', password: 'p' },
      tls: { isOn: true },
    });
    const { cluster } = options(['--cluster', 'import', 'a:1', '--cluster-from', 'redis://:p@b:2']);
    expect(cluster.options).toMatchObject({ from: 'b:2', fromPassword: 'p' });
  });

  test('every time may have a unit', () => {
    expect(
      options(['-t', '3s', '-i', '20ms', '--cluster-timeout', '1.5s', '--pipe-timeout', '2m']),
    ).toMatchObject({
      timeoutMs: 3000,
      intervalMs: 20,
      cluster: { options: { timeoutMs: 1500 } },
      modes: { pipeTimeoutSeconds: 120 },
    });
  });

  test('arguments are converted to bytes', () => {
    expect(options(['ECHO', 'caf\u00e9']).command).toEqual(['ECHO', 'caf\xc3\xa9']);
  });

  test('-h as the last word prints the help', () => {
    expect(parseCommandLine(['-h'])).toEqual({ kind: 'help' });
    expect(parseCommandLine(['-p', '1', '--help'])).toEqual({ kind: 'help' });
    expect(parseCommandLine(['--version'])).toEqual({ kind: 'version' });
  });

  test('JSON prefers RESP3, and an explicit version wins in any order', () => {
    expect(options(['--json', 'PING']).protocol).toBe('auto');
    expect(options(['--json', '-2', 'PING']).protocol).toBe(2);
    expect(options(['-2', '--json', 'PING']).protocol).toBe(2);
    expect(options(['-3', '--quoted-json', 'PING']).protocol).toBe(3);
  });

  test('only a password on the command line causes a warning', () => {
    for (const flag of ['-a', '--pass', '--password']) {
      expect(options([flag, 'x', 'PING'])).toMatchObject({
        loginFlags: { password: 'x' },
        warnsOfPassword: true,
      });
    }
    expect(options(['--password-file', 'x', 'PING']).warnsOfPassword).toBe(false);
    expect(options(['--no-auth-warning', '-a', 'x', 'PING']).warnsOfPassword).toBe(false);
  });

  test.each([
    [['--nonsense']],
    [['--nonsense=1']],
    [['--tls=no']],
    [['-p']],
    [['-p', 'x', 'PING']],
    [['-p', '65536', 'PING']],
    [['-2', '-3', 'PING']],
    [['-x', '-X', 'tag', 'PING']],
    [['-c', '-s', '/socket', 'PING']],
    [['--ldb', '--eval', 'x.lua']],
    [['--cacert']],
    [['--pattern']],
    [['--rdb', 'x', '--functions-rdb', 'x']],
    [['--scan', '--quoted-pattern', '"open']],
  ])('%j is refused', (args) => {
    expect(() => options(args)).toThrow(CliError);
  });
});

describe('the options of modes', () => {
  test('modes have default settings that options change', () => {
    expect(options(['PING']).modes).toMatchObject({ pattern: null, count: 10, pipeTimeoutSeconds: 30 });
    const { modes } = options(['--scan', '--quoted-pattern', '"\\x00*"', '--count', '7']);
    expect(modes).toMatchObject({ pattern: '\0*', count: 7 });
    expect([...modes.chosen]).toEqual(['scan']);
    expect([...options(['--slave']).modes.chosen]).toEqual(['replica']);
    expect([...options(['--memkeys-samples', '3']).modes.chosen]).toEqual(['memkeys']);
  });

  test('the words after --eval are keys and arguments', () => {
    const { modes, command } = options(['--eval', 'x.lua', 'k', ',', 'a']);
    expect(modes.scriptPath).toBe('x.lua');
    expect(command).toEqual(['k', ',', 'a']);
  });

  test('an unsupported option is refused with the reason', () => {
    expect(() => options(['--eval', 'x.lua', '--ldb'])).toThrow('--ldb: the Lua debugger is not supported');
  });
});

describe('the options of TLS', () => {
  test('TLS is off without --tls, whatever the other options are', () => {
    expect(options(['PING']).tls.isOn).toBe(false);
    expect(options(['--cacert', 'ca.crt', 'PING']).tls.isOn).toBe(false);
  });

  test('the options of redis-cli are understood', () => {
    const files = ['--cacert', 'ca.crt', '--cacertdir', 'certs', '--cert', 'me.crt', '--key', 'me.key'];
    const others = ['--sni', 'name', '--insecure', '--tls-ciphers', 'DEFAULT', '--tls-ciphersuites', 'A:B'];
    const { tls, command } = options(['--tls', ...files, ...others, 'PING']);
    expect(command).toEqual(['PING']);
    expect(tls).toMatchObject({
      isOn: true,
      files: {
        caFile: 'ca.crt',
        caDirectory: 'certs',
        certificateFile: 'me.crt',
        keyFile: 'me.key',
        serverName: 'name',
        isUnchecked: true,
        ciphers: 'DEFAULT',
        cipherSuites: 'A:B',
      },
    });
  });

  test('rediss:// switches TLS on', () => {
    expect(options(['-u', 'rediss://host', 'PING'])).toMatchObject({ host: 'host', tls: { isOn: true } });
    expect(options(['-u', 'redis://host', 'PING']).tls.isOn).toBe(false);
  });
});

describe('a URI', () => {
  test.each([
    ['redis://', {}],
    ['redis://host', { host: 'host' }],
    ['REDIS://host:7/3', { host: 'host', port: 7, database: 3 }],
    ['redis://secret@host', { password: 'secret', host: 'host' }],
    ['redis://:secret@host', { password: 'secret', host: 'host' }],
    ['redis://me:se%40c%ff@[::1]:7', { username: 'me', password: 'se@c\xff', host: '::1', port: 7 }],
    ['redis:///4', { database: 4 }],
    ['rediss://:secret@host:7', { hasTls: true, password: 'secret', host: 'host', port: 7 }],
  ])('the URI %s is parsed', (uri, parts) => {
    expect(parseRedisUri(uri)).toEqual(parts);
  });

  test('a URI of another scheme is refused', () => {
    expect(() => parseRedisUri('http://host')).toThrow('Invalid URI scheme');
  });
});
