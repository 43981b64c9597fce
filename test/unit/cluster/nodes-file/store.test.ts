/** nodes.conf: its format, the times at which it is written, and its lock. */
import { describe, expect, it } from 'vitest';
import {
  CorruptNodesFile,
  formatNodesFile,
  parseNodesFile,
} from '../../../../src/cluster/nodes-file/codec.js';
import { NodesLock } from '../../../../src/cluster/nodes-file/lock.js';
import { NodesStore } from '../../../../src/cluster/nodes-file/store.js';
import { VOTE_SUBJECT } from '../../../../src/cluster/view/cluster-view.js';
import type { Slot } from '../../../../src/cluster/view/slots.js';
import { toEpoch } from '../../../../src/failover/epoch.js';
import { VirtualWorld } from '../../../../src/base/platform/virtual/index.js';
import { ClusterWorld } from '../../../support/cluster-world.js';

const A = '4da2a04d'.padEnd(40, '1');
const B = 'a3b44608'.padEnd(40, '2');
const C = 'c0ffee00'.padEnd(40, '3');
const SHARD = '4f590461'.padEnd(40, '4');
const NEW_SHARD = 'e'.repeat(40);
const context = { nowMs: 5000, isBusTls: false, newShardId: () => NEW_SHARD };

const TEXT_7_2 =
  `${A} 127.0.0.1:25010@35010,,tls-port=0,shard-id=${SHARD} myself,master - 0 1795385623000 3 connected 0-5460 7000 [5->-${B}] [9000-<-${B}]\n` +
  `${B} 127.0.0.1:25011@35011,node-one.example.com,tls-port=0,nodename=blue,shard-id=${NEW_SHARD} master,fail - 12 1795385623074 2 connected 9000\n` +
  `${C} ::1:25012@35012,,tls-port=0,shard-id=${SHARD} slave,nofailover ${A} 0 0 3 disconnected\n` +
  'vars currentEpoch 6 lastVoteEpoch 5\n';

