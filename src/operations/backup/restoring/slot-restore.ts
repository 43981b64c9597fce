/**
 * Restores the keys of some slots into a cluster that keeps serving, or into a single master as the owner of all slots. Only the masters of these slots get commands.
 *
 * It overwrites no key, so it needs no marker key: a repetition adds what is still missing.
 */
import type { Platform } from '../../../base/platform/platform.js';
import { BytesSet } from '../../../base/resp/bytes-map.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import { encodeFunctionsPayload } from '../../../engine/persistence/rdb/dump-payload.js';
import type { SlotSet } from '../../../cluster/view/slots.js';
import { formatRestorePoint } from '../listing/restore-point-overview.js';
import { findMasters } from '../taking/source-masters.js';
import { storedRanges } from '../slot-owners.js';
import { RestoreRetries, closing } from './restore-retries.js';
import { asChecked, type Dataset } from './dataset.js';
import { Contents, walk, type Selection } from '../format/snapshot-walk.js';
import { lossToRepair, lostSlots } from './data-loss-check.js';
import {
  TargetMasters,
  untilFreed,
  type Master,
  type MasterFinder,
  type RestoreTarget,
} from './target-masters.js';
import { deleteStagingKeys, MissingKeySender } from './missing-key-sender.js';
import { waitForReplicas } from './replica-wait.js';
import type { RestoreObserver, RestoreRequest, RestoreResult } from './request.js';
import {
  acceptedVersions,
  bytesOfKeys,
  checkDataset,
  checkMaster,
  checkRoom,
  checkWritable,
  countLibraries,
  keyBytesAt,
  sizeLimitsOf,
  TargetRequirements,
  refuseEvictions,
  scanKeys,
} from './target-checks.js';
import { guardedMasters, TargetAccessGuard } from './target-access-guard.js';
import { textOf, type TargetLink } from './target-link.js';
import {
  checkCommands,
  checkDatasetKeys,
  checkKeys,
  hasKeyPatterns,
  SOME_KEY,
} from './target-permissions.js';

/** A key of this size is not sent if the target had it during the check. */
const MIN_SKIPPED_BYTES = 64 * 1024;

/** The keys of the backup that the target has already. */
interface Overlap {
  keys: number;
  readonly largeKeys: BytesSet;
  /** For each master, the share of its part of the backup that it lacks. */
  readonly missingShares: Map<TargetLink, number>;
}

export class SlotRestore {
  /** Whether the target may have been changed. */
  hasWritten = false;
  readonly isMarked = false;
  guard: TargetAccessGuard | null = null;
  private readonly target: RestoreTarget;
  private readonly selection: Selection;

  constructor(
    private readonly platform: Platform,
    target: RestoreTarget,
    private readonly slots: SlotSet,
    private readonly request: RestoreRequest,
    private readonly observer: RestoreObserver,
  ) {
    this.target = { ...target, slots };
    this.selection = { pattern: request.pattern, slots, nowMs: platform.clock.nowMs() };
  }

  async run(): Promise<RestoreResult> {
    return await closing(await findMasters(this.platform, this.target), (finder) =>
      this.checkAndWrite(finder),
    );
  }

