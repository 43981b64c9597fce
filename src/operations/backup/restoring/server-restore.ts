/**
 * Restores a dataset into running masters. All data arrive as commands, so replicas, logs and durable groups get them like any
 * other write.
 *
 * The dataset is read twice: once to check it, and once to send it. A marker key in the target names the restore until it is
 * complete. The same restore may therefore run again on its own remains, and backups that are taken meanwhile show as incomplete.
 *
 * Where clients are served meanwhile, the restore only adds what is missing, because any key that exists may have an acknowledged write.
 */
import { bytesFromText } from '../../../base/resp/ascii.js';
import { BytesSet } from '../../../base/resp/bytes-map.js';
import { counted } from '../../../base/text/format.js';
import { listedReplicas } from '../../../client/printable-text.js';
import { encodeFunctionsPayload } from '../../../engine/persistence/rdb/dump-payload.js';
import { maxOf } from '../../../base/platform/arrays.js';
import type { Platform } from '../../../base/platform/platform.js';
import { BackupError, hasCode } from '../errors.js';
import { findMasters } from '../taking/source-masters.js';
import { MARKER_KEY } from '../format/incomplete-restore-marker.js';
import { AclAndConfigRestore, wantedAccess } from './acl-and-config-restore.js';
import { RestoreRetries, closing } from './restore-retries.js';
import { asChecked, type Dataset } from './dataset.js';
import { Contents, walk, type Selection } from '../format/snapshot-walk.js';
import { RestoreError } from './errors.js';
import { KeySender } from './key-sender.js';
import { deleteStagingKeys, MissingKeySender } from './missing-key-sender.js';
import { textOf, type TargetLink } from './target-link.js';
import {
  TargetMasters,
  untilFreed,
  type Master,
  type MasterFinder,
  type RestoreTarget,
} from './target-masters.js';
import { waitForReplicas } from './replica-wait.js';
import type { RestoreObserver, RestoreRequest, RestoreResult } from './request.js';
import {
  acceptedVersions,
  checkDataset,
  checkMaster,
  checkMemory,
  checkWritable,
  countKeys,
  countLibraries,
  infoNumber,
  isFull,
  sizeLimitsOf,
  refuseEvictions,
  scanKeys,
  TargetRequirements,
} from './target-checks.js';
import { guardedMasters, marksOf, TargetAccessGuard } from './target-access-guard.js';
import {
  checkCommands,
  checkDatasetKeys,
  checkKeys,
  hasKeyPatterns,
  SOME_KEY,
} from './target-permissions.js';

const MARKER_WAIT_MS = 1000;

interface Marker {
  readonly text: string;
  /** The marker belongs to another restore, whose missing keys this one does not bring, so it stays. */
  readonly stays: boolean;
}

interface PresentData {
  readonly keys: number;
  readonly libraries: number;
}

export class ServerRestore {
  /** Whether the target may have been changed. */
  hasWritten = false;
  /** Whether the target is known to have the marker after a failure. */
  isMarked = false;
  guard: TargetAccessGuard | null = null;
  private readonly selection: Selection;
  private access: AclAndConfigRestore | null = null;
  private keptKeys: number | undefined;

  constructor(
    private readonly platform: Platform,
    private readonly target: RestoreTarget,
    private readonly request: RestoreRequest,
    private readonly observer: RestoreObserver,
  ) {
    this.selection = { pattern: request.pattern, nowMs: platform.clock.nowMs() };
  }

  async run(): Promise<RestoreResult> {
    return await closing(await findMasters(this.platform, this.target), (finder) =>
      this.checkAndWrite(finder),
    );
  }