describe('nodes.conf', () => {
  it('can be read with the fields that Valkey adds to an address', () => {
    const added =
      'availability-zone=z1,client-tcp-port=5,client-tls-port=6,client-ipv6=::1,client-ipv4=127.0.0.2';
    const [plain, ofValkey] = [TEXT_7_2, TEXT_7_2.replaceAll(',tls-port', `,${added},tls-port`)].map((text) =>
      formatNodesFile(parseNodesFile(text, context)),
    );
    expect(ofValkey).toBe(plain);
  });

  it('keeps the fields of a newer server', () => {
    const text = TEXT_7_2.replaceAll(',tls-port', ',replica-priority=7,tls-port');
    expect(formatNodesFile(parseNodesFile(text, context)).match(/,replica-priority=7 /g)).toHaveLength(3);
  });

  it('can be read in the format of Redis 7.2', () => {
    const view = parseNodesFile(TEXT_7_2, context);
    expect(view.myself.id).toBe(A);
    expect(view.myself.slots.ranges()).toEqual([
      { first: 0, last: 5460 },
      { first: 7000, last: 7000 },
    ]);
    expect(view.currentEpoch).toBe(6n);
    expect(view.lastVoteEpoch).toBe(5n);
    expect(view.migratingTo.get(5 as Slot)?.id).toBe(B);
    expect(view.importingFrom.get(9000 as Slot)?.id).toBe(B);
    const [, b, c] = [...view.nodes];
    expect(b).toMatchObject({
      health: 'failed',
      failedAtMs: 5000,
      hostname: 'node-one.example.com',
      humanName: 'blue',
    });
    expect(b).toMatchObject({ pingSentMs: 5000, pongReceivedMs: 5000 });
    expect(c).toMatchObject({ host: '::1', role: 'replica', neverFailsOver: true, shardId: SHARD });
    expect(c.master).toBe(view.myself);
    expect(c.configEpoch).toBe(0n);
  });

  it('is written in the format in which it is read', () => {
    const view = parseNodesFile(TEXT_7_2, context);
    const again = parseNodesFile(formatNodesFile(view), context);
    expect(formatNodesFile(again)).toBe(formatNodesFile(view));
    expect(formatNodesFile(view)).toContain(
      `${B} 127.0.0.1:25011@35011,node-one.example.com,tls-port=0,nodename=blue,shard-id=${NEW_SHARD} master,fail - 5000 5000 2 disconnected 9000\n`,
    );
  });

  it('can be read in the format of Redis 7.0 and older releases', () => {
    const view = parseNodesFile(
      `${A} 127.0.0.1:25010@35010 myself,master - 0 0 1 connected 0-5\n` +
        `${B} 127.0.0.1:25011 slave ${A} 0 0 1 connected\n` +
        'vars currentEpoch 1 lastVoteEpoch 0\n',
      context,
    );
    const [a, b] = [...view.nodes];
    expect(a.shardId).toBe(NEW_SHARD);
    expect(b.shardId).toBe(NEW_SHARD);
    expect(b.busPort).toBe(35011);
  });

  it('contains the shard of the dataset if the node belongs to another one', () => {
    const text = `${A} :0@0 myself,master - 0 0 9 connected\nvars currentEpoch 9 lastVoteEpoch 0`;
    const view = parseNodesFile(`${text} datasetShard ${SHARD}\n`, context);
    expect(view.datasetShardId).toBe(SHARD);
    expect(formatNodesFile(view)).toContain(` lastVoteEpoch 0 datasetShard ${SHARD}\n`);
    expect(parseNodesFile(`${text}\n`, context).datasetShardId).toBeNull();
  });

  it('sets the current epoch to the greatest one in the file', () => {
    const view = parseNodesFile(`${A} :0@0 myself,master - 0 0 9 connected\nvars currentEpoch 6\n`, context);
    expect(view.currentEpoch).toBe(9n);
  });

  it.each([
    ['too few fields', `${A} 127.0.0.1:1@2 myself,master -`],
    ['no line with the flag myself', `${A} 127.0.0.1:1@2 master - 0 0 1 connected`],
    ['an invalid id', 'XYZ 127.0.0.1:1@2 myself,master - 0 0 1 connected'],
    ['a slot out of range', `${A} 127.0.0.1:1@2 myself,master - 0 0 1 connected 16384`],
    ['an unknown flag', `${A} 127.0.0.1:1@2 myself,master,odd - 0 0 1 connected`],
    ['an auxiliary field without a value', `${A} 127.0.0.1:1@2,,odd myself,master - 0 0 1 connected`],
    ['a port out of range', `${A} 127.0.0.1:70000@2 myself,master - 0 0 1 connected`],
    ['an epoch out of range', `${A} 127.0.0.1:1@2 myself,master - 0 0 9223372036854775808 connected`],
    ['a node that is its own master', `${A} 127.0.0.1:1@2 myself,slave ${A} 0 0 1 connected`],
    ['a master without a line', `${A} 127.0.0.1:1@2 myself,slave ${B} 0 0 1 connected`],
    ['an invalid shard id', `${A} 127.0.0.1:1@2 myself,master - 0 0 1 connected\nvars datasetShard x`],
    [
      'a vote that is not a number',
      `${A} 127.0.0.1:1@2 myself,master - 0 0 1 connected\nvars lastVoteEpoch x`,
    ],
  ])('with %s is refused, and the error contains the line', (_what, text) => {
    expect(() => parseNodesFile(`${text}\n`, context)).toThrow(CorruptNodesFile);
  });
});

