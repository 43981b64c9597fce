/** Full and partial resynchronization between servers, with both sides running. */
import { describe, expect, it } from 'vitest';
import { ABSENT_PORTS } from '../../../src/engine/server/ports.js';
import {
  PORT,
  ReplicationWorld,
  snapshotFacts,
  type ReplicatedServer,
} from '../../support/replication-world.js';

/** Writes keys of several types to several databases. */
function fill(master: ReplicatedServer): void {
  master.call('SET', 'a', '1');
  master.call('RPUSH', 'list', 'x', 'y');
  master.call('SET', 'expiring', '1', 'PX', 100_000);
  master.call('SET', 'large', 'z'.repeat(300_000));
  master.call('SELECT', 3);
  master.call('SET', 'elsewhere', '2');
  master.call('SELECT', 0);
}

function syncCounts(master: ReplicatedServer): { full: number; partial: number; refused: number } {
  const { syncFull, syncPartialOk, syncPartialError } = master.server.statistics;
  return { full: syncFull, partial: syncPartialOk, refused: syncPartialError };
}

describe('full resynchronization', () => {
  const ways = ['yes', 'no'].flatMap((diskless) =>
    ['disabled', 'on-empty-db', 'swapdb'].map((load) => ({ diskless, load })),
  );

  it.each(ways)('copies the dataset: repl-diskless-sync $diskless, load $load', ({ diskless, load }) => {
    const world = new ReplicationWorld();
    const master = world.start('master', { 'repl-diskless-sync': diskless });
    const replica = world.start('replica', { 'repl-diskless-load': load });
    fill(master);
    if (load !== 'on-empty-db') replica.call('SET', 'old', 'data');
    world.follow(replica, master);
    expect(replica.dataset()).toEqual(master.dataset());
    master.call('SET', 'after', '1');
    world.settle(master, replica);
    expect(replica.dataset()).toEqual(master.dataset());
    expect(replica.replid).toBe(master.replid);
  });

  it.each(['disabled', 'swapdb'])('is repeated when the functions cannot be loaded: load %s', (load) => {
    const world = new ReplicationWorld();
    const [master, replica] = [world.start('master'), world.start('replica', { 'repl-diskless-load': load })];
    master.call('SET', 'a', '1');
    master.persistence.snapshots.installFunctions(['#!lua name=lib\n']);
    let attempts = 0;
    const functions = {
      sources: () => [],
      restore: () => (++attempts <= 1 ? 'ERR no such engine' : null),
      check: () => null,
      clear: () => undefined,
    };
    replica.server.portTable.install('scripting', { ...ABSENT_PORTS.scripting, functions });
    replica.call('REPLICAOF', master.host, PORT);
    world.until(() => attempts === 1);
    expect(replica.isUp).toBe(false);
    expect(replica.call('DBSIZE')).toBe(0);
    world.until(() => replica.isUp);
    expect(attempts).toBe(2);
    expect(replica.dataset()).toEqual(master.dataset());
  });

  it('of a small dataset takes less than 20 ms without repl-diskless-sync-delay', () => {
    const world = new ReplicationWorld({ latency: 0.1, diskLatency: 0.1, syncLatency: 1 });
    const [master, replica] = [world.start('master'), world.start('replica')];
    master.call('SET', 'a', '1');
    expect(world.follow(replica, master)).toBeLessThan(20);
  });

  it('includes writes that follow the snapshot, each in its own database', () => {
    const world = new ReplicationWorld({ latency: 50 });
    const [master, replica] = [world.start('master'), world.start('replica')];
    fill(master);
    replica.call('REPLICAOF', master.host, PORT);
    for (let i = 0; i < 100; i++) {
      master.call('SELECT', i % 4);
      master.call('INCR', 'counter');
      world.advance(7);
    }
    world.settle(master, replica);
    expect(replica.dataset()).toEqual(master.dataset());
    expect(syncCounts(master).full).toBe(1);
  });

  it('waits for further replicas, and takes one snapshot for all of them', () => {
    const world = new ReplicationWorld();
    const master = world.start('master', { 'repl-diskless-sync-delay': '5' });
    const [first, second] = [world.start('first'), world.start('second')];
    first.call('REPLICAOF', master.host, PORT);
    world.advance(4000);
    expect(master.info().slave0).toContain('state=wait_bgsave');
    second.call('REPLICAOF', master.host, PORT);
    world.until(() => first.isUp && second.isUp);
    expect(master.logged('Starting BGSAVE for SYNC')).toHaveLength(1);
  });

  it('begins before the delay is over when repl-diskless-sync-max-replicas is reached', () => {
    const world = new ReplicationWorld();
    const master = world.start('master', {
      'repl-diskless-sync-delay': '1000',
      'repl-diskless-sync-max-replicas': '2',
    });
    const [first, second] = [world.start('first'), world.start('second')];
    first.call('REPLICAOF', master.host, PORT);
    world.advance(2000);
    expect(first.isUp).toBe(false);
    expect(world.follow(second, master)).toBeLessThan(1000);
    world.until(() => first.isUp);
  });

  it('leaves the old dataset readable until the new one is complete', () => {
    const world = new ReplicationWorld({ latency: 100 });
    const [master, replica] = [world.start('master'), world.start('replica')];
    fill(master);
    replica.call('SET', 'old', 'data');
    replica.call('REPLICAOF', master.host, PORT);
    world.until(() => replica.replication.asReplica?.link.stateName === 'sync');
    expect(replica.call('GET', 'old')).toBe('data');
    world.until(() => replica.isUp);
    expect(replica.call('GET', 'old')).toBeNull();
  });
});

