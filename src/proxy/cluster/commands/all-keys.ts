/**
 * Runs a command that covers all keys, such as KEYS or FLUSHALL, so that no key escapes it by migrating. Masters that are importing keys
 * one by one run it last. A round is valid only if the masters report the same slots before and after it (map/slot-reports.ts); otherwise it is
 * repeated until `--max-wait`.
 */
import { pushAll } from '../../../base/platform/arrays.js';
import { Kind } from '../../commands/kinds.js';
import { isErrorReply } from '../../framing/reply-scanner.js';
import { noMaster } from '../../proxy-replies.js';
import { coverageError, unsettledShards, type SlotReports } from '../map/slot-reports.js';
import type { Shard } from '../map/shard.js';
import { MAX_DELAY_MS } from '../order/dispatcher.js';
import type { ShardResponse, MultiStepCommand } from './multi-step-command.js';
import { partlyExecuted } from './replies.js';

export class AllKeysCommand {
  private readonly targets = new Set<Shard>();
  private readonly startMs: number;
  /** The responses of the last round of a read, or of all rounds of a write. */
  private responses: ShardResponse[] = [];

  /** @param onResponses receives the responses in the order of their requests; a shard can have several */
  constructor(
    private readonly job: MultiStepCommand,
    private readonly onResponses: (responses: readonly ShardResponse[]) => void,
  ) {
    this.startMs = this.nowMs;
  }

  start(): void {
    this.job.withShard(() => this.withSlotReports((reports) => this.round(reports, [...reports.keys()])));
  }

  private get nowMs(): number {
    return this.job.routing.context.platform.clock.monotonicMs();
  }

  private get isRead(): boolean {
    return this.job.kind === Kind.Read;
  }

  private round(before: SlotReports, shards: readonly Shard[]): void {
    const { targets } = this;
    for (const [shard, { importing }] of before) if (importing.size > 0) targets.add(shard);
    if (this.isRead) this.responses = [];
    // A shard that both imports and migrates keys is in both groups.
    const sources = shards.filter((shard) => !targets.has(shard) || before.get(shard)?.migrating.size !== 0);
    const late = [...before.keys()].filter((shard) => targets.has(shard));
    const check = (after: SlotReports): void => {
      const unsettled = unsettledShards(before, after, targets);
      if (unsettled.length === 0) return this.onResponses(this.responses);
      if (this.failIfTimedOut('Slots were moving all the time.')) return;
      // A write is repeated only on the shards that need it, because it also hits the keys created meanwhile.
      this.round(
        after,
        [...after.keys()].filter((shard) => this.isRead || unsettled.includes(shard)),
      );
    };
    this.request(sources, () => this.request(late, () => this.withSlotReports(check)));
  }

  private request(shards: readonly Shard[], then: () => void): void {
    const { job, targets } = this;
    const { args, kind } = job;
    job.request(
      shards.map((to) => ({ to, args, kind, isMovable: to.slotCount === 0 && !targets.has(to) })),
      (responses) => {
        pushAll(this.responses, responses);
        if (responses.some(({ reply }) => isErrorReply(reply))) this.onResponses(this.responses);
        else then();
      },
    );
  }

  private withSlotReports(then: (reports: SlotReports) => void): void {
    const { job } = this;
    const { map, context } = job.routing;
    const retry = (reason: string): void => {
      if (this.failIfTimedOut(reason)) return;
      context.platform.timers.after(
        MAX_DELAY_MS,
        job.later(() => this.withSlotReports(then)),
      );
    };
    const isReachable = ({ isResponsive, isNew }: Shard): boolean => isResponsive || isNew;
    const failed = map.masters.find((shard) => shard.slotCount > 0 && !isReachable(shard));
    if (failed !== undefined) return retry(failed.problem);
    map.refresh(map.masters.filter(isReachable), (reports) =>
      job.later(() => {
        const gap = coverageError(reports, map.masters);
        if (gap === null) then(reports);
        else retry(gap);
      })(),
    );
  }

  /** Returns true if the job has waited too long, and has been failed with an error. */
  private failIfTimedOut(reason: string): boolean {
    const { job } = this;
    const { settings, counters } = job.routing.context;
    if (this.nowMs - this.startMs < settings.maxWaitMs) return false;
    counters.expiredCommands++;
    job.end(
      this.isRead || this.responses.length === 0
        ? noMaster(`within ${settings.maxWaitMs} ms`, reason)
        : partlyExecuted([['the check that no keys have moved', reason]]),
    );
    return true;
  }
}
