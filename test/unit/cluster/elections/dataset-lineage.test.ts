/** The origin of a replica's dataset decides in elections: after two failovers, and after a move to another shard. */
import { describe, expect, it } from 'vitest';
import { keySlot } from '../../../../src/base/resp/key-slot.js';
import { ClusterWorld } from '../../../support/cluster-world.js';

const WITHOUT_AGE_LIMIT = ['cluster-replica-validity-factor 0'];

/** Writes keys with a hash tag to the master of its slot. */
function fill(cluster: ClusterWorld, name: string, tag: string, count: number): void {
  for (let i = 0; i < count; i++) cluster.call(name, 'SET', `{${tag}}${i}`, i);
}

/** Writes to a master that is cut off from the network. */
function fillBehindTheNetwork(cluster: ClusterWorld, name: string, count: number): void {
  const { server } = cluster.service(name);
  for (let i = 0; i < count; i++) server.propagation.add(0, ['SET', `{b}lost${i}`, 'x']);
  server.propagation.endUnit();
}

/** Waits until a replica of m1 has taken over. Returns it and the other replica. */
function untilSucceeded(cluster: ClusterWorld): { readonly winner: string; readonly other: string } {
  cluster.until(() => cluster.claimants(0).some((name) => name !== 'm1'), 60_000);
  const winner = cluster.claimants(0).find((name) => name !== 'm1')!;
  return { winner, other: winner === 'r1-1' ? 'r1-2' : 'r1-1' };
}

describe('a replica whose master dies right after its promotion', () => {
  it('takes over with the data of the former master', () => {
    const cluster = ClusterWorld.of(3, 2, ['cluster-node-timeout 5000']);
    fill(cluster, 'm1', 'b', 20);
    cluster.advance(1000);
    cluster.pause('m1');
    const { winner, other } = untilSucceeded(cluster);
    cluster.until(() => cluster.cluster(other).view.myself.master?.id === cluster.id(winner));
    cluster.pause(winner);
    cluster.until(() => cluster.claimants(0).includes(other), 60_000);
    expect(cluster.call(other, 'DBSIZE')).toBe(20);
  });
});

describe('a master that became a replica and has not synchronized', () => {
  it('takes over again when its successor dies and there is no other replica', () => {
    const cluster = ClusterWorld.of(3, 1);
    fill(cluster, 'm1', 'b', 20);
    cluster.pause('m1');
    cluster.until(() => cluster.claimants(0).includes('r1-1'), 20_000);
    cluster.resume('m1');
    cluster.until(() => !cluster.cluster('m1').view.myself.isMaster);
    cluster.pause('r1-1');
    expect(cluster.cluster('m1').lineage.isSynchronized).toBe(false);
    cluster.until(() => cluster.claimants(0).includes('m1'), 20_000);
    expect(cluster.call('m1', 'DBSIZE')).toBe(20);
  });

  it('ranks below a replica with the data of its successor, although its offset is greater', () => {
    const cluster = ClusterWorld.of(3, 2, WITHOUT_AGE_LIMIT);
    fill(cluster, 'm1', 'b', 20);
    cluster.isolate('m1');
    // The master accepts writes until it notices the partition.
    fillBehindTheNetwork(cluster, 'm1', 500);
    const { winner, other } = untilSucceeded(cluster);
    cluster.until(() => cluster.cluster(other).lineage.isSynchronized);
    cluster.call(winner, 'SET', '{b}new', 'kept');
    cluster.advance(1000);
    cluster.heal();
    cluster.virtualWorld.network.partition('m1', winner);
    cluster.until(() => !cluster.cluster('m1').view.myself.isMaster, 20_000);
    expect(cluster.cluster('m1').replication.processedOffset).toBeGreaterThan(
      cluster.cluster(other).lineage.offset,
    );
    cluster.kill(winner);
    cluster.until(() => cluster.claimants(0).length > 0, 20_000);
    expect(cluster.claimants(0)).toEqual([other]);
    expect(cluster.call(other, 'GET', '{b}new')).toBe('kept');
  });
});