describe('partial resynchronization', () => {
  it('follows at once after the connection has broken', () => {
    const world = new ReplicationWorld();
    const [master, replica] = [world.start('master'), world.start('replica')];
    world.follow(replica, master);
    master.call('SET', 'a', '1');
    world.world.network.cut('master', 'replica');
    for (let i = 0; i < 10; i++) master.call('INCR', 'a');
    expect(world.until(() => replica.isUp && replica.offset === master.offset)).toBeLessThan(100);
    expect(replica.dataset()).toEqual(master.dataset());
    expect(syncCounts(master)).toEqual({ full: 1, partial: 1, refused: 1 });
  });

  it('continues in the database that was selected when the connection broke', () => {
    const world = new ReplicationWorld();
    const [master, replica] = [world.start('master'), world.start('replica')];
    world.follow(replica, master);
    master.call('SELECT', 7);
    master.call('SET', 'a', '1');
    world.settle(master, replica);
    world.world.network.cut('master', 'replica');
    master.call('SET', 'b', '2');
    world.settle(master, replica);
    expect(Object.keys(replica.dataset())).toEqual(['7/a', '7/b']);
  });

  it('is impossible when the backlog is smaller than the missed writes', () => {
    const world = new ReplicationWorld();
    const master = world.start('master', { 'repl-backlog-size': '16kb' });
    const replica = world.start('replica');
    world.follow(replica, master);
    const heal = world.world.network.partition('master', 'replica');
    world.world.network.cut('master', 'replica');
    for (let i = 0; i < 10; i++) master.call('SET', `k${i}`, 'v'.repeat(10_000));
    heal();
    world.settle(master, replica);
    expect(replica.dataset()).toEqual(master.dataset());
    expect(syncCounts(master)).toMatchObject({ full: 2, partial: 0 });
  });

  it('lets the other replicas and the returning old master follow a promoted replica', () => {
    const world = new ReplicationWorld();
    const [a, b, c] = [world.start('a'), world.start('b'), world.start('c')];
    world.follow(b, a);
    world.follow(c, a);
    a.call('SET', 'k', '1');
    world.settle(a, b, c);
    const heal = world.world.network.partition('a', ['b', 'c']);
    b.call('REPLICAOF', 'NO', 'ONE');
    b.call('SET', 'k', '2');
    world.follow(c, b);
    world.settle(b, c);
    heal();
    world.follow(a, b);
    world.settle(b, a, c);
    expect(a.dataset()).toEqual(b.dataset());
    expect(c.dataset()).toEqual(b.dataset());
    expect(syncCounts(b)).toEqual({ full: 0, partial: 2, refused: 0 });
    expect(b.info()).toMatchObject({ role: 'master', connected_slaves: '2' });
    expect(a.replid).toBe(b.replid);
  });

  it('is refused to an old master with writes that the new master lacks', () => {
    const world = new ReplicationWorld();
    const [a, b] = [world.start('a'), world.start('b')];
    world.follow(b, a);
    world.settle(a, b);
    const heal = world.world.network.partition('a', 'b');
    a.call('SET', 'lost', '1');
    b.call('REPLICAOF', 'NO', 'ONE');
    b.call('SET', 'kept', '1');
    heal();
    world.follow(a, b);
    expect(Object.keys(a.dataset())).toEqual(['0/kept']);
    expect(syncCounts(b)).toEqual({ full: 1, partial: 0, refused: 1 });
  });

  it('is possible for a replica that was restarted from its snapshot', () => {
    const world = new ReplicationWorld();
    const [master, replica] = [world.start('master'), world.start('replica')];
    world.follow(replica, master);
    master.call('SELECT', 2);
    master.call('SET', 'a', '1');
    world.settle(master, replica);
    const position = replica.replication.streamPosition!;
    expect(position).toMatchObject({ replid: master.replid, offset: master.offset, streamDatabase: 2 });
    replica.process.kill();
    master.call('SET', 'b', '2');
    const restarted = world.start('replica', { replicaof: `${master.host} ${PORT}` });
    restarted.replication.start(snapshotFacts(position));
    world.settle(master, restarted);
    expect(Object.keys(restarted.dataset())).toEqual(['2/b']);
    expect(syncCounts(master)).toMatchObject({ full: 1, partial: 1 });
  });

  it.each([
    ['FLUSHALL', [['FLUSHALL']]],
    ['DEBUG RELOAD in a transaction', [['MULTI'], ['INCR', 'counter'], ['DEBUG', 'RELOAD'], ['EXEC']]],
  ])('is not tried with a snapshot that is ahead of the stream, after %s', (_name, commands) => {
    const world = new ReplicationWorld();
    const master = world.start('master', { 'enable-debug-command': 'yes' });
    const replica = world.start('replica');
    master.call('CONFIG', 'SET', 'save', '3600 100');
    world.follow(replica, master);
    master.call('INCR', 'counter');
    world.settle(master, replica);
    for (const command of commands) master.call(...command);
    expect(master.logged('DB saved on disk')).toHaveLength(1);
    world.settle(master, replica);
    master.process.kill();
    replica.call('REPLICAOF', 'NO', 'ONE');
    const restarted = world.start('master', { replicaof: `${replica.host} ${PORT}` }).load();
    world.settle(replica, restarted);
    expect(restarted.dataset()).toEqual(replica.dataset());
    expect(syncCounts(replica)).toMatchObject({ full: 1, partial: 0 });
  });

  it('is possible with a master that was restarted from its snapshot, for replicas that were up to date', () => {
    const world = new ReplicationWorld();
    const [master, replica] = [world.start('master'), world.start('replica')];
    world.follow(replica, master);
    master.call('SET', 'a', '1');
    world.settle(master, replica);
    const position = master.replication.streamPosition!;
    master.process.kill();
    const restarted = world.start('master');
    restarted.call('SET', 'a', '1');
    restarted.replication.start(snapshotFacts(position));
    restarted.call('SET', 'b', '2');
    world.settle(restarted, replica);
    expect(Object.keys(replica.dataset())).toEqual(['0/a', '0/b']);
    expect(syncCounts(restarted)).toEqual({ full: 0, partial: 1, refused: 0 });
    expect(restarted.info()).toMatchObject({ master_replid2: position.replid });
  });
});

