/**
 * The follower is the continuous backup: it keeps an archive current for as long as it runs.
 *
 * Two followers may write to one location without a lock, because their objects have different names. The younger one stands by while
 * segments of the older one keep appearing, and takes over when they stop.
 */
import { delay } from '../../../base/platform/delay.js';
import { isBucket } from '../backup-location.js';
import { BackupError } from '../errors.js';
import { archiveClock } from '../format/archive-clock.js';
import {
  openArchive,
  readArchive,
  readCatalog,
  readListed,
  readRestorable,
  withIntactSnapshots,
  type Catalog,
  type Problem,
} from '../format/catalog.js';
import { ReplicationHistoryTree } from '../format/replication-history-tree.js';
import { ARCHIVE_NAME, idIn, idOf, manifestName, segmentName, SEGMENTS } from '../format/object-names.js';
import { identityOfSpan } from '../format/backup-dataset-identity.js';
import { readSegment } from '../format/replication-stream-segments.js';
import { readManifest, systemOf } from '../format/snapshots.js';
import { summaryOf } from '../format/segment-summaries.js';
import { latestRestorePoint } from '../format/restore-point-timeline.js';
import type { Manifest } from '../format/types.js';
import {
  claimLocation,
  foreignLocationError,
  isSameDeployment,
  recordRefusal,
  type Claim,
} from '../location-ownership.js';
import { identityOf } from '../taking/source-identity.js';
import type { FollowerContext } from './continuous-backup-context.js';
import { ShardArchiver } from './shard-archiver.js';
import {
  deleteExpired,
  removeUnfinished,
  versionsWarning,
  withdraw,
  writeIndexes,
} from './archive-maintenance.js';

const POLL_INTERVAL_MS = 2000;
/** A recorder polls for an older one this many times in quick succession, and then rarely, because S3 charges for each listing. */
const FAST_POLL_COUNT = 10;
const SLOW_POLL_INTERVAL_MS = 30_000;
const DIRECTORY_CHECK_INTERVAL_MS = 5000;
const LOOK_BACK_MS = 120_000;
const TAKE_OVER_AFTER_MS = 6000;
/**
 * Unrelated segments in this many polls prove another deployment. A follower of the same servers may store one from their former history,
 * but not that often.
 */
const FOREIGN_POLL_COUNT = 3;
const MAINTENANCE_INTERVAL_MS = 10 * 60_000;
/** Between two runs of the maintenance a directory is read this often, to find lost segments. A bucket would charge for each of them. */
const DIRECTORY_READ_INTERVAL_MS = 60_000;
const FIRST_MAINTENANCE_MS = 30_000;

type StopReason = 'aborted' | 'older-writer' | 'archive-lost' | 'other-dataset';

export class ContinuousBackup {
  /** The recent segments at the last poll; null before the first one. */
  private seen: ReadonlySet<string> | null = null;
  private archive: string;
  /** The writer id of the last recorder. */
  private writer = '';

  constructor(private readonly context: FollowerContext) {
    this.archive = context.archive;
  }

  /**
   * Runs until the signal is aborted. Resolves to whether everything that has arrived is stored.
   * @throws BackupError if another deployment is backed up to the location
   */
  async run(signal: AbortSignal): Promise<boolean> {
    const { machine, location, notes } = this.context;
    let isStored = true;
    while (!signal.aborted) {
      const catalog = await this.attempt('catalog', () => this.openCatalog());
      const claim =
        catalog && (await this.attempt('claim', () => claimLocation(this.context, catalog, true, signal)));
      const intact = claim && (await this.attempt('catalog', () => withIntactSnapshots(location, catalog)));
      if (catalog === null || claim === null || intact === null) {
        await delay(machine.timers, POLL_INTERVAL_MS, signal);
        continue;
      }
      if (claim.warning !== null) notes.warn(claim.warning);
      if (intact.problems.length > 0) notes.warn(`${intact.problems[0].error.message} (left out)`);
      notes.newestMs = latestRestorePoint(intact);
      notes.checkedMs = machine.clock.nowMs();
      if (signal.aborted) break;
      const startedAtMs = machine.clock.monotonicMs();
      let reason: StopReason;
      [isStored, reason] = await this.record(intact, claim, signal);
      if (reason === 'archive-lost' || reason === 'other-dataset') {
        notes.newestMs = null;
        notes.checkedMs = machine.clock.nowMs();
      } else if ((await this.standBy(signal)) === 'foreign') {
        // Delete only the objects of a false start. Backups from a longer run may be the only ones of their deployment.
        const isNew = machine.clock.monotonicMs() - startedAtMs < LOOK_BACK_MS;
        if (isNew && !catalog.manifests.some((manifest) => systemOf(manifest) === claim.system))
          await this.attempt('upkeep', async () =>
            withdraw(location, await readCatalog(location), claim.system, this.writer),
          );
        await recordRefusal(location, claim.identity, machine.clock.nowMs());
        throw foreignLocationError(location, 'its continuous backup is running');
      }
    }
    return isStored;
  }

