import { describe, expect, test } from 'vitest';
import { analyze, unavailableMs } from '../../../../../../src/apps/vedette/compare/verdict/trial-analysis.js';
import type { Operation } from '../../../../../../src/apps/vedette/compare/trial/operations.js';
import type { PhaseMark } from '../../../../../../src/apps/vedette/compare/results.js';
import {
  FAULT_MS,
  NEW,
  observationOf,
  OLD,
  programOf,
  writesAround,
} from '../../../../../support/comparison.js';

const TIMES = { faultMs: FAULT_MS, repairMs: FAULT_MS + 2000 };

function phase(phases: readonly PhaseMark[], name: string): string[] {
  return phases.filter((mark) => mark.phase === name).map(({ observer, atMs }) => `${observer} ${atMs}`);
}

describe('the time without writes', () => {
  test('is the longest one between two acknowledged writes', () => {
    // The last write before the fault is acknowledged at 991, the first one after it at 2101.
    expect(unavailableMs(writesAround(2100), TIMES)).toBe(1110);
  });

  test('ignores gaps that end before the fault', () => {
    const operations = writesAround(FAULT_MS).filter(({ dueMs }) => dueMs < 200 || dueMs >= 800);
    expect(unavailableMs(operations, TIMES)).toBe(10);
  });

  test('is null when writes did not become possible again', () => {
    expect(unavailableMs(writesAround(Infinity), TIMES)).toBeNull();
    expect(unavailableMs([], TIMES)).toBeNull();
  });

  test('includes writes that fail at the end of the trial', () => {
    const relapsed = writesAround(2100).filter(({ dueMs }) => dueMs < 3200 || dueMs === 3990);
    const last = relapsed.pop()!;
    relapsed.push({ ...last, outcome: { kind: 'failed', error: 'TIMEOUT' } });
    expect(unavailableMs(relapsed, { ...TIMES, faultMs: 3100 })).toBe(3990 - 3191);
  });

  test('of a program does not end with a reply that was under way at the fault', () => {
    const operations = writesAround(FAULT_MS + 10).filter(({ dueMs }) => dueMs < FAULT_MS);
    operations.push({ ...operations.at(-1)!, endMs: FAULT_MS + 1 });
    expect(analyze(observationOf('sentinel', { operations, program: programOf() })).windowMs).toBeNull();
  });

  test('of a program includes the time in which it hangs until its end', () => {
    const seen = observationOf('sentinel', { program: programOf(), endMs: 9991 });
    expect(analyze(seen).windowMs).toBe(6000);
  });

  test('covers only the measured clients and keys', () => {
    const cutOff = (operation: Operation): Operation =>
      operation.client === 1
        ? { ...operation, outcome: { kind: 'acknowledged', server: OLD, isStale: false } }
        : operation;
    const operations = writesAround(2100).map(cutOff);
    const all = analyze(observationOf('sentinel', { operations }));
    const majority = analyze(observationOf('sentinel', { operations, measuredClients: new Set([0]) }));
    expect(all.windowMs).toBe(20);
    expect(majority.windowMs).toBe(1120);
    // From the promotion, 1080 ms after the fault, to the end of the trial.
    expect(majority.writes.onOldMaster).toBe(96);
    const sharded = writesAround(2100).map((write) => ({ ...write, shard: Number(write.number >= 250) }));
    const halves = analyze(observationOf('cluster', { operations: sharded }));
    expect(halves.otherKeysWindowMs).toBe(10);
    expect(analyze(observationOf('cluster')).otherKeysWindowMs).toBeNull();
  });
});

