/**
 * Backups from end to end: `vedette backup --follow` archives real servers under writes and faults, and restores to several
 * moments give exactly the data that the masters had then.
 */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { readCatalog } from '../../../src/operations/backup/format/catalog.js';
import { timelineOf } from '../../../src/operations/backup/format/restore-point-timeline.js';
import { openLocation } from '../../../src/operations/backup/backup-location.js';
import { createNodePlatform } from '../../../src/base/platform/node/index.js';
import { withStorage } from '../../../src/base/platform/node/storage/index.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import type { Member } from '../../../src/apps/topologies/member.js';
import { repeatEngine } from '../../../src/apps/topologies/topology.js';
import { startSentinelTopology } from '../../../src/apps/topologies/sentinel-topology.js';
import { BUCKET, Minio } from '../../support/minio.js';
import { CURRENT_ORACLES, oracleEngine } from '../../support/oracles.js';
import { sendAll } from '../../support/procedures.js';
import { needs } from '../../support/programs.js';
import { idOf, ownLine, RealCluster } from '../../support/real-cluster.js';
import { follow, RealServers, settle } from '../../support/real-servers.js';
import { dataOf, differences, nameOf, VEDETTE, vedette } from '../../support/restores.js';
import { writeRound } from '../../support/varied-writer.js';

const PATIENCE = { timeout: 90_000, interval: 200 };
const LIMIT_MS = 600_000;
const ROUND_PAUSE_MS = 100;
const LIBRARY = "#!lua name=answers\nredis.register_function('answer', function() return 42 end)";
const CLI = resolve(VEDETTE, '../vedette-cli');
const platform = createNodePlatform();

interface Moment {
  readonly atMs: number;
  readonly data: readonly string[];
}

function closing<Owner extends { close(): Promise<void> }>(owner: Owner): Owner {
  onTestFinished(() => owner.close());
  return owner;
}

/** A system with its follower and its place. */
class Site {
  private follower: ChildProcess | null = null;
  private log = '';
  private rounds = 0;

  constructor(
    readonly place: string,
    private readonly flags: readonly string[],
    private readonly servers: readonly Member[],
    private readonly minio: Minio | null = null,
  ) {
    onTestFinished(() => this.killFollower());
  }

  startFollower(): void {
    const args = [VEDETTE, 'backup', '--follow', '--to', this.place, ...this.flags];
    this.follower = spawn(process.execPath, args, { env: { ...process.env, ...this.minio?.environment } });
    for (const output of [this.follower.stdout, this.follower.stderr])
      output?.on('data', (text) => (this.log += text));
  }

  async killFollower(): Promise<void> {
    if (this.follower?.kill('SIGKILL')) await once(this.follower, 'exit');
  }

  async masters(): Promise<Member[]> {
    const running = this.servers.filter(({ pid }) => pid !== null);
    const roles = await Promise.all(running.map((server) => server.info('role', 'replication')));
    return running.filter((_, index) => roles[index] === 'master');
  }

  /** Writes rounds of all types while a step runs, and at least three after it. */
  async writeDuring(step: () => Promise<unknown> = () => Promise.resolve()): Promise<void> {
    let last = Infinity;
    const write = async (): Promise<void> => {
      for (; this.rounds < last; await sleep(ROUND_PAUSE_MS)) {
        const attempts = () => this.servers.map((server) => writeRound(server, this.rounds));
        await vi.waitFor(() => Promise.any(attempts()), PATIENCE);
        this.rounds++;
      }
    };
    await Promise.all([write(), step().finally(() => (last = this.rounds + 3))]);
  }

  /** A restorable time after all writes so far. The first new checkpoint may have been asked for before the last write. */
  async archivedMs(): Promise<number> {
    return this.newestAfter(await this.newestAfter(Date.now()));
  }

  async moment(): Promise<Moment> {
    return { atMs: await this.archivedMs(), data: await dataOf(await this.masters()) };
  }

  run(...args: string[]) {
    return vedette(args, this.minio?.environment);
  }

  async expectRestore(
    { atMs, data }: Moment,
    flags: readonly string[],
    masters: readonly Member[],
  ): Promise<void> {
    const until = new Date(atMs).toISOString();
    const outcome = await this.run('restore', '--from', this.place, '--until', until, '--replace', ...flags);
    expect(outcome, outcome.errors).toMatchObject({ status: 0, output: expect.stringContaining(until) });
    expect(differences(await dataOf(masters), data)).toEqual([]);
  }

  /** The time that `vedette backups` offers before its first mark. */
  async beforeFlushMs(command: string): Promise<number> {
    await this.archivedMs();
    const { output, errors, status } = await this.run('backups', this.place, '--verify');
    expect({ status, errors }).toEqual({ status: 0, errors: '' });
    return Date.parse(new RegExp(`Z  ${command}; before it: --until (\\S+)`).exec(output)?.[1] ?? output);
  }

