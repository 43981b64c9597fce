/** Estimates how long the trials take, from this tool's waits and the programs' own intervals. Pure. */
import { budgetOf, totalOf } from './expected-outage.js';
import { needsFailover, timeoutMsOf, type Column, type CompareSettings, type Fault } from './settings.js';
import { FLAPS, LASTING_TIMEOUTS } from './trial/faults.js';
import { AFTER_FAILOVER_MS, AFTER_RECOVERY_MS, FAULT_TIME_RANGE_MS, WARM_UP_MS } from './trial/trial.js';
import { FULL_SPEED_MS } from './workload/peak-throughput.js';

/** Time in which six processes and the client start and end. */
const START_AND_END_MS = 5000;
/**
 * The time until a former master rejoins. Sentinels without guards wait before they turn it into a replica, and those of Redis and Valkey
 * also wait for the next INFO.
 */
const REJOIN_MS = { vedette: 12_000, stock: 20_000 };

export function expectedTrialMs(fault: Fault, column: Column, settings: CompareSettings): number {
  const timeoutMs = timeoutMsOf(settings, column.mode);
  const fullSpeedMs = column.durability === null ? 0 : FULL_SPEED_MS;
  const aroundMs = START_AND_END_MS + fullSpeedMs + WARM_UP_MS + FAULT_TIME_RANGE_MS / 2 + AFTER_RECOVERY_MS;
  if (!needsFailover(fault)) return aroundMs + (fault === 'flap' ? FLAPS : LASTING_TIMEOUTS) * timeoutMs;
  const { fromMs, toMs } = totalOf(budgetOf(column, fault, timeoutMs));
  const rejoinsLate = settings.waitsForRejoin && column.mode === 'sentinel' && column.variant === undefined;
  return (
    aroundMs + (fromMs + toMs) / 2 + AFTER_FAILOVER_MS + (rejoinsLate ? REJOIN_MS[column.engine.name] : 0)
  );
}

/** `40 s`, `4 min`, `1 h 10 min`: rounded to the precision of an estimate. */
export function formatEstimate(ms: number): string {
  const seconds = Math.ceil(ms / 10_000) * 10;
  if (seconds < 60) return `${seconds} s`;
  const minutes = Math.round(seconds / 60);
  if (minutes < 60) return `${minutes} min`;
  return minutes % 60 === 0 ? `${minutes / 60} h` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}
