/** Once the final work of a shutdown has begun, nothing changes what the files are to have. */
import { expect, it } from 'vitest';
import { ReplicationWorld, startPair, type ReplicatedServer } from '../../support/replication-world.js';
import { SentinelWorld } from '../../support/sentinel-world.js';

/** Begins a shutdown whose final work does not end, as on a slow disk. */
function beginFinalWork(stopping: ReplicatedServer): void {
  stopping.server.shutdown.addParticipant({ finish: () => undefined });
  stopping.send(stopping.connect(), 'SHUTDOWN', 'NOW');
  expect(stopping.server.shutdown.isFinishing).toBe(true);
}

it('a replica applies no more of the stream', () => {
  const { world, master, replica } = startPair();
  beginFinalWork(replica);
  master.call('SET', 'key', 'late');
  world.advance(100);
  expect(replica.dataset()).toEqual({});
});

it('a former master applies no more of the stream of its successor', () => {
  const { world, master, replica } = startPair();
  // The pause with which a hand-over ends.
  replica.server.pause.begin('failover', Infinity, true);
  replica.server.pause.letStreamPass();
  beginFinalWork(replica);
  master.call('SET', 'key', 'late');
  world.advance(100);
  expect(replica.dataset()).toEqual({});
});

it.each(['disabled', 'swapdb'])('a replica loads no snapshot, with repl-diskless-load %s', (load) => {
  const world = new ReplicationWorld();
  const master = world.start('master', { 'repl-diskless-sync-delay': '1' });
  const replica = world.start('replica', { 'repl-diskless-load': load });
  replica.call('SET', 'key', 'old');
  const before = replica.dataset();
  replica.call('REPLICAOF', master.host, 6379);
  world.advance(100);
  beginFinalWork(replica);
  world.advance(3000);
  expect(master.server.info.render(['stats'])).not.toContain('sync_full:0');
  expect(replica.dataset()).toEqual(before);
});

it('CONFIG SET save does not take the snapshot away', () => {
  const world = new SentinelWorld({ syncLatency: 200 });
  world.startServer('server', null, ['save 3600 1', 'appendonly yes']);
  world.advance(3000);
  world.call('server', 'SET', 'key', 'value');
  const { server, persistence } = world.service('server');
  const { path } = persistence.saving;
  world.processOf('server').signal('SIGTERM');
  world.until(() => server.shutdown.isFinishing);
  world.send('server', ['CONFIG', 'SET', 'save', ''], () => undefined);
  world.until(() => !world.member('server').isRunning);
  expect(server.config.values.save).toEqual([]);
  expect(world.virtualWorld.host('server').disk.text(path)).toContain('value');
});
