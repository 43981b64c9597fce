/** The reply to a CLUSTER command that changes something means that the change survives a crash. */
import { describe, expect, it } from 'vitest';
import { CommandLink } from '../../../../src/client/command-link.js';
import type { Reply } from '../../../../src/client/reply.js';
import type { Slot } from '../../../../src/cluster/view/slots.js';
import { keySlot } from '../../../../src/base/resp/key-slot.js';
import { ClusterWorld, PORT } from '../../../support/cluster-world.js';

const SYNC_MS = 20;

/** Sends commands in one pipeline. The returned array receives the replies. */
function pipeline(cluster: ClusterWorld, name: string, commands: readonly string[]): Reply[] {
  const replies: Reply[] = [];
  const link = new CommandLink(
    cluster.virtualWorld.createProcess('operator-2').network,
    { host: cluster.virtualWorld.host(name).address, port: PORT },
    {},
    { onConnect: () => undefined, onClose: () => undefined },
  );
  for (const command of commands) link.send(command.split(' '), (reply) => replies.push(reply));
  return replies;
}

describe('the reply OK to a CLUSTER command', () => {
  it('means that slots and epochs survive a power failure', () => {
    const cluster = new ClusterWorld({ syncLatency: SYNC_MS });
    cluster.start('m1');
    cluster.advance(100);
    expect(cluster.call('m1', 'CLUSTER', 'ADDSLOTSRANGE', 0, 9)).toBe('OK');
    cluster.losePower('m1');
    cluster.restart('m1');
    cluster.advance(100);
    expect(cluster.call('m1', 'CLUSTER', 'DELSLOTS', 3)).toBe('OK');
    cluster.losePower('m1');
    cluster.restart('m1');
    cluster.advance(100);
    expect(cluster.call('m1', 'CLUSTER', 'SET-CONFIG-EPOCH', 7)).toBe('OK');
    cluster.losePower('m1');
    cluster.restart('m1');
    cluster.advance(100);
    const { view } = cluster.cluster('m1');
    expect([...view.myself.slots]).toEqual([0, 1, 2, 4, 5, 6, 7, 8, 9]);
    expect(view.myself.configEpoch).toBe(7n);
  });

  it('means that a role and an imported slot survive a power failure', () => {
    const cluster = ClusterWorld.of(3, 0, [], { syncLatency: SYNC_MS });
    cluster.start('spare');
    cluster.meet('m1', 'spare');
    cluster.until(() => cluster.cluster('spare').view.nodeCount === 4);
    cluster.advance(1000);
    expect(cluster.call('spare', 'CLUSTER', 'REPLICATE', cluster.id('m3'))).toBe('OK');
    const [spare, target] = [cluster.id('spare'), cluster.id('m2')];
    cluster.losePower('spare');
    cluster.restart('spare');
    cluster.advance(100);
    expect(cluster.cluster('spare').view.myself.master?.id).toBe(cluster.id('m3'));
    expect(cluster.id('spare')).toBe(spare);
    expect(cluster.call('m2', 'CLUSTER', 'SETSLOT', 0, 'IMPORTING', cluster.id('m1'))).toBe('OK');
    expect(cluster.call('m2', 'CLUSTER', 'SETSLOT', 0, 'NODE', target)).toBe('OK');
    cluster.losePower('m2');
    cluster.restart('m2');
    cluster.advance(100);
    expect(cluster.cluster('m2').view.ownerOf(0 as Slot)?.id).toBe(target);
  });

  it('means that the start and the end of a migration survive a power failure if the source has keys, and delays no messages', () => {
    const cluster = ClusterWorld.of(2, 0, ['appendonly yes', 'appendfsync always'], { syncLatency: SYNC_MS });
    const slot = keySlot('a');
    expect(cluster.call('m2', 'SET', 'a', '1')).toBe('OK');
    const moves: [string, string[], RegExp][] = [
      ['m2', ['MIGRATING', cluster.id('m1')], new RegExp(` \\[${slot}->-`)],
      ['m2', ['STABLE'], /connected 8192-16383\n/],
    ];
    for (const [name, action, trace] of moves) {
      let reply: Reply | undefined;
      cluster.send(name, ['CLUSTER', 'SETSLOT', slot, ...action], (received) => (reply = received));
      const { store } = cluster.cluster(name);
      const savedBefore = store.changesToSave;
      cluster.until(() => store.changesToSave > savedBefore);
      expect(store.isSafeToSend).toBe(true);
      cluster.until(() => reply !== undefined);
      expect(reply).toBe('OK');
      cluster.losePower(name);
      cluster.restart(name);
      expect(cluster.file(name)).toMatch(trace);
      cluster.untilReady();
    }
  });

  it('does not wait for the disk while a slot without keys is moved, unless the new owner takes a new epoch', () => {
    const cluster = ClusterWorld.of(2, 0, [], { syncLatency: SYNC_MS });
    const [source, target] = ['m1', 'm2'].map((name) => cluster.id(name));
    const durations = [0, 1].map((slot) => {
      const startMs = cluster.nowMs;
      cluster.call('m2', 'CLUSTER', 'SETSLOT', slot, 'IMPORTING', source);
      cluster.call('m1', 'CLUSTER', 'SETSLOT', slot, 'MIGRATING', target);
      for (const name of ['m2', 'm1']) cluster.call(name, 'CLUSTER', 'SETSLOT', slot, 'NODE', target);
      return cluster.nowMs - startMs;
    });
    // The other master had the greater epoch before.
    expect(cluster.cluster('m2').view.myself.slots.size).toBe(8194);
    expect(durations[1]).toBeLessThan(SYNC_MS);
  });

  it('means that SAVECONFIG has saved the present state, even during the write of an older file', () => {
    const cluster = new ClusterWorld({ syncLatency: SYNC_MS });
    cluster.start('m1');
    cluster.advance(100);
    const replies = pipeline(cluster, 'm1', ['CLUSTER ADDSLOTS 5']);
    cluster.until(() => !cluster.cluster('m1').store.isSafeToSend);
    cluster.advance(1);
    cluster.cluster('m1').actions.setMigrating(5 as Slot, cluster.cluster('m1').view.myself);
    expect(cluster.call('m1', 'CLUSTER', 'SAVECONFIG')).toBe('OK');
    expect(replies).toEqual(['OK']);
    expect(cluster.file('m1')).toContain('[5->-');
    cluster.advance(100);
    expect(cluster.file('m1')).toContain('[5->-');
  });

  it('waits for the disk in a transaction, too, without delaying other clients', () => {
    const cluster = new ClusterWorld({ syncLatency: SYNC_MS });
    cluster.start('m1');
    cluster.advance(100);
    const replies = pipeline(cluster, 'm1', ['MULTI', 'CLUSTER ADDSLOTS 5', 'EXEC', 'PING']);
    cluster.until(() => cluster.cluster('m1').view.myself.slots.size === 1);
    expect(cluster.call('m1', 'PING')).toBe('PONG');
    expect(cluster.cluster('m1').store.isSafeToSend).toBe(false);
    expect(replies).toEqual([]);
    cluster.until(() => replies.length === 4);
    expect(cluster.cluster('m1').store.isSafeToSend).toBe(true);
    expect(replies).toEqual(['OK', 'QUEUED', ['OK'], 'PONG']);
  });
});