describe('a chain of replicas', () => {
  it('has the same offsets and ids everywhere, so that the last replica can follow the first server', () => {
    const world = new ReplicationWorld();
    const [a, b, c] = [world.start('a'), world.start('b'), world.start('c')];
    fill(a);
    world.follow(b, a);
    world.follow(c, b);
    a.call('SELECT', 5);
    a.call('SET', 'k', '1');
    a.call('MULTI');
    a.call('INCR', 'k');
    a.call('INCR', 'k');
    a.call('EXEC');
    world.settle(a, b, c);
    expect(c.dataset()).toEqual(a.dataset());
    expect(c.replid).toBe(a.replid);
    world.follow(c, a);
    a.call('INCR', 'k');
    world.settle(a, b, c);
    expect(syncCounts(a)).toMatchObject({ full: 1, partial: 1 });
    expect(c.dataset()).toEqual(a.dataset());
  });

  it('learns the new replication id when its first replica is promoted', () => {
    const world = new ReplicationWorld();
    const [a, b, c] = [world.start('a'), world.start('b'), world.start('c')];
    world.follow(b, a);
    world.follow(c, b);
    a.call('SET', 'k', '1');
    world.settle(a, b, c);
    b.call('REPLICAOF', 'NO', 'ONE');
    world.until(() => c.isUp && c.replid === b.replid);
    b.call('SET', 'k', '2');
    world.settle(b, c);
    expect(c.dataset()).toEqual(b.dataset());
    expect(syncCounts(b)).toMatchObject({ full: 1, partial: 1 });
  });

  it('is synchronized only while its first replica has a master', () => {
    const world = new ReplicationWorld();
    const [b, c] = [world.start('b'), world.start('c')];
    b.call('REPLICAOF', '10.99.99.99', PORT);
    c.call('REPLICAOF', b.host, PORT);
    world.advance(2000);
    expect(c.isUp).toBe(false);
    expect(c.logged('NOMASTERLINK').length).toBeGreaterThan(0);
    b.call('REPLICAOF', 'NO', 'ONE');
    world.until(() => c.isUp);
  });
});

describe('a replica under CLIENT PAUSE', () => {
  it('receives the stream, and applies it after the pause', () => {
    const world = new ReplicationWorld();
    const [master, replica] = [world.start('master'), world.start('replica')];
    world.follow(replica, master);
    const { pause } = replica.server;
    pause.begin('client', 100_000, true);
    master.call('SET', 'a', '1');
    world.advance(500);
    expect(replica.call('GET', 'a')).toBeNull();
    pause.end('client');
    world.settle(master, replica);
    expect(replica.call('GET', 'a')).toBe('1');
    expect(replica.dataset()).toEqual(master.dataset());
  });
});
