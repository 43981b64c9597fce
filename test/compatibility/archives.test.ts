/** The archives of backups that released versions wrote are read, continued and pruned. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { deleteLost } from '../../src/operations/backup/following/lost-dataset-backup-deletion.js';
import { sparedLosses } from '../../src/operations/backup/format/dataset-lineage.js';
import { readCatalog } from '../../src/operations/backup/format/catalog.js';
import { timelineOf, type Window } from '../../src/operations/backup/format/restore-point-timeline.js';
import { openLocation } from '../../src/operations/backup/backup-location.js';
import { parseAddress } from '../../src/client/address.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { withStorage } from '../../src/base/platform/node/storage/index.js';
import { newMembers } from '../support/counting-client.js';
import { MemoryBackupLocation } from '../support/memory-backup-location.js';
import { digest, RealServers } from '../support/real-servers.js';
import { nameOf, vedette } from '../support/restores.js';
import { SentinelWorld, SERVER_PORT } from '../support/sentinel-world.js';
import { SimulatedBackups } from '../support/simulated-backups.js';
import { contentsOf, filesOf, releasesWith } from './release-archives.ts';

interface RecordedArchive {
  readonly moments: readonly { readonly name: string; readonly untilMs: number; readonly digest: string }[];
  readonly listing: { readonly windows: readonly Window[]; readonly marks: readonly unknown[] };
}

describe.each(releasesWith('archive'))('the archive of %s', (release) => {
  const folder = join(filesOf(release), 'archive');
  const { moments, listing } = contentsOf<{ archive: RecordedArchive }>(release).archive;

  test('has the same moments, with the same data', async () => {
    const { windows, marks } = listing;
    const listed = JSON.parse((await vedette(['backups', folder, '--verify', '--json'])).output) as unknown;
    expect(listed).toMatchObject({ verified: true, windows, marks, snapshots: [{ keys: 4 }, { keys: 8 }] });
    const servers = new RealServers();
    onTestFinished(() => servers.close());
    const target = await servers.start('vedette');
    for (const { name, untilMs, digest: recorded } of moments) {
      const words = ['--from', folder, '--until', String(untilMs), '--server', nameOf(target), '--replace'];
      expect([(await vedette(['restore', ...words])).status, await digest(target)], name).toEqual([
        0,
        recorded,
      ]);
    }
  });

  // The recorded addresses may be those of other programs by now, so this network is a virtual one.
  test('is continued by a server that has restarted empty, and is pruned when the operator deletes it', async () => {
    const [stored, place] = [
      await openLocation(withStorage(createNodePlatform()), folder),
      new MemoryBackupLocation(),
    ];
    for (const name of await stored.list('')) place.objects.set(name, readFileSync(join(folder, name)));
    const recorded = [...place.objects.keys()];
    const world = new SentinelWorld({ seed: 1, startMs: moments.at(-1)!.untilMs + 60_000 });
    const backups = new SimulatedBackups(world.virtualWorld, place);
    // The same address does not make it the same dataset.
    const origin = (await readCatalog(place)).manifests.at(-1)!.origin;
    const [address, machineName] = (origin?.addresses[0] ?? `127.0.0.1:${SERVER_PORT}@one`).split('@');
    const seed = parseAddress(address)!;
    const lines = [`port ${seed.port}`, 'protected-mode no', 'repl-diskless-sync-delay 0'];
    world.add({ name: 'server', host: backups.machine.host.name, kind: 'server', port: seed.port, lines });
    await backups.pass(100);
    const source = { mode: 'server', seeds: [seed] } as const;
    const before = await backups.stringsAt(moments[2].untilMs);
    world.call('server', 'SET', 'first', 'write');
    const follower = backups.follow(source, {}, machineName);
    await follower.untilCurrent();
    world.call('server', 'SET', 'second', 'write');
    await follower.untilCurrent();
    await follower.stop();
    const { windows } = timelineOf(await readCatalog(place));
    expect(listing.windows).toMatchObject(windows.slice(0, listing.windows.length));
    expect(await backups.stringsAt(moments[2].untilMs)).toEqual(before);

    await backups.backUp(source, 0, machineName);
    const lastMs = listing.windows.at(-1)!.toMs;
    expect(sparedLosses(await readCatalog(place))).toMatchObject([{ lastMs }]);
    await deleteLost(place, lastMs, backups.machine.clock.nowMs());
    expect(recorded.filter((name) => place.objects.has(name))).toEqual(['archive.json']);
    expect([await backups.stringsAt(null), backups.warnings]).toEqual([
      { first: 'write', second: 'write' },
      [expect.stringContaining('does not continue')],
    ]);
  });
});

interface EncryptedArchive {
  readonly identity: string;
  readonly counters: Readonly<Record<string, string>>;
  readonly users: readonly string[];
  readonly settings: Readonly<Record<string, string>>;
}

// Other systems have only one loopback address.
test.skipIf(process.platform !== 'linux').each(releasesWith('encrypted-archive'))(
  'the encrypted archive of %s restores data, users and settings, and only with its key',
  async (release) => {
    const { identity, counters, users, settings } =
      contentsOf<Record<string, EncryptedArchive>>(release)['encrypted-archive'];
    const members = await newMembers();
    const [archive, key] = ['archive', 'backup.key'].map((name) => join(members.directory, name));
    cpSync(join(filesOf(release), 'encrypted-archive'), archive, { recursive: true });
    writeFileSync(key, identity);
    members.start(1, [1]);
    await members.untilReady(1);

    const restore = ['restore', '--from', archive, members.nameOf(1)];
    expect((await members.run(...restore)).output).toContain('--identity');
    expect(await members.run(...restore, '--identity', key)).toMatchObject({ status: 0 });
    const client = new Redis({ host: members.hostOf(1), port: members.port, password: 'secret' });
    onTestFinished(() => client.disconnect());
    expect(await client.mget('snapshot:counter', 'stream:counter')).toEqual(Object.values(counters));
    expect(await client.acl('LIST')).toEqual(expect.arrayContaining([...users]));
    for (const [name, value] of Object.entries(settings))
      expect(await client.config('GET', name)).toEqual([name, value]);
  },
);
