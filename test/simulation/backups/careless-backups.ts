/**
 * Groups of `vedette serve` share one backup location, and a seeded operator loses them, clones them, restores into the wrong one
 * and withholds consent, while retention runs.
 *
 * Each write makes a key of its own. It must remain in a group or at a restore point, unless a lost disk has taken its last copy, or
 * the operator has consented to a step that named it: `--replace` and `--discard` name the keys of their target, and `--delete`
 * those of one restore point.
 */
import { BackupError } from '../../../src/operations/backup/errors.js';
import { deleteLost } from '../../../src/operations/backup/following/lost-dataset-backup-deletion.js';
import { readCatalog } from '../../../src/operations/backup/format/catalog.js';
import { sparedLosses } from '../../../src/operations/backup/format/dataset-lineage.js';
import { timelineOf } from '../../../src/operations/backup/format/restore-point-timeline.js';
import { datasetsIn } from '../../../src/operations/backup/listing/datasets.js';
import { abandonRestore } from '../../../src/operations/backup/restoring/abandoned-restore.js';
import { RestoreError } from '../../../src/operations/backup/restoring/errors.js';
import type { SeededRandom } from '../../../src/base/platform/virtual/seeded-random.js';
import { addressOf, parseMemberName } from '../../../src/member/model/member-list.js';
import { originOf } from '../../../src/replication/dataset/identity.js';
import { copyDirectory } from '../../simulator/serve/mistakes.js';
import { PASSWORD, ServedWorld } from '../../simulator/serve/served-world.js';
import { MemoryBackupLocation } from '../../support/memory-backup-location.js';
import { call } from '../../support/served-calls.js';
import { SimulatedBackups, type Named } from '../../support/simulated-backups.js';

const STEPS = 30;
const MAX_GROUPS = 3;
const KEEP_MS = 4000;
const LOGIN = { password: PASSWORD };

class Interruption extends Error {}

export class CarelessBackups {
  /** What has happened, for the report of a violation and as proof that a step was reached. */
  readonly events: string[] = [];
  private readonly world: ServedWorld;
  private readonly place = new MemoryBackupLocation();
  private readonly backups: SimulatedBackups;
  private readonly random: SeededRandom;
  private readonly hosts: string[] = [];
  private readonly followers = new Map<string, ReturnType<SimulatedBackups['follow']>>();
  /** The acknowledged writes whose loss nothing excuses. */
  private readonly owed = new Set<string>();
  /** The keys that only a clone without the operator's consent to take the location over has written. */
  private readonly unwanted = new Map<string, string[]>();
  private writeCount = 0;

  constructor(private readonly seed: number) {
    this.world = new ServedWorld({ seed });
    this.backups = new SimulatedBackups(this.world.virtualWorld, this.place, LOGIN);
    this.random = this.world.virtualWorld.randomFor('careless backups');
  }

  async run(): Promise<void> {
    await this.found('g0');
    await this.write('g0');
    await this.backUp('g0');
    const steps = [
      ...[this.backUp, this.backUp, this.backUp, this.toggleFollower, this.wait, this.restart],
      ...[this.lose, this.clone, this.restore, this.restore, this.abandon, this.deleteLoss],
    ];
    for (let count = 0; count < STEPS; count++) {
      await this.write(this.pick(this.hosts));
      await this.pick(steps).call(this, this.pick(this.hosts));
      await this.check();
    }
    for (const host of [...this.followers.keys()]) await this.stopFollower(host);
  }

  private async write(host: string): Promise<void> {
    const key = `write-${++this.writeCount}`;
    if (call(this.world, host, 'SET', key, host) === 'OK') this.owed.add(key);
    this.unwanted.get(host)?.push(key);
    await this.backups.pass(300);
  }

  private async backUp(host: string): Promise<void> {
    const takesOver = this.random.integer(8) === 0;
    const backup = this.backups.backUp(sourceAt(host), KEEP_MS, host, takesOver);
    if ((await this.attempt(`backup of ${host}${takesOver ? ' --take-over' : ''}`, backup)) && takesOver)
      this.unwanted.delete(host);
  }

  private async toggleFollower(host: string): Promise<void> {
    if (this.followers.has(host)) return await this.stopFollower(host);
    this.events.push(`follow ${host}`);
    const settings = { keepMs: KEEP_MS, snapshotIntervalMs: KEEP_MS / 2 };
    this.followers.set(host, this.backups.follow(sourceAt(host), settings, host));
    await this.backups.pass(3000);
  }

  private async stopFollower(host: string): Promise<void> {
    const follower = this.followers.get(host);
    this.followers.delete(host);
    if (follower !== undefined) await this.attempt(`end of the follower of ${host}`, follower.stop());
  }

  private wait(): Promise<void> {
    return this.backups.pass(2 * KEEP_MS);
  }

  private async restart(host: string): Promise<void> {
    this.events.push(`restart ${host}`);
    this.world.terminate(host);
    await this.backups.until(() => !this.world.isRunning(host));
    this.world.start(host, { members: [host] });
    await this.untilRunning(host);
  }

  /** A follower from outside goes on, and finds the new group at the same address. */
  private async lose(host: string): Promise<void> {
    this.events.push(`lose ${host}`);
    this.world.loseDisk(host);
    for (const key of await this.missing()) this.owed.delete(key);
    this.unwanted.delete(host);
    await this.found(host);
    if (this.random.integer(2) === 0) await this.restore(host);
    else this.events.push(`start-empty ${host}: ${this.world.adminCommand(host, 'start-empty') ?? 'done'}`);
  }