describe('the phases', () => {
  test('of Sentinel come from the events that each sentinel publishes about the master', () => {
    const { phases, promotions, attempts } = analyze(observationOf('sentinel'));
    expect(phase(phases, 'suspected')).toEqual(['sentinel-1 1010', 'sentinel-2 1020']);
    expect(phase(phases, 'confirmed')).toEqual(['sentinel-2 1030']);
    expect(phase(phases, 'elected')).toEqual(['sentinel-2 1050']);
    expect(phase(phases, 'announced')).toEqual(['sentinel-2 1081', 'sentinel-1 1090']);
    expect({ promotions, attempts }).toEqual({ promotions: 1, attempts: 1 });
  });

  test('of a cluster come from the events that its nodes report about the faulted node', () => {
    const { phases, promotions } = analyze(observationOf('cluster'));
    expect(phase(phases, 'suspected')).toEqual(['node-2 1010', 'node-3 1015']);
    expect(phase(phases, 'scheduled')).toEqual(['node-4 1021']);
    expect(phase(phases, 'election')).toEqual(['node-4 1721']);
    expect(promotions).toBe(1);
  });

  test('end with those that clients notice', () => {
    const { phases } = analyze(observationOf('sentinel'));
    expect(phase(phases, 'first-write')).toEqual(['clients 1101']);
    expect(phase(phases, 'clients-moved')).toEqual(['clients 1111']);
    expect(phase(phases, 'rejoined')).toEqual(['all 2500']);
  });

  test('include only the phases that were reached', () => {
    const { phases } = analyze(
      observationOf('sentinel', { operations: writesAround(Infinity), events: [], rejoinedMs: null }),
    );
    expect(phases).toEqual([]);
  });
});

describe('the figures', () => {
  test('cover operations, errors, lost writes and stale reads', () => {
    const stale: Operation = {
      kind: 'read',
      number: 3,
      shard: 0,
      client: 0,
      dueMs: 3000,
      endMs: 3001,
      outcome: { kind: 'acknowledged', server: NEW, isStale: true },
    };
    const seen = observationOf('sentinel', {
      operations: [...writesAround(2100), stale],
      lostWrites: [97, 98],
    });
    const { writes, reads, errors } = analyze(seen);
    expect(writes).toEqual({ acknowledged: 290, failed: 110, lost: 2, twice: 0, onOldMaster: 0 });
    expect(reads).toEqual({ answered: 1, failed: 0, stale: 1 });
    expect(errors).toEqual({ CLOSED: 110 });
  });

  test('of the keys affected count the writes of all shards that failed or waited during the pause', () => {
    const operations = writesAround(2100).map((write, index, all) =>
      index % 4 === 0 ? write : { ...write, shard: 1, outcome: all[0].outcome },
    );
    const shares = [observationOf('cluster'), observationOf('cluster', { operations })].map(
      (seen) => analyze(seen).keysAffected,
    );
    expect(shares).toEqual([1, 0.25]);
  });

  test('of latencies begin at the scheduled time of an operation', () => {
    const operations = writesAround(FAULT_MS).map((write, index) =>
      index === 0 ? { ...write, endMs: write.dueMs + 700 } : write,
    );
    const { latency } = analyze(observationOf('sentinel', { operations }));
    const at = (percentile: number) => latency.find((point) => point.percentile === percentile)!.ms;
    expect(at(50)).toBeCloseTo(1, 2);
    expect(at(100)).toBeCloseTo(700, -1);
  });

  test('without a fault cover only the operations that ended before it', () => {
    const operations = writesAround(FAULT_MS).map((write) => ({
      ...write,
      endMs: write.dueMs + (write.dueMs < FAULT_MS ? 1 : 500),
    }));
    const { beforeFault } = analyze(observationOf('sentinel', { operations, writesPerSecond: 20_000 }));
    expect([beforeFault!.writesPerSecond, beforeFault!.latency.at(-1)!.ms]).toEqual([20_000, 1]);
  });

  test('of throughput use the time of the outcome and begin before the fault', () => {
    const { throughput } = analyze(observationOf('sentinel'));
    expect(throughput.fromMs).toBe(-1000);
    expect(throughput.acknowledged.slice(0, 2)).toEqual([5, 5]);
    const down = 1000 / throughput.bucketMs + 5;
    expect([throughput.acknowledged[down], throughput.failed[down]]).toEqual([0, 5]);
  });
});