  private async checkAndWrite(finder: MasterFinder): Promise<RestoreResult> {
    const { request, observer } = this;
    const [servesClients, marker, versions, limits, first] = await closing(
      await TargetMasters.open(finder, this.target),
      async (masters) => {
        return [
          (await guardedMasters(masters, request)).length < masters.all.length,
          (await readMarker(masters)) ||
            (marksOf(masters).find(({ pattern, slots }) => pattern === request.pattern && slots === null)
              ?.content ??
              ''),
          await acceptedVersions(masters),
          await sizeLimitsOf(masters),
          await this.presentData(masters),
        ] as const;
      },
    );
    const dataset = await this.openDataset(marker);
    const access = await wantedAccess(dataset, request, observer);
    this.access = access && new AclAndConfigRestore(finder.servers, this.platform.hash, access, request);
    const markerText = this.markerOf(dataset) + this.patternSuffix;
    // Earlier releases wrote no suffix.
    const isRepeated = marker === markerText || marker === this.markerOf(dataset);
    if (isRepeated && request.replaces && servesClients)
      throw new RestoreError(
        'REFUSED',
        `This restore was interrupted, and --replace would delete what clients have written since. Finish it without --replace. To start over, first delete the key ${MARKER_KEY}.`,
      );
    const stays = marker !== '' && !isRepeated && !marker.endsWith(this.patternSuffix);
    const needsEmptyTarget = !isRepeated && !request.replaces;
    if (needsEmptyTarget) refuseData(first, request.pattern);
    const isCluster = finder.description.kind === 'cluster';
    const checked = new TargetRequirements(
      versions,
      isCluster,
      this.selection.nowMs,
      undefined,
      limits.payloadBytes,
      limits.argumentBytes,
    );
    const add = checked.add.bind(checked);
    await checkDataset(request, observer, dataset, this.selection, add, checked.contents);
    // The check may take long. Meanwhile masters change, idle connections time out, and clients write.
    const attempts = new RestoreRetries(this.platform, finder, this.target, observer);
    return await closing(await attempts.open(), async (masters) => {
      if (first.libraries + checked.contents.functions.size > 0)
        checked.addCommand('FUNCTION', 'RESTORE', '');
      await this.checkRights(masters, dataset, checked);
      await masters.each((master) => checkMaster(master, checked));
      await checkMemory(masters, checked, request.pattern);
      const present = await this.presentData(masters);
      if (needsEmptyTarget) refuseData(present, request.pattern);
      await this.access?.check(masters.all[0]);
      const text = stays ? marker : markerText;
      const guard = (this.guard = new TargetAccessGuard(this.platform, request, {
        id: this.platform.random.hex(16),
        source: bytesFromText(request.source.name),
        content: markerText,
        branch: request.pattern === null ? this.platform.random.hex(40) : undefined,
        pattern: request.pattern,
        slots: null,
        keepsKeys: false,
        isComplete: false,
      }));
      await guard.check(masters);
      if (!request.isDryRun)
        await attempts.run(
          masters,
          async (opened) => {
            if (!guard.isComplete) {
              await this.begin(opened, guard, dataset, text, checked.contents);
              if (request.servesIncomplete === true && checked.commands.has('RENAMENX'))
                await opened.each(({ link }) => deleteStagingKeys(link));
              await this.write(opened, dataset, checked, { text, stays });
            }
            if (isWithheld(opened)) await startBranch(opened, guard.branch, dataset);
            await guard.end(opened);
            await opened.expectNoFailover();
            if (!stays) await this.access?.writeCurrentUser(opened.all[0]);
          },
          async (error) => {
            if (this.hasWritten && !guard.isComplete && isFault(error))
              this.isMarked = await this.markAgain(finder, text);
          },
        );
      const restored = dataset.losses?.find(({ lastMs }) => lastMs === dataset.timeMs);
      if (restored !== undefined && request.pattern === null && !request.isDryRun)
        await dataset.settle?.(restored, masters.identity);
      if (stays)
        observer.onWarning(
          `Another restore into the target is incomplete, so the key ${MARKER_KEY} stays. Finish that restore, or end it with \`vedette restore --serve-incomplete\`.`,
        );
      return {
        timeMs: dataset.timeMs,
        contents: checked.contents,
        targets: masters.all.map(({ link }) => link.name),
        replacedKeys: request.replaces ? present.keys : 0,
        keptKeys: this.keptKeys,
        isRepeated,
        access: this.access?.report,
      };
    });
  }

