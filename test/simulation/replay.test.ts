/** A run depends only on its plan: the same plan gives the same events, with logs or without. */
import { describe, expect, it, vi } from 'vitest';
import { drawPlan } from '../simulator/plan/draw-plan.js';
import { RUN_KINDS, type Plan } from '../simulator/plan/plan.js';
import { run } from '../simulator/run/run.js';

// A run takes a second or two of CPU time. The long limit only protects against a busy machine.
vi.setConfig({ testTimeout: 600_000 });

/** A short run, because the test repeats it. */
function shortPlan(kind: Plan['kind'], seed: string): Plan {
  return { ...drawPlan(kind, seed), chaosMs: 4000 };
}

describe.each(RUN_KINDS)('a %s run', (kind) => {
  it('repeats the same events, with logs or without', async () => {
    const plan = shortPlan(kind, 'replay');
    const first = await run(plan);
    const lines: string[] = [];
    const second = await run(plan, {
      logLevel: 'debug',
      onLogLine: (_atMs, _member, line) => lines.push(line),
    });
    expect(second.traceHash).toBe(first.traceHash);
    expect(second.eventCount).toBe(first.eventCount);
    expect(second.timeline).toEqual(first.timeline);
    expect(lines.length).toBeGreaterThan(0);
  });

  it('has another plan with another seed', () => {
    expect(drawPlan(kind, 'replay')).toEqual(drawPlan(kind, 'replay'));
    expect(drawPlan(kind, 'another')).not.toEqual(drawPlan(kind, 'replay'));
  });
});
