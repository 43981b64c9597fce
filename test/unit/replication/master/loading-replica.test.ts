/** A replica that has got its snapshot, and has not loaded it yet. */
import { expect, it } from 'vitest';
import { PORT, ReplicationWorld } from '../../../support/replication-world.js';

it('WAIT does not count a replica that has acknowledged nothing', () => {
  const world = new ReplicationWorld();
  const master = world.start('master', { 'repl-diskless-sync': 'no' });
  const replica = world.start('replica');
  master.call('SET', 'key', 'value');
  replica.call('REPLICAOF', master.host, PORT);
  world.until(() => master.replication.replicas.list[0]?.isOnline === true);
  replica.process.pause();
  const client = master.connect();
  master.send(client, 'WAIT', 1, 100);
  world.advance(200);
  expect(client.replies()).toEqual([0]);
});