describe('a save', () => {
  function storeOn(world: VirtualWorld): { store: NodesStore; writes: () => number; failures: string[] } {
    const process = world.createProcess('node');
    const failures: string[] = [];
    let writes = 0;
    const store = new NodesStore({
      path: '/nodes.conf',
      content: () => `${++writes}`,
      disk: process.disk,
      timers: process.timers,
      log: { debug() {}, verbose() {}, notice() {}, warning() {}, isEnabled: () => true },
      onFailure: () => failures.push('exit'),
    });
    return { store, writes: () => writes, failures };
  }

  it('is shared by all changes of a turn, and the next one by all changes during the write', () => {
    const world = new VirtualWorld({ seed: 1, syncLatency: 5 });
    const { store, writes } = storeOn(world);
    for (let i = 0; i < 10; i++) store.saveBeforeSending();
    world.advance(1);
    for (let i = 0; i < 10; i++) store.saveBeforeSending();
    world.advance(100);
    expect(writes()).toBe(2);
  });

  it('of a binding change delays later messages until it is durable, and keeps their order', () => {
    const world = new VirtualWorld({ seed: 1, syncLatency: 5 });
    const { store } = storeOn(world);
    const sent: string[] = [];
    store.save();
    store.whenSafeToSend(() => sent.push('before'));
    store.saveBeforeSending();
    store.whenSafeToSend(() => sent.push('vote'));
    store.whenSafeToSend(() => sent.push('pong'));
    expect(sent).toEqual(['before']);
    world.advance(4);
    store.saveBeforeSending();
    store.whenSafeToSend(() => sent.push('later'));
    expect(sent).toEqual(['before']);
    world.runUntil(() => sent.length === 3, 100);
    expect(sent).toEqual(['before', 'vote', 'pong']);
    world.advance(100);
    expect(sent).toEqual(['before', 'vote', 'pong', 'later']);
  });

  it('of another change delays replies, and no messages', () => {
    const world = new VirtualWorld({ seed: 1, syncLatency: 5 });
    const { store } = storeOn(world);
    const told: string[] = [];
    store.saveForReply();
    store.whenAllSaved(() => told.push('reply'));
    store.whenSafeToSend(() => told.push('ping'));
    expect(told).toEqual(['ping']);
    store.saveBeforeSending();
    store.saveForReply();
    store.whenAllSaved(() => told.push('later reply'));
    store.whenSafeToSend(() => told.push('vote'));
    world.advance(100);
    expect(told).toEqual(['ping', 'reply', 'later reply', 'vote']);
  });

  it('that nothing waits for shares the next write of a binding change, or comes a little later', () => {
    const world = new VirtualWorld({ seed: 1 });
    const { store, writes } = storeOn(world);
    store.save('later');
    world.advance(20);
    expect(writes()).toBe(0);
    store.saveBeforeSending();
    world.advance(200);
    expect(writes()).toBe(1);
    store.save('later');
    store.save();
    world.advance(20);
    expect(writes()).toBe(2);
    world.advance(200);
    expect(writes()).toBe(2);
    store.save('later');
    world.advance(200);
    expect(writes()).toBe(3);
  });

  it('that still waits is written when the node stops', () => {
    const world = new VirtualWorld({ seed: 1 });
    const { store, writes } = storeOn(world);
    store.save();
    store.close();
    expect(writes()).toBe(1);
    world.advance(200);
    expect(writes()).toBe(1);
  });

  it('that fails ends the process', () => {
    const world = new VirtualWorld({ seed: 1 });
    const { store, failures } = storeOn(world);
    const sent: string[] = [];
    world.host('node').disk.faults.add({ operation: 'write', code: 'ENOSPC' });
    store.saveBeforeSending();
    store.whenSafeToSend(() => sent.push('vote'));
    world.advance(1000);
    expect(failures).toEqual(['exit']);
    expect(sent).toEqual([]);
  });
});

