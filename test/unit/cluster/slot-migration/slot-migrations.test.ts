/** CLUSTER MIGRATESLOTS between simulated nodes. */
import { describe, expect, it } from 'vitest';
import { parseProgress } from '../../../../src/cluster/slot-migration/progress-text.js';
import { encodeCommand } from '../../../../src/base/resp/command-writer.js';
import { keySlot } from '../../../../src/base/resp/key-slot.js';
import { ClusterWorld } from '../../../support/cluster-world.js';

const TAG = '{b}';
const SLOT = keySlot(TAG);
const KEYS = 300;

/** Three masters with one replica each. m1 has keys in one slot. */
function filled(directives: readonly string[] = [], replicas = 1): ClusterWorld {
  const cluster = ClusterWorld.of(3, replicas, directives);
  for (let i = 0; i < KEYS; i++) cluster.call('m1', 'SET', `${TAG}${i}`, `value-${i}`);
  return cluster;
}

function migrate(cluster: ClusterWorld, from: string, to: string, ...ranges: readonly number[]): void {
  const words = ranges.length === 0 ? [SLOT, SLOT] : ranges;
  const reply = cluster.call(from, 'CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', ...words, 'NODE', cluster.id(to));
  expect(reply).toBe('OK');
}

function stateOf(cluster: ClusterWorld, name: string): string {
  return cluster.cluster(name).actions.slotMigrations.list[0]?.state ?? 'none';
}

/** One node has the slot with all its keys, all nodes agree on it, and no other node has any. */
function expectWhole(cluster: ClusterWorld, owner: string): void {
  cluster.untilReady();
  expect(cluster.claimants(SLOT)).toEqual([owner]);
  for (const name of cluster.names) {
    const isInShard = name === owner || cluster.cluster(name).view.myself.master?.id === cluster.id(owner);
    expect(cluster.call(name, 'DBSIZE'), name).toBe(isInShard ? KEYS : 0);
    expect(cluster.cluster(name).actions.slotMigrations.imports.foreignKeys.marks.all, name).toEqual([]);
  }
  expect(cluster.call(owner, 'GET', `${TAG}7`)).toBe('value-7');
}

