/** CLUSTER FAILOVER in its three forms, and replicas that migrate to masters without replicas. */
import { describe, expect, it } from 'vitest';
import type { Slot } from '../../../../src/cluster/view/slots.js';
import { ClusterWorld } from '../../../support/cluster-world.js';

describe('a manual failover', () => {
  it('loses no writes: the replica takes over at the offset at which the master paused', () => {
    const cluster = ClusterWorld.of(3, 1);
    for (let i = 0; i < 20; i++) cluster.call('m3', 'SET', `{a}${i}`, i);
    const startedMs = cluster.nowMs;
    cluster.cluster('r3-1').actions.failOver('coordinated');
    cluster.until(() => cluster.claimants(16_383).includes('r3-1'));
    expect(cluster.nowMs - startedMs).toBeLessThan(100);
    cluster.untilReady();
    expect(cluster.call('r3-1', 'DBSIZE')).toBe(20);
    expect(cluster.seen('m1', 'm3').role).toBe('replica');
    expect(cluster.cluster('r3-1').replication.history.identity.previous).not.toBeNull();
  });

  it('can follow another one at once, because old votes do not count', () => {
    const cluster = ClusterWorld.of(3, 1);
    for (let round = 0; round < 4; round++) {
      const [from, to] = round % 2 === 0 ? ['m1', 'r1-1'] : ['r1-1', 'm1'];
      cluster.until(() => cluster.cluster(to).replication.asReplica?.link.isUp === true);
      cluster.cluster(to).actions.failOver('coordinated');
      cluster.until(() => cluster.claimants(0).includes(to), 1000);
      cluster.until(() => !cluster.cluster(from).view.myself.isMaster, 1000);
      // Masters vote for a replica of the same master only once in twice the timeout.
      cluster.advance(1100);
    }
    cluster.untilReady();
    expect(cluster.claimants(0)).toEqual(['m1']);
    expect([...cluster.winners().keys()].length).toBe(4);
  });

  it('publishes one switch and causes no outage on a node that receives the old master’s message first', () => {
    const cluster = ClusterWorld.of(3, 2);
    cluster.virtualWorld.network.partition('r1-1', 'm2');
    cluster.virtualWorld.network.partition('r1-1', 'r1-2');
    const startedMs = cluster.nowMs;
    cluster.cluster('r1-1').actions.failOver('coordinated');
    const { view } = cluster.cluster('m2');
    cluster.until(() => cluster.seen('m2', 'm1').role === 'replica', 1000);
    expect(view.ownerOf(0 as Slot)).toBe(cluster.seen('m2', 'r1-1'));
    expect(view.isServing).toBe(true);
    // The other replica follows because of the old master's message, too.
    cluster.until(() => cluster.cluster('r1-2').view.myself.master?.id === cluster.id('r1-1'), 1000);
    cluster.heal();
    cluster.untilReady();
    for (const name of cluster.names) {
      const told = cluster.eventsOf('switched', startedMs).filter(({ by }) => by === name);
      expect(told.length, name).toBe(1);
    }
    expect(cluster.hasLine('m2', 'Cluster state changed: fail')).toBe(false);
  });

  it('with FORCE works without the master, but needs a majority', () => {
    const cluster = ClusterWorld.of(3, 1);
    cluster.kill('m1');
    cluster.advance(50);
    cluster.cluster('r1-1').actions.failOver('force');
    const tookMs = cluster.until(() => cluster.claimants(0).includes('r1-1'));
    expect(tookMs).toBeLessThan(100);
    const alone = ClusterWorld.of(3, 1);
    alone.isolate('r1-1');
    alone.cluster('r1-1').actions.failOver('force');
    alone.advance(8000);
    expect(alone.claimants(0)).toEqual(['m1']);
    expect(alone.hasLine('r1-1', 'Manual failover timed out.')).toBe(true);
  });

  it('with TAKEOVER needs no other node', () => {
    const cluster = ClusterWorld.of(3, 1);
    for (const name of ['m1', 'm2', 'm3']) cluster.kill(name);
    cluster.cluster('r1-1').actions.failOver('takeover');
    cluster.advance(10);
    expect(cluster.claimants(0)).toEqual(['r1-1']);
  });

  it('that times out ends the pause of writes on the master', () => {
    const cluster = ClusterWorld.of(3, 1);
    cluster.isolate('r1-1', 'm1');
    cluster.cluster('r1-1').actions.failOver('coordinated');
    cluster.until(() => cluster.service('m1').server.pause.isActive);
    const heldMs = cluster.until(() => !cluster.service('m1').server.pause.isActive);
    expect(heldMs).toBeLessThanOrEqual(5100);
    expect(cluster.hasLine('m1', 'Manual failover timed out.')).toBe(true);
  });

  it('does not delay the suspicion of a replica that stops answering', () => {
    // The PINGs that carry the offset must not restart the timeout of the pending one.
    const cluster = ClusterWorld.of(3, 1);
    cluster.cluster('r1-1').actions.failOver('coordinated');
    cluster.until(() => cluster.cluster('m1').view.isPausedForFailover);
    cluster.pause('r1-1');
    cluster.until(() => cluster.seen('m1', 'r1-1').health !== 'alive', 1700);
  });
});

