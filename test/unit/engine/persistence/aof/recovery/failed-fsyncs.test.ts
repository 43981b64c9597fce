/** A failed fsync drops its pages, and nothing shows that before a reboot. */
import { beforeEach, expect, it } from 'vitest';
import { VirtualWorld } from '../../../../../../src/base/platform/virtual/index.js';
import { EMPTY_CHECKSUM, extendChecksum } from '../../../../../../src/engine/persistence/aof/checksum.js';
import { checksumLine } from '../../../../../../src/engine/persistence/aof/file-checksums.js';
import { LOG_DIRECTORY, LoggedServer } from '../../../../../support/logged-server.js';
import { ErrorReply } from '../../../../../support/resp.js';

let world: VirtualWorld;

beforeEach(() => {
  world = new VirtualWorld({ seed: 1 });
});

function start(appendfsync: string): LoggedServer {
  return LoggedServer.started(world, { appendfsync });
}

function reboot(server: LoggedServer): void {
  server.process.kill();
  world.host('server').switchOff();
  world.host('server').powerOn();
}

/** The writes are acknowledged, and then the fsync of the increment fails. */
function failSync(appendfsync: string, path = '1.incr'): { server: LoggedServer; endFault: () => void } {
  const server = start(appendfsync);
  for (const key of ['a', 'b', 'before']) server.call('SET', key, '1');
  world.advance(1500);
  const endFault = server.disk.faults.add({ operation: 'sync', code: 'ENOSPC', path });
  expect(server.call('SET', 'during', '1')).toBe('OK');
  world.advance(1500);
  return { server, endFault };
}

function acceptEdit(text: string): string {
  const edited = text.replace('$1\r\na', '$1\r\nz');
  return edited + checksumLine(extendChecksum(EMPTY_CHECKSUM, Buffer.from(edited, 'latin1'))).latin1Slice();
}

function expectAllAfterReboot(server: LoggedServer): void {
  expect(server.call('SET', 'after', '1')).toBe('OK');
  world.advance(1500);
  expect(server.disk.list(LOG_DIRECTORY).join()).not.toContain('failed-sync');
  reboot(server);
  expect(start('no').call('MGET', 'before', 'during', 'after')).toEqual(['1', '1', '1']);
}

it('a running server refuses writes until it has written a new log from memory', () => {
  const { server, endFault } = failSync('everysec', 'aof');
  world.advance(120_000);
  expect(server.call('SET', 'refused', '1')).toBeInstanceOf(ErrorReply);
  expect(server.call('GET', 'during')).toBe('1');
  expect(server.persistence.aof.writtenOffset).toBe(0);
  endFault();
  world.advance(6000);
  expectAllAfterReboot(server);
});

it.each(['everysec', 'always'])('the next process replaces the file (%s)', (appendfsync) => {
  const { server, endFault } = failSync(appendfsync, 'aof.1.incr');
  if (appendfsync === 'always') expect(server.process.state).toEqual({ kind: 'exited', code: 1 });
  server.process.kill();
  endFault();
  expectAllAfterReboot(start(appendfsync));
});

it('a start on a disk that still fails keeps everything for the next one', () => {
  const { server, endFault } = failSync('always', '.incr');
  const refused = new LoggedServer(world);
  expect(refused.load()).toBe("Can't repair the AOF: No space left on device");
  reboot(refused);
  endFault();
  expect(server.process.isAlive).toBe(false);
  expectAllAfterReboot(start('always'));
});

it('an fsync that fails during a start is remembered too', () => {
  const first = start('no');
  for (const key of ['before', 'during']) first.call('SET', key, '1');
  first.process.kill();
  first.disk.faults.add({ operation: 'sync', code: 'EIO', path: '1.incr', times: 1 });
  const refused = new LoggedServer(world);
  expect(refused.load()).toMatch(/^Can't fsync the AOF files/);
  refused.process.kill();
  expectAllAfterReboot(start('everysec'));
});

it('after a reboot the log ends before the hole, as after a power failure', () => {
  const { server, endFault } = failSync('everysec', 'aof');
  reboot(server);
  endFault();
  const restarted = start('everysec');
  expect(restarted.call('MGET', 'before', 'during')).toEqual(['1', null]);
  expect(restarted.logged.join('\n')).toContain('A failed fsync has left a hole');
});

it.each([
  ['without checksums', 'no', (text: string) => text],
  ['with an accepted edit', 'yes', acceptEdit],
])('a hole that a failed start has left costs no synced write of a file %s', (_title, hasChecksums, edit) => {
  const directives = { appendfsync: 'no', 'aof-checksum': hasChecksums };
  const first = LoggedServer.started(world, directives);
  for (const key of ['a', 'before']) first.call('SET', key, '1');
  first.process.kill();
  const synced = edit(first.file('1.incr.aof'));
  first.disk.put(`${LOG_DIRECTORY}/appendonly.aof.1.incr.aof`, `${synced}\0\0\0$1\r\n1\r\n`);
  first.disk.put(`${LOG_DIRECTORY}/appendonly.aof.1.failed-sync-0`, '');
  expect(LoggedServer.started(world, directives).call('GET', 'before')).toBe('1');
});

it('corruption of the synced part is not taken for that hole', () => {
  const { server, endFault } = failSync('everysec', 'aof');
  server.process.kill();
  endFault();
  const path = `${LOG_DIRECTORY}/appendonly.aof.1.incr.aof`;
  server.disk.put(path, server.file('1.incr.aof').replace('$1\r\na', '$1\r\nz'));
  expect(new LoggedServer(world).load()).toMatch(/^Checksum mismatch/);
  expect(server.file('1.incr.aof')).toContain('during');
});
