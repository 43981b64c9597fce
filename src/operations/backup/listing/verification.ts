/** Reads every object of a backup location, decodes every snapshot, and replays the stream after each of them. */
import type { Platform } from '../../../base/platform/platform.js';
import { BackupError } from '../errors.js';
import { decodeAccess, findAccess } from '../format/users-and-settings.js';
import { expectStorageResponds, MAX_CONCURRENT_READS, type Catalog } from '../format/catalog.js';
import { canRead } from '../format/encryption.js';
import { manifestName, SEGMENT_NAME, SEGMENTS, snapshotName, SNAPSHOTS } from '../format/object-names.js';
import { planRestore, type PlanPart } from '../format/restore-plan.js';
import { readSegment, readStoredPiece } from '../format/replication-stream-segments.js';
import { readSnapshot, readStoredSnapshot, type StoredSnapshot } from '../format/snapshots.js';
import { inParallel } from '../../../base/platform/concurrent-map.js';
import type { BackupLocation } from '../backup-location.js';
import { replay } from '../restoring/archive-source.js';
import { walkPart } from '../format/snapshot-walk.js';
import { RestoreError } from '../restoring/errors.js';
import { decode } from '../restoring/target-checks.js';
import type { Overview } from './restore-point-overview.js';

export class Verification {
  readonly problems = new Set<string>();
  snapshotCount = 0;
  segmentCount = 0;
  replayCount = 0;
  /** No private key was given, so only the checksums of the encrypted data were compared. */
  lacksKeys = false;

  constructor(
    private readonly platform: Platform,
    private readonly location: BackupLocation,
    private readonly catalog: Catalog,
    private readonly onProgress: (activity: string) => void,
  ) {}

  /** @throws BackupError if the storage fails */
  async run(overview: Overview): Promise<void> {
    const { location, catalog } = this;
    for (const snapshot of overview.snapshots) {
      this.onProgress(`snapshot ${++this.snapshotCount} of ${overview.snapshots.length}`);
      await this.attempt(
        () => this.decodeSnapshot(snapshot),
        () => this.isDeleted(snapshot),
      );
    }
    const accessIds = new Set(catalog.manifests.flatMap(({ access }) => access?.id ?? []));
    const names = (await location.list(SEGMENTS)).filter((name) => SEGMENT_NAME.test(name));
    await inParallel(names, MAX_CONCURRENT_READS, (name) =>
      this.attempt(
        async () => {
          this.onProgress(`segment ${++this.segmentCount} of ${names.length}`);
          const { pieces, checkpoints } = await readSegment(location, catalog.archive, name);
          for (const { atMs, access } of checkpoints)
            if (
              access !== undefined &&
              overview.windows.some(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs)
            )
              accessIds.add(access);
          for (const piece of pieces) await readStoredPiece(location, piece);
        },
        () => Promise.resolve(true),
      ),
    );
    await inParallel([...accessIds], MAX_CONCURRENT_READS, (id) =>
      this.attempt(
        async () => {
          const record = await findAccess(location, catalog, id);
          if (!this.skips(record)) await decodeAccess(location, record);
        },
        () => this.isDeleted(overview.snapshots[0]),
      ),
    );
    const parts = await this.furthestPlans(overview);
    for (const { part, atMs } of parts) {
      if ([part.snapshot, ...part.steps.map(({ range }) => range)].some((data) => this.skips(data))) continue;
      this.onProgress(`replay ${++this.replayCount} of ${parts.length}`);
      await this.attempt(
        async () =>
          (await replay(this.platform, location, part, atMs, (text) => this.problems.add(text))).close(),
        () => this.isDeleted(part.snapshot),
      );
    }
  }

  /** Whether encrypted data are skipped, because no private key was given. With private keys, data that need another key are a problem. */
  private skips(data: Pick<StoredSnapshot, 'recipients'>): boolean {
    const isSkipped = this.location.decryptor === undefined && !canRead(this.location, data);
    this.lacksKeys ||= isSkipped;
    return isSkipped;
  }

  private async decodeSnapshot(snapshot: StoredSnapshot): Promise<void> {
    if (this.skips(snapshot)) {
      for await (const _chunk of readStoredSnapshot(this.location, snapshot));
      return;
    }
    const name = snapshotName(snapshot.id, snapshot.name);
    const part = { name, isChecked: false, read: () => readSnapshot(this.location, snapshot) };
    const { hasMarker } = await walkPart(part, decode);
    // The listing cannot mark the backups of early releases.
    if (hasMarker && snapshot.isMidRestore !== true)
      this.problems.add(`${name} was taken during an incomplete restore, so keys may be missing.`);
  }

  /** For each snapshot and history, the plan that goes furthest. It ends with a window, or before the next snapshot. */
  private async furthestPlans({ windows, snapshots }: Overview): Promise<{ part: PlanPart; atMs: number }[]> {
    const ends = [...windows.map(({ toMs }) => toMs), ...snapshots.map(({ atMs }) => atMs - 1)];
    const furthest = new Map<string, { part: PlanPart; atMs: number }>();
    for (const atMs of [...new Set(ends)].sort((a, b) => a - b)) {
      if (!windows.some(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs)) continue;
      await this.attempt(async () => {
        for (const part of (await planRestore(this.location, this.catalog, atMs)).parts) {
          const last = part.steps.at(-1);
          const key = `${snapshotName(part.snapshot.id, part.snapshot.name)} ${last?.range.replid}`;
          if ((last?.to ?? 0) > (furthest.get(key)?.part.steps.at(-1)?.to ?? 0))
            furthest.set(key, { part, atMs });
        }
      });
    }
    return [...furthest.values()];
  }

  private async isDeleted({ id }: StoredSnapshot): Promise<boolean> {
    return !(await this.location.list(SNAPSHOTS)).includes(manifestName(id));
  }

  /** @param wasDeleted whether retention has removed a missing object during this verification */
  private async attempt(check: () => Promise<void>, wasDeleted?: () => Promise<boolean>): Promise<void> {
    try {
      await check();
    } catch (error) {
      if (!(error instanceof RestoreError || error instanceof BackupError)) throw error;
      if (error.code === 'PLACE') await expectStorageResponds(this.location, error);
      if (error.code !== 'MISSING' || !(await wasDeleted?.())) this.problems.add(error.message);
    }
  }
}
