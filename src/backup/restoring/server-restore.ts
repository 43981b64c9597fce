/**
 * Restores a dataset into running masters. All data arrive as commands, so replicas, logs and durable groups get them like any
 * other write.
 *
 * The dataset is read twice: once to check it, and once to send it. A marker key in the target names the restore until it is
 * complete. The same restore may therefore run again on its own remains.
 */
import { infoFields } from '../../client/info.js';
import { counted } from '../../monitoring/format.js';
import { listedReplicas } from '../../monitoring/reading/member-text.js';
import { encodeFunctionsPayload } from '../../persistence/rdb/dump-payload.js';
import { delay } from '../../platform/delay.js';
import type { Platform } from '../../platform/platform.js';
import { findMasters } from '../taking/masters.js';
import { asChecked, Contents, MARKER_KEY, walk, type Dataset, type Selection } from './dataset.js';
import { RestoreError } from './errors.js';
import { KeySender } from './key-sender.js';
import { textOf, type TargetLink } from './target-link.js';
import { Masters, type Master, type MasterFinder, type RestoreTarget } from './masters.js';
import type { RestoreObserver, RestoreRequest, RestoreResult } from './request.js';
import {
  acceptedVersions,
  checkDataset,
  checkFlush,
  checkMasters,
  keyCounts,
  scanKeys,
  type CheckedDataset,
} from './target-checks.js';

/** After a failover the restore begins again, because the new master may lack acknowledged writes. */
const MOST_ATTEMPTS = 5;
const RETRY_PAUSE_MS = 1000;
const RETRY_LIMIT_MS = 60_000;
const REPLICA_WAIT_MS = 10_000;
const FREEING_PAUSE_MS = 50;
const FREEING_LIMIT_MS = 60_000;

interface PresentData {
  readonly keys: number;
  readonly libraries: number;
}

export class ServerRestore {
  /** Whether the target may have been changed. */
  hasWritten = false;
  private readonly selection: Selection;

  constructor(
    private readonly platform: Platform,
    private readonly target: RestoreTarget,
    private readonly request: RestoreRequest,
    private readonly observer: RestoreObserver,
  ) {
    this.selection = { pattern: request.pattern, nowMs: platform.clock.nowMs() };
  }

  /** @throws RestoreError, BackupError */
  async run(): Promise<RestoreResult> {
    const finder = await findMasters(this.platform, this.target);
    try {
      return await this.checkAndWrite(finder);
    } finally {
      finder.close();
    }
  }

  private async checkAndWrite(finder: MasterFinder): Promise<RestoreResult> {
    const { request, observer } = this;
    const [marker, versions, first] = await closing(
      await Masters.open(finder, this.target),
      async (masters) =>
        [
          await readMarker(masters),
          await acceptedVersions(masters),
          await this.presentData(masters),
        ] as const,
    );
    const dataset = await request.source.open(request.untilMs ?? this.interruptedTimeMs(marker));
    const isRepeated = marker === this.markerOf(dataset);
    const needsEmptyTarget = !isRepeated && !request.replaces;
    if (needsEmptyTarget) refuseData(first, request.pattern);
    const checked = await checkDataset(dataset, this.selection, versions, (read) =>
      observer.onProgress(read, null),
    );
    // The check may take long. Meanwhile masters change, idle connections time out, and clients write.
    return await closing(await this.reopen(finder, 0), async (masters) => {
      await checkMasters(masters, checked);
      if (request.replaces && request.pattern === null) await masters.each(checkFlush);
      const present = await this.presentData(masters);
      if (needsEmptyTarget) refuseData(present, request.pattern);
      if (!request.isDryRun) await this.writeWithRetries(finder, masters, dataset, checked);
      return {
        timeMs: dataset.timeMs,
        contents: checked.contents,
        targets: masters.all.map(({ link }) => link.name),
        replacedKeys: request.replaces ? present.keys : 0,
        isRepeated,
      };
    });
  }

  /** The moment comes first, so that a later run can read it. */
  private markerOf({ timeMs, identity }: Pick<Dataset, 'timeMs' | 'identity'>): string {
    const { source, pattern } = this.request;
    return `${timeMs ?? '-'} ${this.platform.hash.sha256Hex(encodeURI(JSON.stringify([source.name, pattern])))} ${identity}`;
  }

  /** The newest moment moves on, and has the half-restored data if the target is backed up to the same place. */
  private interruptedTimeMs(marker: string): number | null {
    const timeMs = Number.parseInt(marker, 10);
    const isOwn = !Number.isNaN(timeMs) && marker.startsWith(this.markerOf({ timeMs, identity: '' }));
    return isOwn ? timeMs : null;
  }

  private async presentData(masters: Masters): Promise<PresentData> {
    const { pattern } = this.request;
    const all = await masters.each(async ({ link }): Promise<PresentData> => {
      let keys = 0;
      if (pattern !== null) await scanKeys(link, pattern, () => keys++);
      else for (const count of (await keyCounts(link)).values()) keys += count;
      return { keys, libraries: pattern === null ? await countLibraries(link) : 0 };
    });
    return all.reduce((a, b) => ({ keys: a.keys + b.keys, libraries: Math.max(a.libraries, b.libraries) }));
  }

