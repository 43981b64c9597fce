/**
 * Runs a command that covers all keys, such as KEYS or FLUSHALL, so that no key escapes it by migrating. Masters that are importing keys
 * one by one run it last. A round is valid only if the masters report the same slots before and after it (map/holdings.ts); otherwise it is
 * repeated until `--max-wait`.
 */
import { pushAll } from '../../../base/platform/arrays.js';
import { Kind } from '../../commands/kinds.js';
import { isErrorReply } from '../../framing/reply-scanner.js';
import { noMaster } from '../../own-replies.js';
import { gapIn, unsettledShards, type Holdings } from '../map/holdings.js';
import type { Shard } from '../map/shard.js';
import { LONGEST_DELAY_MS } from '../order/dispatcher.js';
import type { Answer, Job } from './job.js';
import { partlyExecuted } from './replies.js';

export class AllKeys {
  private readonly receivers = new Set<Shard>();
  private readonly startMs: number;
  /** The responses of the last round of a read, or of all rounds of a write. */
  private answers: Answer[] = [];

  /** @param onResponses receives the responses in the order of their requests; a shard can have several */
  constructor(
    private readonly job: Job,
    private readonly onAnswers: (answers: readonly Answer[]) => void,
  ) {
    this.startMs = this.nowMs;
  }

  start(): void {
    this.job.withShard(() => this.withHoldings((holdings) => this.round(holdings, [...holdings.keys()])));
  }

  private get nowMs(): number {
    return this.job.routing.context.platform.clock.monotonicMs();
  }

  private get isRead(): boolean {
    return this.job.kind === Kind.Read;
  }

  private round(before: Holdings, shards: readonly Shard[]): void {
    const { receivers } = this;
    for (const [shard, { importing }] of before) if (importing.size > 0) receivers.add(shard);
    if (this.isRead) this.answers = [];
    // A shard that both imports and migrates keys is in both groups.
    const givers = shards.filter((shard) => !receivers.has(shard) || before.get(shard)?.migrating.size !== 0);
    const late = [...before.keys()].filter((shard) => receivers.has(shard));
    const check = (after: Holdings): void => {
      const unsettled = unsettledShards(before, after, receivers);
      if (unsettled.length === 0) return this.onAnswers(this.answers);
      if (this.endsByTime('Slots were moving all the time.')) return;
      // A write is repeated only on the shards that need it, because it also hits the keys created meanwhile.
      this.round(
        after,
        [...after.keys()].filter((shard) => this.isRead || unsettled.includes(shard)),
      );
    };
    this.ask(givers, () => this.ask(late, () => this.withHoldings(check)));
  }

  private ask(shards: readonly Shard[], then: () => void): void {
    const { job, receivers } = this;
    const { args, kind } = job;
    job.ask(
      shards.map((to) => ({ to, args, kind, isMovable: to.slotCount === 0 && !receivers.has(to) })),
      (answers) => {
        pushAll(this.answers, answers);
        if (answers.some(({ reply }) => isErrorReply(reply))) this.onAnswers(this.answers);
        else then();
      },
    );
  }

  private withHoldings(then: (holdings: Holdings) => void): void {
    const { job } = this;
    const { map, context } = job.routing;
    const retry = (reason: string): void => {
      if (this.endsByTime(reason)) return;
      context.platform.timers.after(
        LONGEST_DELAY_MS,
        job.later(() => this.withHoldings(then)),
      );
    };
    const isReachable = ({ answers, isNew }: Shard): boolean => answers || isNew;
    const failed = map.masters.find((shard) => shard.slotCount > 0 && !isReachable(shard));
    if (failed !== undefined) return retry(failed.problem);
    map.refresh(map.masters.filter(isReachable), (holdings) =>
      job.later(() => {
        const gap = gapIn(holdings, map.masters);
        if (gap === null) then(holdings);
        else retry(gap);
      })(),
    );
  }

  /** Returns true if the job has waited too long, and has been failed with an error. */
  private endsByTime(reason: string): boolean {
    const { job } = this;
    const { settings, counters } = job.routing.context;
    if (this.nowMs - this.startMs < settings.maxWaitMs) return false;
    counters.expiredCommands++;
    job.end(
      this.isRead || this.answers.length === 0
        ? noMaster(`within ${settings.maxWaitMs} ms`, reason)
        : partlyExecuted([['the check that no keys have moved', reason]]),
    );
    return true;
  }
}