  /** Opens the archive again, because the location may have been emptied or replaced since the start. */
  private async openCatalog(): Promise<Catalog> {
    const { machine, location, masters } = this.context;
    await openArchive(machine, location, masters.description, this.archive);
    const catalog = await readCatalog(location);
    this.archive = catalog.archive;
    return catalog;
  }

  private async record(
    catalog: Catalog,
    claim: Claim,
    signal: AbortSignal,
  ): Promise<[isStored: boolean, StopReason]> {
    const { clock, timers, random } = this.context.machine;
    const machine = { clock: archiveClock(clock, catalog), timers, random };
    const recorder = new ShardArchiver({ ...this.context, machine, archive: this.archive }, catalog, claim);
    this.writer = recorder.writer;
    const ending = new AbortController();
    const end = (): void => ending.abort();
    signal.addEventListener('abort', end);
    const tasks = [
      recorder.run(ending.signal),
      this.untilReasonToStop(recorder.writer, ending.signal),
      this.untilBaseIsLost(recorder, catalog, ending.signal),
      this.runMaintenance(recorder, claim.system, ending.signal),
    ] as const;
    await Promise.allSettled(tasks.map((task) => task.finally(end)));
    signal.removeEventListener('abort', end);
    const [isStored, reason, isBaseLost] = await Promise.all(tasks);
    return [isStored, recorder.hasOtherDataset ? 'other-dataset' : isBaseLost ? 'archive-lost' : reason];
  }

  private async untilReasonToStop(writer: string, signal: AbortSignal): Promise<StopReason> {
    this.seen = null;
    for (let polls = 0; !signal.aborted; polls++) {
      const writers = await this.activeWriters();
      if (writers !== null && [...writers.keys()].some((other) => other < writer)) return 'older-writer';
      if (writers !== null && (await this.isArchiveLost())) return 'archive-lost';
      await delay(
        this.context.machine.timers,
        polls < FAST_POLL_COUNT ? POLL_INTERVAL_MS : SLOW_POLL_INTERVAL_MS,
        signal,
      );
    }
    return 'aborted';
  }

  /** Resolves to true when a snapshot that the new segments depend on is lost or corrupt, and to false when the signal is aborted. */
  private async untilBaseIsLost(
    recorder: ShardArchiver,
    catalog: Catalog,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { machine, location, notes } = this.context;
    const intervalMs = isBucket(location.description) ? SLOW_POLL_INTERVAL_MS : DIRECTORY_CHECK_INTERVAL_MS;
    for (;;) {
      await delay(machine.timers, intervalMs, signal);
      if (signal.aborted) return false;
      for (const base of recorder.bases) {
        const loss = await this.attempt('bases', () => this.lossOf(base, catalog));
        // Retention may have deleted a base that a newer snapshot has replaced during the check.
        if (loss === null || !recorder.bases.some(({ id }) => id === base.id)) continue;
        notes.problem(
          'snapshot',
          `The snapshot ${base.id} in ${location.description} ${loss}, so a new one is taken.`,
        );
        return true;
      }
    }
  }

  /** Reads one snapshot as a restore does. Null if it is intact. */
  private async lossOf({ id }: Manifest, catalog: Catalog): Promise<string | null> {
    const { location } = this.context;
    const problems: Problem[] = [];
    const read = (name: string): Promise<Manifest> => readManifest(location, catalog.archive, name);
    const manifest = await readListed(location, manifestName(id), read, problems);
    const manifests = manifest === null ? [] : [manifest];
    const found = await withIntactSnapshots(location, { ...catalog, manifests, problems });
    if (found.manifests.length > 0) return null;
    const error = found.problems.at(0)?.error;
    return error === undefined || error.code === 'MISSING'
      ? 'was deleted'
      : `cannot be restored (${error.message.replace(/\.$/, '')})`;
  }

  /** Whether the archive is gone. Segments could still be stored, but no restore could use them. */
  private async isArchiveLost(): Promise<boolean> {
    const { location, notes } = this.context;
    try {
      if ((await readArchive(location)).archive === this.archive) return false;
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      // An outage says nothing about the archive.
      if (error.code === 'PLACE') return false;
    }
    const text = `${ARCHIVE_NAME} in ${location.description} was deleted or replaced. Older backups may be lost too`;
    notes.warn(text);
    return true;
  }