  private async writeWithRetries(
    finder: MasterFinder,
    first: Masters,
    dataset: Dataset,
    checked: CheckedDataset,
  ): Promise<void> {
    let masters = first;
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.write(masters, dataset, checked);
      } catch (error) {
        if (!isPassing(error) || attempt === MOST_ATTEMPTS) throw error;
        this.observer.onWarning(`${error.message}. The restore begins again.`);
      } finally {
        masters.close();
      }
      masters = await this.reopen(finder, attempt * RETRY_PAUSE_MS);
    }
  }

  private async reopen(finder: MasterFinder, firstPauseMs: number): Promise<Masters> {
    const { clock } = this.platform;
    const endMs = clock.monotonicMs() + RETRY_LIMIT_MS;
    for (let pauseMs = firstPauseMs; ; pauseMs = RETRY_PAUSE_MS) {
      await delay(this.platform.timers, pauseMs);
      try {
        return await Masters.open(finder, this.target);
      } catch (error) {
        if (!isPassing(error) || clock.monotonicMs() > endMs) throw error;
      }
    }
  }

  private async write(
    masters: Masters,
    dataset: Dataset,
    { contents, conversion }: CheckedDataset,
  ): Promise<void> {
    const { pattern, replaces } = this.request;
    const markerLink = masters.linkOf(MARKER_KEY);
    // The functions come first, because only an attempt shows whether a server accepts them. A refusal changes nothing.
    if (pattern === null) for (const { link } of masters.all) await this.replaceFunctions(link, contents);
    this.hasWritten = true;
    // The marker comes as early as possible, but FLUSHALL would delete it.
    if (replaces && pattern === null) await markerLink.call('FLUSHALL', 'ASYNC');
    await markerLink.call('SET', MARKER_KEY, this.markerOf(dataset));
    if (replaces) await masters.each((master) => this.deleteKeys(master, master.link === markerLink));
    const sent = new Contents();
    const sender = new KeySender(masters, conversion, () => this.observer.onProgress(sent, contents));
    await walk(asChecked(dataset), this.selection, sender, sent);
    await sender.finish();
    await masters.each(refuseEvictions);
    await masters.expectNoFailover();
    await markerLink.call('DEL', MARKER_KEY);
    await masters.each((master) => this.waitForReplicas(master));
    await masters.expectNoFailover();
  }

  private async deleteKeys({ link, info }: Master, hasMarker: boolean): Promise<void> {
    const { pattern } = this.request;
    if (pattern !== null) await scanKeys(link, pattern, (key) => link.send(['UNLINK', key]));
    else if (!hasMarker) await link.call('FLUSHALL', 'ASYNC');
    // Deleted keys count against maxmemory until they are freed.
    if (!(Number(info.get('maxmemory')) > 0)) return;
    const endMs = this.platform.clock.monotonicMs() + FREEING_LIMIT_MS;
    while (
      (await infoNumber(link, 'memory', 'lazyfree_pending_objects')) > 0 &&
      this.platform.clock.monotonicMs() < endMs
    )
      await delay(this.platform.timers, FREEING_PAUSE_MS);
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

  private async waitForReplicas({ link, info }: Master): Promise<void> {
    const replicas = listedReplicas(info).size;
    if (replicas === 0) return;
    const reply = await link.ask(['WAIT', String(replicas), String(REPLICA_WAIT_MS)]);
    if (reply.type === 'error') return this.observer.onWarning(link.refusal(reply.text, 'WAIT').message);
    const current = Number(textOf(reply));
    if (current < replicas)
      this.observer.onWarning(
        `${current} of the ${counted(replicas, 'replica')} of ${link.name} have the data so far.`,
      );
  }
}

async function closing<Result>(
  masters: Masters,
  use: (masters: Masters) => Promise<Result>,
): Promise<Result> {
  try {
    return await use(masters);
  } finally {
    masters.close();
  }
}

function isPassing(error: unknown): error is RestoreError {
  return error instanceof RestoreError && error.code === 'UNAVAILABLE';
}

/** Empty without a marker. */
async function readMarker(masters: Masters): Promise<string> {
  return textOf(await masters.linkOf(MARKER_KEY).call('GET', MARKER_KEY));
}

function countLibraries(link: TargetLink): Promise<number> {
  return infoNumber(link, 'memory', 'number_of_libraries');
}

function refuseData({ keys, libraries }: PresentData, pattern: string | null): void {
  if (keys === 0 && libraries === 0) return;
  const data =
    keys === 0 ? 'functions' : `${counted(keys, 'key')}${pattern === null ? '' : ' of this pattern'}`;
  throw new RestoreError('NOT_EMPTY', `the target has ${data}. With --replace they are deleted first.`);
}

async function infoNumber(link: TargetLink, section: string, field: string): Promise<number> {
  return Number(infoFields(textOf(await link.call('INFO', section))).get(field) ?? 0);
}

async function refuseEvictions({ link, info }: Master): Promise<void> {
  const evicted = (await infoNumber(link, 'stats', 'evicted_keys')) - Number(info.get('evicted_keys'));
  if (evicted > 0)
    throw new RestoreError(
      'UNFIT',
      `${link.name} has evicted ${counted(evicted, 'key')}, because its maxmemory is too small`,
    );
}
