/** What clients get from simulated servers during a restore and after an interrupted one, and how the operator ends it. */
import { beforeEach, describe, expect, it } from 'vitest';
import { parseSlots } from '../../../../../src/apps/vedette/backup/slot-ranges.js';
import { abandonRestore } from '../../../../../src/operations/backup/restoring/abandoned-restore.js';
import type { RestoreRequest } from '../../../../../src/operations/backup/restoring/request.js';
import { SourceConnections } from '../../../../../src/operations/backup/taking/source-connections.js';
import { ClusterWorld, PORT } from '../../../../support/cluster-world.js';
import { MemoryBackupLocation } from '../../../../support/memory-backup-location.js';
import { SentinelWorld, SERVER_PORT } from '../../../../support/sentinel-world.js';
import { SimulatedBackups, type Named } from '../../../../support/simulated-backups.js';

let world: SentinelWorld | ClusterWorld;
let backups: SimulatedBackups;
let target: Named;

const isRefused = (name: string, ...command: string[]): boolean =>
  JSON.stringify(world.call(name, ...command), ['message', 'text']).includes('RESTORING');

async function interrupt(request: Partial<RestoreRequest> = {}): Promise<void> {
  const interrupted = backups.restore(target, request, () => {
    throw new Error('interrupted');
  });
  await expect(interrupted).rejects.toThrow('interrupted');
  await backups.pass(1100);
}

function abandon(outcome: 'discard' | 'serve') {
  const servers = { ...target, serverCredentials: {}, sentinelCredentials: {}, name: null, timeoutMs: 1000 };
  return backups.finish(abandonRestore(backups.machine, servers, outcome));
}

describe('a server with an interrupted restore', () => {
  beforeEach(async () => {
    const servers = (world = new SentinelWorld({ seed: 1 }));
    backups = new SimulatedBackups(world.virtualWorld, new MemoryBackupLocation());
    servers.startServer('master', null, ['appendonly yes']);
    servers.startServer('replica', 'master');
    await backups.pass(6000);
    world.call('master', 'MSET', 'cart:1', '1', 'user:1', '1');
    target = { mode: 'server', seeds: [{ host: world.address('master'), port: SERVER_PORT }] };
    await backups.backUp(target);
  });

  it('serves no data, also after a restart and at a promoted replica, until the restore is repeated', async () => {
    await interrupt();
    const commands = [
      ['GET', 'cart:1'],
      ['INCR', 'new'],
      ['SCAN', '0'],
      ['EVAL', "return redis.call('GET', 'x')", '0'],
    ];
    expect(commands.map((command) => isRefused('master', ...command))).not.toContain(false);
    expect([world.call('master', 'PING'), isRefused('replica', 'GET', 'cart:1')]).toEqual(['PONG', true]);
    world.kill('master');
    world.restart('master');
    await backups.pass(1000);
    expect(world.call('master', 'INFO', 'restore')).toContain('restore_incomplete:1\r\nrestore_running:0');
    world.call('replica', 'REPLICAOF', 'NO', 'ONE');
    expect(isRefused('replica', 'SET', 'cart:1', '5')).toBe(true);
    target = { mode: 'server', seeds: [{ host: world.address('replica'), port: SERVER_PORT }] };
    await backups.restore(target, { replaces: false });
    expect(world.call('replica', 'KEYS', '*')).toHaveLength(2);
  });

  it('refuses a transaction that was queued before', async () => {
    const client = new SourceConnections(backups.machine, {}, 1000);
    await backups.finish(client.call(target.seeds[0], ['MULTI'], ['INCR', 'cart:1']));
    await interrupt({ pattern: 'cart:*' });
    await expect(backups.finish(client.call(target.seeds[0], ['EXEC']))).rejects.toThrow('RESTORING');
  });

  it('of a pattern refuses only its keys, and --discard deletes only these', async () => {
    await interrupt({ pattern: 'cart:*' });
    expect([isRefused('master', 'MGET', 'user:1', 'cart:2'), world.call('master', 'INCR', 'user:1')]).toEqual(
      [true, 2],
    );
    await abandon('discard');
    expect(world.call('master', 'KEYS', '*')).toEqual(['user:1']);
  });

  it.each([
    ['discard', null],
    ['serve', '1'],
  ] as const)('serves again after the operator has chosen to %s', async (outcome, value) => {
    await expect(abandon(outcome)).rejects.toThrow('no incomplete restore');
    await interrupt();
    await abandon(outcome);
    expect(world.call('replica', 'MGET', 'cart:1', 'vedette:restore')).toEqual([value, null]);
  });

  it('that has served clients since needs --replace', async () => {
    await interrupt();
    world.call('master', 'MIGRATION', 'RESTORE', String(world.call('master', 'MIGRATION', 'RESTORE')), '');
    world.call('master', 'INCR', 'cart:1');
    await expect(backups.restore(target, { replaces: false })).rejects.toMatchObject({ code: 'NOT_EMPTY' });
    await expect(abandon('discard')).rejects.toThrow('may have their writes');
    expect(world.call('master', 'GET', 'cart:1')).toBe('2');
  });
});

/** m1 has the slots of {b}, and m2 those of {a}. */
describe('a cluster with an interrupted restore', () => {
  beforeEach(async () => {
    world = ClusterWorld.of(2, 0, []);
    backups = new SimulatedBackups(world.virtualWorld, new MemoryBackupLocation());
    target = { mode: 'cluster', seeds: [{ host: world.address('m2'), port: PORT }] };
    world.call('m1', 'SET', '{b}', '1');
    world.call('m2', 'SET', '{a}', '1');
    await backups.backUp(target);
  });

  it('of some slots refuses only their missing keys', async () => {
    await interrupt({ slots: parseSlots('0-8191'), replaces: false });
    expect([
      isRefused('m1', 'GET', '{b}'),
      isRefused('m1', 'GET', '{b}2'),
      isRefused('m2', 'GET', '{a}2'),
    ]).toEqual([false, true, false]);
    expect(await abandon('discard')).toMatchObject({ deletedKeys: 0 });
    expect(world.call('m1', 'MGET', '{b}', '{b}2')).toEqual(['1', null]);
  });

  it('in its last step keeps the writes of a shard that serves again', async () => {
    await interrupt();
    expect([isRefused('m1', 'GET', '{b}'), isRefused('m2', 'GET', '{a}')]).toEqual([true, true]);
    const marks = String(world.call('m1', 'MIGRATION', 'RESTORE'));
    for (const name of ['m1', 'm2']) {
      const next = name === 'm1' ? '' : marks.replace('"isComplete":false', '"isComplete":true');
      world.call(name, 'MIGRATION', 'RESTORE', marks, next);
    }
    world.call('m1', 'INCR', '{b}');
    await backups.restore(target);
    expect([world.call('m1', 'GET', '{b}'), world.call('m2', 'INFO', 'restore')]).toEqual(['2', '']);
  });
});