  /** The value of the marker key. The point in time comes first, so that a later run can read it. */
  private markerOf({ timeMs, identity }: Pick<Dataset, 'timeMs' | 'identity'>): string {
    const { source, pattern, servesIncomplete } = this.request;
    // A restore that keeps keys must not continue one that overwrites them, which may have left a part of a value under its key.
    const kind = [source.name, pattern, ...(servesIncomplete === true ? ['keeps keys'] : [])];
    return `${timeMs ?? '-'} ${this.platform.hash.sha256Hex(encodeURI(JSON.stringify(kind)))} ${identity}`;
  }

  /** The suffix of the marker for a restore of some keys. Empty for a restore of all keys, which supersedes every other restore. */
  private get patternSuffix(): string {
    const { pattern } = this.request;
    return pattern === null ? '' : ` ${this.platform.hash.sha256Hex(encodeURI(pattern))}`;
  }

  /**
   * Opens the dataset. An interrupted restore keeps its point in time, if the location still has it. The newest restore point moves on, and
   * contains the half-restored data if the target is backed up to the same location.
   */
  private async openDataset(marker: string): Promise<Dataset> {
    const { source, untilMs } = this.request;
    const timeMs = Number.parseInt(marker, 10);
    const isSameRestore = !Number.isNaN(timeMs) && marker.startsWith(this.markerOf({ timeMs, identity: '' }));
    if (untilMs !== null || !isSameRestore) return await source.open(untilMs);
    return await source.open(timeMs).catch((error: unknown) => {
      if (!hasCode(error, 'NO_MOMENT')) throw error;
      this.observer.onWarning(
        'The restore point of the interrupted restore has expired. Restoring the latest one instead.',
      );
      return source.open(null);
    });
  }

  private async checkRights(
    masters: TargetMasters,
    dataset: Dataset,
    needs: TargetRequirements,
  ): Promise<void> {
    const { pattern, replaces, servesIncomplete } = this.request;
    // UNLINK is needed so far only if a value takes several commands.
    if (servesIncomplete === true && needs.commands.has('UNLINK'))
      needs.addCommand('RENAMENX', SOME_KEY, SOME_KEY);
    if (replaces) needs.addCommand(...(pattern === null ? ['FLUSHALL', '?'] : ['UNLINK', SOME_KEY]));
    const always = [
      ['SET', SOME_KEY, ''],
      ['MSET', SOME_KEY, ''],
      ['DEL', SOME_KEY],
    ];
    await masters.each((master) => checkCommands(master, [...needs.commands.values(), ...always]));
    if (!(await masters.each(hasKeyPatterns)).includes(true)) return;
    await checkDatasetKeys(masters, asChecked(dataset), this.selection);
    if (replaces && pattern !== null)
      await masters.each(({ link }) => scanKeys(link, pattern, (keys) => checkKeys(link, keys)));
  }

  /** The target's current data, without the marker of an interrupted restore. */
  private async presentData(masters: TargetMasters): Promise<PresentData> {
    const { pattern } = this.request;
    let keys = pattern === null && (await readMarker(masters)) !== '' ? -1 : 0;
    const add = (count: number): void => void (keys += count);
    const libraries = await masters.each(async ({ link }) => {
      if (pattern === null) add(await countKeys(link));
      else await scanKeys(link, pattern, ({ length }) => add(length));
      return pattern === null ? await countLibraries(link) : 0;
    });
    return { keys, libraries: libraries.reduce((a, b) => Math.max(a, b)) };
  }

  /** Refuses masters that have served clients and have keys. The keys may be the clients', even beside an interrupted restore's marker. */
  private async expectEmpty(servingMasters: readonly Master[]): Promise<void> {
    const { pattern } = this.request;
    let keys = 0;
    for (const { link } of servingMasters) {
      if (pattern !== null) await scanKeys(link, pattern, ({ length }) => (keys += length));
      else keys += await countKeys(link);
    }
    refuseData({ keys, libraries: 0 }, pattern);
  }

