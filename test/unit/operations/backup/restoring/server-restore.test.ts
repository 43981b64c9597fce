/** Restores into simulated servers, beside backups and retention: a success means that the data are there. */
import { Readable } from 'node:stream';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { BackupError } from '../../../../../src/operations/backup/errors.js';
import { deleteExpired } from '../../../../../src/operations/backup/following/archive-maintenance.js';
import { readCatalog } from '../../../../../src/operations/backup/format/catalog.js';
import { MARKER_KEY } from '../../../../../src/operations/backup/format/incomplete-restore-marker.js';
import {
  isMidRestore,
  systemOf,
  writeSnapshot,
} from '../../../../../src/operations/backup/format/snapshots.js';
import { overviewOf } from '../../../../../src/operations/backup/listing/restore-point-overview.js';
import { readAll } from '../../../../../src/operations/backup/backup-location.js';
import { archiveSource } from '../../../../../src/operations/backup/restoring/archive-source.js';
import { walk } from '../../../../../src/operations/backup/format/snapshot-walk.js';
import { PORT } from '../../../../support/cluster-world.js';
import { MemoryBackupLocation } from '../../../../support/memory-backup-location.js';
import { ReshardingWorld } from '../../../../support/resharding.js';
import { SentinelWorld, SERVER_PORT } from '../../../../support/sentinel-world.js';
import { SimulatedBackups, type Named } from '../../../../support/simulated-backups.js';

let world: SentinelWorld;
let place: MemoryBackupLocation;
let backups: SimulatedBackups;
let server: Named;
beforeEach(() => {
  [world, place] = [new SentinelWorld({ seed: 1 }), new MemoryBackupLocation()];
  backups = new SimulatedBackups(world.virtualWorld, place);
  world.startServer('master', null, ['rdbcompression no']);
  world.advance(100);
  world.call('master', 'MSET', 'a', '1', 'b', '2');
  server = { mode: 'server', seeds: [{ host: world.address('master'), port: SERVER_PORT }] };
});

/** Resolves to the mark of each backup that the place has then. */
async function backUp(keepMs: number | null = 0): Promise<boolean[]> {
  await backups.pass(2000);
  await backups.backUp(server, keepMs);
  return (await readCatalog(place)).manifests.map(isMidRestore);
}

async function interruptRestore(pattern: string | null = null): Promise<void> {
  const interrupted = backups.restore(server, { pattern }, () => {
    throw new Error('interrupted');
  });
  await expect(interrupted).rejects.toThrow('interrupted');
}

const overview = async () => overviewOf(place, await readCatalog(place));

describe('a backup during an incomplete restore', () => {
  it('is marked, replaces no complete one, and is restored only on request', async () => {
    await backUp();
    await interruptRestore();
    expect([await backUp(), await backUp()]).toEqual([
      [false, true],
      [false, true],
    ]);
    expect((await overview()).problems).toEqual([expect.stringContaining('incomplete restore')]);
    const untilMs = backups.machine.clock.nowMs();
    await expect(backups.restore(server, { untilMs })).rejects.toThrow('--allow-incomplete');
    await backups.restore(server);
    expect(world.call('master', 'MGET', 'a', 'b')).toEqual(['1', '2']);
    const { contents } = await backups.restore(server, { untilMs, allowsIncomplete: true });
    expect(contents.hasMarker).toBe(true);
    expect(await backUp()).toEqual([false]);
  });

  it('is known by the key, however the bytes are divided, and not by a value', async () => {
    world.call('master', 'SET', 'text', MARKER_KEY);
    expect(await backUp()).toEqual([false]);
    world.call('master', 'SET', MARKER_KEY, '');
    await backUp();
    const bytes = await readAll(
      place,
      (await place.list('snapshots/')).findLast((name) => name.endsWith('.rdb'))!,
    );
    const single = Readable.from([...bytes].map((byte) => Buffer.from([byte])));
    expect(await writeSnapshot(place, 'id', 'dump.rdb', single)).toMatchObject({ isMidRestore: true });
  });

  it('is marked in all shards of a cluster', async () => {
    const cluster = ReshardingWorld.withReplicas(0);
    backups = new SimulatedBackups(cluster.virtualWorld, place);
    server = { mode: 'cluster', seeds: [{ host: cluster.address('m3'), port: PORT }] };
    expect(await backUp()).toEqual([false]);
    cluster.routed('SET', MARKER_KEY, '');
    expect(await backUp()).toEqual([false, true]);
    expect((await readCatalog(place)).manifests[1].files.every((file) => file.isMidRestore)).toBe(true);
  });

  it('is listed by a follower, which keeps the moments before it', async () => {
    const follower = backups.follow(server, { keepMs: 10_000, snapshotIntervalMs: 5000 });
    await follower.untilCurrent();
    await interruptRestore();
    await backups.pass(40_000);
    const { restores, problems } = await overview();
    expect([restores.map(({ isEnd }) => isEnd), problems.length]).toEqual([[false], 1]);
    await backups.restore(server, { untilMs: restores[0].beforeMs });
    expect(world.call('master', 'MGET', 'a', 'b')).toEqual(['1', '2']);
    await follower.untilCurrent();
    expect(await overview()).toMatchObject({ restores: [{ isEnd: false }, { isEnd: true }], problems: [] });
    await follower.stop();
  });
});

