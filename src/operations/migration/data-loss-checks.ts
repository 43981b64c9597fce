/**
 * What a step would lose by deleting the data of one side. Each function resolves to a sentence that names the loss, or to null
 * if there is evidence that nothing is lost: the other side contains the dataset, or both have the same data.
 */
import type { MigrationRecord } from '../../instance/migration/migration-record.js';
import { compareDatasets, type Comparison } from '../../replication/dataset/dataset-comparison.js';
import type { DatasetIdentity } from '../../replication/dataset/identity.js';
import { counted } from '../../base/text/format.js';
import type { MigrationContext } from './context.js';
import { datasetOfCopy, parseDataset, readDataset, UNKNOWN_DATASET } from './dataset-identities.js';
import type { Shards } from './migration-side.js';
import { IndependentKeyCount } from './source/independent-key-count.js';
import { isFenced, letsScriptsWrite } from './source/write-fence.js';
import type { Inventory } from './source/server-inventory.js';
import { writeCounters } from './source/write-counters.js';
import { restoreSinceCutover } from './target/clone-detection.js';
import { fallbackRecords } from './target/previous-import-retention.js';
import { isCompleteCopy, type TargetMigrationState } from './target/target-migration-state.js';
import { haveSameData } from './verifying/dataset-equality.js';

export class DataLossChecks {
  constructor(
    private readonly context: MigrationContext,
    private readonly state: TargetMigrationState,
  ) {}

  /** What deleting the target's data would lose, before a cutover or after the commit of a rollback. */
  async ofTarget(shards: Shards): Promise<string | null> {
    const { context, state } = this;
    if (state.keyCount === 0) return null;
    const isCopy = state.first.phase === 'importing';
    const known = isCopy
      ? [...new Set([...state.records, ...fallbackRecords(state)])].flatMap(
          (each) => this.copyIn(each, shards) ?? [],
        )
      : [parseDataset(state.first.refilled) ?? UNKNOWN_DATASET];
    const present = await readDataset(context.source, shards);
    const doubts = known
      .map((each) => compareDatasets(present, each))
      .filter(({ relation }) => relation !== 'contains');
    if (doubts.length === 0) return null;
    if (!state.hasRetainedKeys && (await haveSameData(context, !isCopy || isCompleteCopy(state.records))))
      return null;
    const doubt = doubts.find(({ relation }) => relation !== 'unknown') ?? doubts[0];
    return describeLoss(context.source.name, doubt, 'writes that only the target has');
  }

  /** What a rollback would lose by replacing the source's data. */
  async ofSource(shards: Shards, inventory: Inventory): Promise<string | null> {
    const { context, state } = this;
    const { source } = context;
    const present = await readDataset(source, shards);
    const keyCount = present.shards.reduce((sum, shard) => sum + (shard.keyCount ?? 0), 0);
    if (keyCount === 0) return null;
    if (state.keyCount === 0)
      return `The target is empty, so a rollback would only delete the ${counted(keyCount, 'key')} of ${source.name}.`;
    const restore = restoreSinceCutover(state);
    if (restore !== null) return describeLoss('The target', restore, `data that only ${source.name} has`);
    // The record travels with the data, so the target's data descend from the copy, which contained the source at the cutover.
    if (await this.hasHadNoWriter(inventory)) return null;
    const copy = this.copyIn(state.first, shards) ?? UNKNOWN_DATASET;
    // The copy has the source's run id, but not the writes of that process since then.
    const comparison = compareDatasets(
      { ...copy, shards: copy.shards.map((each) => ({ ...each, runId: undefined })) },
      present,
    );
    if (comparison.relation === 'contains' || (await haveSameData(context))) return null;
    return `${source.name} has been without a complete fence, so it may have writes since the cutover that the target lacks.`;
  }

  /**
   * Whether the source has had no writer since the cutover. Offsets cannot show that for a stock server, because heartbeats and expiring
   * keys advance them.
   */
  private async hasHadNoWriter(inventory: Inventory): Promise<boolean> {
    const { phase, unfenced, quiet, former } = this.state.first;
    const { masters } = new IndependentKeyCount(inventory);
    // What an interrupted rollback has left in the source comes from the target.
    if (phase === 'exporting')
      return unfenced === undefined && (former === undefined || masters.every(isFenced));
    if (unfenced === undefined && masters.every((each) => isFenced(each) && !letsScriptsWrite(each)))
      return true;
    return quiet !== undefined && quiet === (await writeCounters(this.context.source));
  }

  private copyIn(record: MigrationRecord, shards: Shards): DatasetIdentity | null {
    return datasetOfCopy(record, record.layout === this.state.layoutWith(shards) ? shards : null);
  }
}

export function describeLoss(subject: string, { relation, reason }: Comparison, writes: string): string {
  return `${subject} ${relation === 'lacks-writes' ? 'lacks' : 'may lack'} ${writes}, because ${reason}.`;
}