  private async newestAfter(timeMs: number): Promise<number> {
    const place = await openLocation(withStorage(this.minio?.platform() ?? platform), this.place);
    return await vi.waitFor(async () => {
      const newestMs = timelineOf(await readCatalog(place)).windows.at(-1)?.toMs ?? 0;
      expect(newestMs, this.log).toBeGreaterThan(timeMs);
      return newestMs;
    }, PATIENCE);
  }
}

async function startCluster(masters: number, replicas: number): Promise<RealCluster> {
  const engines = repeatEngine('vedette', masters + replicas);
  // On a busy machine only the test may cause a failover.
  const cluster = closing(
    await RealCluster.start({ engines, directives: ['cluster-replica-no-failover yes'] }),
  );
  await cluster.form(masters);
  return cluster;
}

test(
  'a cluster of three shards is restored into four, into a Sentinel group and into Valkey',
  { timeout: LIMIT_MS },
  async () => {
    needs('valkey9');
    const cluster = await startCluster(3, 1);
    const [first, second, third, replica] = cluster.nodes;
    const site = new Site(join(cluster.directory, 'backups'), ['--cluster', nameOf(second)], cluster.nodes);
    for (const master of [first, second, third]) await master.call('FUNCTION', 'LOAD', LIBRARY);
    const moving = Array.from({ length: 20 }, (_, index) => `{c}${index}`);
    await second.call('MSET', ...moving.flatMap((key) => [key, key]));
    await site.writeDuring(() => Promise.resolve(site.startFollower()));
    const early = await site.moment();

    await site.writeDuring(async () => {
      await first.kill();
      await replica.call('CLUSTER', 'FAILOVER', 'FORCE');
      await vi.waitUntil(async () => (await ownLine(replica)).slots.length > 0, PATIENCE);
    });
    const afterFailover = await site.moment();

    const [slot, from, to] = [String(keySlot('c')), await idOf(second), await idOf(third)];
    const migrate = (keys: string[]) =>
      second.call(
        'MIGRATE',
        third.address.host,
        String(third.address.port),
        '',
        '0',
        '60000',
        'KEYS',
        ...keys,
      );
    await third.call('CLUSTER', 'SETSLOT', slot, 'IMPORTING', from);
    await second.call('CLUSTER', 'SETSLOT', slot, 'MIGRATING', to);
    await migrate(moving.slice(0, 10));
    const inMove = { atMs: await site.archivedMs(), data: afterFailover.data };
    await migrate((await second.call('CLUSTER', 'GETKEYSINSLOT', slot, '1000')) as string[]);
    for (const node of [third, second, replica]) await node.call('CLUSTER', 'SETSLOT', slot, 'NODE', to);

    await first.restart(PATIENCE.timeout);
    await cluster.untilUp(3);
    await site.killFollower();
    await site.writeDuring(async () => {
      site.startFollower();
      await site.archivedMs();
      const move = ['--cluster-from', from, '--cluster-to', to, '--cluster-slots', '2000', '--cluster-yes'];
      await promisify(execFile)(process.execPath, [CLI, '--cluster', 'reshard', nameOf(second), ...move]);
    });
    const late = await site.moment();
    for (const master of await site.masters()) await master.call('FLUSHALL');
    const beforeFlush = { atMs: await site.beforeFlushMs('FLUSHALL'), data: late.data };
    await site.killFollower();
    for (const node of cluster.nodes) await node.kill();

    const four = await startCluster(4, 0);
    for (const moment of [inMove, beforeFlush])
      await site.expectRestore(moment, ['--cluster', nameOf(four.nodes[0])], four.nodes);

    const group = closing(
      await startSentinelTopology(platform, {
        servers: repeatEngine('vedette', 2),
        sentinels: ['vedette'],
        quorum: 1,
        isDurable: true,
        downAfterMs: LIMIT_MS,
        startTimeoutMs: LIMIT_MS,
      }),
    );
    await site.expectRestore(early, ['--sentinel', nameOf(group.sentinels[0])], [group.firstMaster]);
    expect(differences(await dataOf([group.servers[1]]), early.data)).toEqual([]);

    const valkey = await four.start(oracleEngine('valkey9'));
    for (const moment of [afterFailover, late])
      await site.expectRestore(moment, ['--server', nameOf(valkey), '--serve-incomplete'], [valkey]);
  },
);