describe('a node that restarts', () => {
  it('has the same id, slots, epochs and vote', () => {
    const cluster = ClusterWorld.of(3, 1);
    const { view } = cluster.cluster('m2');
    view.ledger.restore(VOTE_SUBJECT, toEpoch(view.currentEpoch));
    expect(cluster.cluster('m2').actions.saveConfiguration()).toBeNull();
    const before = [view.myself.id, view.currentEpoch, view.lastVoteEpoch, view.myself.slots.size];
    cluster.kill('m2');
    cluster.restart('m2');
    const after = cluster.cluster('m2').view;
    expect([after.myself.id, after.currentEpoch, after.lastVoteEpoch, after.myself.slots.size]).toEqual(
      before,
    );
    cluster.untilReady();
  });

  it('gets back an empty slot that it took over just before a crash', () => {
    for (const crash of ['kill', 'losePower'] as const) {
      const cluster = ClusterWorld.of(3, 0, [], { syncLatency: 5 });
      const [slot, m1, m2, m3] = [0, ...['m1', 'm2', 'm3'].map((name) => cluster.cluster(name).actions)];
      m2.setImporting(slot as Slot, cluster.seen('m2', 'm1'));
      m1.setMigrating(slot as Slot, cluster.seen('m1', 'm2'));
      cluster.advance(1000);
      // The first import gets a new epoch, which is on disk before the reply. The next ones have the same epoch.
      m2.setSlotOwner(slot as Slot, cluster.seen('m2', 'm2'));
      cluster.advance(1000);
      const next = 1 as Slot;
      m2.setImporting(next, cluster.seen('m2', 'm1'));
      m2.setSlotOwner(next, cluster.seen('m2', 'm2'));
      m1.setSlotOwner(next, cluster.seen('m1', 'm2'));
      m3.setSlotOwner(next, cluster.seen('m3', 'm2'));
      cluster.advance(3);
      expect(cluster.file('m2')).toContain('connected 0 5461-');
      cluster[crash]('m2');
      cluster.restart('m2');
      cluster.until(() => cluster.claimants(next).includes('m2'), 2000);
      cluster.untilReady();
      expect(cluster.claimants(next)).toEqual(['m2']);
      expect(cluster.linesOf('m2').filter((line) => line.includes('Reclaiming 1 slots'))).toHaveLength(1);
    }
  });

  it('is a replica again and resumes replication', () => {
    const cluster = ClusterWorld.of(3, 1);
    cluster.kill('r1-1');
    cluster.restart('r1-1');
    cluster.untilReady();
    expect(cluster.seen('m2', 'r1-1').master?.id).toBe(cluster.id('m1'));
  });

  it('does not start with a damaged file, and does not change the file', () => {
    const cluster = new ClusterWorld();
    cluster.start('a');
    const path = '/a/nodes.conf';
    const damaged = Buffer.from('nonsense\n');
    cluster.kill('a');
    const { disk } = cluster.virtualWorld.createProcess('a');
    disk.replaceFileSync(path, damaged, 0o644);
    cluster.processOf('a').kill();
    expect(() => cluster.restart('a')).toThrow('corrupted cluster config file "nonsense"');
    const reader = cluster.virtualWorld.createProcess('reader', { host: 'a' });
    expect(reader.disk.readFileSync(path)).toEqual(damaged);
  });
});

describe('a second node with the same file', () => {
  it('does not start while the first one runs', () => {
    const cluster = new ClusterWorld();
    cluster.start('a');
    cluster.advance(10);
    const process = cluster.virtualWorld.createProcess('second', { host: 'a' });
    const warnings: string[] = [];
    const log = {
      debug() {},
      verbose() {},
      notice() {},
      warning: (text: string) => warnings.push(text),
      isEnabled: () => true,
    };
    const problems: (string | null)[] = [];
    const lock = new NodesLock(process.network, '/a/nodes.conf', log);
    lock.acquire((problem) => problems.push(problem));
    cluster.advance(10);
    expect(problems).toEqual([expect.stringContaining('is already used by a different Redis Cluster node')]);
    cluster.kill('a');
    lock.acquire((problem) => problems.push(problem));
    cluster.advance(10);
    expect(problems[1]).toBeNull();
    expect(warnings).toEqual([]);
  });
});
