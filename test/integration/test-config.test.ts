/** `--test-config` reports all mistakes with their lines, and neither starts nor writes anything. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ROOT } from '../support/documentation.js';

function check(program: string, files: Record<string, string[]>) {
  const cwd = mkdtempSync(join(tmpdir(), 'vedette-test-config-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const [name, lines] of Object.entries(files)) writeFileSync(join(cwd, name), lines.join('\n'));
  const { status, stdout, stderr } = spawnSync(join(ROOT, 'bin', program), ['--test-config', 'a.conf'], {
    cwd,
    encoding: 'utf8',
  });
  expect(readdirSync(cwd).sort()).toEqual(Object.keys(files).sort());
  return { status, stdout, places: stderr.match(/\w+\.(conf|acl):\d+/g) };
}

test('a correct file', () => {
  const files = { 'a.conf': ['cluster-enabled yes', 'logfile a.log', 'daemonize yes', 'appendonly yes'] };
  expect(check('vedette-server', files)).toEqual({ status: 0, stdout: 'a.conf: OK\n', places: null });
});

test('all mistakes of a server and of the files that it names', () => {
  const lines = [
    'port x',
    'include b.conf',
    'include none',
    'aclfile u.acl',
    'rename-command nothing b',
    'tls-cert-file no.pem',
  ];
  const files = {
    'a.conf': [...lines, 'logfile no/a.log', 'cluster-config-file n', 'cluster-enabled yes', 'tls-port 7'],
    'b.conf': ['# fine', 'save "1'],
    'u.acl': ['user a +nothing', 'user b on', 'user c ?'],
    n: ['damaged'],
  };
  expect(check('vedette-server', files)).toMatchObject({
    status: 1,
    places: [
      'a.conf:1',
      'a.conf:3',
      'a.conf:4',
      'u.acl:1',
      'u.acl:3',
      'a.conf:5',
      'a.conf:6',
      'a.conf:7',
      'a.conf:8',
      'b.conf:2',
    ],
  });
});

test('all mistakes of a sentinel', () => {
  const lines = [
    'sentinel monitor m 127.0.0.1 6379 2',
    'sentinel auth-pass other x',
    'bad',
    'sentinel notification-script m none',
  ];
  expect(check('vedette-sentinel', { 'a.conf': lines })).toMatchObject({
    status: 1,
    places: ['a.conf:2', 'a.conf:3', 'a.conf:4'],
  });
});

test.each([
  [['port 0'], 1],
  [['port 7', 'unixsocket none/a.sock'], 2],
  [['unixsocket .'], 1],
  [['bind 127.0.0.1 127.0.0.1'], 1],
  [['cluster-enabled yes', 'port 7000', 'cluster-port 7000'], 3],
  [['appendonly yes', 'appenddirname a.conf'], 2],
])('%j does not start', (lines, line) => {
  expect(check('vedette-server', { 'a.conf': lines })).toMatchObject({
    status: 1,
    places: [`a.conf:${line}`],
  });
});
