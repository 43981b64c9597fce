/**
 * Moves slots until each shard has its share. Each round reads the current masters and their slots, and keeps no state for the next round.
 * Slots migrate atomically, so a failover or an interruption leaves each slot with one owner.
 */
import { delay } from '../../../base/platform/delay.js';
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';
import { ServeError } from '../../../member/model/errors.js';
import { counted, formatBytes } from '../../../base/text/format.js';
import { SlotSet } from '../../../cluster/view/slots.js';
import {
  isRunning,
  lacksMemory,
  type SlotExportEntry,
} from '../../vedette-cli/cluster/slot-migrations-reply.js';
import { RetryableError, retry, type RetryContext } from './retry.js';
import type { ShardGoal, ShardMasters, ShardState } from './shard-masters.js';
import {
  nextBatches,
  planMoves,
  shortagesAfter,
  slotCountOf,
  type Move,
  type Shortage,
} from './slot-plan.js';

const POLL_MS = 50;
const GRANT_WAIT_MS = 2000;
/** A server that is deleting the keys of an earlier move uses visibly less memory after this time. */
const DELETION_CHECK_MS = 500;
const MEMORY_ADVICE = 'Raise maxmemory or delete data, and run the command again.';

export interface ReconcilerContext extends RetryContext {
  readonly masters: ShardMasters;
  /** Completes the key-by-key moves that another tool has left open. */
  closeOpenSlots(shard: ShardGoal): Promise<void>;
}

export class SlotReconciler {
  private movedSlots = 0;

  constructor(
    private readonly context: ReconcilerContext,
    /** @throws RetryableError while a shard has no master */
    private readonly readGoals: () => Promise<readonly ShardGoal[]>,
  ) {}

  /**
   * Reads the shards once no slot is in transit, because a migration from an interrupted run may still be running.
   * @throws RetryableError, ServeError
   */
  async read(): Promise<ShardState[]> {
    const goals = await this.readGoals();
    await settleAll(goals.map((goal) => this.finishedExports(goal)));
    return this.context.masters.read(goals);
  }

  /** Reads the shards, and checks with `shortagesIn` that their data fit. @throws RetryableError; ServeError with the figures */
  async readFitting(shortagesIn: (shards: readonly ShardState[]) => Shortage[]): Promise<ShardState[]> {
    for (let formerBytes = Infinity; ; await delay(this.context.platform.timers, DELETION_CHECK_MS)) {
      const shards = await this.read();
      const shortages = shortagesIn(shards);
      if (shortages.length === 0) return shards;
      const missingBytes = shortages.reduce((sum, each) => sum + each.neededBytes - each.limitBytes, 0);
      if (missingBytes >= formerBytes) throw memoryError(shortages.map(describeShortage));
      formerBytes = missingBytes;
    }
  }

  /** Resolves to whether any slot had to move. @throws ServeError */
  async run(): Promise<boolean> {
    const { context } = this;
    let [totalSlots, printedSlots] = [0, 0];
    const onPlan = (remainingSlots: number): void => {
      totalSlots = Math.max(totalSlots, remainingSlots);
      const doneSlots = totalSlots - remainingSlots;
      if (doneSlots === printedSlots) return;
      printedSlots = doneSlots;
      context.print(
        `Moved ${doneSlots} of ${counted(totalSlots, 'slot')} (${Math.floor((100 * doneSlots) / totalSlots)}%).`,
      );
    };
    while (await retry(context, () => this.round(onPlan))) {
      // One plan moves no slot twice.
      if (this.movedSlots > SLOT_COUNT)
        throw new ServeError('REFUSED', 'stopped, because another command is moving the slots back');
    }
    return totalSlots > 0;
  }

