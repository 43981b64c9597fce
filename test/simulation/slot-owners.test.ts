/** What the rule `slot-owners` allows while a slot moves. */
import { expect, it, vi } from 'vitest';
import { outcomeReport } from '../simulator/report/outcome-report.js';
import { run } from '../simulator/run/run.js';
import { ALL_STEPS } from '../simulator/run/slot-move.js';
import { at, clusterScenario } from '../simulator/scenarios/scenarios.js';

// The run takes a second or two of CPU time. The long limit only protects against a busy machine.
vi.setConfig({ testTimeout: 600_000 });

it('the two ends of a slot move may take the same epoch without a vote', async () => {
  // m1 ends an import. Before m2 hears of it, m2 ends the import of a slot of m1.
  const others = ['m1', 'r1-1', 'm3', 'r3-1'];
  const faults = [
    at(1000, 3000, { kind: 'slow-link', left: ['m2', 'r2-1'], right: others, minMs: 1000, maxMs: 1000 }),
    at(1500, 0, { kind: 'slot-move', slot: 16000, target: 'm1', steps: ALL_STEPS }),
    at(1700, 0, { kind: 'slot-move', slot: 1, target: 'm2', steps: ALL_STEPS }),
  ];
  const firstEpochs = new Map<string, string>();
  const outcome = await run(clusterScenario('same-epoch', faults, { nodeTimeoutMs: 5000 }), {
    logLevel: 'notice',
    onLogLine: (_atMs, member, line) => {
      const epoch = /New configEpoch set to (\d+)/.exec(line)?.[1];
      if (epoch !== undefined && !firstEpochs.has(member)) firstEpochs.set(member, epoch);
    },
  });
  expect(outcome.violations, outcomeReport(outcome)).toEqual([]);
  expect(outcome.coverage.get('slot moves made')).toBe(2);
  expect(firstEpochs.get('m1')).toBeDefined();
  expect(firstEpochs.get('m2')).toBe(firstEpochs.get('m1'));
});
