/** A change of `appendonly` destroys neither the snapshot nor the AOF. */
import { beforeEach, expect, it } from 'vitest';
import { VirtualWorld } from '../../../../src/base/platform/virtual/index.js';
import { installReplication } from '../../../../src/replication/install-replication.js';
import { LOG_DIRECTORY, LoggedServer } from '../../../support/logged-server.js';

let world: VirtualWorld;
let server: LoggedServer;

function cutPower(): void {
  const host = world.host('server');
  server.process.kill();
  host.powerLoss();
  host.powerOn();
}

function restart(appendonly: 'yes' | 'no', directives: Record<string, string> = {}): void {
  cutPower();
  server = LoggedServer.started(world, { appendonly, appendfsync: 'always', ...directives });
}

function switchLog(value: 'yes' | 'no'): void {
  server.call('CONFIG', 'SET', 'appendonly', value);
  server.settle();
}

beforeEach(() => {
  world = new VirtualWorld({ seed: 1 });
  server = LoggedServer.started(world, { appendonly: 'no', appendfsync: 'always' });
  server.call('SET', 'saved', '1');
  server.call('SAVE');
});

it('appendonly yes loads the snapshot, and acknowledges no write before the AOF has both', () => {
  server.disk.syncLatency = 10;
  restart('yes');
  expect(server.call('SET', 'later', '2')).toBe('OK');
  restart('yes');
  expect(server.logged.join()).toContain('DB loaded from append only file');
  expect(server.call('MGET', 'saved', 'later')).toEqual(['1', '2']);
});

it.each([0, 5, 15, 25, 35, 45, 55])('a power failure %i ms into the first AOF loses nothing', (ms) => {
  server.disk.syncLatency = 10;
  restart('yes');
  world.advance(ms);
  restart('yes');
  expect(server.call('GET', 'saved')).toBe('1');
});

it('without the guards appendonly yes starts empty, as in Redis', () => {
  restart('yes', { 'data-loss-guards': 'no' });
  expect(server.call('DBSIZE')).toBe(0);
});

it('an AOF that a restart has not loaded is kept when another one is written', () => {
  restart('yes');
  server.call('SET', 'logged', 'only here');
  restart('no');
  expect([server.call('GET', 'logged'), server.logged.join()]).toEqual([
    null,
    expect.stringContaining('is not loaded'),
  ]);
  switchLog('yes');
  expect(server.file('unloaded-1/appendonly.aof.1.incr.aof')).toContain('only here');
  restart('yes');
  expect(server.call('KEYS', '*')).toEqual(['saved']);
});

it('only the last three unloaded logs are kept', () => {
  for (let count = 0; count < 5; count++) {
    switchLog('yes');
    restart('yes');
    restart('no');
  }
  const kept = server.process.disk
    .listDirectorySync(LOG_DIRECTORY)
    .filter((name) => name.includes('unloaded'));
  expect(kept.sort()).toEqual([2, 3, 4].map((number) => `appendonly.aof.unloaded-${number}`));
});

it('a durable server loads its AOF, and keeps a snapshot from after that was switched off', () => {
  switchLog('yes');
  switchLog('no');
  server.call('SET', 'newer', '1');
  server.call('SAVE');
  cutPower();
  server = new LoggedServer(world, { appendfsync: 'always', 'min-replicas-to-acknowledge': '1' });
  installReplication({ server: server.test.server, persistence: server.persistence });
  expect(server.load()).toBeNull();
  server.call('SAVE');
  expect(server.test.server.keyspace.size).toBe(1);
  expect(server.test.server.keyspace.databases[0].exists('newer')).toBe(false);
  expect(server.disk.text('/server/dump.rdb.unloaded-1')).toContain('newer');
});
