/** A plain group whose last masters have lost their disks. */
import { expect, test } from 'vitest';
import { outcomeReport } from '../simulator/report/outcome-report.js';
import { run } from '../simulator/run/run.js';
import { at, sentinelScenario } from '../simulator/scenarios/scenarios.js';

test('the sentinels go on with an older copy, without an operator', { timeout: 120_000 }, async () => {
  const faults = [
    at(500, 8000, { kind: 'shutdown', target: 'server-1', how: 'SHUTDOWN FAILOVER' }),
    at(2500, 9000, { kind: 'partition', left: ['server-2'], right: null }),
    at(5000, 40, { kind: 'replacement', target: 'server-3' }),
    at(9000, 40, { kind: 'replacement', target: 'server-2' }),
  ];
  const outcome = await run(sentinelScenario('a', faults, { persistence: 'rdb', downAfterMs: 300 }));
  const report = outcomeReport(outcome);
  expect(outcome.violations, report).toEqual([]);
  expect(report.split('all faults have ended')[1]).toContain('announces the master 10.0.0.2:6379');
  expect(report).not.toContain('operator');
});