  /** Resolves to whether slots had to move. */
  private async round(onPlan: (remainingSlots: number) => void): Promise<boolean> {
    // Clients keep writing, so each round checks the memory again.
    const shards = await this.readFitting((all) => shortagesAfter(all, nextBatches(planMoves(all))));
    const open = shards.find(({ hasOpenSlots }) => hasOpenSlots);
    if (open !== undefined) {
      await this.context.closeOpenSlots(open);
      throw new RetryableError(`${open.name} had slots that an earlier move left open`);
    }
    const moves = planMoves(shards);
    onPlan(slotCountOf(moves));
    await settleAll(nextBatches(moves).map((batch) => this.moveWithFunctions(batch)));
    return moves.length > 0;
  }

  /** Functions do not move with slots, and proxies load them only into shards that have slots. */
  private async moveWithFunctions(batch: Move<ShardState>): Promise<void> {
    const { masters } = this.context;
    if (batch.target.slotBytes.size > 0) return this.move(batch);
    const dump = async (): Promise<string> => String(await masters.call(batch.source, ['FUNCTION', 'DUMP']));
    const before = await dump();
    await masters.call(batch.target, ['FUNCTION', 'RESTORE', before, 'REPLACE']);
    await this.move(batch);
    const after = await dump();
    if (after !== before) await masters.call(batch.target, ['FUNCTION', 'RESTORE', after, 'FLUSH']);
  }

  private async move({ source, target, slots }: Move<ShardState>): Promise<void> {
    const bounds = SlotSet.of(slots)
      .ranges()
      .flatMap(({ first, last }) => [String(first), String(last)]);
    await this.context.masters.call(source, [
      'CLUSTER',
      'MIGRATESLOTS',
      'SLOTSRANGE',
      ...bounds,
      'NODE',
      target.masterId,
    ]);
    const latest = (await this.finishedExports(source)).at(0);
    const subject = `a move from ${source.name} to ${target.name}`;
    if (latest === undefined) throw new RetryableError(`a restart has interrupted ${subject}`);
    if (lacksMemory(latest)) throw memoryError([`${subject} was undone, because ${latest.message}`]);
    if (latest.state === 'cancelled') throw new ServeError('REFUSED', `${subject} was ${latest.message}`);
    if (latest.state !== 'success') throw new RetryableError(`${subject} has failed: ${latest.message}`);
    this.movedSlots += slots.length;
  }

  /** Waits for the shard's outgoing migrations. The server itself aborts one that makes no progress. */
  private async finishedExports(shard: ShardGoal): Promise<SlotExportEntry[]> {
    const { masters, platform } = this.context;
    for (let grantedPolls = 0; ; await delay(platform.timers, POLL_MS)) {
      const entries = await masters.exportsOf(shard);
      if (!entries.some(isRunning)) return entries;
      // Only this state can last indefinitely: the source waits for a target shard that is down.
      if (
        entries.some(({ state }) => state === 'failover-granted') &&
        ++grantedPolls * POLL_MS > GRANT_WAIT_MS
      )
        throw new RetryableError(`${shard.name} does not know the outcome of its last move`);
    }
  }
}

/** Waits for all steps, so that none overlaps the next attempt. A non-retryable error takes precedence. */
async function settleAll(steps: readonly Promise<unknown>[]): Promise<void> {
  for (const outcome of await Promise.allSettled(steps))
    if (outcome.status === 'rejected' && !(outcome.reason instanceof RetryableError)) throw outcome.reason;
  await Promise.all(steps);
}

function describeShortage({ name, neededBytes, limitBytes, machine }: Shortage): string {
  const [needed, limit, missing] = [neededBytes, limitBytes, neededBytes - limitBytes].map(formatBytes);
  return `${name} would need about ${needed}, which is ${missing} above its limit of ${limit}${machine === undefined ? '' : ` on ${machine}`}`;
}

export function memoryError(details: readonly string[]): ServeError {
  const lines = details.map((detail) => `  ${detail}\n`).join('');
  return new ServeError(
    'REFUSED',
    `stopped, because the data would not fit in memory:\n${lines}${MEMORY_ADVICE}`,
  );
}
