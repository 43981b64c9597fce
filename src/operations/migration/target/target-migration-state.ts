/**
 * The state of a migration, which the target's shards store. Every change is a compare-and-set. A change of all shards begins at
 * the first one, whose record decides between concurrent steps and tells an interrupted step how to go on.
 */
import { textFromBytes } from '../../../base/resp/ascii.js';
import { formatAddress } from '../../../client/address.js';
import { ReplyError } from '../../../client/reply.js';
import {
  MIGRATION_COMMAND,
  parseRecord,
  refusesClients,
  updateCommand,
  type MigrationRecord,
} from '../../../instance/migration/migration-record.js';
import type { SweepAction } from '../../../instance/migration/previous-import-keys.js';
import { compareServers } from '../../../replication/dataset/dataset-comparison.js';
import type { Position } from '../../backup/format/types.js';
import { historyUpTo } from '../dataset-identities.js';
import { MigrationError, refuse, unavailable } from '../errors.js';
import type { Shards, MigrationSide } from '../migration-side.js';
import { ownerFields } from './clone-detection.js';
import { parsePosition, type StreamPosition } from './replication-offsets.js';

/** The value of `scanned` until a verification has found no difference. */
export const UNVERIFIED = 'unverified';
const REPLICA_WAIT_MS = 1000;

export function targetError(name: string, reply: string): MigrationError {
  const [code] = reply.split(' ', 1);
  const text = textFromBytes(reply);
  if (code === 'CONFLICT')
    return new MigrationError(code, 'Another process has changed the state of the migration.');
  if (code === 'UNAPPLIED')
    return new MigrationError(code, `The target cannot apply ${text.slice(code.length + 1)}`);
  if (/^ERR unknown (sub)?command/i.test(text))
    return new MigrationError(
      'REFUSED',
      `${name} cannot be the target of this step, which needs a current release of Vedette.`,
    );
  return new MigrationError(
    ['ERR', 'NOPERM', 'NOAUTH', 'OOM'].includes(code) ? 'REFUSED' : 'UNAVAILABLE',
    `${name}: ${text}`,
  );
}

export class TargetMigrationState {
  readonly records: MigrationRecord[] = [];

  private constructor(
    private readonly target: MigrationSide,
    readonly shards: Shards,
  ) {}

  /** Reads the first shard last, so that no other record is newer than the deciding one. */
  static async read(target: MigrationSide, shards?: Shards): Promise<TargetMigrationState> {
    const state = new TargetMigrationState(target, shards ?? (await target.shards()));
    await Promise.all(state.otherShards.map((shard) => state.readShard(shard)));
    await state.readShard(0);
    return state;
  }

  get first(): MigrationRecord {
    return this.records[0];
  }

  get failure(): string | undefined {
    return this.records.find(({ failure }) => failure !== undefined)?.failure;
  }

  get keyCount(): number {
    return this.records.reduce((sum, { keys }) => sum + Number(keys), 0);
  }

  /** Positions are only valid for the slot maps with which the copy has begun. */
  layoutWith(source: Shards): string {
    const maps = [source, this.shards].map(({ indexBySlot, isCluster }) =>
      isCluster ? indexBySlot.join() : '',
    );
    return this.target.platform.hash.sha256Hex(maps.join(' '));
  }

  /** Whether all shards belong to one full resynchronization that has not failed. */
  get isOneCopy(): boolean {
    return (
      this.failure === undefined &&
      this.records.every(({ copy }) => copy !== undefined && copy === this.first.copy)
    );
  }

  /** Whether the keys of a former copy are still there, under other names. */
  get hasRetainedKeys(): boolean {
    return this.records.some(({ retained }) => retained !== undefined);
  }

  /** The position of each target shard in the stream of a source shard; null until its full resynchronization is complete. */
  positionsOf(stream: number): StreamPosition[] | null {
    const positions = this.records.flatMap((record) => parsePosition(record[`position:${stream}`]) ?? []);
    return this.isOneCopy && positions.length === this.records.length ? positions : null;
  }

  /** Whether every shard has all writes that the source's masters had when they were read. */
  hasReached(source: Shards): boolean {
    const at = ({ replid, offset }: Position) => ({ slots: null, ...historyUpTo({ replid, offset }) });
    return (
      source.masters.every((master, stream) =>
        this.positionsOf(stream)?.every(
          (position) => compareServers(at(position), at(master)).relation === 'contains',
        ),
      ) &&
      !this.hasRetainedKeys &&
      this.first.layout === this.layoutWith(source)
    );
  }