  /** Sets the marker again, because an eviction or a flush may have removed it. Resolves to whether the target has one. */
  private async markAgain(finder: MasterFinder, marker: string): Promise<boolean> {
    try {
      return await closing(await TargetMasters.open(finder, this.target), async (masters) => {
        await masters.linkOf(MARKER_KEY).request(['SET', MARKER_KEY, marker, 'NX']);
        return (await readMarker(masters)) !== '';
      });
    } catch (error) {
      if (!isFault(error)) throw error;
      this.observer.onWarning(`The key ${MARKER_KEY} cannot be checked: ${error.message}`);
      return false;
    }
  }

  /** A restore that is refused before its first write leaves the target serving. */
  private async begin(
    masters: TargetMasters,
    guard: TargetAccessGuard,
    dataset: Dataset,
    marker: string,
    contents: Contents,
  ): Promise<void> {
    const { replaces } = this.request;
    // A master without slots gets only the flush.
    await masters.each(async (master) =>
      replaces || master.slot !== -1 ? await checkWritable(master) : undefined,
    );
    try {
      await guard.begin(masters, replaces ? null : (servingMasters) => this.expectEmpty(servingMasters));
      if (!isWithheld(masters)) await startBranch(masters, guard.branch, dataset);
      await this.prepare(masters, marker, contents);
    } catch (error) {
      if (!this.hasWritten && error instanceof RestoreError && error.code !== 'UNAVAILABLE')
        await guard.undo();
      throw error;
    }
  }

  private async write(
    masters: TargetMasters,
    dataset: Dataset,
    { contents, conversion, lifetimes, maxArgumentBytes }: TargetRequirements,
    { text: marker, stays }: Marker,
  ): Promise<void> {
    const markerLink = masters.linkOf(MARKER_KEY);
    const sent = new Contents();
    const onProgress = (): void => this.observer.onProgress(sent, contents);
    const sender =
      this.request.servesIncomplete === true
        ? new MissingKeySender(masters, conversion, new BytesSet(), onProgress, maxArgumentBytes)
        : new KeySender(masters, conversion, onProgress, maxArgumentBytes);
    await walk(asChecked(dataset), this.selection, sender, sent);
    await sender.finish();
    if (sender instanceof MissingKeySender) this.keptKeys = sender.keptKeys;
    await masters.expectNoFailover();
    await masters.each(refuseEvictions);
    const keys = (await masters.each(({ link }) => countKeys(link))).reduce((a, b) => a + b);
    const timesUs = await masters.each(({ link }) => infoNumber(link, 'server', 'server_time_usec'));
    const countedAtMs = Math.max(this.platform.clock.nowMs(), maxOf(timesUs) / 1000);
    if ((await readMarker(masters)) !== marker || keys <= lifetimes.keysAt(countedAtMs))
      throw new RestoreError('REFUSED', 'another client has deleted or replaced keys of the restore');
    await masters.each((master) => waitForReplicas(this.platform, master));
    await masters.expectNoFailover();
    if (stays) return;
    // Users come after the data, so an application that can log in finds all keys.
    await this.access?.write(masters.all[0]);
    await markerLink.call('DEL', MARKER_KEY);
    // A replica that is promoted now should not have the marker.
    const replicas = listedReplicas(
      masters.all.find(({ link }) => link === markerLink)?.info ?? new Map(),
    ).size;
    if (replicas > 0) await markerLink.request(['WAIT', String(replicas), String(MARKER_WAIT_MS)]);
    await masters.expectNoFailover();
  }

