/** Distributes the writes in the stream of one source shard over the target's shards. Pure. */
import { CommandWriter } from '../../../base/resp/command-writer.js';
import { slotOfRange } from '../../../base/resp/key-slot.js';
import { Request } from '../../../base/resp/request.js';
import { CommandTable } from '../../../engine/server/dispatch/command-table.js';
import type { Command } from '../../../engine/server/dispatch/command.js';
import { describeWrite } from '../../../instance/migration/write-batch.js';
import { replayedCommands } from '../../backup/restoring/replayable-commands.js';
import { MigrationError } from '../errors.js';
import type { Shards } from '../migration-side.js';

/** The commands that are not copied. A batch is atomic, so it needs no MULTI. Messages and the script cache are not data. */
const SKIPPED: ReadonlySet<string> = new Set(['ping', 'replconf', 'multi', 'exec', 'publish', 'spublish']);
/** The commands that can be split by key, with their arguments for each key. The source only propagates an MSETNX that has succeeded. */
const ARGS_PER_KEY: ReadonlyMap<string, number> = new Map([
  ['del', 1],
  ['unlink', 1],
  ['mset', 2],
  ['msetnx', 2],
]);
const FIRST_ARGUMENT = { count: 1, positions: [1] };
const NO_KEYS = { count: 0, positions: [] };

/** The stream cannot bring the target up to date, but a full resynchronization can. */
export class CopyOutdated extends MigrationError {
  constructor(reason: string) {
    super('UNAVAILABLE', reason);
  }
}

export class ReplicationStreamRouter {
  /** The commands for each target shard, since the last {@link route} began. */
  readonly outputs: readonly CommandWriter[];
  /** Whether the routed commands delete keys, as MIGRATE does when it moves them to another node. */
  hasDeletions = false;
  /** The offset after the last write; -1 before the first one. */
  lastWriteOffset = -1;
  private readonly selected: number[];
  private readonly commands = new CommandTable();
  private readonly request = new Request();
  /** The offset after the current command. */
  private offset = 0;

  /** @param appliedOffsets each target shard already has the writes up to its offset */
  constructor(
    private readonly source: Shards,
    private readonly stream: number,
    private readonly target: Shards,
    private readonly appliedOffsets: readonly number[],
    public database: number,
  ) {
    this.commands.register(replayedCommands);
    this.outputs = target.masters.map(() => new CommandWriter());
    this.selected = target.masters.map(() => 0);
  }

  /** @param bytes complete transactions that follow the offset `from` */
  route(bytes: Buffer, from: number): void {
    const { request } = this;
    for (const output of this.outputs) output.clear();
    this.selected.fill(0);
    this.hasDeletions = false;
    for (let at = 0; at < bytes.length; at = request.end) {
      if (!request.locate(bytes, at, bytes.length))
        throw new Error('the stream scanner has passed an incomplete command');
      this.offset = from + request.end;
      const command = this.commands.findRequested(request);
      if (command?.name === 'select') this.database = request.integer(1);
      else if (!SKIPPED.has(command?.name ?? '') && !request.isWord(0, 'script')) {
        this.lastWriteOffset = this.offset;
        if (request.isWord(0, 'function')) this.routeFunction();
        else this.routeWrite(command?.calledBy(request));
      }
    }
  }

  private routeWrite(command: Command | undefined): void {
    const { request, source, target } = this;
    if (!source.isCluster && !target.isCluster) return this.copyTo(0);
    this.hasDeletions ||= command?.name === 'del' || command?.name === 'unlink';
    // RESTORE is not in the table. The target itself refuses the commands of modules.
    const { count, positions } =
      command?.keys.find(request) ?? (request.count > 1 ? FIRST_ARGUMENT : NO_KEYS);
    if (count === 0) return this.routeKeyless(command);
    const slot = this.slotAt(positions[0]);
    if (target.isCluster && this.database !== 0)
      this.stop(command, `it is in database ${this.database}, and a sharded target has only database 0`);
    // The streams of two shards have no common order, so the deletion of a moved key could follow its arrival.
    const hasKnownKeys =
      command !== undefined || request.isWord(0, 'restore') || request.isWord(0, 'restore-asking');
    if (hasKnownKeys && source.indexBySlot[slot] !== this.stream)
      throw new CopyOutdated('slots of the source have moved');
    for (let i = 1; i < count && target.isCluster; i++)
      if (this.slotAt(positions[i]) !== slot) return this.split(command);
    this.copyTo(target.indexBySlot[slot]);
  }

  private routeKeyless(command: Command | undefined): void {
    const { source, target } = this;
    const name = command?.name ?? '';
    if (name === 'cluster' || name === 'trimslots')
      throw new CopyOutdated('slots of the source have changed');
    if (name.startsWith('flush') && source.masters.length > 1)
      throw new CopyOutdated('a shard of the source was flushed');
    if (name === 'flushall') return this.broadcast(['FLUSHALL']);
    if (name === 'flushdb' && target.isCluster && this.database !== 0) return;
    for (const shard of this.outputs.keys()) this.copyTo(shard);
  }

  /** Each shard of a source cluster loads the same libraries. */
  private routeFunction(): void {
    const { request } = this;
    const args = request.texts();
    const isFlushing = request.count > 3 && request.isWord(3, 'flush');
    if (request.isWord(1, 'load')) this.broadcast(['FUNCTION', 'LOAD', 'REPLACE', args[args.length - 1]]);
    else if (request.isWord(1, 'restore') && !isFlushing) this.broadcast([...args.slice(0, 3), 'REPLACE']);
    else this.broadcast(args);
  }

  private split(command: Command | undefined): void {
    const { request } = this;
    const step =
      ARGS_PER_KEY.get(command?.name ?? '') ??
      this.stop(command, 'its keys are in different slots; give them one hash tag');
    const name = step === 1 ? request.text(0) : 'SET';
    for (let at = 1; at + step <= request.count; at += step)
      this.outputFor(this.target.indexBySlot[this.slotAt(at)], 0)
        ?.begin(1 + step)
        .text(name)
        .copy(request, at, at + step);
  }

  private broadcast(args: readonly string[]): void {
    for (const shard of this.outputs.keys()) this.outputFor(shard, 0)?.words(args);
  }

  private copyTo(shard: number): void {
    const { buffer, start, end } = this.request;
    this.outputFor(shard, this.database)?.raw(buffer, start, end);
  }

  /** The output for a target shard; null if the shard already has the current command. */
  private outputFor(shard: number, database: number): CommandWriter | null {
    if (this.offset <= this.appliedOffsets[shard]) return null;
    if (this.selected[shard] !== database) this.outputs[shard].words(['SELECT', String(database)]);
    this.selected[shard] = database;
    return this.outputs[shard];
  }

  private slotAt(index: number): number {
    const { request } = this;
    return slotOfRange(request.buffer, request.startOf(index), request.endOf(index));
  }

  private stop(command: Command | undefined, reason: string): never {
    throw new MigrationError(
      'UNAPPLIED',
      `The target cannot apply ${describeWrite(command, this.request)}: ${reason}`,
    );
  }
}
