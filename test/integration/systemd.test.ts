/** The notifications of a service that does not run as root, and the member's place in the boot. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import type { Processes } from '../../src/base/platform/platform.js';
import { SystemdNotifier } from '../../src/instance/launch/systemd-notifier.js';
import { ROOT } from '../support/documentation.js';
import { needs, SYSTEMD } from '../support/programs.js';
import { TestServer } from '../support/test-server.js';

needs('systemd');

const NOBODY = 65_534;
/** Prints two messages with the pids of their senders. */
const MANAGER = String.raw`
import json, socket, sys
link = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
link.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
link.bind(sys.argv[1].replace("@", "\0"))
link.settimeout(60)
print("listening", file=sys.stderr, flush=True)
received = [link.recvmsg(1024, 64) for _ in range(2)]
print(json.dumps([[each[0].decode(), int.from_bytes(each[1][0][2][:4], sys.byteorder)] for each in received]))`;

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'vedette-systemd-'));
  chmodSync(directory, 0o755);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

test.each([
  ['perl', ''],
  ['perl', '@'],
  ['python3', ''],
  ['python3', '@'],
])('with %s, the notifications to %sPATH come from a process that stays', async (interpreter, prefix) => {
  const directory = newDirectory();
  symlinkSync('/bin/sh', join(directory, 'sh'));
  symlinkSync(`/usr/bin/${interpreter}`, join(directory, interpreter));
  writeFileSync(join(directory, 'id'), `#!/bin/sh\necho ${NOBODY}\n`, { mode: 0o755 });
  const environment = { PATH: directory, NOTIFY_SOCKET: prefix + join(directory, 'notify') };
  const manager = spawn('/usr/bin/python3', ['-c', MANAGER, environment.NOTIFY_SOCKET]);
  await once(manager.stderr, 'data');
  const start: Processes['spawn'] = (path, args, options, onExit) => {
    const child = createNodePlatform().processes.spawn(path, args, { environment, ...options }, onExit);
    onTestFinished(() => child?.endInput());
    return child;
  };
  const notifier = SystemdNotifier.open({ spawn: start }, new TestServer().server.log)!;
  notifier.sendStatus('Loading');
  notifier.send('READY=1');
  const messages = JSON.parse(await text(manager.stdout)) as [string, number][];
  const [[, sender]] = messages;
  expect(messages).toEqual(
    ['STATUS=Loading', 'READY=1'].map((line) => [`${line}\nMAINPID=${process.pid}`, sender]),
  );
  expect(process.kill(sender, 0)).toBe(true);
});

test('the boot starts a member without waiting for it, and the shutdown stops it before the network', () => {
  const directory = newDirectory();
  const wants = join(directory, 'multi-user.target.wants');
  cpSync(join(ROOT, 'conf/vedette.service'), join(directory, 'vedette.service'));
  mkdirSync(wants);
  symlinkSync('../vedette.service', join(wants, 'vedette.service'));
  // The test mode prints the dependencies and starts nothing. It must not run as root.
  const { stdout, stderr } = spawnSync(SYSTEMD, ['--test', '--system', '--unit=multi-user.target'], {
    uid: process.getuid?.() || NOBODY,
    cwd: directory,
    env: { SYSTEMD_UNIT_PATH: `${directory}:` },
    encoding: 'utf8',
    maxBuffer: Infinity,
  });
  const unit = stdout.split('-> Unit ').find((section) => section.startsWith('vedette.service:'));
  expect(unit, stderr).toContain('WantedBy: multi-user.target');
  expect(unit).not.toContain('Before: multi-user.target');
  for (const line of ['After: basic', 'After: network-online', 'Conflicts: shutdown', 'Before: shutdown'])
    expect(unit).toContain(`${line}.target`);
});