  private async checkAndWrite(finder: MasterFinder): Promise<RestoreResult> {
    const { request, observer, selection } = this;
    const needs = await closing(await TargetMasters.open(finder, this.target), async (masters) => {
      const versions = await acceptedVersions(masters);
      await guardedMasters(masters, request);
      const { payloadBytes, argumentBytes } = await sizeLimitsOf(masters);
      return new TargetRequirements(
        versions,
        masters.isCluster,
        selection.nowMs,
        undefined,
        payloadBytes,
        argumentBytes,
      );
    });
    const dataset = await this.openDataset();
    const { contents } = needs;
    await checkDataset(request, observer, dataset, selection, (entry) => needs.add(entry), contents);
    const attempts = new RestoreRetries(this.platform, finder, this.target, observer);
    return await closing(await attempts.open(), async (masters) => {
      if ((await masters.each(({ link }) => countLibraries(link))).every((count) => count > 0))
        contents.functions.clear();
      await this.checkRights(masters, dataset, needs);
      await masters.each((master) => checkMaster(master, needs));
      let presentKeys = 0;
      await masters.each(({ link }) => this.scan(link, ({ length }) => (presentKeys += length)));
      const overlap = await this.findOverlap(masters, request.replaces || presentKeys === 0 ? null : dataset);
      await masters.each((master) => this.checkMemory(masters, master, needs, overlap));
      const guard = (this.guard = new TargetAccessGuard(this.platform, request, {
        id: this.platform.random.hex(16),
        source: bytesFromText(request.source.name),
        content: `${dataset.timeMs ?? '-'} ${dataset.identity}`,
        pattern: request.pattern,
        slots: storedRanges(this.slots),
        keepsKeys: !request.replaces,
        isComplete: false,
      }));
      await guard.check(masters);
      let keptKeys = overlap.keys;
      if (!request.isDryRun)
        await attempts.run(masters, async (opened) => {
          if (!guard.isComplete) {
            await opened.each(checkWritable);
            await guard.begin(opened, null);
            keptKeys = await this.write(opened, dataset, needs, overlap);
          }
          await guard.end(opened);
          await opened.expectNoFailover();
        });
      if (!request.isDryRun) await this.settle(masters, dataset);
      return {
        timeMs: dataset.timeMs,
        contents,
        targets: masters.all.map(({ link }) => link.name),
        replacedKeys: request.replaces ? presentKeys : 0,
        keptKeys,
        isRepeated: false,
      };
    });
  }

  private async openDataset(): Promise<Dataset> {
    const { source, untilMs } = this.request;
    const latest = await source.open(untilMs, this.slots);
    const loss = untilMs === null ? lossToRepair(latest, this.slots) : undefined;
    if (loss === undefined) return latest;
    this.observer.onWarning(
      `The shard of these slots has lost data. Using its last restore point before that, ${formatRestorePoint(loss.lastMs)}; --until chooses another.`,
    );
    return await source.open(loss.lastMs, this.slots);
  }

  /** Records that the loss is repaired. A later restore of these slots then uses the latest restore point again. */
  private async settle(masters: TargetMasters, { losses = [], timeMs, settle }: Dataset): Promise<void> {
    const loss = losses.find((each) => each.lastMs === timeMs && lostSlots(each).isSubsetOf(this.slots));
    if (loss !== undefined && this.request.pattern === null) await settle?.(loss, masters.identity);
  }

  private async checkRights(
    masters: TargetMasters,
    dataset: Dataset,
    needs: TargetRequirements,
  ): Promise<void> {
    // At this point `needs.commands` has only the commands of values that take several commands.
    if (needs.commands.size > 0) needs.addCommand('RENAMENX', SOME_KEY, SOME_KEY);
    if (needs.contents.functions.size > 0) needs.addCommand('FUNCTION', 'RESTORE', '');
    needs.addCommand('SET', SOME_KEY, '');
    needs.addCommand('DEL', SOME_KEY);
    needs.addCommand('UNLINK', SOME_KEY);
    await masters.each((master) => checkCommands(master, [...needs.commands.values()]));
    if (!(await masters.each(hasKeyPatterns)).includes(true)) return;
    await checkDatasetKeys(masters, asChecked(dataset), this.selection);
    if (this.request.replaces)
      await masters.each(({ link }) => this.scan(link, (keys) => checkKeys(link, keys)));
  }