  private async found(host: string): Promise<void> {
    const label = (await datasetsIn(this.place)).at(0)?.identity.label;
    const backupEvidence = label
      ? { kind: 'backup' as const, text: 'It has data.', origin: originOf(label) }
      : undefined;
    if (!this.hosts.includes(host)) this.hosts.push(host);
    this.world.start(host, { members: [host], backupEvidence });
    await this.untilRunning(host);
  }

  private async clone(original: string): Promise<void> {
    if (this.hosts.length === MAX_GROUPS) return;
    const host = `g${this.hosts.length}`;
    await this.backups.pass(2500);
    copyDirectory(this.world, original, host);
    this.world.start(host, { members: [host] });
    await this.backups.pass(1500);
    this.events.push(`clone ${original} as ${host}: ${this.world.adminCommand(host, 'separate') ?? 'done'}`);
    await this.untilRunning(host);
    this.hosts.push(host);
    this.unwanted.set(host, []);
  }

  private async restore(host: string): Promise<void> {
    const replaces = this.random.integer(2) === 0;
    const isInterrupted = this.random.integer(4) === 0;
    const untilMs = this.pick([null, null, ...(await this.restorePoints())]);
    const named = this.keysAt(host);
    const restore = this.backups.restore({ ...sourceAt(host), login: LOGIN }, { replaces, untilMs }, () => {
      if (isInterrupted) throw new Interruption('interrupted');
    });
    await this.attempt(`restore into ${host}${replaces ? ' --replace' : ''} until ${untilMs}`, restore);
    // The restore may have been refused, so the consent excuses only what is gone.
    if (replaces) for (const key of await this.missing()) if (named.has(key)) this.owed.delete(key);
  }

  private async abandon(host: string): Promise<void> {
    const outcome = this.pick(['discard', 'serve'] as const);
    const logins = { serverCredentials: LOGIN, sentinelCredentials: LOGIN };
    const target = { ...sourceAt(host), ...logins, name: null, timeoutMs: 1000 };
    const named = this.keysAt(host);
    await this.attempt(
      `${outcome} at ${host}`,
      this.backups.finish(abandonRestore(this.backups.machine, target, outcome)),
    );
    if (outcome === 'discard')
      for (const key of await this.missing()) if (named.has(key)) this.owed.delete(key);
  }

  private async deleteLoss(): Promise<void> {
    const loss = this.pick([undefined, ...sparedLosses(await readCatalog(this.place))]);
    if (loss === undefined) return;
    for (const key of await this.keysOfPoint(loss.lastMs)) this.owed.delete(key);
    await this.attempt(
      `delete ${loss.lastMs}`,
      deleteLost(this.place, loss.lastMs, this.backups.machine.clock.nowMs()),
    );
  }

  private async check(): Promise<void> {
    const missing = await this.missing();
    if (missing.length > 0) this.fail('last-copy', `nothing has ${missing.join(', ')}`);
    const latest = await this.keysOfPoint(null);
    for (const [host, keys] of this.unwanted)
      if (keys.some((key) => latest.includes(key)))
        this.fail('owner', `the clone ${host} has taken the location`);
  }

  private async missing(): Promise<string[]> {
    const missing = new Set(this.owed);
    for (const host of this.hosts) for (const key of this.keysAt(host)) missing.delete(key);
    for (const atMs of (await this.restorePoints()).reverse()) {
      if (missing.size === 0) break;
      for (const key of await this.keysOfPoint(atMs)) missing.delete(key);
    }
    return [...missing];
  }

  /** The ends of the windows, the backups, and the moments before restores. They do not depend on the detection of losses. */
  private async restorePoints(): Promise<number[]> {
    const catalog = await readCatalog(this.place);
    const { windows } = timelineOf(catalog);
    const times = [
      ...windows.map(({ toMs }) => toMs),
      ...catalog.manifests.map(({ atMs }) => atMs),
      ...catalog.summaries.flatMap(({ restores = [] }) => restores.map(({ atMs }) => atMs - 1)),
    ];
    const isListed = (atMs: number): boolean =>
      windows.some(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs);
    return [...new Set(times.filter(isListed))].sort((a, b) => a - b);
  }

  /** None if retention has just deleted the restore point. */
  private async keysOfPoint(atMs: number | null): Promise<string[]> {
    return Object.keys(
      await this.backups
        .stringsAt(atMs)
        .catch((error: Error) => (isRefusal(error) ? {} : Promise.reject(error))),
    );
  }

  private keysAt(host: string): Set<string> {
    const keys = new Set<string>();
    if (this.world.isRunning(host))
      this.world.serverOf(host)?.server.keyspace.databases[0].forEach(({ key }) => void keys.add(key));
    return keys;
  }

  private untilRunning(host: string): Promise<void> {
    return this.backups.until(() => this.world.masters.includes(host) && this.world.isReady(host));
  }

  /** Resolves to whether the step was carried out. */
  private async attempt(step: string, work: Promise<unknown>): Promise<boolean> {
    const outcome = await work.then(
      () => 'done',
      (error: Error) =>
        isRefusal(error) || error instanceof Interruption ? error.message : Promise.reject(error),
    );
    this.events.push(`${step}: ${outcome}`);
    return outcome === 'done';
  }

  private pick<Item>(items: readonly Item[]): Item {
    return items[this.random.integer(items.length)];
  }

  private fail(rule: 'last-copy' | 'owner', text: string): never {
    throw new Error([`${rule} with seed ${this.seed}: ${text}`, ...this.events].join('\n'));
  }
}

function sourceAt(host: string): Named {
  return { mode: 'server', seeds: [addressOf(parseMemberName(host), 'server')] };
}

function isRefusal(error: Error): boolean {
  return error instanceof BackupError || error instanceof RestoreError;
}