describe('a restore whose keys another client deletes', () => {
  /** Runs the command when the target has got the keys. */
  function restoreBeside(...command: string[]) {
    let calls = 0;
    return backups.restore(server, {}, () => {
      if (++calls > 1) return;
      world.advance(50);
      // As at Redis and Valkey, which refuse no client.
      const { gates } = world.service('master').server;
      const refusal = vi.spyOn(gates, 'refusal').mockReturnValue(null);
      world.call('master', ...command);
      refusal.mockRestore();
    });
  }

  it('fails, and leaves the marker although that was deleted too', async () => {
    await backUp();
    await expect(restoreBeside('FLUSHALL')).rejects.toThrow('another client');
    expect(await backUp()).toEqual([false, true]);
  });

  it('fails also for a key with an expire time, unless that time has come', async () => {
    world.call('master', 'SET', 'session', '1', 'EX', '3600');
    await backUp();
    await expect(restoreBeside('DEL', 'session')).rejects.toThrow('another client');
    await backups.restore(server);
    world.call('master', 'DEL', 'session');
    world.call('master', 'SET', 'short', '1', 'EX', '5');
    await backUp();
    let calls = 0;
    const { contents } = await backups.restore(server, {}, () => ++calls === 1 && world.advance(4000));
    expect([contents.keys, world.call('master', 'DBSIZE')]).toEqual([3, 2]);
  });
});

describe('a cluster that has lost a part of its data', () => {
  let cluster: ReshardingWorld;
  beforeEach(() => {
    cluster = ReshardingWorld.withReplicas(0);
    backups = new SimulatedBackups(cluster.virtualWorld, place);
    server = { mode: 'cluster', seeds: [{ host: cluster.address('m3'), port: PORT }] };
    for (const key of ['a', 'b', 'c']) cluster.routed('SET', key, '1');
  });

  it('is told if one shard is suddenly empty', async () => {
    await backUp();
    cluster.call('m3', 'FLUSHALL');
    await backUp();
    expect(backups.warnings).toEqual([expect.stringContaining('empty in a shard')]);
  });

  it('is told by a backup, a follower and a restore if slots have no master', async () => {
    for (const name of ['m1', 'm2', 'm3']) cluster.call(name, 'CLUSTER', 'DELSLOTS', '7', '8');
    await backUp();
    await backups.stringsAt(null);
    const follower = backups.follow(server);
    await follower.untilCurrent();
    await follower.stop();
    await backups.stringsAt(null);
    expect(backups.warnings).toEqual(
      Array.from({ length: 4 }, () => expect.stringContaining('lacks 2 slots')),
    );
  });
});

it('a restore of the empty backup after a flush needs --until, and names the one before', async () => {
  await backUp(null);
  world.call('master', 'FLUSHALL');
  await backUp(null);
  const [full, empty] = (await readCatalog(place)).manifests.map(({ atMs }) => atMs);
  await expect(backups.restore(server)).rejects.toThrow(
    `earlier ones, use --until ${new Date(full).toISOString()}`,
  );
  expect((await backups.restore(server, { untilMs: empty })).contents.keys).toBe(0);
});

describe('a restore of some keys', () => {
  it('leaves the marker of an interrupted restore of other keys', async () => {
    await backUp();
    await interruptRestore();
    await backups.restore(server, { pattern: 'a' });
    expect(backups.warnings).toEqual([expect.stringContaining('Another restore')]);
    expect(await backups.restore(server, { replaces: false })).toMatchObject({ isRepeated: true });
    expect(world.call('master', 'EXISTS', MARKER_KEY)).toBe(0);
  });

  it('ends an interrupted restore of the same keys from another moment', async () => {
    await backUp();
    const untilMs = backups.machine.clock.nowMs();
    await backUp(null);
    await interruptRestore('a');
    await backups.restore(server, { pattern: 'a', untilMs });
    expect(world.call('master', 'EXISTS', MARKER_KEY)).toBe(0);
  });
});

