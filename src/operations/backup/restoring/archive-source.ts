/** A backup location as the source of a restore. It provides exactly the requested point in time, or refuses. */
import { delay } from '../../../base/platform/delay.js';
import type { Platform } from '../../../base/platform/platform.js';
import { keySlot } from '../../../base/resp/key-slot.js';
import { SlotSet } from '../../../cluster/view/slots.js';
import { hasCode } from '../errors.js';
import { counted } from '../../../base/text/format.js';
import { decodeAccess, findAccess } from '../format/users-and-settings.js';
import { readRestorable, type Catalog } from '../format/catalog.js';
import { expectKey } from '../format/encryption.js';
import { RetentionHolds } from '../format/retention-holds.js';
import { lossesOf, stagesOf } from '../format/dataset-lineage.js';
import { writeNote } from '../format/marker-objects.js';
import { MARKER_KEY } from '../format/incomplete-restore-marker.js';
import { ARCHIVE_NAME, idIn, snapshotName } from '../format/object-names.js';
import { planRestore, readSteps, type PlanPart, type RestorePlan } from '../format/restore-plan.js';
import { readSnapshot } from '../format/snapshots.js';
import { restorePointAtOrBefore, timelineOf } from '../format/restore-point-timeline.js';
import {
  emptyText,
  formatRestorePoint,
  keysOf,
  suddenlyEmpty,
  unownedSlotsText,
  unreachableUntilMs,
} from '../listing/restore-point-overview.js';
import { formatSlots } from '../listing/datasets.js';
import { isSameDeployment } from '../location-ownership.js';
import type { BackupLocation } from '../backup-location.js';
import { slotSetOf, storedRanges } from '../slot-owners.js';
import type { Dataset, Source } from './dataset.js';
import type { DatasetPart } from '../format/snapshot-walk.js';
import { RestoreError } from './errors.js';
import type { ReplayServer } from './replay-server.js';

/** A follower is at most five seconds behind. A restore to a more recent time waits this long for it. */
const FOLLOWER_WAIT_MS = 10_000;
const FOLLOWER_POLL_MS = 500;

type Warn = (text: string) => void;

/**
 * The source's methods throw BackupError and RestoreError.
 * @param isHolding retention keeps the snapshots of the restore point until the source is closed
 */
export function archiveSource(
  platform: Platform,
  location: BackupLocation,
  warn: Warn,
  isHolding = false,
): Source {
  let mayExpire = false;
  const holds = new RetentionHolds(platform, location, (reason) => {
    if (mayExpire) warn(`The backup cannot be protected from --keep during this restore: ${reason}`);
  });
  return {
    name: location.description,
    close: () => holds.release(),
    async open(untilMs, slots) {
      const catalog = await catalogUntil(platform, location, untilMs);
      const plan = await planRestore(location, catalog, untilMs ?? Infinity);
      checkRestorePoint(catalog, plan, untilMs, warn);
      const needed = plan.parts.filter((part) => slots === undefined || isNeededFor(part, slots));
      for (const { snapshot, steps } of needed) {
        expectKey(location, snapshotName(snapshot.id, snapshot.name), snapshot);
        for (const { range } of steps) expectKey(location, range.segment, range);
      }
      // The last backup never expires.
      mayExpire = catalog.manifests.some(({ atMs }) => atMs > plan.atMs);
      if (isHolding) await holds.acquire(needed.map(({ snapshot }) => snapshot.id));
      for (const { error } of catalog.problems) warn(`${error.message} This restore point does not need it.`);
      if (plan.parts.some(({ lostBytes }) => lostBytes > 0))
        warn('A failover lost the last writes before this restore point. They are not restored.');
      const empty = suddenlyEmpty(catalog.manifests).find(({ id }) =>
        plan.parts.some(({ snapshot, steps }) => snapshot.id === id && steps.length === 0),
      );
      if (empty !== undefined)
        warn(
          `The backup of ${formatRestorePoint(empty.atMs)} is ${emptyText(empty)}, and the one before it is not.`,
        );
      const unowned = unownedSlotsText(plan.parts.map((part) => part.slots ?? part.snapshot.slots));
      if (unowned !== null && plan.silent === undefined) warn(`This restore point ${unowned}.`);
      const parts = needed.map((part) => partOf(platform, location, part, plan.atMs, warn));
      // Only the files of a complete cluster backup have slots. A stream may delete the marker of other files.
      const isMidRestore = plan.parts.some(
        ({ snapshot }) => snapshot.slots !== null && snapshot.isMidRestore,
      );
      const { access } = plan;
      const readAccess =
        access === undefined
          ? undefined
          : async () => decodeAccess(location, await findAccess(location, catalog, access));
      const stages = stagesOf(catalog);
      const losses = lossesOf(catalog, stages);
      const isLast =
        untilMs === null || [...losses, ...stages.slice(-1)].some(({ lastMs }) => lastMs === plan.atMs);
      const settle: Dataset['settle'] = async ({ lastMs }, target) => {
        if (!stages.slice(-1).some(({ last }) => isSameDeployment(target, last))) return;
        await writeNote(location, 'restored', lastMs).catch((error: unknown) => {
          if (!hasCode(error, 'PLACE')) throw error;
          warn(`The location still lists these slots as lost: ${error.message}`);
        });
      };
      return {
        identity: catalog.archive,
        timeMs: plan.atMs,
        label: plan.label,
        parts,
        isMidRestore,
        losses: losses.filter(({ isDeleted }) => !isDeleted),
        earlierMs: lastWithKeysBefore(catalog, plan.atMs),
        settle,
        silence: silenceOf(plan, slots, isLast),
        readAccess,
      };
    },
  };
}