  /** Sets the marker and the functions, and deletes the keys that are replaced. */
  private async prepare(masters: TargetMasters, marker: string, contents: Contents): Promise<void> {
    const { pattern, replaces, servesIncomplete } = this.request;
    const markerLink = masters.linkOf(MARKER_KEY);
    const setMarker = () => markerLink.call('SET', MARKER_KEY, marker);
    const setFunctions = async (): Promise<void> => {
      if (pattern === null) for (const { link } of masters.all) await this.replaceFunctions(link, contents);
    };
    if (!replaces) {
      // The marker comes first, so that a repeated restore recognizes the functions as its own.
      await setMarker();
      this.hasWritten = true;
      if (servesIncomplete !== true) return await setFunctions();
      await masters.each(async ({ link }) => {
        if (pattern === null) await addMissingFunctions(link, contents);
      });
      return;
    }
    // The functions come first, because only an attempt shows whether a server accepts them. A full server accepts none.
    const isDeferred = await setFunctions().then(
      () => false,
      (error: unknown) => isFull(error) || Promise.reject(error as Error),
    );
    this.hasWritten = true;
    // A backup must see the marker before a key is gone. A full server refuses it, and gets it after the deletion.
    await markerLink.request(['SET', MARKER_KEY, marker]);
    await masters.each((master) => this.deleteKeys(master, master.link === markerLink ? marker : null));
    await setMarker();
    if (isDeferred) await setFunctions();
  }

  private async deleteKeys({ link, info }: Master, marker: string | null): Promise<void> {
    const { pattern } = this.request;
    if (pattern === null) link.send(['FLUSHALL', 'ASYNC']);
    else await scanKeys(link, pattern, (keys) => keys.forEach((key) => link.send(['UNLINK', key])));
    // The marker comes back as early as possible. If the server is still full, it is set again later.
    await link.requestAll(marker === null ? [] : [['SET', MARKER_KEY, marker]]);
    await untilFreed(this.platform, { link, info });
  }

  private async replaceFunctions(link: TargetLink, { functions }: Contents): Promise<void> {
    if (functions.size === 0 && (await countLibraries(link)) === 0) return;
    await link.call(
      'FUNCTION',
      'RESTORE',
      encodeFunctionsPayload([...functions.values()]).latin1Slice(),
      'FLUSH',
    );
    this.hasWritten = true;
  }
}

/**
 * Starts a new dataset branch in a group whose data are being replaced, so that its later backups are not mistaken for successors of the
 * earlier ones.
 */
async function startBranch(
  masters: TargetMasters,
  branch: string | undefined,
  { label }: Dataset,
): Promise<void> {
  if (branch === undefined) return;
  const origin = label === undefined || label === null ? [] : [label.id, label.branch.id];
  await masters.each(async ({ link, info }) => {
    if (!info.has('dataset_id')) return;
    const reply = await link.request(['DATASET', 'RESTORE', branch, ...origin]);
    if (reply.type === 'error') throw link.refusal(reply.text, 'the new branch');
  });
}

/**
 * Whether the group is waiting for its data. A new branch ends that wait, so it is started last, and an abandoned restore leaves the group
 * waiting.
 */
function isWithheld({ all }: TargetMasters): boolean {
  return all.some(({ info }) => info.get('dataset_withheld') === '1');
}

async function addMissingFunctions(link: TargetLink, { functions }: Contents): Promise<void> {
  for (const library of functions.values()) {
    const reply = await link.request([
      'FUNCTION',
      'RESTORE',
      encodeFunctionsPayload([library]).latin1Slice(),
    ]);
    if (reply.type === 'error' && !/^ERR Library .* already exists/.test(reply.text))
      throw link.refusal(reply.text, 'FUNCTION');
  }
}

function isFault(error: unknown): error is RestoreError | BackupError {
  return error instanceof RestoreError || error instanceof BackupError;
}

/** Empty without a marker. */
async function readMarker(masters: TargetMasters): Promise<string> {
  return textOf(await masters.linkOf(MARKER_KEY).call('GET', MARKER_KEY));
}

function refuseData({ keys, libraries }: PresentData, pattern: string | null): void {
  if (keys === 0 && libraries === 0) return;
  const data =
    keys === 0 ? 'functions' : `${counted(keys, 'key')}${pattern === null ? '' : ' of this pattern'}`;
  throw new RestoreError('NOT_EMPTY', `the target has ${data}. Add --replace to delete them first.`);
}
