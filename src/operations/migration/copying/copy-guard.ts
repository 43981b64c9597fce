/** Decides whether a new full copy may replace the target's data, which may be the last ones of a source that has lost its own. */
import { formatAddress } from '../../../client/address.js';
import { keyCountIn } from '../../../client/info.js';
import { counted, formatBytes } from '../../monitoring/format.js';
import { countedBytes } from '../checking/capacity.js';
import type { MigrationContext } from '../context.js';
import { refuse } from '../errors.js';
import { SourceIdentity, type Match } from '../identity.js';
import type { Shards } from '../side.js';
import { KeyReader } from '../source/key-reading.js';
import { phaseProblem } from '../target/import-claim.js';
import { fallbackRecords, nameInFallback } from '../target/retention.js';
import { isCompleteCopy, type TargetState } from '../target/state.js';
import { MIN_OVERLAP, overlap } from '../verifying/overlap.js';
import { isInHistory } from './resumption.js';

/** A source shard with a smaller share of the copy's keys has probably lost its data. */
export const MIN_SHARE_OF_KEYS = 0.9;
const REPLACE = 'To replace the copy, add --replace-copy to `vedette migrate follow` or `copy`.';

export class CopyGuard {
  /** For each source shard, the number of keys with which the new copy is compared. */
  private baseline: readonly number[] = [];
  /** The number of keys with which the operator has accepted the source. */
  private acceptedKeys: number | null = null;
  private isRecoverable = false;

  /** @param hasConsent covers one replacement, so that a later loss in the source stops the step again */
  constructor(
    private readonly context: MigrationContext,
    private hasConsent: boolean,
  ) {}

  /** Refuses a target that takes no copy of this source. Resolves to `other` for a new migration, or with consent. */
  async admit(state: TargetState, shards: Shards): Promise<Match> {
    const { phase, source, operation } = state.first;
    const match = await new SourceIdentity(this.context.source, state).match(shards);
    const problem = phaseProblem(state, this.hasConsent);
    if (problem !== null) refuse(problem);
    if (phase !== 'importing') return 'other';
    if (match === 'other' && operation !== undefined)
      refuse(`A cutover from another source has begun. Finish it or roll it back, with --from ${source}.`);
    if (match === 'other' && !this.hasConsent)
      refuse(`The target has a copy of another source, ${source}. ${REPLACE}`);
    return match;
  }

  /** Refuses a new full copy without evidence that the source has the copy's data. */
  async expectReplaceable(state: TargetState, shards: Shards): Promise<void> {
    const { source, target } = this.context;
    this.baseline = [];
    this.isRecoverable = isCompleteCopy(fallbackRecords(state));
    if (state.first.phase !== 'importing' || state.keyCount === 0) return;
    const infos = await Promise.all(shards.masters.map(({ address }) => source.info(address, 'keyspace')));
    const counts = infos.map(keyCountIn);
    const total = counts.reduce((a, b) => a + b);
    if (this.hasConsent) {
      this.acceptedKeys ??= total;
      if (isFarFewer(total, this.acceptedKeys)) this.refuseLoss(source.name, total, this.acceptedKeys);
      this.baseline = counts;
      return;
    }
    const isPlain = counts.length === 1 && !state.hasRetainedKeys && total >= state.keyCount;
    this.baseline = isPlain ? [state.keyCount] : await this.countCopy(state, shards);
    for (const [stream, keys] of counts.entries()) this.expectKeys(shards, stream, keys);
    // New keys may have made up for the number of the lost ones.
    if (new SourceIdentity(source, state).isUninterrupted(shards)) return;
    const share = await overlap(target, source, (shard) => nameInFallback(state, shard));
    if (share < MIN_OVERLAP)
      refuse(
        `${source.name} has restarted, failed over or is another server, and has only ${Math.floor(100 * share)}% of the copy's keys. ${this.waysOut}`,
      );
    if (this.isRecoverable) await this.expectNoOlderSnapshot(state, shards);
  }

  /** A snapshot of any age can have as many keys as the copy. Only its position in the stream shows that it lacks no write. */
  private async expectNoOlderSnapshot(state: TargetState, { masters }: Shards): Promise<void> {
    const { source } = this.context;
    const identity = new SourceIdentity(source, state);
    for (const [stream, master] of masters.entries()) {
      if (!identity.hasRestarted(master)) continue;
      if (state.positionsOf(stream)?.every((position) => isInHistory(master, position)) === true) continue;
      if ((await source.info(master.address, 'persistence')).get('aof_enabled') === '1') continue;
      refuse(
        `${formatAddress(master.address)} has restarted without an AOF, and may lack writes that only the target has. ${this.waysOut}`,
      );
    }
  }

  /** The source may lose its data after the check, so the keys of each snapshot are counted before the new copy is complete. */
  expectKeys({ masters }: Shards, stream: number, keys: number): void {
    const before = this.baseline.at(stream) ?? 0;
    if (isFarFewer(keys, before)) this.refuseLoss(formatAddress(masters[stream].address), keys, before);
  }

  /** Whether there is a complete copy to keep. Refuses if the target has no room for two, unless the operator consents. */
  async keepsFormer(state: TargetState): Promise<boolean> {
    if (!this.isRecoverable || state.keyCount === 0) return false;
    for (const [shard, { address }] of state.shards.masters.entries()) {
      // After a failed attempt the shard has a part of the second copy already.
      if (state.records[shard].retained !== undefined && state.failure === undefined) continue;
      const info = await this.context.target.info(address, 'memory');
      const limitBytes = Number(info.get('maxmemory')) || Number(info.get('total_system_memory')) || Infinity;
      const dataBytes = Number(info.get('used_memory_dataset'));
      if (countedBytes(info) + dataBytes <= limitBytes) continue;
      if (this.hasConsent) return false;
      refuse(
        `The target needs a new full copy, and keeps the present one until that is complete. ${formatAddress(address)} has no room for another ${formatBytes(dataBytes)}. Raise its maxmemory, or add --replace-copy to delete the present copy first.`,
      );
    }
    return true;
  }

  /** Called when the target has a complete copy of the present source. */
  endConsent(): void {
    this.hasConsent = false;
  }

  private get waysOut(): string {
    const open =
      'To continue with the copy, stop the source and use `vedette migrate cutover --source-lost`.';
    return this.isRecoverable ? `${open} ${REPLACE}` : REPLACE;
  }

  private refuseLoss(name: string, keys: number, before: number): never {
    refuse(
      `The source may have lost data: ${name} has ${counted(keys, 'key')} instead of ${before}. ${this.waysOut}`,
    );
  }

  /** Counts by source shard, because the total hides the loss of one among many. SCAN leaves out the expired keys. */
  private countCopy(state: TargetState, shards: Shards): Promise<number[]> {
    return KeyReader.with(this.context.target, async (reader) => {
      const counts = shards.masters.map(() => 0);
      for await (const { shard, keys } of reader.pages('names'))
        for (const name of keys.map(nameInFallback(state, shard)))
          if (name !== null) counts[shards.indexOf(name)]++;
      return counts;
    });
  }
}

/** One key is more than a tenth of a tiny dataset, but no sign of a loss unless it was the last. */
function isFarFewer(keys: number, before: number): boolean {
  return keys < before * MIN_SHARE_OF_KEYS && (before - keys > 1 || keys === 0);
}