  /** @param dataset null if the target will have none of its keys */
  private async findOverlap(masters: TargetMasters, dataset: Dataset | null): Promise<Overlap> {
    const overlap: Overlap = { keys: 0, largeKeys: new BytesSet(), missingShares: new Map() };
    if (dataset === null) return overlap;
    const tallies = new Map(
      masters.all.map(({ link }) => [
        link,
        {
          waiting: [] as { key: string; database: number; sizeBytes: number }[],
          allBytes: 0,
          missingBytes: 0,
        },
      ]),
    );
    const request = async ({ link }: Master): Promise<void> => {
      const tally = tallies.get(link)!;
      const entries = tally.waiting.splice(0);
      for (const [database, keys] of Map.groupBy(entries, (entry) => entry.database)) {
        if (database > 0) await link.call('SELECT', String(database));
        const replies = await link.requestAll([...keys.map(({ key }) => ['EXISTS', key]), ['PING']]);
        if (database > 0) await link.call('SELECT', '0');
        for (const [at, { key, sizeBytes }] of keys.entries()) {
          if (replies[at].type === 'error') throw link.refusal(textOf(replies[at]), 'EXISTS');
          const exists = textOf(replies[at]) === '1';
          tally.allBytes += sizeBytes;
          if (exists) overlap.keys++;
          else tally.missingBytes += sizeBytes;
          if (exists && database === 0 && sizeBytes >= MIN_SKIPPED_BYTES) overlap.largeKeys.add(key);
        }
      }
      overlap.missingShares.set(link, tally.missingBytes / Math.max(1, tally.allBytes));
    };
    await walk(asChecked(dataset), this.selection, {
      onEntry: ({ keyText: key, database, start, end, stringBytes }) =>
        tallies
          .get(masters.linkOf(key))
          ?.waiting.push({ key, database, sizeBytes: Math.max(end - start, stringBytes) }),
      afterChunk: () => masters.each(request),
    });
    return overlap;
  }

  private checkMemory(
    masters: TargetMasters,
    master: Master,
    { memory }: TargetRequirements,
    overlap: Overlap,
  ): Promise<void> {
    const { pattern, replaces } = this.request;
    const keyBytes = keyBytesAt(masters, master, memory) * (overlap.missingShares.get(master.link) ?? 1);
    return checkRoom(master, keyBytes, () =>
      replaces ? bytesOfKeys(master.link, pattern ?? '*', this.slots) : 0,
    );
  }

  /** Resolves to the number of keys that the masters had already. */
  private async write(
    masters: TargetMasters,
    dataset: Dataset,
    needs: TargetRequirements,
    overlap: Overlap,
  ): Promise<number> {
    const { contents, conversion } = needs;
    this.hasWritten = true;
    await masters.each((master) => this.prepare(master, contents));
    const sent = new Contents();
    const onProgress = (): void => this.observer.onProgress(sent, contents);
    const sender = new MissingKeySender(
      masters,
      conversion,
      overlap.largeKeys,
      onProgress,
      needs.maxArgumentBytes,
    );
    await walk(asChecked(dataset), this.selection, sender, sent);
    await sender.finish();
    await masters.expectNoFailover();
    await masters.each(refuseEvictions);
    await masters.each((master) => waitForReplicas(this.platform, master));
    await masters.expectNoFailover();
    return sender.keptKeys;
  }

  private async prepare(master: Master, { functions }: Contents): Promise<void> {
    const { link } = master;
    const unlink = (keys: readonly string[]): void => keys.forEach((key) => link.send(['UNLINK', key]));
    await deleteStagingKeys(link, this.slots);
    if (this.request.replaces) {
      await this.scan(link, unlink);
      await untilFreed(this.platform, master);
    }
    // A shard that was emptied has lost its functions too.
    if (functions.size > 0 && (await countLibraries(link)) === 0)
      await link.call('FUNCTION', 'RESTORE', encodeFunctionsPayload([...functions.values()]).latin1Slice());
  }

  private scan(link: TargetLink, onKeys: (keys: string[]) => unknown): Promise<void> {
    return scanKeys(link, this.request.pattern ?? '*', onKeys, this.slots);
  }
}
