/** A follower archives simulated failovers and reshardings into a place that fails. Each listed moment has the masters' data of its time. */
import { describe, expect, it } from 'vitest';
import { BackupError } from '../../src/operations/backup/errors.js';
import { readCatalog } from '../../src/operations/backup/format/catalog.js';
import { timelineOf } from '../../src/operations/backup/format/restore-point-timeline.js';
import type { SeededRandom } from '../../src/base/platform/virtual/seeded-random.js';
import type { SimulatedWorld } from '../simulator/world/simulated-world.js';
import { PORT } from '../support/cluster-world.js';
import { MemoryBackupLocation } from '../support/memory-backup-location.js';
import { ReshardingWorld, SLOT, TAG } from '../support/resharding.js';
import { SENTINEL_PORT, SentinelWorld } from '../support/sentinel-world.js';
import { SimulatedBackups, type Named } from '../support/simulated-backups.js';

const SEEDS = [1, 2, 3];
const KEYS = [...'abcdefgh'].flatMap((letter) => [letter, TAG + letter]);
/** A moment is at most one checkpoint behind its time. */
const BLUR_MS = 400;
const QUIET_MS = 1200;

type Data = Record<string, string>;

class FailingPlace extends MemoryBackupLocation {
  fault: 'none' | 'down' | 'loses replies' | 'keeps all' = 'none';
  failures = 0;

  override async create(name: string, bytes: Buffer): Promise<boolean> {
    this.failIf('down');
    const isNew = await super.create(name, bytes);
    this.failIf('loses replies');
    return isNew;
  }

  override async upload(name: string, bytes: AsyncIterable<Buffer>): Promise<void> {
    this.failIf('down');
    await super.upload(name, bytes);
  }

  override async list(folder: string, after?: string, through?: string): Promise<string[]> {
    this.failIf('down');
    return await super.list(folder, after, through);
  }

  override async remove(name: string): Promise<void> {
    this.failIf('down', 'keeps all');
    await super.remove(name);
  }

  private failIf(...faults: this['fault'][]): void {
    if (!faults.includes(this.fault)) return;
    this.failures++;
    throw new BackupError('PLACE', this.fault);
  }
}

interface Site {
  readonly world: SimulatedWorld;
  readonly source: Named;
  masters(): string[];
  write(...command: string[]): unknown;
  /** The master that fails next, and the other servers of its shard. */
  shard(random: SeededRandom): { master: string; replicas: string[] };
  /** One step of the move of a slot. */
  move?(): void;
}

function sentinelSite(seed: number): Site {
  const world = SentinelWorld.of(3, 3, { failoverTimeoutMs: 2000 }, { seed });
  const servers = ['server-1', 'server-2', 'server-3'];
  const master = (): string => world.masterAt('sentinel-1');
  return {
    world,
    source: { mode: 'sentinel', seeds: [{ host: world.address('sentinel-1'), port: SENTINEL_PORT }] },
    masters: () => [master()],
    write: (...command) => world.call(master(), ...command),
    shard: () => ({ master: master(), replicas: servers.filter((name) => name !== master()) }),
  };
}

function clusterSite(): Site {
  const world = ReshardingWorld.withReplicas(1);
  const masters = (): string[] =>
    world.names.filter((name) => world.cluster(name).view.myself.slots.size > 0);
  const masterOf = (shard: number): string => masters().find((name) => name[1] === String(shard))!;
  let [owner, step] = [1, 0];
  return {
    world,
    source: { mode: 'cluster', seeds: [{ host: world.address('m3'), port: PORT }] },
    masters,
    write: (...command) => world.routed(...command),
    shard(random) {
      while (step % 3 !== 0) this.move?.();
      const shard = 1 + random.integer(2);
      const master = masterOf(shard);
      return { master, replicas: [`m${shard}`, `r${shard}-1`].filter((name) => name !== master) };
    },
    move() {
      const [source, target] = [masterOf(owner), masterOf(3 - owner)];
      const keys = world.call(source, 'CLUSTER', 'GETKEYSINSLOT', SLOT, 3) as string[];
      if (step % 3 === 0) world.open(source, target);
      else if (step % 3 === 1 && keys.length > 0) world.migrate(source, target, ...keys);
      if (step++ % 3 < 2) return;
      world.finish(source, target);
      owner = 3 - owner;
    },
  };
}

