import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { isAllowed } from '../../../../../src/apps/topologies/imported/allowed-directives.js';
import {
  importConfiguration,
  textOfLines,
} from '../../../../../src/apps/topologies/imported/imported-configuration.js';
import type { Directive } from '../../../../../src/base/config/directive.js';
import { DIRECTIVES, type DirectiveName } from '../../../../../src/base/config/directives/index.js';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';

const platform = createNodePlatform();
const MONITOR = 'sentinel monitor shop 192.0.2.1 6379 2';

/** The lines are without those for the user of the control. */
function imported(files: Readonly<Record<string, string>>, masterName?: string) {
  const directory = mkdtempSync(join(tmpdir(), 'vedette-import-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
  const pathOf = (name: string) => (name in files ? join(directory, name) : undefined);
  const result = importConfiguration(platform, {
    config: pathOf('redis.conf'),
    sentinelConfig: pathOf('sentinel.conf'),
    masterName,
  })!;
  const own = (line: string): boolean => !line.startsWith('user vedette-control');
  return {
    ...result,
    server: textOfLines(result.serverLines).filter(own),
    sentinel: textOfLines(result.sentinelLines).filter(own),
    said: result.notes.join('\n').replaceAll(join(directory, '/'), ''),
  };
}

test('of the directives that accept a path or an address, only logins are allowed', () => {
  const context = { repeated: false, atStart: true, changeDirectory: (value: string) => ({ value }) };
  const samples = [
    ['/var/lib/redis'],
    ['../name'],
    ['name.rdb'],
    ['192.0.2.1'],
    ['192.0.2.1', '6379'],
    ['db.example:1'],
  ];
  const open = (Object.keys(DIRECTIVES) as DirectiveName[]).filter((name) => {
    const { type, defaultValue: present } = DIRECTIVES[name] as Directive<unknown>;
    return isAllowed(name) && samples.some((words) => 'value' in type.parse(words, { ...context, present }));
  });
  expect(open.sort()).toEqual(['masterauth', 'masteruser', 'maxclients-exempt-users', 'requirepass']);
});

test('no line with an address, a port, a path or a program passes, and each is named', () => {
  const server = [
    ...[
      'bind 192.0.2.1',
      'port 6380',
      'tls-port 6381',
      'cluster-port 1',
      'unixsocket /run/r.sock',
      'dir /data',
    ],
    ...['logfile /log', 'pidfile /pid', 'dbfilename ../x', 'appenddirname x', 'cluster-config-file /nodes'],
    ...[
      'SLAVEOF 192.0.2.1 1',
      'replica-announce-ip 192.0.2.1',
      'cluster-announce-bus-port 1',
      'daemonize yes',
    ],
    ...['tls-cert-file /c', 'syslog-enabled yes', 'supervised systemd', 'durable-peers 192.0.2.1:1'],
    ...['loadmodule /m.so', 'directive-of-tomorrow /path', 'rename-command INFO ""'],
  ];
  const sentinel = [
    ...[
      'notification-script shop /n.sh',
      'client-reconfig-script shop /c.sh',
      'known-replica shop 192.0.2.2 1',
    ],
    ...[
      'known-sentinel shop 192.0.2.3 1 id',
      'announce-ip 192.0.2.4',
      'myid abc',
      'setting-of-tomorrow shop /x',
    ],
  ].map((line) => `sentinel ${line}`);
  const result = imported({
    'redis.conf': server.join('\n'),
    'sentinel.conf': [MONITOR, ...sentinel].join('\n'),
  });
  expect([result.server, result.sentinel]).toEqual([[], []]);
  for (const line of server) expect(result.said).toContain(line.split(' ')[0]!.toLowerCase());
  for (const line of sentinel) expect(result.said).toContain(line.split(' ').slice(0, 2).join(' '));
});

test('a value cannot become a line of its own', () => {
  const value = '"a\\ndir /data"';
  const lines = [
    `requirepass ${value}`,
    `masterauth ${value}`,
    `user app on ${value}`,
    `rename-command KEYS ${value}`,
  ];
  expect(imported({ 'redis.conf': lines.join('\n') }).server).toEqual(lines);
});

test('settings are kept under their newer names, also from included files and the ACL file', () => {
  const { server, said } = imported({
    'redis.conf':
      'min-slaves-to-write 1\r\ninclude conf.d/*.conf\ninclude /none/lost.conf\naclfile /none/users.acl',
    'conf.d/a.conf': 'save "900 1"\ndir /data',
    'users.acl': 'user app on >"x ~app:* (+get ~*)',
  });
  expect(server).toEqual(['min-replicas-to-write 1', 'save 900 1', 'user app on ">\\"x" ~app:* (+get ~*)']);
  expect(said).toContain('/none/lost.conf was not found');
});

test("a master has its own settings, or else Redis's defaults", () => {
  const file = `${MONITOR}\nsentinel monitor cache 192.0.2.1 1 3\nsentinel down-after-milliseconds cache 700`;
  expect(imported({ 'sentinel.conf': file })).toMatchObject({
    master: { masterName: 'shop', quorum: 2, downAfterMs: 30_000, failoverTimeoutMs: 180_000 },
    said: expect.stringContaining('another one: cache'),
  });
  expect(imported({ 'sentinel.conf': file }, 'cache').master).toMatchObject({ quorum: 3, downAfterMs: 700 });
  expect(imported({ 'redis.conf': 'cluster-enabled yes' }).nodeTimeoutMs).toBe(15_000);
  expect(imported({ 'redis.conf': 'maxmemory 1gb' }).nodeTimeoutMs).toBeNull();
});

test('a missing login between members is supplied and reported, without a password in the report', () => {
  const { server, sentinel, said, access } = imported({
    'redis.conf': 'requirepass secret',
    'sentinel.conf': MONITOR,
  });
  expect(server).toContain('masteruser vedette-control');
  expect(sentinel).toContain('sentinel auth-user shop vedette-control');
  expect(said).toMatch(/no masterauth[^]*no auth-pass/);
  expect(said).not.toContain('secret');
  expect(access.passwords.server).toBe('secret');
});

test("without a server's file, the servers accept the sentinels' login", () => {
  const { server } = imported({ 'sentinel.conf': `${MONITOR}\nsentinel auth-pass shop secret` });
  expect(server).toContain('requirepass secret');
});

test.each([
  [{ 'redis.conf': '# a comment\nmaxmemory much' }, 'redis.conf, line 2: maxmemory: '],
  [{ 'redis.conf': 'requirepass "open' }, 'line 1: the quotes are unbalanced'],
  [{ 'redis.conf': 'include redis.conf' }, 'includes itself'],
  [{ 'redis.conf': MONITOR }, 'give the file as --sentinel-config'],
  [{ 'redis.conf': 'aclfile users.acl', 'users.acl': 'dir /data' }, 'users.acl, line 1: '],
  [{ 'sentinel.conf': 'port 1' }, "has no line 'sentinel monitor'"],
  [
    { 'sentinel.conf': `${MONITOR}\nsentinel failover-timeout shop soon` },
    'line 2: sentinel failover-timeout must be',
  ],
])('%j is refused with its place', (files, message) => {
  expect(() => imported(files)).toThrow(message);
});

test("Valkey's default rule for databases is left out, and a renamed CONFIG is reported", () => {
  const { server, said } = imported({
    'redis.conf': 'user app on nopass ~* alldbs +@all\nrename-command CONFIG ""',
    'sentinel.conf': MONITOR,
  });
  expect(server).toContain('user app on nopass ~* +@all');
  expect(said).toContain("Redis's sentinels cannot fail over");
});