describe('whole slots', () => {
  it('move with their keys to another master and its replicas, and all nodes agree', () => {
    const cluster = filled();
    migrate(cluster, 'm1', 'm2', 0, 5, SLOT, SLOT);
    cluster.until(() => stateOf(cluster, 'm1') === 'success', 2000);
    expect(stateOf(cluster, 'm2')).toBe('success');
    cluster.advance(1000);
    expectWhole(cluster, 'm2');
    expect(cluster.claimants(5)).toEqual(['m2']);
    expect(cluster.claimants(6)).toEqual(['m1']);
    expect(cluster.hasLine('m1', `Moved slots 0-5 ${SLOT}-${SLOT} to ${cluster.id('m2')}`)).toBe(true);
  });

  it('leave a master with clients no faster than the target takes them', () => {
    const cluster = ClusterWorld.of(3, 0, []);
    // The keys are small, so that the buffers of the connection could take them all.
    const keys = Array.from({ length: 4000 }, (_, number) => `${TAG}${number}`);
    cluster.call('m1', 'MSET', ...keys.flatMap((key) => [key, 'v']));
    migrate(cluster, 'm1', 'm2');
    cluster.until(() => stateOf(cluster, 'm1') === 'snapshotting', 2000);
    cluster.pause('m2');
    cluster.advance(300);
    const [{ message }] = cluster.cluster('m1').actions.slotMigrations.list;
    expect(parseProgress(message)?.keys).toBeLessThan(2100);
    cluster.resume('m2');
    cluster.until(() => stateOf(cluster, 'm1') === 'success', 2000);
    expect(cluster.call('m2', 'DBSIZE')).toBe(keys.length);
  });

  it('have the writes of a slow script once, although it ran while they were sent', () => {
    const cluster = filled(['busy-reply-threshold 1']);
    const key = `${TAG}count`;
    const script = "local count = redis.call('INCR', KEYS[1]) for i = 1, 3e7 do end return count";
    const { clients, suspension } = cluster.service('m1').server;
    migrate(cluster, 'm1', 'm2');
    clients.createInternal('normal').onData(encodeCommand(['EVAL', script, '1', key]));
    cluster.until(() => suspension.isActive && stateOf(cluster, 'm1') !== 'connecting', 2000);
    cluster.until(() => stateOf(cluster, 'm1') === 'success', 10_000);
    expect(cluster.call('m2', 'GET', key)).toBe('1');
  });

  it('move from several masters to one at the same time', () => {
    const cluster = filled();
    migrate(cluster, 'm1', 'm2', 0, 5);
    migrate(cluster, 'm3', 'm2', 16_380, 16_383);
    // The target waits for its replica before it takes slots, so both masters have granted theirs by then.
    cluster.pause('r2-1');
    cluster.until(() => ['m1', 'm3'].every((name) => stateOf(cluster, name) === 'success'), 2000);
    cluster.advance(1000);
    expect([cluster.claimants(5), cluster.claimants(16_383)]).toEqual([['m2'], ['m2']]);
  });

  it.each([[['m1', 'm2']], [['m1', 'm2', 'm3']]])(
    'move in the circle %j at the same time, and no source outbids its own grant',
    (circle) => {
      const cluster = ClusterWorld.of(3, 0, []);
      const moves = circle.map((from, index) => ({
        from,
        to: circle[(index + 1) % circle.length],
        slot: index * 6000,
      }));
      const replies: unknown[] = [];
      for (const { from, to, slot } of moves) {
        const order = ['CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', slot, slot, 'NODE', cluster.id(to)];
        cluster.send(from, order, (reply) => replies.push(reply));
      }
      const epochOf = (name: string): bigint => cluster.cluster(name).view.myself.configEpoch;
      cluster.until(() => {
        for (const { from, to, slot } of moves) {
          if (cluster.claimants(slot).length > 1) expect(epochOf(to)).toBeGreaterThan(epochOf(from));
        }
        return moves.every(({ to, slot }) => cluster.claimants(slot).join() === to);
      }, 300);
      expect(replies).toEqual(circle.map(() => 'OK'));
    },
  );

  it('are not taken back by the end of an import key by key, or by BUMPEPOCH', () => {
    const cluster = filled();
    cluster.call('m1', 'CLUSTER', 'SETSLOT', 16_000, 'IMPORTING', cluster.id('m3'));
    const settle = (): string =>
      String(cluster.call('m1', 'CLUSTER', 'SETSLOT', 16_000, 'NODE', cluster.id('m1')));
    migrate(cluster, 'm1', 'm2');
    cluster.until(() => stateOf(cluster, 'm1') === 'failover-granted', 2000);
    cluster.pause('m2');
    expect(settle()).toContain('TRYAGAIN');
    expect(String(cluster.call('m1', 'CLUSTER', 'BUMPEPOCH'))).toContain('TRYAGAIN');
    cluster.resume('m2');
    cluster.until(() => stateOf(cluster, 'm1') !== 'failover-granted', 5000);
    expect(settle()).toBe('OK');
  });

  describe.each([
    ['IMPORTING', 'm1'],
    ['NODE', 'm2'],
  ])('get SETSLOT %s refused at the target', (action, node) => {
    /** The target has keys, and the source is paused. */
    function refused(): ClusterWorld {
      const cluster = filled();
      migrate(cluster, 'm1', 'm2');
      cluster.until(() => cluster.service('m2').server.keyspace.slotIndex!.countIn(SLOT) > 0, 2000);
      cluster.pause('m1');
      const reply = cluster.call('m2', 'CLUSTER', 'SETSLOT', SLOT, action, cluster.id(node));
      expect(String(reply)).toContain('TRYAGAIN This node is receiving the whole slot');
      return cluster;
    }

    it('and are not open when they have moved', () => {
      const cluster = refused();
      cluster.resume('m1');
      cluster.advance(1000);
      expectWhole(cluster, 'm2');
      expect(cluster.cluster('m2').view.importingFrom.size).toBe(0);
    });

    it('and leave no key there when the move fails', () => {
      const cluster = refused();
      cluster.until(() => stateOf(cluster, 'm2') === 'failed', 60_000);
      cluster.advance(1000);
      expect(cluster.service('m2').server.keyspace.slotIndex!.countIn(SLOT)).toBe(0);
      expect(cluster.call('m2', 'CLUSTER', 'SETSLOT', SLOT, action, cluster.id(node))).toBe('OK');
    });
  });

  it('are served by the source until they are served by the target, with a single MOVED between', () => {
    const cluster = filled();
    migrate(cluster, 'm1', 'm2');
    const replies: unknown[] = [];
    for (let i = 0; replies.at(-1) instanceof Error === false && i < 5000; i++) {
      replies.push(cluster.call('m1', 'MSET', `${TAG}0`, i, `${TAG}1`, i, `${TAG}new-${i % 10}`, i));
    }
    const written = replies.length - 2;
    expect(written).toBeGreaterThan(0);
    expect(new Set(replies.slice(0, -1))).toEqual(new Set(['OK']));
    expect(String(replies.at(-1))).toContain(`MOVED ${SLOT} ${cluster.address('m2')}`);
    expect(cluster.call('m2', 'MGET', `${TAG}0`, `${TAG}1`)).toEqual([String(written), String(written)]);
  });

  it('are not shown by the target and its replicas before they are theirs', () => {
    const cluster = filled();
    const own = ['a', 'b', 'c', 'd', 'e'].map((name) => `{c}${name}`);
    expect(cluster.claimants(keySlot('{c}'))).toEqual(['m2']);
    for (const key of own) cluster.call('m2', 'SET', key, 1);
    // The source cannot pause writes meanwhile, so it keeps the slots.
    cluster.call('m1', 'CLIENT', 'PAUSE', 5000, 'WRITE');
    migrate(cluster, 'm1', 'm2');
    cluster.until(() => stateOf(cluster, 'm1') === 'waiting-to-pause', 1000);
    cluster.advance(100);
    for (const name of ['m2', 'r2-1']) {
      expect(cluster.service(name).server.keyspace.size, name).toBe(KEYS + own.length);
      expect((cluster.call(name, 'KEYS', '*') as string[]).sort(), name).toEqual(own);
      const [, found] = cluster.call(name, 'SCAN', 0, 'COUNT', 10_000) as [string, string[]];
      expect(found.sort(), name).toEqual(own);
      expect(cluster.call(name, 'DBSIZE'), name).toBe(own.length);
      expect(own, name).toContain(cluster.call(name, 'RANDOMKEY'));
    }
    expect(stateOf(cluster, 'r2-1')).toBe('occurring-on-primary');
    cluster.until(() => stateOf(cluster, 'm1') === 'success', 8000);
    expect((cluster.call('m2', 'KEYS', `${TAG}*`) as string[]).length).toBe(KEYS);
  });

  it('stay at the source when the migration is cancelled, and the target deletes its keys', () => {
    const cluster = filled();
    cluster.call('m1', 'CLIENT', 'PAUSE', 1000, 'WRITE');
    migrate(cluster, 'm1', 'm2');
    cluster.advance(100);
    expect(cluster.call('m1', 'CLUSTER', 'CANCELSLOTMIGRATIONS')).toBe('OK');
    cluster.advance(2000);
    expect([stateOf(cluster, 'm1'), stateOf(cluster, 'm2')]).toEqual(['cancelled', 'failed']);
    expectWhole(cluster, 'm1');
  });

  it('stay at the source when the target is flushed or refuses a command', () => {
    for (const spoil of [['FLUSHALL'], ['CONFIG', 'SET', 'maxmemory', '1']]) {
      const cluster = filled(['maxmemory-policy noeviction']);
      cluster.call('m1', 'CLIENT', 'PAUSE', 500, 'WRITE');
      if (spoil[0] === 'CONFIG') cluster.call('m2', ...spoil);
      migrate(cluster, 'm1', 'm2');
      cluster.advance(100);
      if (spoil[0] !== 'CONFIG') cluster.call('m2', ...spoil);
      cluster.advance(2000);
      expect(stateOf(cluster, 'm1')).toBe('failed');
      expectWhole(cluster, 'm1');
    }
  });
});

