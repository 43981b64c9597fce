/** A follower in this process, against real servers: how they see it, and how it gets over faults. */
import { mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { BackupError } from '../../../src/operations/backup/errors.js';
import {
  ContinuousBackup,
  followerSettings,
  ContinuousBackupReporter,
} from '../../../src/operations/backup/following/index.js';
import type { FollowerSettings } from '../../../src/operations/backup/following/continuous-backup-context.js';
import type { FollowerEvent } from '../../../src/operations/backup/following/continuous-backup-reporter.js';
import { openArchive, readArchive, readCatalog } from '../../../src/operations/backup/format/catalog.js';
import { planRestore, readSteps } from '../../../src/operations/backup/format/restore-plan.js';
import { readSnapshot } from '../../../src/operations/backup/format/snapshots.js';
import { timelineOf } from '../../../src/operations/backup/format/restore-point-timeline.js';
import { openLocation, type BackupLocation } from '../../../src/operations/backup/backup-location.js';
import { replayTest } from '../../../src/operations/backup/restoring/replayable-commands.js';
import { findMasters, type Source } from '../../../src/operations/backup/taking/source-masters.js';
import { createNodePlatform } from '../../../src/base/platform/node/index.js';
import { withStorage } from '../../../src/base/platform/node/storage/index.js';
import { requestOf } from '../../../src/base/resp/command-writer.js';
import type { Member } from '../../../src/apps/topologies/member.js';
import type { Engine } from '../../../src/apps/topologies/programs.js';
import { oracleEngine } from '../../support/oracles.js';
import { follow, RealServers, settle, syncCounts } from '../../support/real-servers.js';
import { nameOf, vedette } from '../../support/restores.js';

const PLAIN = ['repl-diskless-sync-delay 0', 'rdbcompression no'];
const STOCK: [string, Engine][] = [
  ['Redis 7.0', 'stock'],
  ['Redis 8', oracleEngine('redis8')],
  ['Valkey', oracleEngine('valkey9')],
];
const machine = createNodePlatform();
const eventually = <Result>(check: () => Result | Promise<Result>) =>
  vi.waitFor(check, { timeout: 60_000, interval: 50 });

let location: BackupLocation & { isDown: boolean };
let servers: RealServers;
let stops: (() => Promise<unknown>)[];
beforeEach(async () => {
  const folder = await openLocation(withStorage(machine), mkdtempSync(join(tmpdir(), 'vedette-follow-')));
  const create = (name: string, bytes: Buffer): Promise<boolean> =>
    location.isDown
      ? Promise.reject(new BackupError('PLACE', 'the storage is down'))
      : folder.create(name, bytes);
  location = { ...folder, create, isDown: false };
  servers = new RealServers();
  stops = [];
});
afterEach(async () => {
  await Promise.allSettled(stops.map((stop) => stop()));
  await servers.close();
  rmSync(location.description, { recursive: true, force: true });
}, 60_000);

async function startFollower(
  seed: Member,
  mode: Source['mode'] = 'server',
  settings: Partial<FollowerSettings> = {},
) {
  const logins = { serverCredentials: {}, sentinelCredentials: {} };
  const masters = await findMasters(machine, {
    ...logins,
    mode,
    seeds: [seed.address],
    name: null,
    timeoutMs: 20_000,
  });
  const { archive } = await openArchive(machine, location, masters.description);
  const events: FollowerEvent[] = [];
  const notes = new ContinuousBackupReporter((event) => events.push(event));
  const ending = new AbortController();
  const context = { ...followerSettings(128), ...settings, machine, masters, location, archive, notes };
  const running = new ContinuousBackup(context).run(ending.signal).finally(() => masters.close());
  const stop = () => (ending.abort(), running);
  stops.push(stop);
  return {
    events,
    notes,
    running,
    stop,
    /** Resolves to the present time when it is restorable. */
    async untilCurrent(): Promise<number> {
      const nowMs = Date.now() + 1;
      await eventually(() =>
        expect(notes.newestMs ?? 0, JSON.stringify(events)).toBeGreaterThan(nowMs + 300),
      );
      return notes.newestMs!;
    },
    untilSource: (server: Member) =>
      eventually(() =>
        expect(events.findLast(({ event }) => event === 'following')).toMatchObject({
          server: nameOf(server),
        }),
      ),
  };
}

/** The words `<...>` in the snapshot and the stream of a moment. */
async function writesAt(atMs = Infinity): Promise<string[]> {
  const [{ snapshot, steps }] = (await planRestore(location, await readCatalog(location), atMs)).parts;
  let text = '';
  for (const source of [readSnapshot(location, snapshot), readSteps(location, steps)])
    for await (const bytes of source) text += bytes.latin1Slice();
  return [...text.matchAll(/<([a-z]{3,})>/g)].map(([, word]) => word).sort();
}

const write = (server: Member, word: string, value = '1') => server.call('SET', `<${word}>`, value);
const timeline = async () => timelineOf(await readCatalog(location));

async function startSentinel(engine: Engine, master: Member): Promise<Member> {
  const { host } = master.address;
  const address = { host, port: await servers.freePort() };
  const configuration = [
    `bind ${host}`,
    `port ${address.port}`,
    `sentinel monitor group ${host} ${master.address.port} 1`,
  ];
  return await servers.start(engine, [], { role: 'sentinel', address, configuration });
}

describe('a follower', { timeout: 180_000 }, () => {
  it('is no replica for a master of Vedette', async () => {
    const master = await servers.start('vedette', PLAIN);
    const follower = await startFollower(master);
    await follower.untilSource(master);
    await write(master, 'first');
    expect(await master.call('WAIT', '1', '100')).toBe(0);
    expect(await master.info('connected_slaves', 'replication')).toBe('0');
    expect(await master.call('ROLE')).toEqual(['master', expect.any(Number), []]);
    await expect(master.call('FAILOVER')).rejects.toThrow('requires connected replicas');
    await master.call('CONFIG', 'SET', 'min-replicas-to-write', '1');
    await expect(write(master, 'refused')).rejects.toThrow('NOREPLICAS');
    expect(await writesAt(await follower.untilCurrent())).toEqual(['first']);

    await master.call('CONFIG', 'SET', 'min-replicas-to-write', '0', 'min-replicas-to-acknowledge', '1');
    await expect(write(master, 'alone')).rejects.toThrow(/NOREPLICAS|NOTLEADING/);
  });

  it.each(STOCK)(
    'is not counted or listed by a master of %s, and moves to its replica',
    async (_name, engine) => {
      const master = await servers.start(engine, PLAIN);
      const follower = await startFollower(master);
      await follower.untilSource(master);
      const sentinel = await startSentinel(engine, master);
      await write(master, 'first');
      expect(await master.call('WAIT', '1', '700')).toBe(0);
      const runId = await master.info('run_id', 'server');
      await eventually(async () =>
        expect(await sentinel.call('SENTINEL', 'MASTER', 'group')).toContain(runId),
      );
      expect(await sentinel.call('SENTINEL', 'REPLICAS', 'group')).toEqual([]);

      await master.call('CONFIG', 'SET', 'min-replicas-to-write', '1');
      await eventually(() =>
        expect(follower.notes.progress.problem).toContain('would count the backup as a replica'),
      );
      await expect(write(master, 'refused')).rejects.toThrow('NOREPLICAS');
      const replica = await servers.start(engine, PLAIN);
      await follow(replica, master);
      await follower.untilSource(replica);
      await eventually(() => write(master, 'second'));
      expect(await master.info('connected_slaves', 'replication')).toBe('1');
      expect(await writesAt(await follower.untilCurrent())).toEqual(['first', 'second']);
    },
  );

  it('leaves out the writes that a failover loses, without a new snapshot', async () => {
    const [master, replica] = [await servers.start('stock', PLAIN), await servers.start('stock', PLAIN)];
    await follow(replica, master);
    const follower = await startFollower(master);
    await write(master, 'kept');
    await follower.untilCurrent();
    await settle(master, replica);
    await replica.call('REPLICAOF', 'NO', 'ONE');
    await write(master, 'lost');
    const splitMs = await follower.untilCurrent();
    expect(await writesAt(splitMs)).toEqual(['kept', 'lost']);
    await follower.stop();

    await write(replica, 'later');
    const next = await startFollower(replica);
    expect(await writesAt(await next.untilCurrent())).toEqual(['kept', 'later']);
    expect(await writesAt(splitMs)).toEqual(['kept']);
    expect((await readCatalog(location)).manifests).toHaveLength(1);
  });

  it('bridges a short outage of the storage, and shows a gap after one that overflows its buffer', async () => {
    const master = await servers.start('stock', [...PLAIN, 'repl-backlog-size 16kb']);
    const follower = await startFollower(master, 'server', { bufferBytes: 1024 * 1024 });
    await follower.untilCurrent();
    location.isDown = true;
    await write(master, 'buffered');
    await eventually(() => expect(follower.notes.progress.problem).toBe('the storage is down'));
    location.isDown = false;
    const beforeMs = await follower.untilCurrent();
    expect([await writesAt(), (await syncCounts(master)).full]).toEqual([['buffered'], 1]);

    location.isDown = true;
    await eventually(async () => {
      await write(master, 'large', 'x'.repeat(2 * 1024 * 1024));
      expect(await master.info('connected_slaves', 'replication')).toBe('0');
    });
    await write(master, 'missed', 'x'.repeat(100_000));
    await write(master, 'last', 'x'.repeat(100_000));
    location.isDown = false;
    await follower.untilCurrent();
    expect(await writesAt()).toEqual(['buffered', 'large', 'last', 'missed']);
    expect(await writesAt(beforeMs)).toEqual(['buffered']);
    expect((await timeline()).gaps.at(-1)?.kind).toBe('missing');
    expect(follower.events).toContainEqual({ event: 'gap', server: nameOf(master) });
  });

  it('stands by while an older one runs, takes over without a snapshot, and refuses the place of another system', async () => {
    const [master, stranger] = [await servers.start('stock', PLAIN), await servers.start('stock', PLAIN)];
    const older = await startFollower(master);
    await older.untilCurrent();
    await expect((await startFollower(stranger)).running).rejects.toMatchObject({ code: 'FOREIGN' });
    const younger = await startFollower(master);
    await eventually(() => expect(younger.notes.isStandby).toBe(true));
    await write(master, 'first');
    expect(await older.stop()).toBe(true);
    expect(await writesAt()).toEqual(['first']);
    await write(master, 'between');
    expect(await writesAt(await younger.untilCurrent())).toEqual(['between', 'first']);
    expect((await syncCounts(master)).full).toBe(1);
  });

  it('writes a lost archive.json again, and begins anew in a place that was emptied', async () => {
    const master = await servers.start('stock', PLAIN);
    const follower = await startFollower(master);
    await write(master, 'first');
    const firstMs = await follower.untilCurrent();
    rmSync(join(location.description, 'archive.json'));
    expect(await writesAt(firstMs)).toEqual(['first']);
    await eventually(() => readArchive(location));
    expect(follower.events).toContainEqual({
      event: 'problem',
      text: expect.stringContaining('was deleted'),
    });

    // One step removes the folder, so that it cannot meet a new segment.
    renameSync(location.description, join(servers.directory, 'former place'));
    await write(master, 'second');
    await eventually(async () => expect(await writesAt()).toEqual(['first', 'second']));
    expect((await readCatalog(location)).problems).toEqual([]);
  });

  it('takes no snapshot from a replica that has writes of its own', async () => {
    const master = await servers.start('stock', PLAIN);
    const replica = await servers.start('stock', [...PLAIN, 'replica-read-only no']);
    await follow(replica, master);
    await write(master, 'shared');
    await settle(master, replica);
    await write(replica, 'local');
    expect(await writesAt(await (await startFollower(master)).untilCurrent())).toEqual(['shared']);
  });

  it('knows every command that a server passes on', async () => {
    const server = await servers.start('vedette', PLAIN);
    const commands = (await server.call('COMMAND')) as [name: string, arity: number, flags: string[]][];
    const isReplayable = replayTest();
    const unknown = commands
      .filter(([name, , flags]) => flags.includes('write') || name.endsWith('publish'))
      .filter(([name, arity]) => !isReplayable(requestOf([name, ...'0'.repeat(Math.abs(arity) - 1)])));
    // The stream has the deletions of MIGRATE in its location.
    expect(unknown.map(([name]) => name)).toEqual(['migrate']);
  });

  it('archives the keys that MIGRATE brings, without a gap', async () => {
    const [from, master, target] = await Promise.all([0, 1, 2].map(() => servers.start('stock', PLAIN)));
    const follower = await startFollower(master);
    await follower.untilCurrent();
    await from.call('RPUSH', 'small', 'a', 'b');
    await from.call('SETRANGE', 'large', '3000000', 'x');
    const { host, port } = master.address;
    await from.call('MIGRATE', host, String(port), '', '0', '60000', 'KEYS', 'small', 'large');
    await follower.untilCurrent();
    await follower.stop();
    expect((await readCatalog(location)).manifests).toHaveLength(1);
    expect(
      await vedette([
        'restore',
        '--from',
        location.description,
        '--server',
        nameOf(target),
        '--serve-incomplete',
      ]),
    ).toMatchObject({
      status: 0,
      errors: '',
    });
    expect(await target.call('DEBUG', 'DIGEST')).toEqual(await master.call('DEBUG', 'DIGEST'));
  });

  it('takes new snapshots, deletes old ones, and marks FLUSHALL', async () => {
    const master = await servers.start('stock', PLAIN);
    const follower = await startFollower(master, 'server', { keepMs: 3000, snapshotIntervalMs: 1500 });
    const firstMs = await follower.untilCurrent();
    await eventually(async () => expect((await timeline()).windows[0].fromMs).toBeGreaterThan(firstMs));
    await write(master, 'precious');
    await master.call('FLUSHALL');
    await follower.stop();
    const [{ atMs, command }] = (await timeline()).marks;
    expect([command, await writesAt(atMs - 1)]).toEqual(['FLUSHALL', ['precious']]);
  });
});
