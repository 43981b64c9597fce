/** A client whose acknowledged writes may be gone is disconnected, and no other. Without sessions the proxy has only what stock servers tell. */
import { describe, expect, it } from 'vitest';
import { WINDOW_MS } from '../../../../src/failover/restart-window.js';
import { ProxiedCluster } from '../../../support/proxied-cluster.js';
import { MASTER, ProxiedGroup, REPLICA } from '../../../support/proxied-group.js';

const WRITES = [['SET k 1'], ['MULTI', 'SET k 1', 'EXEC'], ['SET k 1', 'AUTH default any', 'GET k']];

describe.each([
  ['with sessions', []],
  ['without sessions', ['session-max-memory 0']],
])('%s', (_, lines: string[]) => {
  it.each(WRITES)('a failover closes only the client whose write is lost: %s', (...commands) => {
    const group = new ProxiedGroup({}, lines);
    const { world } = group;
    const [earlier, loser, reader, queuing] = [0, 1, 2, 3].map(() => group.connect());
    earlier.call('SET safe 1');
    world.advance(200);
    group.network.partition([MASTER], [REPLICA]);
    loser.pipeline(...commands);
    reader.call('GET k');
    queuing.pipeline('MULTI', 'SET queued 1');
    world.advance(200);
    world.losePower(MASTER);
    world.advance(5000);
    expect([earlier, loser, reader, queuing].map(({ isClosed }) => isClosed)).toEqual([
      false,
      true,
      false,
      false,
    ]);
    expect([earlier.call('MGET safe k'), queuing.call('EXEC')]).toEqual([['1', null], ['OK']]);
  });

  it('a command that waits for the next master never runs without the lost write', () => {
    const group = new ProxiedGroup({}, lines);
    const client = group.connect();
    group.network.partition([MASTER], [REPLICA]);
    client.call('SET lock mine NX');
    group.world.kill(MASTER);
    expect([client.pipeline('GET lock', 'SET work done'), client.isClosed]).toEqual([[], true]);
    expect(group.connect().call('GET work')).toBeNull();
  });

  it('a broken link to the same master closes nobody', () => {
    const group = new ProxiedGroup({}, lines);
    const client = group.connect();
    client.call('SET k 1');
    group.network.cut('proxy', MASTER);
    expect(client.call('GET k')).toBe('1');
  });

  it('a write that has survived a failover still counts when the next master restarts without it', () => {
    const group = new ProxiedGroup({}, lines);
    const { world } = group;
    const [writer, reader] = [group.connect(), group.connect()];
    writer.call('SET k 1');
    world.advance(200);
    world.losePower(MASTER);
    expect([writer.call('GET k'), reader.call('GET k')]).toEqual(['1', '1']);
    world.kill(REPLICA);
    world.restart(REPLICA);
    world.advance(WINDOW_MS + 1000);
    expect([writer.isClosed, reader.call('GET k')]).toEqual([true, null]);
  });

  it('in a cluster only the writers of the shard that has lost writes are closed', () => {
    const cluster = new ProxiedCluster({ replicas: 1, directives: lines });
    const { world } = cluster;
    const [earlier, loser, other] = [0, 1, 2].map(() => cluster.connect());
    earlier.call('SET {b}safe 1');
    world.advance(600);
    cluster.network.partitionOneWay(
      ['m1'],
      world.names.filter((name) => name !== 'm1'),
    );
    loser.call('SET {b}k 1');
    other.call('SET {a}k 1');
    world.losePower('m1');
    world.advance(10_000);
    expect([earlier, loser, other].map(({ isClosed }) => isClosed)).toEqual([false, true, false]);
    expect(earlier.call('GET {b}safe')).toBe('1');
  });
});
