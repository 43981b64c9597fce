/**
 * Moves slots with their keys between nodes that continue to serve clients.
 *
 * The steps for each slot are IMPORTING at the target, MIGRATING at the source, the keys, and the new owner. The
 * target learns the new owner first: if it fails before that, the slot still has its old owner. The source and the
 * other masters follow. A slot changes its owner only when the source has no keys of it.
 *
 * Several slots of one source move at the same time. While some are opened or assigned, which may wait for the nodes'
 * disks, the source sends the keys of others. Different sources work in parallel. After a failure no further slot is
 * started. Open slots are left to `fix`, because closing them here could lose keys that clients have written at the
 * target.
 */
import type { Clock } from '../../../base/platform/platform.js';
import { ClusterManagerError, NodeReplyError } from './errors.js';
import {
  KeyTransfer,
  keysToMove,
  type MovingNode,
  type SlotMove,
  type TransferSettings,
} from './key-transfer.js';
import type { MoveProgress } from './move-progress.js';
import type { Report } from './report.js';

/** A source that has given away its last slot may already be a replica of the target. */
const NOT_A_MASTER_ERROR = 'ERR Please use SETSLOT only with masters.';

/**
 * Concurrent MIGRATEs of one source: one sends while another is stored at the target. More would only delay clients
 * that write to the moving keys.
 */
const MAX_CONCURRENT_MIGRATES = 3;
/**
 * The number of slots in progress for a source that serves clients during a MIGRATE. Assigning an owner waits for the
 * disk, and many slots can share that wait.
 */
const MAX_CONCURRENT_SLOTS = 16;

export class MoveFailed extends ClusterManagerError {
  override readonly name = 'MoveFailed';

  constructor(
    reason: ClusterManagerError,
    /** The slots in state migrating or importing, in ascending order. */
    readonly openSlots: readonly number[],
  ) {
    super(reason.message, reason.stream);
  }
}

export class SlotMover {
  private readonly transfer: KeyTransfer;
  private readonly openSlots = new Set<number>();
  private hasFailed = false;

  /** @param masters all nodes that must know the new owners */
  constructor(
    private readonly masters: readonly MovingNode[],
    settings: TransferSettings,
    report: Report,
    clock: Clock,
  ) {
    this.transfer = new KeyTransfer(settings, report, clock);
  }

  /** Moves slots and updates the nodes' `slots`. @throws MoveFailed at the first slot that cannot be moved */
  async move(moves: readonly SlotMove[], progress: MoveProgress): Promise<void> {
    const bySource = Map.groupBy(moves, (move) => move.source);
    const workers = await Promise.all(
      [...bySource].map(async ([source, same]) => {
        const queue = same.values();
        const pool = new ConnectionPool(await source.migrateConnections(MAX_CONCURRENT_MIGRATES));
        const count = source.servesDuringMigrate ? MAX_CONCURRENT_SLOTS : MAX_CONCURRENT_MIGRATES;
        return Array.from({ length: count }, () => ({ queue, pool }));
      }),
    );
    const outcomes = await Promise.allSettled(
      workers.flat().map(({ queue, pool }) => this.moveQueued(queue, pool, progress)),
    );
    progress.end();
    const failure = outcomes.find((outcome) => outcome.status === 'rejected');
    if (failure === undefined) return;
    const { reason } = failure as { reason: unknown };
    if (!(reason instanceof ClusterManagerError)) throw reason;
    throw new MoveFailed(
      reason,
      [...this.openSlots].sort((a, b) => a - b),
    );
  }

  /** Moves only the keys. The owner of the slot must already be correct at both nodes, or not matter. */
  async moveKeys(move: SlotMove, progress: MoveProgress): Promise<void> {
    progress.started(move);
    try {
      await this.transfer.moveAll(move, await keysToMove(move), (count) => progress.keysMoved(move, count));
      progress.finished(move);
    } finally {
      progress.end();
    }
  }

  /** Moves the slots of one source in turn, until none is left or a move has failed. */
  private async moveQueued(
    queue: Iterator<SlotMove>,
    pool: ConnectionPool,
    progress: MoveProgress,
  ): Promise<void> {
    try {
      for (let next = queue.next(); next.done !== true && !this.hasFailed; next = queue.next()) {
        const move = next.value;
        const keys = await this.open(move);
        progress.started(move);
        if (keys.length > 0) {
          await pool.use((connection) =>
            this.transfer.moveAll({ ...move, source: connection }, keys, (count) =>
              progress.keysMoved(move, count),
            ),
          );
        }
        await this.assign(move);
        progress.finished(move);
      }
    } catch (error) {
      this.hasFailed = true;
      throw error;
    }
  }

  /** @returns the first keys to move */
  private async open(move: SlotMove): Promise<string[]> {
    const { slot, source, target } = move;
    this.openSlots.add(slot);
    await target.setSlot(slot, 'IMPORTING', source);
    const [, keys] = await Promise.all([source.setSlot(slot, 'MIGRATING', target), keysToMove(move)]);
    return keys;
  }

  private async assign(move: SlotMove): Promise<void> {
    const { slot, source, target } = move;
    await target.setSlot(slot, 'NODE', target);
    await assignAt(source, move);
    this.openSlots.delete(slot);
    source.slots.delete(slot);
    target.slots.add(slot);
    const others = this.masters.filter(({ id }) => id !== source.id && id !== target.id);
    await Promise.all(others.map((node) => assignAt(node, move)));
  }
}

class ConnectionPool {
  private readonly free: MovingNode[];
  private readonly waiting: ((connection: MovingNode) => void)[] = [];

  constructor(connections: readonly MovingNode[]) {
    this.free = [...connections];
  }

  async use(work: (connection: MovingNode) => Promise<void>): Promise<void> {
    const connection =
      this.free.pop() ?? (await new Promise<MovingNode>((resolve) => this.waiting.push(resolve)));
    try {
      await work(connection);
    } finally {
      const next = this.waiting.shift();
      if (next === undefined) this.free.push(connection);
      else next(connection);
    }
  }
}

async function assignAt(node: MovingNode, { slot, target }: SlotMove): Promise<void> {
  try {
    await node.setSlot(slot, 'NODE', target);
  } catch (error) {
    if (!(error instanceof NodeReplyError) || !error.reply.startsWith(NOT_A_MASTER_ERROR)) throw error;
  }
}