  /**
   * Fails with CONFLICT if another step has changed the shard since it was read.
   * @param expected further conditions
   */
  async update(
    shard: number,
    changes: MigrationRecord,
    expected: MigrationRecord = {},
    batch?: Buffer,
  ): Promise<void> {
    const args = this.commandFor(shard, expected, changes);
    await this.call(shard, batch === undefined ? args : [...args, batch.latin1Slice()]);
    this.applyChanges(shard, changes);
  }

  /** Renames or deletes keys all over a shard, and then changes its record as {@link update} does. */
  async sweep(
    shard: number,
    action: SweepAction,
    changes: MigrationRecord,
    expected: MigrationRecord,
  ): Promise<void> {
    const [command, , ...records] = this.commandFor(shard, expected, changes);
    while ((await this.call(shard, [command, 'SWEEP', ...records, action])) !== '1');
    this.applyChanges(shard, changes);
  }

  /** Runs a change at the first shard, and then at the others. */
  async forEachShardInOrder(
    change: (shard: number, record: MigrationRecord) => Promise<unknown>,
  ): Promise<void> {
    await change(0, this.first);
    await Promise.all(this.otherShards.map((shard) => change(shard, this.records[shard])));
  }

  /** Waits until a failover can no longer revert the records. A durable group has ensured that before it replied. */
  async awaitReplicas(): Promise<void> {
    const timeoutMs = String(Math.ceil(Math.min(REPLICA_WAIT_MS, this.target.servers.timeoutMs / 2)));
    for (const [shard, { address, replicas, info }] of this.shards.masters.entries()) {
      if (replicas.length === 0 || info.has('durable_state')) continue;
      // Write first, because WAIT covers only the writes of its own connection.
      await this.update(shard, {});
      if (Number(await this.call(shard, ['WAIT', String(replicas.length), timeoutMs])) < replicas.length)
        unavailable(`a replica of ${formatAddress(address)} lags`);
    }
  }

  /** The fields that bind the record to the current servers. */
  get owner(): MigrationRecord {
    return ownerFields(this.shards);
  }

  /**
   * Opens the target for writes.
   * @param fields further changes of the record
   */
  open(fields: MigrationRecord = {}): Promise<void> {
    return this.forEachShardInOrder(async (shard, record) => {
      if (refusesClients(record)) await this.update(shard, { phase: 'complete', writer: '', ...fields });
    });
  }

  private commandFor(shard: number, expected: MigrationRecord, changes: MigrationRecord): string[] {
    const { phase = '', copy = '', operation = '' } = this.records[shard];
    return updateCommand({ phase, copy, operation, ...expected }, changes);
  }

  private applyChanges(shard: number, changes: MigrationRecord): void {
    this.records[shard] = Object.fromEntries(
      Object.entries({ ...this.records[shard], ...changes }).filter(([, value]) => value !== ''),
    );
  }

  private get otherShards(): number[] {
    return [...this.shards.masters.keys()].slice(1);
  }

  private async readShard(shard: number): Promise<void> {
    const json = textFromBytes(await this.call(shard, [MIGRATION_COMMAND, 'STATE']));
    this.records[shard] = parseRecord(json) ?? refuse('The target has an unreadable migration record.');
  }

  async call(shard: number, args: readonly string[]): Promise<string> {
    const { address } = this.shards.masters[shard];
    const [reply] = await this.target.servers.pipeline(address, [args]);
    if (reply instanceof ReplyError) throw targetError(formatAddress(address), reply.message);
    return String(reply);
  }
}

/** Whether the shards have all keys that the source had at some time. A later write may have failed. */
export function isCompleteCopy(records: readonly MigrationRecord[]): boolean {
  const [{ copy, scanned, streams = '1' }] = records;
  if (copy === undefined || records.some((record) => record.copy !== copy)) return false;
  if (scanned !== undefined)
    return scanned !== UNVERIFIED || records.every(({ scanEnded }) => scanEnded !== undefined);
  const fields = Array.from({ length: Number(streams) }, (_, stream) => `position:${stream}`);
  return records.every((record) => fields.every((field) => field in record));
}