describe('a restore into a master with replicas', () => {
  beforeEach(async () => {
    for (const name of ['near', 'far']) world.startServer(name, 'master');
    await backups.pass(10_000);
    await backUp();
  });

  it.each(['+wait', '-wait'])('waits for one that is late, as a user with %s', async (right) => {
    const { network } = world.virtualWorld;
    world.call('master', 'SET', 'a', 'changed');
    world.call('master', 'ACL', 'SETUSER', 'default', right);
    network.partition('master', ['far']);
    backups.machine.timers.after(15_000, () => network.heal());
    await backups.restore(server);
    expect([world.call('far', 'GET', 'a'), backups.warnings]).toEqual(['1', []]);
  });

  it('fails if one never confirms, and succeeds when the master has dropped it', async () => {
    world.virtualWorld.network.partition('master', ['far']);
    await expect(backups.restore(server)).rejects.toMatchObject({
      code: 'UNCONFIRMED',
      message: expect.stringContaining(`stop ${world.address('far')}`),
    });
    await backups.pass(40_000);
    expect(await backups.restore(server, { replaces: false })).toMatchObject({ isRepeated: true });
  });
});

describe('retention beside a restore', () => {
  const read = (dataset: Parameters<typeof walk>[0]) =>
    walk(dataset, { pattern: null, nowMs: 0 }, { onEntry: () => undefined });
  const open = (untilMs: number | null) => {
    const source = archiveSource(backups.machine, place, (text) => backups.warnings.push(text), true);
    return { source, opening: source.open(untilMs) };
  };
  const prune = async (laterMs = 0) => {
    const catalog = await readCatalog(place);
    const system = systemOf(catalog.manifests[0]);
    await deleteExpired(place, catalog, {
      system,
      keepMs: 0,
      nowMs: backups.machine.clock.nowMs() + laterMs,
    });
  };
  let firstMs: number;
  beforeEach(async () => {
    await backUp();
    firstMs = backups.machine.clock.nowMs();
    await backUp(null);
  });

  it('spares the backup that is read, however long that takes', async () => {
    const { source, opening } = open(firstMs);
    const dataset = await opening;
    for (let step = 0; step < 4; step++) {
      world.virtualWorld.advance(10 * 60_000);
      await backups.pass(10);
    }
    expect([(await backUp()).length, (await read(dataset)).keys]).toEqual([2, 2]);
    await source.close?.();
    expect([(await backUp()).length, (await place.list('snapshots/')).length]).toEqual([1, 2]);
  });

  it('is not held up for ever by a restore that was killed', async () => {
    await open(firstMs).opening;
    await prune(31 * 60_000);
    expect(await place.list('snapshots/')).toHaveLength(2);
  });

  it('spares the files for a restore that begins after its listing', async () => {
    const remove = place.remove.bind(place);
    let opening: ReturnType<typeof open>['opening'] | undefined;
    place.remove = async (name) => (await (opening ??= open(firstMs).opening), remove(name));
    await prune();
    expect((await read(await opening!)).keys).toBe(2);
  });

  it('ends a restore before its first write if it has come first', async () => {
    const create = place.create.bind(place);
    place.create = async (name, bytes) => (await prune(), create(name, bytes));
    await expect(open(firstMs).opening).rejects.toMatchObject({ code: 'MISSING' });
  });

  it('is told to a user who may not write to the place', async () => {
    place.create = () => Promise.reject(new BackupError('PLACE', 'denied'));
    await backups.restore(server);
    expect(backups.warnings).toEqual([]);
    await backups.restore(server, { untilMs: firstMs });
    expect(backups.warnings).toContainEqual(expect.stringContaining('cannot be protected'));
  });
});

it('a restore names the last restore point before its source came back empty, and retention spares it', async () => {
  world.call('master', 'MSET', 'd', '4', 'e', '5');
  const follower = backups.follow(server);
  await follower.untilCurrent();
  world.kill('master');
  await backups.pass(3000);
  world.restart('master');
  await backups.pass(3000);
  world.call('master', 'SET', 'c', '3');
  await follower.untilCurrent();
  await follower.stop();
  await backups.pass(5000);
  await backups.backUp(server, 1000);
  await backups.restore(server, { isDryRun: true });
  const [, until] = /^The history of the source .4 keys. ended .* --until (\S+)\.$/.exec(
    backups.warnings.at(-1)!,
  )!;
  await backups.restore(server, { untilMs: Date.parse(until) });
  expect(world.call('master', 'MGET', 'a', 'b', 'c')).toEqual(['1', '2', null]);
});
