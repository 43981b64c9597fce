import { expect, test } from 'vitest';
import type { Column } from '../../../../../../src/apps/vedette/compare/settings.js';
import { whyUnproven } from '../../../../../../src/apps/vedette/compare/verdict/fault-proof.js';
import { analyze } from '../../../../../../src/apps/vedette/compare/verdict/trial-analysis.js';
import { FAULT_MS, observationOf } from '../../../../../support/comparison.js';

interface Restart {
  readonly tookMs: number;
  readonly promotedAfterMs?: number | null;
  readonly hasGuards?: boolean;
  readonly lostWrites?: number[];
  readonly name?: 'vedette' | 'stock';
  readonly variant?: Column['variant'];
}

test.each<[string, Restart, boolean]>([
  ['without a failover', { tookMs: 900, promotedAfterMs: null }, true],
  ['that empties the replicas before a failover', { tookMs: 900, lostWrites: [0] }, true],
  ['that the servers take for a kill', { tookMs: 900 }, false],
  ["that Redis's sentinels take for a kill", { tookMs: 10, name: 'stock', hasGuards: true }, false],
  ['in time, after which the guards replace the master', { tookMs: 300, hasGuards: true }, true],
  ['after the timeout, with guards', { tookMs: 1400, hasGuards: true }, false],
  ['that down-when-refused does not wait for', { tookMs: 300, promotedAfterMs: 50 }, true],
  ['under vedette serve', { tookMs: 1400, variant: 'served' }, true],
])('whether a restart %s counts', (_title, given, counts) => {
  const {
    tookMs,
    promotedAfterMs = 1080,
    hasGuards = false,
    lostWrites = [],
    name = 'vedette',
    variant,
  } = given;
  const seen = observationOf('sentinel', {
    fault: 'restart',
    restart: { tookMs, timeoutMs: 1000, hasGuards },
    restoredMs: FAULT_MS + tookMs,
    failoverMs: promotedAfterMs && FAULT_MS + promotedAfterMs,
    lostWrites,
  });
  const reason = whyUnproven({ engine: { name, engine: name }, variant }, seen, analyze(seen));
  expect(reason).toEqual(counts ? null : expect.stringContaining('as after a kill'));
});
