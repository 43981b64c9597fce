/** Decides whether a full resynchronization may replace the target's data, which may be the last copy of a source that has lost its own. */
import { formatAddress } from '../../../client/address.js';
import { compareDatasets } from '../../../replication/dataset/dataset-comparison.js';
import type { DatasetIdentity } from '../../../replication/dataset/identity.js';
import type { Position } from '../../backup/format/types.js';
import { readServer, type ServerState } from '../../backup/taking/server-state.js';
import { formatBytes } from '../../../base/text/format.js';
import { countedBytes } from '../checking/target-memory-capacity.js';
import type { MigrationContext } from '../context.js';
import { formatDataset, historyUpTo, parseDataset, readDataset } from '../dataset-identities.js';
import { refuse, unavailable } from '../errors.js';
import { SourceIdentity } from '../source-identity.js';
import { describeLoss, DataLossChecks } from '../data-loss-checks.js';
import type { Shards } from '../migration-side.js';
import { phaseBlocker } from '../target/import-lock.js';
import { fallbackRecords } from '../target/previous-import-retention.js';
import { isCompleteCopy, type TargetMigrationState } from '../target/target-migration-state.js';

const REPLACE =
  'To replace the copy, and lose what only it has, add --replace-copy to `vedette migrate follow` or `copy`.';

export class FullResyncGuard {
  /** The source's dataset as the operator has accepted it. */
  private accepted: DatasetIdentity | null = null;
  private isRecoverable = false;
  private replacesKeys = false;

  /** @param hasConsent covers one replacement, so that a later loss in the source stops the step again */
  constructor(
    private readonly context: MigrationContext,
    private hasConsent: boolean,
  ) {}

  /** Refuses a target that cannot accept a copy of this source. Resolves to whether the step continues a migration from it. */
  async admit(state: TargetMigrationState, shards: Shards): Promise<boolean> {
    const { phase, source, operation } = state.first;
    const isSource = await new SourceIdentity(this.context.source, state).isSource(shards);
    const error = phaseBlocker(state, this.hasConsent);
    if (error !== null) refuse(error);
    if (phase !== 'importing') return false;
    if (!isSource && operation !== undefined)
      refuse(`A cutover from another source has begun. Finish it or roll it back, with --from ${source}.`);
    if (!isSource && state.first.forwardsTo !== undefined)
      refuse(
        `The proxies forward to another source, ${source}. End that with \`vedette migrate forward --stop\`.`,
      );
    if (!isSource && !this.hasConsent)
      refuse(`The target has a copy of another source, ${source}. ${REPLACE}`);
    return isSource;
  }

  /** Refuses a full resynchronization without evidence that the source has the writes in the target's copy. */
  async expectReplaceable(state: TargetMigrationState, shards: Shards): Promise<void> {
    this.isRecoverable = isCompleteCopy(fallbackRecords(state));
    this.replacesKeys = state.first.phase === 'importing' && state.keyCount > 0;
    if (!this.replacesKeys) return;
    const loss = await (this.hasConsent
      ? this.lossSinceConsent(shards)
      : new DataLossChecks(this.context, state).ofTarget(shards));
    if (loss === null) return;
    const open =
      'To continue with the copy, stop the source and use `vedette migrate cutover --source-lost`.';
    refuse([loss, ...(this.isRecoverable ? [open] : []), REPLACE].join(' '));
  }

  /** The source may lose its data after the check, so a snapshot must continue the state that was checked. */
  async expectSnapshotOf({ masters }: Shards, stream: number, start: Position): Promise<void> {
    const master = masters[stream];
    if (!this.replacesKeys) return;
    if (!(await this.continues(master, start)))
      unavailable(`${formatAddress(master.address)} has changed since its data were checked`);
    const { accepted } = this;
    this.accepted = accepted && {
      ...accepted,
      shards: accepted.shards.map((shard, index) =>
        index === stream ? { ...shard, ...historyUpTo(start) } : shard,
      ),
    };
  }

  /** Whether there is a complete copy to keep. Refuses if the target has no room for two, unless the operator consents. */
  async keepsFormer(state: TargetMigrationState): Promise<boolean> {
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

  /** Called when the target has a complete copy of the current source. */
  endConsent(): void {
    this.hasConsent = false;
  }

  private async lossSinceConsent(shards: Shards): Promise<string | null> {
    const { source } = this.context;
    const [present, { accepted }] = [await readDataset(source, shards), this];
    // A service without replication ids cannot show a loss.
    if (accepted?.shards.every(({ histories }) => histories.length > 0) === true) {
      const comparison = compareDatasets(present, accepted);
      if (comparison.relation !== 'contains')
        return describeLoss(source.name, comparison, 'writes that it had when this step began');
    }
    this.accepted = parseDataset(formatDataset(present));
    return null;
  }

  private async continues(master: ServerState, { replid, offset }: Position): Promise<boolean> {
    if (replid === master.replid) return offset >= master.offset;
    // A master takes a new replication id when the snapshot makes it create a backlog.
    const now = await readServer(this.context.source.servers, master.address);
    return (
      master.backlogFrom === null &&
      now.replid === replid &&
      now.info.get('run_id') === master.info.get('run_id')
    );
  }
}
