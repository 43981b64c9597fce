/** The report of one run as text: plan, faults, timeline and violations. */
import { describeFault } from '../faults/fault.js';
import { hasCarelessOperator, isSharded, type AnyPlan } from '../plan/plan.js';
import type { RunOutcome } from '../run/run.js';
import { timelineLine } from './timeline.js';

export function outcomeReport({
  plan,
  violations,
  traceHash,
  eventCount,
  virtualMs,
  timeline,
}: RunOutcome): string {
  const lines = [
    `${kindOf(plan)} seed ${plan.seed}: ${violations.length === 0 ? 'no violation' : `violations: ${violations.length}`}`,
    describePlan(plan),
    'Faults:',
    ...plan.faults.map(
      (fault) => `  ${(fault.atMs / 1000).toFixed(3).padStart(9)} s  ${describeFault(fault)}`,
    ),
    ...(plan.trials ?? []).map((trial) => `  as a trial   ${describeFault(trial)}`),
    'Timeline:',
    ...timeline.map((entry) => `  ${timelineLine(entry)}`),
    ...violations.map(({ atMs, rule, text }) => `BROKEN at ${(atMs / 1000).toFixed(3)} s: ${rule}: ${text}`),
    `Trace ${traceHash}: ${eventCount} events in ${(virtualMs / 1000).toFixed(1)} virtual seconds`,
  ];
  return `${lines.join('\n')}\n`;
}

function kindOf(plan: AnyPlan): string {
  if (hasCarelessOperator(plan)) return 'operator';
  return isSharded(plan) ? 'shards' : plan.kind;
}

function describePlan(plan: AnyPlan): string {
  const { topology, workload, latency, syncLatency, keySaveDelayMicroseconds, splitsChunks, chaosMs } = plan;
  return [
    JSON.stringify({ ...topology, ...plan.durability, unguarded: plan.unguarded }),
    JSON.stringify(workload),
    `knobs ${JSON.stringify(plan.knobs ?? {})}`,
    `latency ${JSON.stringify(latency)}, fsync ${JSON.stringify(syncLatency)}, ${keySaveDelayMicroseconds} us a key saved, chunks ${splitsChunks ? 'split' : 'whole'}, ${chaosMs} ms`,
  ].join('\n');
}