/** Whether a part is needed for the wanted slots. Only the stream of the marker's shard shows that a full restore was incomplete. */
function isNeededFor({ slots, snapshot, steps }: PlanPart, wanted: SlotSet): boolean {
  const ranges = slots ?? snapshot.slots;
  if (ranges === null) return true;
  const held = slotSetOf(ranges);
  return held.intersection(wanted).size > 0 || (steps.length > 0 && held.has(keySlot(MARKER_KEY)));
}

function lastWithKeysBefore(catalog: Catalog, atMs: number): number | undefined {
  const timeline = timelineOf(catalog);
  return [
    ...catalog.manifests.flatMap((manifest) =>
      manifest.isWhole && (keysOf(manifest) ?? 0) > 0 ? manifest.atMs : [],
    ),
    ...timeline.marks.flatMap((mark) => restorePointAtOrBefore(timeline, mark.atMs - 1) ?? []),
  ]
    .filter((timeMs) => timeMs < atMs)
    .sort((a, b) => a - b)
    .at(-1);
}

function silenceOf(
  { silent, parts }: RestorePlan,
  wanted: SlotSet | undefined,
  isLast: boolean,
): Dataset['silence'] {
  if (silent === undefined) return undefined;
  const missing = slotSetOf(silent.slots).intersection(wanted ?? SlotSet.all());
  if (missing.size === 0) return undefined;
  const restored = slotSetOf(parts.flatMap(({ slots }) => slots ?? []));
  const subject = `The slots ${formatSlots(storedRanges(missing))} did not answer at this restore point`;
  if (silent.sinceMs === null || !missing.isSubsetOf(restored))
    return { text: `${subject}, and it lacks their keys.`, isAcceptable: false };
  return {
    text: `${subject}, so their keys are those of ${formatRestorePoint(silent.sinceMs)}.`,
    isAcceptable: isLast,
  };
}

async function catalogUntil(
  { clock, timers }: Platform,
  location: BackupLocation,
  untilMs: number | null,
): Promise<Catalog> {
  for (;;) {
    const catalog = await readRestorable(location);
    const ageMs = clock.nowMs() - (untilMs ?? 0);
    if (untilMs === null || ageMs < 0 || ageMs > FOLLOWER_WAIT_MS || catalog.summaries.length === 0)
      return catalog;
    if ((timelineOf(catalog).windows.at(-1)?.toMs ?? 0) >= untilMs) return catalog;
    await delay(timers, FOLLOWER_POLL_MS);
  }
}

/** Refuses a plan for an earlier time than the requested one, unless it selects a backup without a stream. */
function checkRestorePoint(
  catalog: Catalog,
  { atMs, gap }: RestorePlan,
  untilMs: number | null,
  warn: Warn,
): void {
  if (atMs === untilMs) return;
  const refuse = (reason: string, afterMs?: number): never => {
    const after = afterMs === undefined ? '' : `, or ${formatRestorePoint(afterMs)} after the gap`;
    throw new RestoreError(
      'SOURCE',
      `${reason} With --until you can choose ${formatRestorePoint(atMs)}${after}.`,
    );
  };
  for (const { name, error } of catalog.problems) {
    const writtenAtMs = idIn(name)?.atMs ?? atMs;
    if (name !== ARCHIVE_NAME && writtenAtMs >= atMs && writtenAtMs <= (untilMs ?? Infinity))
      refuse(error.message, gap?.toMs);
  }
  const { windows } = timelineOf(catalog);
  const unreachableMs = unreachableUntilMs(catalog, windows);
  if (gap === null && unreachableMs !== null)
    refuse(
      `the stream continues until ${formatRestorePoint(unreachableMs)}, but a snapshot or a part of the stream before it is missing.`,
    );
  if (untilMs === null) return;
  const wanted = formatRestorePoint(untilMs);
  if (windows.some(({ fromMs, toMs }) => fromMs === atMs && toMs === atMs))
    return warn(`The last backup before ${wanted} is that of ${formatRestorePoint(atMs)}.`);
  refuse(
    `${wanted} is ${gap === null ? 'after the latest restore point' : 'in a gap'} of the backups.`,
    gap?.toMs,
  );
}

/** A part with a stream is replayed at its first reading, and stays in memory. */
function partOf(
  platform: Platform,
  location: BackupLocation,
  part: PlanPart,
  timeMs: number,
  warn: Warn,
): DatasetPart {
  const { snapshot, steps } = part;
  let replayed: Promise<ReplayServer> | null = null;
  return {
    name: snapshotName(snapshot.id, snapshot.name),
    slots: part.slots === null ? null : slotSetOf(part.slots),
    isChecked: true,
    async *read() {
      if (steps.length === 0) yield* readSnapshot(location, snapshot);
      else yield* (await (replayed ??= replay(platform, location, part, timeMs, warn))).snapshot();
    },
  };
}

/** Loads the snapshot of a part and applies its stream. */
export async function replay(
  { random }: Platform,
  location: BackupLocation,
  { snapshot, steps }: PlanPart,
  timeMs: number,
  warn: Warn,
): Promise<ReplayServer> {
  // A restore without a stream does not load the code of a server.
  const { ReplayServer } = await import('./replay-server.js');
  const name = snapshotName(snapshot.id, snapshot.name);
  const server = new ReplayServer(name, timeMs, random);
  await server.load(() => readSnapshot(location, snapshot));
  await server.apply(readSteps(location, steps));
  if (server.errorCount > 0)
    warn(
      `${counted(server.errorCount, 'command')} of the stream after ${name} failed, the first with ${server.firstError}`,
    );
  return server;
}