describe('a master that has lost its last replica', () => {
  it('gets a replica of a master that has several', () => {
    const cluster = ClusterWorld.of(3, 1);
    cluster.start('spare');
    cluster.meet('m1', 'spare');
    cluster.until(() => cluster.cluster('spare').view.nodeCount === 7);
    cluster.replicate('spare', 'm1');
    cluster.untilReady();
    cluster.kill('r2-1');
    cluster.until(() => cluster.cluster('m2').view.myself.replicas.size === 2, 20_000);
    cluster.untilReadyAfterLoss('r2-1');
    const [mover] = ['spare', 'r1-1'].filter(
      (name) => cluster.cluster(name).view.myself.master?.id === cluster.id('m2'),
    );
    expect(cluster.hasLine(mover, 'Migrating to orphaned master')).toBe(true);
  });

  it('gets none from a shard whose master has failed, until that shard has a new one', () => {
    const lines = ['cluster-require-full-coverage no', 'cluster-replica-no-failover yes'];
    const cluster = ClusterWorld.of(3, 3, lines);
    const replicas = ['r3-1', 'r3-2', 'r3-3'];
    const hasMigrated = (name: string): boolean => cluster.hasLine(name, 'Migrating to orphaned master');
    cluster.call('m3', 'SET', 'a', 'kept');
    cluster.until(() => replicas.every((name) => cluster.call(name, 'DBSIZE') === 1));
    for (const name of ['r1-2', 'r1-3', 'r2-1', 'r2-2', 'r2-3', 'm3']) cluster.kill(name);
    cluster.advance(15_000);
    expect(replicas.filter(hasMigrated)).toEqual([]);

    cluster.call('r3-1', 'CLUSTER', 'FAILOVER', 'FORCE');
    cluster.until(() => replicas.some(hasMigrated), 20_000);
    expect(cluster.call('r3-1', 'GET', 'a')).toBe('kept');
  });

  it('gets one from a healthy shard, even if a failed master has more', () => {
    const lines = ['cluster-require-full-coverage no', 'cluster-replica-no-failover yes'];
    const cluster = ClusterWorld.of(3, 3, lines);
    for (const name of ['r1-3', 'r2-1', 'r2-2', 'r2-3', 'm3']) cluster.kill(name);
    cluster.advance(15_000);
    expect(['r1-1', 'r1-2'].map((name) => cluster.seen('m1', name).master?.id)).toContain(cluster.id('m2'));
  });

  it('gets none if replica migration is disabled', () => {
    const cluster = ClusterWorld.of(3, 1, ['cluster-allow-replica-migration no']);
    cluster.start('spare', ['cluster-allow-replica-migration no']);
    cluster.meet('m1', 'spare');
    cluster.until(() => cluster.cluster('spare').view.nodeCount === 7);
    cluster.replicate('spare', 'm1');
    cluster.untilReady();
    cluster.kill('r2-1');
    cluster.advance(15_000);
    expect(cluster.seen('m1', 'spare').master?.id).toBe(cluster.id('m1'));
  });
});

describe('SHUTDOWN SAFE', () => {
  it('ends a replica, and a master with slots only with FORCE', () => {
    const cluster = ClusterWorld.of(3, 1);
    const hasEnded = (name: string): boolean => cluster.hasLine(name, 'ready to exit');
    for (const name of ['m1', 'r2-1']) cluster.send(name, ['SHUTDOWN', 'SAFE', 'NOW'], () => undefined);
    cluster.until(() => hasEnded('r2-1') && cluster.hasLine('m1', 'The shutdown is not safe'));
    expect(hasEnded('m1')).toBe(false);
    cluster.send('m1', ['SHUTDOWN', 'SAFE', 'NOW', 'FORCE'], () => undefined);
    cluster.until(() => hasEnded('m1'));
  });
});