test(
  'a Sentinel group in MinIO goes back to moments around a failover, and to the one before FLUSHDB',
  { timeout: LIMIT_MS },
  async () => {
    needs('minio');
    const minio = closing(await Minio.start());
    const group = closing(
      await startSentinelTopology(platform, {
        servers: repeatEngine('vedette', 2),
        sentinels: ['vedette'],
        quorum: 1,
        downAfterMs: LIMIT_MS,
        startTimeoutMs: LIMIT_MS,
      }),
    );
    const [[first, second], [sentinel]] = [group.servers, group.sentinels];
    const flags = ['--sentinel', nameOf(sentinel)];
    const site = new Site(`s3://${BUCKET}/group`, flags, group.servers, minio);
    site.startFollower();
    await site.archivedMs();
    await site.writeDuring(() => first.call('FUNCTION', 'LOAD', LIBRARY));
    await first.call(
      'EVAL',
      "redis.call('select', 7) redis.call('set', 'saved', 1, 'px', 1000) redis.call('persist', 'saved')",
      '0',
    );
    const early = await site.moment();

    await site.writeDuring(async () => {
      await vi.waitFor(() => sentinel.call('SENTINEL', 'FAILOVER', group.masterName), PATIENCE);
      // The sentinel disconnects the clients of both servers.
      await expect.poll(() => first.info('master_link_status', 'replication'), PATIENCE).toBe('up');
    });
    const { data } = await site.moment();
    await second.call('FLUSHDB');
    const beforeFlush = { atMs: await site.beforeFlushMs('FLUSHDB 0'), data };
    // The follower goes on, and archives the restores too.
    for (const moment of [early, beforeFlush]) await site.expectRestore(moment, flags, [second]);
    await settle(second, first);
    expect(differences(await dataOf([first]), data)).toEqual([]);
  },
);

test(
  'types that a replay does not know are carried from a snapshot through the later writes',
  { timeout: LIMIT_MS },
  async () => {
    const servers = closing(new RealServers());
    const start = () => servers.start(oracleEngine('redis8'), ['repl-diskless-sync-delay 0']);
    const [master, target] = [await start(), await start()];
    const site = new Site(join(servers.directory, 'backups'), ['--server', nameOf(master)], [master]);
    site.startFollower();
    await site.archivedMs();
    await sendAll(
      master,
      'SELECT 0',
      'ARSET sparse 5 a',
      'VADD vectors VALUES 2 1 2 point',
      'ARSET deleted 1 b',
    );
    await site.archivedMs();
    await sendAll(master, 'RENAME sparse renamed', 'DEL deleted', 'SET later 1');
    await site.archivedMs();
    expect(await site.run('backups', site.place, '--verify')).toMatchObject({
      status: 0,
      output: expect.stringMatching(/gap of[^]*snapshot: 3 keys, /),
    });
    expect(
      await site.run('restore', '--from', site.place, '--server', nameOf(target), '--serve-incomplete'),
    ).toMatchObject({
      status: 0,
      errors: '',
    });
    expect(((await target.call('KEYS', '*')) as string[]).sort()).toEqual(['later', 'renamed', 'vectors']);
    expect([await target.call('ARGET', 'renamed', '5'), await target.call('VCARD', 'vectors')]).toEqual([
      'a',
      1,
    ]);
  },
);

test.each(CURRENT_ORACLES)(
  'the stream of %s is replayed, and faults of its place change no target',
  { timeout: LIMIT_MS },
  async (oracle) => {
    const servers = closing(new RealServers());
    const start = () => servers.start(oracleEngine(oracle), ['repl-diskless-sync-delay 0']);
    const [master, replica, target] = [await start(), await start(), await start()];
    await follow(replica, master);
    const site = new Site(join(servers.directory, 'backups'), ['--server', nameOf(master)], [master]);
    await site.writeDuring();
    site.startFollower();
    await site.archivedMs();
    await sendAll(master, 'SELECT 3', 'SET other database', 'SELECT 0');
    await site.writeDuring();
    const moment = await site.moment();
    await site.killFollower();
    await site.expectRestore(moment, ['--server', nameOf(target), '--serve-incomplete'], [target]);

    const copy = join(servers.directory, 'copy');
    const files = (ending: string): string[] =>
      readdirSync(copy, { recursive: true, encoding: 'utf8' })
        .filter((name) => name.endsWith(ending))
        .map((name) => join(copy, name));
    const damage = (path: string): void =>
      writeFileSync(path, readFileSync(path, 'latin1').replace('database', 'databasE'), 'latin1');
    const faults: [() => void, RegExp][] =
      oracle === 'redis8'
        ? [[() => files('.segment').forEach(damage), /segment is corrupt/]]
        : [
            [() => files('.rdb').forEach((path) => rmSync(path)), /\.rdb is missing/],
            [
              () => writeFileSync(join(copy, 'archive.json'), '{}'),
              /archive\.json is not a Vedette backup archive/,
            ],
          ];
    for (const [inflict, message] of faults) {
      cpSync(site.place, copy, { recursive: true });
      inflict();
      const { status, errors } = await vedette([
        'restore',
        '--from',
        copy,
        '--server',
        nameOf(target),
        '--replace',
        '--serve-incomplete',
      ]);
      expect({ status, errors }).toEqual({ status: 1, errors: expect.stringMatching(message) });
      expect(differences(await dataOf([target]), moment.data)).toEqual([]);
    }
  },
);