describe('when a node dies at any moment of a migration', () => {
  const delaysMs = [1, 2, 3, 3.5, 4, 4.5, 5, 6, 8];
  const directives = ['appendonly yes', 'appendfsync always'];

  it.each(delaysMs)('one shard has the slot with all keys: the target dies after %s ms', (delayMs) => {
    const cluster = filled(directives);
    migrate(cluster, 'm1', 'm2');
    cluster.advance(delayMs);
    cluster.kill('m2');
    cluster.untilReadyAfterLoss('m2');
    cluster.advance(5000);
    expectWhole(cluster, cluster.claimants(SLOT)[0]!);
    cluster.member('m2').start();
    cluster.advance(3000);
    expectWhole(cluster, cluster.claimants(SLOT)[0]!);
  });

  it.each(delaysMs)('one shard has the slot with all keys: the source dies after %s ms', (delayMs) => {
    const cluster = filled(directives);
    migrate(cluster, 'm1', 'm2');
    cluster.advance(delayMs);
    cluster.kill('m1');
    cluster.untilReadyAfterLoss('m1');
    cluster.advance(5000);
    expectWhole(cluster, cluster.claimants(SLOT)[0]!);
    cluster.member('m1').start();
    cluster.advance(3000);
    expectWhole(cluster, cluster.claimants(SLOT)[0]!);
  });
});

