/**
 * The state of a migration, which the target's shards store. Every change is a compare-and-set. A change of all shards begins at
 * the first one, whose record decides between concurrent steps and tells an interrupted step how to go on.
 */
import { bytesFromText, textFromBytes } from '../../../base/resp/ascii.js';
import { formatAddress } from '../../../client/address.js';
import { ReplyError } from '../../../client/reply.js';
import {
  MIGRATION_COMMAND,
  parseRecord,
  refusesClients,
  type MigrationRecord,
} from '../../../instance/migration/record.js';
import type { Position } from '../../backup/format/types.js';
import { MigrationError, refuse } from '../errors.js';
import type { Shards, Side } from '../side.js';

export interface StreamPosition extends Position {
  /** The database that the stream has selected. */
  readonly database: number;
}

export function positionField(stream: number, { replid, offset, database }: StreamPosition): MigrationRecord {
  return { [`position:${stream}`]: `${replid} ${offset} ${database}` };
}

export function updateCommand(expected: MigrationRecord, changes: MigrationRecord): string[] {
  return [
    MIGRATION_COMMAND,
    'UPDATE',
    ...[expected, changes].map((each) => bytesFromText(JSON.stringify(each))),
  ];
}

/** The error for an error reply to the command MIGRATION. */
export function targetError(name: string, reply: string): MigrationError {
  const [code] = reply.split(' ', 1);
  const text = textFromBytes(reply);
  if (code === 'CONFLICT')
    return new MigrationError(code, 'Another process has changed the state of the migration.');
  if (code === 'UNAPPLIED')
    return new MigrationError(code, `The target cannot apply ${text.slice(code.length + 1)}`);
  if (text.startsWith('ERR unknown command'))
    return new MigrationError(
      'REFUSED',
      `${name} cannot be the target of a migration, which needs a current release of Vedette.`,
    );
  return new MigrationError(
    ['ERR', 'NOPERM', 'NOAUTH', 'OOM'].includes(code) ? 'REFUSED' : 'UNAVAILABLE',
    `${name}: ${text}`,
  );
}

export class TargetState {
  readonly records: MigrationRecord[] = [];

  private constructor(
    private readonly target: Side,
    readonly shards: Shards,
  ) {}

  /** Reads the first shard last, so that no other record is newer than the deciding one. */
  static async read(target: Side, shards?: Shards): Promise<TargetState> {
    const state = new TargetState(target, shards ?? (await target.shards()));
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

  /** Whether all shards belong to one full copy that has not failed. */
  get isOneCopy(): boolean {
    return (
      this.failure === undefined &&
      this.records.every(({ copy }) => copy !== undefined && copy === this.first.copy)
    );
  }

  /** The position of each target shard in the stream of a source shard; null until its full copy is complete. */
  positionsOf(stream: number): StreamPosition[] | null {
    const positions = this.records.flatMap((record) => {
      const [replid, offset, database] = record[`position:${stream}`]?.split(' ') ?? [];
      return replid === undefined ? [] : { replid, offset: Number(offset), database: Number(database) };
    });
    return this.isOneCopy && positions.length === this.records.length ? positions : null;
  }

  /** Whether every shard has all writes that the source's masters had when they were read. */
  hasReached(source: Shards): boolean {
    return (
      source.masters.every((master, stream) =>
        this.positionsOf(stream)?.every(
          ({ replid, offset }) => replid === master.replid && offset >= master.offset,
        ),
      ) && this.first.layout === this.layoutWith(source)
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
    const record = this.records[shard];
    const { phase = '', copy = '', operation = '' } = record;
    const words = updateCommand({ phase, copy, operation, ...expected }, changes);
    await this.call(shard, batch === undefined ? words : [...words, batch.latin1Slice()]);
    this.records[shard] = Object.fromEntries(
      Object.entries({ ...record, ...changes }).filter(([, value]) => value !== ''),
    );
  }

  /** Runs a change at the first shard, and then at the others. */
  async inOrder(change: (shard: number, record: MigrationRecord) => Promise<unknown>): Promise<void> {
    await change(0, this.first);
    await Promise.all(this.otherShards.map((shard) => change(shard, this.records[shard])));
  }

  /** Lets clients write. */
  open(): Promise<void> {
    return this.inOrder(async (shard, record) => {
      if (refusesClients(record)) await this.update(shard, { phase: 'complete', writer: '' });
    });
  }

  private get otherShards(): number[] {
    return [...this.shards.masters.keys()].slice(1);
  }

  private async readShard(shard: number): Promise<void> {
    const json = textFromBytes(await this.call(shard, [MIGRATION_COMMAND, 'STATE']));
    this.records[shard] = parseRecord(json) ?? refuse('The target has an unreadable migration record.');
  }

  private async call(shard: number, words: readonly string[]): Promise<string> {
    const { address } = this.shards.masters[shard];
    const [reply] = await this.target.servers.pipeline(address, [words]);
    if (reply instanceof ReplyError) throw targetError(formatAddress(address), reply.message);
    return String(reply);
  }
}

/** The changes that remove fields of a record. By default only `subjects` stays, so that a later migration updates the copied users. */
export function cleared(record: MigrationRecord, names = /^(?!subjects$)/): MigrationRecord {
  return Object.fromEntries(
    Object.keys(record).flatMap((name) => (name !== 'keys' && names.test(name) ? [[name, '']] : [])),
  );
}
