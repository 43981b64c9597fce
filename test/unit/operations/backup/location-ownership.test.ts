/** Single backups and followers of simulated servers: whose place it is, and what does not end them. */
import { beforeEach, describe, expect, it } from 'vitest';
import { LocationFull } from '../../../../src/operations/backup/errors.js';
import { deleteLost } from '../../../../src/operations/backup/following/lost-dataset-backup-deletion.js';
import { readCatalog } from '../../../../src/operations/backup/format/catalog.js';
import { sparedLosses } from '../../../../src/operations/backup/format/dataset-lineage.js';
import { timelineOf } from '../../../../src/operations/backup/format/restore-point-timeline.js';
import { keysOf } from '../../../../src/operations/backup/listing/restore-point-overview.js';
import { MemoryBackupLocation } from '../../../support/memory-backup-location.js';
import { SentinelWorld, SERVER_PORT } from '../../../support/sentinel-world.js';
import { SimulatedBackups, type Named } from '../../../support/simulated-backups.js';

let world: SentinelWorld;
let place: MemoryBackupLocation;
let backups: SimulatedBackups;
beforeEach(() => {
  [world, place] = [new SentinelWorld({ seed: 1 }), new MemoryBackupLocation()];
  backups = new SimulatedBackups(world.virtualWorld, place);
});

/** The server has as many keys as its name has letters. */
function start(name: string, ...directives: string[]): Named {
  world.startServer(name, null, directives);
  world.advance(100);
  for (const [at, letter] of [...name].entries()) world.call(name, 'SET', `key${at}`, letter);
  return { mode: 'server', seeds: [{ host: world.address(name), port: SERVER_PORT }] };
}

async function backUp(source: Named, keepMs: number | null = 0): Promise<(number | null)[]> {
  await backups.pass(2000);
  await backups.backUp(source, keepMs);
  return (await readCatalog(place)).manifests.map(keysOf);
}

