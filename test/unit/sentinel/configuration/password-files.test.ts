/** Sentinels whose passwords are in files. The time is virtual. */
import { expect, test } from 'vitest';
import { PasswordFiles } from '../../../../src/sentinel/configuration/password-files.js';
import { basicServerLines } from '../../../simulator/world/simulated-sentinels.js';
import { SENTINEL_PORT, SentinelWorld } from '../../../support/sentinel-world.js';

const FILES = { '/own': 'own-word\nformer\n', '/servers': 'server-word\r\n' };
const SENTINELS = ['sentinel-a', 'sentinel-b'];

function started(): SentinelWorld {
  const world = new SentinelWorld();
  const master = world.virtualWorld.host('a').address;
  for (const host of 'ab') {
    const lines = [
      ...basicServerLines(host === 'a' ? null : master),
      'requirepass server-word',
      'masterauth server-word',
    ];
    world.add({ name: `server-${host}`, host, kind: 'server', port: 6379, lines });
    const { disk } = world.virtualWorld.createProcess(`setup-${host}`, { host });
    for (const [path, text] of Object.entries(FILES)) disk.replaceFileSync(path, Buffer.from(text), 0o600);
    const own = [
      ...['auth-pass-file mymaster /servers', 'requirepass-file /own', 'sentinel-pass-file /own'],
      ...[`monitor mymaster ${master} 6379 2`, 'auth-pass mymaster outdated-word'],
    ];
    world.add({
      ...{ name: `sentinel-${host}`, host, kind: 'sentinel', port: SENTINEL_PORT },
      lines: ['bind *', 'requirepass outdated-word', ...own.map((line) => `sentinel ${line}`)],
    });
  }
  world.advance(12_000);
  return world;
}

function send(world: SentinelWorld, ...command: string[]): string {
  return String(world.callInOrder(SENTINELS[0], [['AUTH', 'own-word'], command]));
}

test('sentinels use the passwords of their files, also after a restart, and save none of them', () => {
  const world = started();
  expect(send(world, 'SENTINEL', 'SET', 'mymaster', 'auth-pass', 'server-word')).toBe('OK');
  world.kill(SENTINELS[0]);
  world.restart(SENTINELS[0]);
  world.advance(5000);
  expect(String(world.callInOrder(SENTINELS[0], [['PING']]))).toContain('NOAUTH');
  expect(send(world, 'SENTINEL', 'CKQUORUM', 'mymaster')).toMatch(/^OK 2 usable/);
  for (const name of SENTINELS) {
    expect(world.file(name)).toMatch(/auth-pass-file mymaster \/servers[^]*known-replica/);
    expect(world.file(name)).not.toMatch(/-word|^user /m);
  }
});

test('a removed master takes its line with it, and no command names a file', () => {
  const world = started();
  expect(send(world, 'SENTINEL', 'SET', 'mymaster', 'auth-pass-file', '/own')).toContain('Unknown option');
  expect(send(world, 'SENTINEL', 'REMOVE', 'mymaster')).toBe('OK');
  expect(world.file(SENTINELS[0])).not.toContain('mymaster');
});

test.each([
  ['server-word', ['sentinel auth-pass-file mymaster /servers']],
  ['other-word', ['sentinel auth-pass mymaster other-word']],
  ['', []],
])('a master that is monitored again with the password "%s" saves the lines %j', (password, lines) => {
  const world = started();
  const address = world.virtualWorld.host('a').address;
  expect(send(world, 'SENTINEL', 'REMOVE', 'mymaster')).toBe('OK');
  expect(send(world, 'SENTINEL', 'MONITOR', 'mymaster', address, '6379', '2')).toBe('OK');
  expect(send(world, 'SENTINEL', 'SET', 'mymaster', 'auth-pass', password)).toBe('OK');
  expect(world.file(SENTINELS[0]).match(/^sentinel auth-pass.*/gm) ?? []).toEqual(lines);
});

test('a password that a command rotates is not saved', () => {
  const world = started();
  expect(send(world, 'SENTINEL', 'SET', 'mymaster', 'auth-pass', 'next-word')).toBe('OK');
  expect(world.file(SENTINELS[0])).toContain('auth-pass-file mymaster /servers');
  expect(world.file(SENTINELS[0])).not.toContain('-word');
});

test.each([
  ['has no password', () => Buffer.from('\n')],
  [
    'No such file',
    () => {
      throw Object.assign(new Error('open'), { code: 'ENOENT' });
    },
  ],
])('a start fails with "%s"', (reason, readFileSync) => {
  const line = {
    args: ['sentinel', 'requirepass-file', '/own'],
    text: '',
    lineNumber: 1,
    includedFrom: null,
  };
  expect(() => new PasswordFiles([line], { readFileSync }, { warning: () => undefined })).toThrow(reason);
});