describe('a replica that moved to another shard and has not synchronized', () => {
  /** r3-1 has the data of m3. It is a replica of m1 now, which it cannot reach. */
  function given(directives: readonly string[] = []): ClusterWorld {
    const cluster = ClusterWorld.of(3, 1, [...WITHOUT_AGE_LIMIT, ...directives]);
    fill(cluster, 'm1', 'b', 20);
    fill(cluster, 'm3', 'a', 500);
    cluster.advance(1000);
    cluster.virtualWorld.network.partition('r3-1', 'm1');
    cluster.cluster('r3-1').actions.replicate(cluster.seen('r3-1', 'm1'));
    cluster.advance(1000);
    return cluster;
  }

  it('sends offset 0 and does not win against a replica with the data', () => {
    const cluster = given();
    expect(cluster.seen('m2', 'r3-1').replicationOffset).toBe(0);
    cluster.kill('m1');
    cluster.until(() => cluster.claimants(0).length > 0, 20_000);
    expect(cluster.claimants(0)).toEqual(['r1-1']);
    expect(cluster.call('r1-1', 'DBSIZE')).toBe(20);
  });

  it('does not start an election while another replica has the data, and reports the reason', () => {
    const cluster = given(['data-loss-guards no']);
    cluster.call('r1-1', 'CONFIG', 'SET', 'cluster-replica-no-failover', 'yes');
    cluster.advance(1000);
    cluster.kill('m1');
    cluster.advance(20_000);
    expect(cluster.claimants(0)).toEqual([]);
    expect(cluster.cluster('r3-1').actions.reasonNotFailingOver).toContain('has no data of its shard');
  });

  it('wins if no replica has the data', () => {
    const cluster = given();
    cluster.kill('r1-1');
    cluster.kill('m1');
    cluster.until(() => cluster.claimants(0).length > 0, 20_000);
    expect(cluster.claimants(0)).toEqual(['r3-1']);
  });

  it("never wins with Valkey's cluster-replica-no-failover if-empty", () => {
    const cluster = given(['cluster-replica-no-failover if-empty', 'cluster-replica-priority 5']);
    for (const name of ['r1-1', 'm1']) cluster.kill(name);
    cluster.advance(20_000);
    expect(cluster.claimants(0)).toEqual([]);
    expect(cluster.cluster('r3-1').actions.reasonNotFailingOver).toContain('has no data of its shard');
  });

  it('drops the keys of its former shard when it takes over', () => {
    const cluster = given();
    cluster.kill('m1');
    cluster.call('r3-1', 'CLUSTER', 'FAILOVER', 'TAKEOVER');
    cluster.advance(1000);
    expect(cluster.call('r3-1', 'CLUSTER', 'COUNTKEYSINSLOT', keySlot('a'))).toBe(0);
  });

  it.each([['save 1 1'], ['appendonly yes']])(
    'still sends offset 0 after a restart with %s',
    (persistence) => {
      const cluster = given([persistence]);
      cluster.advance(3000);
      cluster.kill('r3-1');
      cluster.kill('m1');
      cluster.restart('r3-1');
      cluster.until(() => cluster.member('r3-1').dataService !== null);
      cluster.advance(100);
      expect(cluster.call('r3-1', 'DBSIZE')).toBe(500);
      expect(cluster.cluster('r3-1').lineage.offset).toBe(0);
      cluster.until(() => cluster.claimants(0).length > 0, 20_000);
      expect(cluster.claimants(0)).toEqual(['r1-1']);
    },
  );

  it('has data again after its return to the former shard', () => {
    const cluster = given();
    const { replication, lineage } = cluster.cluster('r3-1');
    cluster.virtualWorld.network.partition('r3-1', 'm3');
    cluster.cluster('r3-1').actions.replicate(cluster.seen('r3-1', 'm3'));
    expect(lineage.isSynchronized).toBe(false);
    expect(lineage.offset).toBeGreaterThan(1);
    expect(lineage.offset).toBe(replication.processedOffset);
  });

  it('is a normal replica once it has synchronized', () => {
    const cluster = given();
    expect(cluster.file('r3-1')).toContain(' datasetShard ');
    cluster.heal();
    cluster.untilReady();
    expect(cluster.file('r3-1')).not.toContain('datasetShard');
    cluster.until(() => cluster.seen('m2', 'r3-1').replicationOffset > 0, 1000);
    expect(cluster.call('r3-1', 'DBSIZE')).toBe(20);
  });
});

describe('a replica that has deleted its dataset for a snapshot', () => {
  it('takes over only when it has loaded the whole snapshot', () => {
    const cluster = ClusterWorld.of(3, 1, ['repl-backlog-size 16384']);
    fill(cluster, 'm1', 'b', 200);
    cluster.virtualWorld.network.partition('m1', 'r1-1');
    cluster.virtualWorld.network.cut('m1', 'r1-1');
    cluster.call('m1', 'SET', '{b}large', 'x'.repeat(100_000));
    // The replica has noticed the break. Loading the next snapshot takes ten seconds.
    cluster.until(() => cluster.cluster('r1-1').replication.asReplica?.link.isUp === false);
    cluster.call('r1-1', 'CONFIG', 'SET', 'key-load-delay', 50_000);
    cluster.heal();
    const { lineage, actions } = cluster.cluster('r1-1');
    expect(actions.reasonNotFailingOver).toBeNull();
    cluster.until(() => lineage.offset === 0, 20_000);
    cluster.kill('m1');
    cluster.advance(8000);
    expect(cluster.claimants(0)).toEqual([]);
    expect(cluster.cluster('r1-1').actions.reasonNotFailingOver).toContain('never synchronized');
    cluster.until(() => cluster.claimants(0).includes('r1-1'), 20_000);
    expect(cluster.call('r1-1', 'DBSIZE')).toBe(201);
  });
});

describe('a manual failover to a replica that has not synchronized', () => {
  it('waits for the data, even if both nodes have the same offset', () => {
    const cluster = ClusterWorld.of(3, 0);
    fill(cluster, 'm1', 'b', 20);
    // The snapshot begins one second after the request.
    cluster.call('m1', 'CONFIG', 'SET', 'repl-diskless-sync-delay', 1);
    cluster.start('late');
    cluster.meet('m1', 'late');
    cluster.until(() => [...cluster.cluster('late').view.nodes].length === 4);
    cluster.advance(2000);
    cluster.cluster('late').actions.replicate(cluster.seen('late', 'm1'));
    cluster.cluster('late').actions.failOver('coordinated');
    cluster.until(() => cluster.claimants(0).includes('late'), 20_000);
    expect(cluster.call('late', 'DBSIZE')).toBe(20);
  });
});

it('every node lists the same replicas, also before the first write', () => {
  const cluster = ClusterWorld.of(2, 1);
  const answers = (): Set<string> =>
    new Set(
      ['m1', 'm2', 'r1-1', 'r2-1'].map((name) => JSON.stringify(cluster.call(name, 'CLUSTER', 'SLOTS'))),
    );
  cluster.until(() => answers().size === 1, 5000);
  expect([...answers()][0]).toContain(cluster.address('r2-1'));
});