async function run(site: Site, seed: number): Promise<void> {
  const { world } = site;
  const random = world.virtualWorld.randomFor(`backups ${seed}`);
  const place = new FailingPlace();
  const backups = new SimulatedBackups(world.virtualWorld, place);
  const nowMs = (): number => backups.machine.clock.nowMs();
  /** What the masters had from each time on. `isLost`: a failover has taken the last write back. */
  const states: { fromMs: number; data: Data; isLost: boolean }[] = [];
  const note = (isLost = false): void => {
    const data: Data = {};
    for (const name of site.masters())
      world
        .service(name)
        .server.keyspace.databases[0].forEach(
          (entry) => void (data[entry.key] = entry.bytes.latin1Slice(entry.start, entry.end)),
        );
    states.push({ fromMs: nowMs(), data, isLost });
  };
  const write = async (isLost = false): Promise<void> => {
    for (let count = 0; count < 6; count++) {
      const key = KEYS[random.integer(KEYS.length)];
      if (random.integer(6) === 0) site.write('DEL', key);
      else site.write('APPEND', key, `<${states.length}>`);
      note(isLost);
      await backups.pass(random.integer(40));
    }
  };
  const failOver = async (): Promise<void> => {
    const { master, replicas } = site.shard(random);
    await backups.pass(QUIET_MS);
    world.virtualWorld.network.partition(master, replicas);
    await write(true);
    world.kill(master);
    world.virtualWorld.network.heal();
    await backups.until(() => replicas.some((name) => site.masters().includes(name)));
    note();
    await backups.pass(1500);
    world.restart(master);
    await backups.until(() => world.service(master).replication.asReplica?.link.isUp === true);
    await backups.pass(3000);
  };

  const settings = { keepMs: seed % 2 === 0 ? 20_000 : 3_600_000, snapshotIntervalMs: 12_000 };
  let follower = backups.follow(site.source, settings);
  note();
  await follower.untilCurrent();
  for (let round = 0; round < 16; round++) {
    place.fault = (['none', 'none', 'down', 'loses replies', 'keeps all'] as const)[random.integer(5)];
    site.move?.();
    await write();
    await backups.pass(QUIET_MS);
    if (round % 7 === 3) await failOver();
    if (round !== 8) continue;
    await follower.stop();
    place.fault = 'none';
    follower = backups.follow(site.source, settings);
    await backups.pass(QUIET_MS);
  }
  place.fault = 'none';
  await follower.untilCurrent();
  expect(await follower.stop()).toBe(true);

  const { windows } = timelineOf(await readCatalog(place));
  const isListed = (atMs: number): boolean =>
    windows.some(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs);
  const quiet = states.flatMap(({ fromMs }, at) =>
    states[at + 1]?.fromMs > fromMs + QUIET_MS ? fromMs + QUIET_MS - 100 : [],
  );
  const busy = states.filter((_, at) => at % 9 === 0).map(({ fromMs }) => fromMs + random.integer(50));
  const moments = [...windows.flatMap(({ fromMs, toMs }) => [fromMs, toMs]), ...quiet, ...busy].filter(
    isListed,
  );
  for (const atMs of moments) {
    let first = states.findLastIndex(({ fromMs }) => fromMs <= atMs - BLUR_MS);
    while (states[first]?.isLost) first--;
    // A state is noted when the reply to its write has arrived.
    const possible = states.slice(Math.max(0, first)).filter(({ fromMs }) => fromMs <= atMs + 10);
    const restored = await backups.stringsAt(atMs);
    for (const key of KEYS)
      expect(
        possible.map(({ data }) => data[key]),
        `${key} at ${atMs}`,
      ).toContain(restored[key]);
  }
  expect(await backups.stringsAt(null)).toEqual(states.at(-1)?.data);
  expect([quiet.filter(isListed).length > 4, windows.length > 1, place.failures > 0]).toEqual([
    true,
    true,
    true,
  ]);
}

describe('each listed moment has the data of its time', () => {
  it.each(SEEDS)('in a Sentinel group, with seed %i', (seed) => run(sentinelSite(seed), seed));
  it.each(SEEDS)('in a cluster whose slots move, with seed %i', (seed) => run(clusterSite(), seed));
});