  /**
   * Waits while another follower is recording. Followers that start together find the location empty, so only the other's segments show
   * whose servers it follows.
   */
  private async standBy(signal: AbortSignal): Promise<'ended' | 'foreign'> {
    const { machine, notes } = this.context;
    if (signal.aborted) return 'ended';
    const related = new Set([this.writer]);
    const foreignPolls = new Map<string, number>();
    notes.clearAll();
    notes.newestMs = null;
    notes.checkedMs = undefined;
    notes.isStandby = true;
    notes.emit({ event: 'standby' });
    for (let heardAtMs = machine.clock.monotonicMs(); !signal.aborted;) {
      const writers = await this.activeWriters();
      // An outage of the storage says nothing about the other follower.
      if (writers === null || writers.size > 0) heardAtMs = machine.clock.monotonicMs();
      else if (machine.clock.monotonicMs() - heardAtMs >= TAKE_OVER_AFTER_MS) break;
      for (const [writer, name] of writers ?? []) {
        if (related.has(writer)) continue;
        const isRelated = await this.attempt('claim', () => this.isFromSameSource(name));
        if (isRelated === true) related.add(writer);
        // Of two writers the younger one yields.
        if (isRelated !== false || [...(writers?.keys() ?? [])].some((other) => other < writer)) continue;
        foreignPolls.set(writer, (foreignPolls.get(writer) ?? 0) + 1);
        if (foreignPolls.get(writer) === FOREIGN_POLL_COUNT) return 'foreign';
      }
      await delay(machine.timers, POLL_INTERVAL_MS, signal);
    }
    notes.isStandby = false;
    return 'ended';
  }

  /** Null if the segment has no checkpoint. */
  private async isFromSameSource(name: string): Promise<boolean | null> {
    const { masters, location } = this.context;
    const summary = summaryOf(name, name, await readSegment(location, null, name));
    const span = summary.spans.at(-1);
    if (span === undefined) return null;
    const archived = identityOfSpan(
      span,
      new ReplicationHistoryTree({ manifests: [], summaries: [summary] }),
    );
    return isSameDeployment(identityOf(await masters.readResponding()), archived);
  }

  /** The writers of the segments that have appeared since the last poll, each with its last segment; null if the storage fails. */
  private async activeWriters(): Promise<Map<string, string> | null> {
    const { machine, location } = this.context;
    const after = segmentName(idOf(machine.clock.nowMs() - LOOK_BACK_MS, '0'));
    const names = await this.attempt('listing', () => location.list(SEGMENTS, after));
    if (names === null) return null;
    const { seen } = this;
    this.seen = new Set(names);
    const writers = new Map<string, string>();
    for (const name of names) {
      const writer = idIn(name)?.writer;
      if (writer !== undefined && seen?.has(name) === false) writers.set(writer, name);
    }
    return writers;
  }

  /**
   * Runs the periodic maintenance. It also checks the claim again, because another deployment may have started at the same time, when
   * neither could see the other.
   */
  private async runMaintenance(recorder: ShardArchiver, system: string, signal: AbortSignal): Promise<void> {
    const { machine, location, keepMs, notes } = this.context;
    const intervalMs = Math.min(MAINTENANCE_INTERVAL_MS, keepMs / 2);
    let hasWarnedOfRefusal = false;
    let hasWarnedOfVersions = false;
    const tidy = async (): Promise<Catalog> => {
      const nowMs = machine.clock.nowMs();
      const found = await readCatalog(location);
      if (found.manifests.some((manifest) => systemOf(manifest) !== system))
        await this.attempt('claim', () => claimLocation(this.context, found, true, signal));
      const { catalog, snapshots, segments, refusal } = await deleteExpired(location, found, {
        system,
        keepMs,
        nowMs,
      });
      if (snapshots + segments > 0) notes.emit({ event: 'deleted', snapshots, segments });
      // A refused deletion is only a warning, because the archive is still current.
      if (refusal !== null && !hasWarnedOfRefusal) notes.warn(refusal);
      hasWarnedOfRefusal = refusal !== null;
      const versions = versionsWarning(location);
      if (versions !== null && !hasWarnedOfVersions) notes.warn(versions);
      hasWarnedOfVersions = versions !== null;
      notes.clear('claim');
      await writeIndexes(location, catalog, nowMs);
      return catalog;
    };
    await this.attempt('upkeep', () => removeUnfinished(location, machine.clock.nowMs()));
    notes.clear('upkeep');
    await delay(machine.timers, Math.min(FIRST_MAINTENANCE_MS, intervalMs), signal);
    const readCount = isBucket(location.description) ? 1 : Math.ceil(intervalMs / DIRECTORY_READ_INTERVAL_MS);
    for (let reads = 0; !signal.aborted; reads++) {
      const read = reads % readCount === 0 ? tidy : () => readRestorable(location);
      await this.attempt('upkeep', () => recorder.refresh(read));
      await delay(machine.timers, intervalMs / readCount, signal);
    }
  }

  /** Runs a step. Returns null after a failure, which is reported as a problem. A refused claim is final. */
  private async attempt<Result>(subject: string, step: () => Promise<Result>): Promise<Result | null> {
    const { notes } = this.context;
    try {
      const result = await step();
      notes.clear(subject);
      return result;
    } catch (error) {
      if (!(error instanceof BackupError) || (subject === 'claim' && ['FOREIGN', 'KEY'].includes(error.code)))
        throw error;
      notes.problem(subject, error.message);
      return null;
    }
  }
}
