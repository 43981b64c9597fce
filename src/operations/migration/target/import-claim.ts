/** The right of one process to write into the target. A later claim ends the earlier one, so two processes never interleave. */
import { encodeCommands } from '../../../base/resp/command-writer.js';
import { refusesClients, type MigrationRecord } from '../../../instance/migration/record.js';
import { counted } from '../../monitoring/format.js';
import { ID_LENGTH, type MigrationContext } from '../context.js';
import { refuse } from '../errors.js';
import type { Shards } from '../side.js';
import { formatTopology } from '../source/topology.js';
import { cleared, TargetState } from './state.js';

export const EMPTYING = encodeCommands([['FLUSHALL'], ['FUNCTION', 'FLUSH']]);

export class ImportClaim {
  private readonly processId: string;
  private attempts = 0;
  private hasClaimed = false;

  constructor(private readonly context: MigrationContext) {
    this.processId = context.platform.random.hex(ID_LENGTH);
  }

  /** It differs for each attempt, because a batch of an earlier connection may still arrive. */
  get writer(): string {
    return `${this.processId}-${this.attempts}`;
  }

  isLost({ first }: TargetState): boolean {
    return (
      this.hasClaimed && (first.phase !== 'importing' || first.writer?.startsWith(this.processId) !== true)
    );
  }

  /** Closes the target to clients and to earlier writers. Returns its state, which only this process advances from now on. */
  async take(state: TargetState): Promise<TargetState> {
    const { source, target } = this.context;
    this.attempts++;
    const changes: MigrationRecord = {
      phase: 'importing',
      writer: this.writer,
      batch: '0',
      source: source.name,
      topology: formatTopology(source.access),
    };
    const ownKeys = state.records.reduce(
      (sum, { phase, keys }) => sum + (phase === 'importing' ? 0 : Number(keys)),
      0,
    );
    if (ownKeys > 0) refuse(`The target has ${counted(ownKeys, 'key')}, and a migration needs an empty one.`);
    if (state.first.phase !== 'importing' && refusesClients(state.first))
      refuse('The target has the data of a rollback.');
    await state.inOrder((shard, record) =>
      record.phase === 'importing'
        ? state.update(shard, changes, { writer: record.writer ?? '' })
        : state.update(shard, { ...cleared(record), ...changes }, { keys: '0' }),
    );
    this.hasClaimed = true;
    return await TargetState.read(target, state.shards);
  }

  /** Deletes the data of an earlier copy, together with its positions. */
  async beginCopy(state: TargetState, source: Shards): Promise<void> {
    const changes = {
      copy: this.context.platform.random.hex(ID_LENGTH),
      layout: state.layoutWith(source),
      streams: String(source.masters.length),
    };
    await state.inOrder((shard, record) =>
      state.update(
        shard,
        { ...cleared(record, /^(position:|failure$|scanned$)/), ...changes },
        this.conditions,
        EMPTYING,
      ),
    );
  }

  get conditions(): MigrationRecord {
    return { phase: 'importing', writer: this.writer };
  }
}
