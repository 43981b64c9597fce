/** The reply to SENTINEL HISTORY and CLUSTER HISTORY: one map for each step. */
import type { FailoverHistory } from '../../failover/failover-history.js';
import type { ReplySink } from '../../base/resp/reply-sink.js';

export function writeHistory(reply: ReplySink, { steps }: FailoverHistory): void {
  reply.arrayHeader(steps.length);
  for (const { timeMs, silentMs, ...texts } of steps) {
    const fields = Object.entries({ time: String(timeMs), ...texts });
    if (silentMs !== undefined) fields.push(['silent-ms', String(silentMs)]);
    reply.mapHeader(fields.length);
    for (const word of fields.flat()) reply.bulk(word);
  }
}
