/** The reply to SENTINEL HISTORY and CLUSTER HISTORY: one map for each step. */
import type { FailoverHistory } from '../../failover/failover-history.js';
import { writeMap, type ReplySink } from '../../base/resp/reply-sink.js';

export function writeHistory(reply: ReplySink, { steps }: FailoverHistory): void {
  reply.arrayHeader(steps.length);
  for (const { timeMs, silentMs, ...texts } of steps)
    writeMap(reply, { time: String(timeMs), ...texts, 'silent-ms': silentMs?.toString() });
}