describe('a place', () => {
  it('refuses a second server while the first one runs', async () => {
    const [first, second] = [start('a'), start('bb')];
    await backUp(first);
    await expect(backUp(second)).rejects.toMatchObject({
      code: 'FOREIGN',
      message: expect.stringContaining(world.address('a')),
    });
    await expect(backups.finish(backups.follow(second).running)).rejects.toMatchObject({ code: 'FOREIGN' });
    expect((await readCatalog(place)).manifests.map(keysOf)).toEqual([1]);
  });

  it('refuses one of two systems whose followers start together, and keeps only the backups of the other', async () => {
    const followers = [start('a'), start('bb')].map((source) => backups.follow(source));
    const refusals = followers.map(({ running }, at) =>
      running.then(
        () => -1,
        () => at,
      ),
    );
    const loser = await backups.finish(Promise.race(refusals));
    await expect(followers[loser].running).rejects.toMatchObject({ code: 'FOREIGN' });
    await backups.pass(40_000);
    await followers[1 - loser].untilCurrent();
    expect(await followers[1 - loser].stop()).toBe(true);
    expect((await readCatalog(place)).manifests.map(keysOf)).toEqual([2 - loser]);
  });

  it('with old versions gets a warning that names the rule', async () => {
    Object.assign(place, { keepsVersions: () => true });
    await backUp(start('a'));
    expect(backups.warnings).toEqual([expect.stringContaining('NoncurrentVersionExpiration')]);
  });

  it('takes a server that has restarted empty, and keeps its last keys until the operator deletes them', async () => {
    const source = start('a');
    await backUp(source);
    world.kill('a');
    world.restart('a');
    expect(await backUp(source, null)).toEqual([1, 0]);
    expect(backups.warnings).toEqual([
      expect.stringContaining('does not continue'),
      expect.stringContaining('is empty'),
    ]);
    expect(await backUp(source)).toEqual([1, 0]);
    world.call('a', 'MSET', 'new', '1', 'data', '2');
    expect(await backUp(source)).toEqual([1, 2]);
    const [{ lastMs }] = sparedLosses(await readCatalog(place));
    await expect(deleteLost(place, lastMs + 1, backups.machine.clock.nowMs())).rejects.toThrow('No history');
    expect(await deleteLost(place, lastMs, backups.machine.clock.nowMs())).toMatchObject({ isGone: true });
    expect((await readCatalog(place)).manifests.map(keysOf)).toEqual([2]);
  });

  it('lets the backups of one run expire, although its master has a new replication id each time', async () => {
    const source = start('a');
    const replids = new Set<string | undefined>();
    for (let count = 0; count < 3; count++) {
      world.call('a', 'DEBUG', 'CHANGE-REPL-ID');
      expect(await backUp(source)).toEqual([1]);
      replids.add((await readCatalog(place)).manifests[0].files[0].position?.replid);
    }
    expect([replids.size, backups.warnings]).toEqual([3, []]);
  });

  it.each(['GET', 'DEL'])(
    'keeps the last moments with keys, and not the empty time after them (%s before the snapshot)',
    async (command) => {
      const source = start('a');
      world.call('a', command, 'key0');
      const follower = backups.follow(source, { keepMs: 8000, snapshotIntervalMs: 4000 });
      await follower.untilCurrent();
      world.call('a', 'MSET', 'key0', 'a', 'last', 'write');
      await backups.pass(600);
      const beforeMs = backups.machine.clock.nowMs();
      await backups.pass(10);
      world.call('a', 'FLUSHALL');
      await backups.pass(60_000);
      await follower.stop();
      expect(await backups.stringsAt(beforeMs)).toEqual({ key0: 'a', last: 'write' });
      await expect(backups.stringsAt(beforeMs + 25_000)).rejects.toThrow('in a gap');
    },
  );

  it('takes a server at another address when the first one is gone, and lets the earlier backups expire by their own time', async () => {
    const [first, second] = [start('a'), start('bb')];
    await backUp(first, 20_000);
    await backUp(first, 20_000);
    world.kill('a');
    await backUp(second);
    expect(await backUp(second)).toEqual([1, 1, 2]);
    expect(backups.warnings).toEqual([expect.stringContaining('does not continue the backups')]);
    await backups.pass(20_000);
    expect(await backUp(second)).toEqual([1, 2]);

    world.restart('a');
    await expect(backUp(first)).rejects.toMatchObject({ code: 'FOREIGN' });
  });

  it('refuses a second server that it cannot compare, once the first one has been backed up again', async () => {
    const [first, second] = [start('a'), start('bb')];
    const backUpSecond = async () => {
      world.virtualWorld.network.partition('backups', ['a']);
      return await backUp(second).finally(() => world.virtualWorld.network.heal());
    };
    await backUp(first, null);
    expect(await backUpSecond()).toEqual([1, 2]);
    await backUp(first, null);
    await expect(backUpSecond()).rejects.toMatchObject({ code: 'FOREIGN' });
  });

  it('refuses a replica that was split off its running master', async () => {
    const first = start('a');
    const copy = start('bb', `replicaof ${world.address('a')} ${SERVER_PORT}`);
    await backups.pass(2000);
    await backUp(first);
    world.call('bb', 'REPLICAOF', 'NO', 'ONE');
    await expect(backUp(copy)).rejects.toMatchObject({ code: 'FOREIGN' });
    world.kill('a');
    expect([await backUp(copy), backups.warnings]).toEqual([[1], []]);
  });

  it('that is full loses its expired backups and unfinished files, and takes the next backup', async () => {
    const source = start('a');
    for (let count = 0; count < 3; count++) await backUp(source, null);
    place.objects.set('snapshots/20240101T000001.000Z-ab/shard-1.rdb', Buffer.alloc(1));
    const upload = place.upload.bind(place);
    const isFull = (): boolean =>
      [...place.objects.keys()].filter((name) => name.endsWith('.rdb')).length > 1;
    place.upload = (name, bytes) =>
      isFull() ? Promise.reject(new LocationFull('full')) : upload(name, bytes);
    await expect(backUp(source, 3_600_000)).rejects.toThrow('full');
    expect(await backUp(source)).toEqual([1]);
  });
});

describe('a source', () => {
  it('that writes a snapshot for a replica is waited for', async () => {
    const source = start('master', 'repl-diskless-sync no', 'rdb-key-save-delay 5000000');
    world.startServer('replica', 'master');
    await backups.until(() => String(world.call('master', 'INFO')).includes('rdb_bgsave_in_progress:1'));
    world.call('master', 'SET', 'late', 'write');
    await backups.backUp(source);
    expect([(await backups.stringsAt(null)).late, backups.warnings]).toEqual(['write', []]);
  });

  it('that is a replica behind the archive gives no backup', async () => {
    const master = start('a');
    const replica = start('bb', `replicaof ${world.address('a')} ${SERVER_PORT}`);
    await backups.pass(2000);
    world.virtualWorld.network.partition('a', ['bb']);
    world.call('a', 'SET', 'late', 'write');
    await backUp(master);
    world.virtualWorld.network.partition('a', ['bb', 'backups']);
    await expect(backUp(replica)).rejects.toThrow('lacks writes');
  });

  it('with a renamed command has a gap at each use, and only moments that can be restored', async () => {
    const follower = backups.follow(start('a', 'rename-command APPEND secret'));
    for (const letter of 'xyz') {
      await follower.untilCurrent();
      world.call('a', 'secret', 'key0', letter);
      world.call('a', 'SET', 'after', letter);
    }
    await follower.untilCurrent();
    await follower.stop();
    const values = [];
    for (const { toMs } of timelineOf(await readCatalog(place)).windows)
      values.push((await backups.stringsAt(toMs)).key0);
    expect([...new Set(values)]).toEqual(['a', 'ax', 'axy', 'axyz']);
    expect(backups.warnings.join()).toMatch(/^(?!.*secret).*cannot replay/);
  });
});