describe('CLUSTER MIGRATESLOTS', () => {
  it('refuses what it cannot do with a clear error, and then moves nothing', () => {
    const cluster = ClusterWorld.of(3, 1);
    const [m2, m3, r1] = ['m2', 'm3', 'r1-1'].map((name) => cluster.id(name));
    const refusalOf = (node: string, ...words: readonly (string | number)[]): string =>
      String(cluster.call(node, 'CLUSTER', 'MIGRATESLOTS', ...words));
    expect(refusalOf('m1', 'SLOTSRANGE', 0, 0, 'NODE')).toContain('wrong number of arguments');
    expect(refusalOf('m1', 'SLOTSRANGE', 0, 5, 'TO', m2!)).toContain('Invalid or out of range slot');
    expect(refusalOf('m1', 'RANGE', 0, 5, 'NODE', m2!)).toContain('syntax error');
    expect(refusalOf('m1', 'SLOTSRANGE', 5, 0, 'NODE', m2!)).toContain('start slot number 5 is greater');
    expect(refusalOf('m1', 'SLOTSRANGE', 0, 16_384, 'NODE', m2!)).toContain('Invalid or out of range slot');
    expect(refusalOf('m1', 'SLOTSRANGE', 0, 5, 5, 9, 'NODE', m2!)).toContain(
      'Slot 5 specified multiple times',
    );
    expect(refusalOf('m1', 'SLOTSRANGE', 0, 5, 'NODE', m2!, 'SLOTSRANGE', 5, 6, 'NODE', m3!)).toContain(
      'Slot 5 specified multiple times',
    );
    expect(refusalOf('m2', 'SLOTSRANGE', 0, 5, 'NODE', m3!)).toContain("I'm not the owner of hash slot 0");
    expect(refusalOf('m1', 'SLOTSRANGE', 0, 5, 'NODE', 'x'.repeat(40))).toContain('Unknown node');
    expect(refusalOf('m1', 'SLOTSRANGE', 0, 5, 'NODE', r1!)).toContain('Target node is not a master');
    expect(refusalOf('m1', 'SLOTSRANGE', 0, 5, 'NODE', cluster.id('m1'))).toContain('is this node');
    expect(refusalOf('r1-1', 'SLOTSRANGE', 0, 5, 'NODE', m2!)).toContain('only with masters');
    expect(cluster.call('m1', 'CLUSTER', 'GETSLOTMIGRATIONS')).toEqual([]);
  });

  it('refuses slots that are being moved already', () => {
    const cluster = ClusterWorld.of(3, 0);
    migrate(cluster, 'm1', 'm2', 0, 9);
    const again = cluster.call(
      'm1',
      'CLUSTER',
      'MIGRATESLOTS',
      'SLOTSRANGE',
      9,
      12,
      'NODE',
      cluster.id('m3'),
    );
    expect(String(again)).toContain('Slot 9 is already being moved');
  });

  it('moves slots to several masters, one after the other', () => {
    const cluster = ClusterWorld.of(3, 0);
    const [m2, m3] = ['m2', 'm3'].map((name) => cluster.id(name));
    const words = ['SLOTSRANGE', 0, 9, 'NODE', m2!, 'SLOTSRANGE', 10, 19, 'NODE', m3!];
    expect(cluster.call('m1', 'CLUSTER', 'MIGRATESLOTS', ...words)).toBe('OK');
    cluster.until(() => cluster.claimants(0)[0] === 'm2' && cluster.claimants(19)[0] === 'm3', 2000);
    cluster.untilReady();
  });
});
