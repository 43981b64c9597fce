/**
 * Moves the keys of one slot to another node with MIGRATE. The owner of the slot does not change.
 *
 * The source deletes keys only after the target has acknowledged them, so a failure between two batches loses no key.
 * The request for the remaining keys follows the last batch directly, because the source executes commands in order.
 */
import { rangesOf } from '../../../client/cluster-nodes.js';
import type { Credentials } from '../../../client/credentials.js';
import { ReplyError, type Reply } from '../../../client/reply.js';
import type { Clock } from '../../../base/platform/platform.js';
import { SlotSet } from '../../../cluster/view/slots.js';
import { MigrateBatchSize } from './migrate-batch-size.js';
import { ClusterManagerError, AlreadyReported, NodeReplyError } from './errors.js';
import type { ClusterNode } from './node.js';
import type { Report } from './report.js';
import { findDifferentValues } from './value-comparison.js';

export interface TransferSettings {
  /** The timeout of each step of a MIGRATE. */
  readonly timeoutMs: number;
  /** Null to adapt the number to the duration. */
  readonly keysPerMigrate: number | null;
  /** Overwrites existing keys at the target, even with different values. */
  readonly replaces: boolean;
  /** Sets the target as the owner if the source knows no owner. Only `fix` may do this. */
  readonly assignsUnservedSlot: boolean;
  readonly credentials: Credentials;
}

export type MovingNode = Pick<
  ClusterNode,
  | 'id'
  | 'host'
  | 'port'
  | 'address'
  | 'slots'
  | 'servesDuringMigrate'
  | 'request'
  | 'views'
  | 'keysInSlot'
  | 'setSlot'
> & { migrateConnections(count: number): Promise<readonly MovingNode[]> };

export interface SlotMove {
  readonly slot: number;
  readonly source: MovingNode;
  readonly target: MovingNode;
}

/** Large enough for most slots in one request, and small enough not to block the node for long. */
const KEYS_PER_REQUEST = 1000;
/** The batch size if MIGRATE blocks no clients: enough for most slots, and small enough to show progress. */
const KEYS_IN_BACKGROUND = 500;

/** Returns the keys to move. The request follows SETSLOT MIGRATING, after which the source accepts no new keys. */
export function keysToMove({ source, slot }: SlotMove): Promise<string[]> {
  return source.keysInSlot(slot, KEYS_PER_REQUEST);
}

export class KeyTransfer {
  private readonly sizes = new Map<MovingNode, MigrateBatchSize>();

  constructor(
    private readonly settings: TransferSettings,
    private readonly report: Report,
    private readonly clock: Clock,
  ) {}

  /**
   * Moves every key.
   * @param first the result of {@link keysToMove}
   * @param onMoved called after each batch with its number of keys
   * @throws ClusterManagerError when a batch could not be moved; all commands sent have their replies then
   */
  async moveAll(move: SlotMove, first: readonly string[], onMoved: (count: number) => void): Promise<void> {
    let keys = first;
    while (keys.length > 0) keys = await this.moveSome(move, keys, onMoved);
  }

  /** @returns the remaining keys */
  private async moveSome(
    move: SlotMove,
    keys: readonly string[],
    onMoved: (count: number) => void,
  ): Promise<string[]> {
    const size = this.sizeFor(move.source);
    let left: Promise<string[]> | null = null;
    for (let start = 0; start < keys.length;) {
      const batch = keys.slice(start, start + size.keys);
      start += batch.length;
      const sentMs = this.clock.monotonicMs();
      const moved = this.moveBatch(move, batch);
      if (start === keys.length) left = keysToMove(move);
      await Promise.all([moved, left]);
      size.adapt(batch.length, sentMs, this.clock.monotonicMs());
      onMoved(batch.length);
    }
    return (await left) ?? [];
  }

  private sizeFor(source: MovingNode): MigrateBatchSize {
    const known = this.sizes.get(source);
    if (known !== undefined) return known;
    const inBackground = source.servesDuringMigrate ? KEYS_IN_BACKGROUND : null;
    const size = new MigrateBatchSize(this.settings.keysPerMigrate ?? inBackground);
    this.sizes.set(source, size);
    return size;
  }

  private async moveBatch(move: SlotMove, keys: readonly string[]): Promise<void> {
    const reply = await this.migrate(move, keys, false);
    if (!(reply instanceof ReplyError)) return;
    const isBusy = reply.message.includes('BUSYKEY');
    if (isBusy) await this.allowReplacing(move, keys);
    else if (!(await this.assignIfUnserved(move)))
      throw new NodeReplyError(move.source.address, reply.message);
    const second = await this.migrate(move, keys, isBusy);
    if (second instanceof ReplyError) throw new NodeReplyError(move.source.address, second.message);
  }

  private migrate({ source, target }: SlotMove, keys: readonly string[], replaces: boolean): Promise<Reply> {
    const { timeoutMs, credentials } = this.settings;
    return source.request(
      ['MIGRATE', target.host, String(target.port), '', '0', String(timeoutMs)],
      replaces ? ['REPLACE'] : [],
      migrateCredentials(credentials),
      ['KEYS', ...keys],
    );
  }

  /** @throws ClusterManagerError when a key has another value at the target and replacing was not requested */
  private async allowReplacing({ source, target }: SlotMove, keys: readonly string[]): Promise<void> {
    const { report } = this;
    report.warning('\n*** Target key exists');
    if (!this.settings.replaces) {
      report.warning('*** Checking key values on both nodes...');
      const different = await this.compareValues(source, target, keys);
      if (different.length > 0) {
        report.error(
          `*** Found ${different.length} key(s) in both source node and target node having different values.`,
        );
        report.error(`    Source node: ${source.address}\n    Target node: ${target.address}\n    Keys(s):`);
        for (const key of different) report.error(`    - ${key}`);
        report.error('Please fix the above key(s) manually and try again or relaunch the command ');
        report.error('with --cluster-replace option to force key overriding.');
        throw new AlreadyReported();
      }
    }
    report.warning('*** Replacing target keys...');
  }

  private async compareValues(
    source: MovingNode,
    target: MovingNode,
    keys: readonly string[],
  ): Promise<readonly string[]> {
    try {
      return await findDifferentValues(source, target, keys);
    } catch (error) {
      if (!(error instanceof ClusterManagerError)) throw error;
      this.report.error(error.message);
      this.report.error('*** Value check failed!');
      throw new AlreadyReported();
    }
  }

  /** A source that knows no owner of the slot refuses MIGRATE like any command. @returns whether to try again */
  private async assignIfUnserved({ slot, source, target }: SlotMove): Promise<boolean> {
    if (!this.settings.assignsUnservedSlot) return false;
    const views = await source.views();
    if (views.some((view) => SlotSet.ofRanges(rangesOf(view)).has(slot))) return false;
    this.report.warning(`*** Slot was not served, setting owner to node ${target.address}.`);
    await source.setSlot(slot, 'NODE', target);
    return true;
  }
}

export function migrateCredentials({ username, password }: Credentials): string[] {
  if (password === undefined) return [];
  return username === undefined ? ['AUTH', password] : ['AUTH2', username, password];
}
