/** Estimates how long the trials take, from this tool's waits and the programs' own intervals. Pure. */
import { budgetOf, expectsNewMaster, isEarly, totalOf } from './budget.js';
import { FLAPS, LASTING_TIMEOUTS } from './faults.js';
import { FULL_SPEED_MS } from './full-speed.js';
import {
  columnsOf,
  timeoutMsOf,
  whySkipped,
  type Column,
  type CompareSettings,
  type Fault,
} from './settings.js';
import { AFTER_FAILOVER_MS, AFTER_RECOVERY_MS, FAULT_TIME_RANGE_MS, WARM_UP_MS } from './trial.js';

/** Time in which six processes start, form a topology, and end. */
const START_AND_END_MS = 3000;
/** Sentinels wait before they turn a returning master into a replica. Stock sentinels also wait for the next INFO. */
const REJOIN_MS = { sentinel: { vedette: 12_000, stock: 20_000 }, cluster: { vedette: 2000, stock: 2000 } };

/** The duration of each trial, in the order in which they run. */
export function expectedTrialsMs(settings: CompareSettings): number[] {
  const round = columnsOf(settings)
    .filter((column) => whySkipped(settings.fault, column, settings.program) === null)
    .map((column) => expectedTrialMs(column, settings));
  return Array.from({ length: settings.trials }, () => round).flat();
}

function expectedTrialMs(column: Column, settings: CompareSettings): number {
  const { fault } = settings;
  const downAfterMs = timeoutMsOf(settings, column.mode);
  const fullSpeedMs = column.durability === null ? 0 : FULL_SPEED_MS;
  const beforeMs = START_AND_END_MS + fullSpeedMs + WARM_UP_MS + FAULT_TIME_RANGE_MS / 2;
  if (!expectsNewMaster(fault, column)) return beforeMs + lastingMs(fault, downAfterMs) + AFTER_RECOVERY_MS;
  const { fromMs, toMs } = totalOf(budgetOf(column, fault, downAfterMs));
  const rejoinMs = isEarly(column) ? 0 : REJOIN_MS[column.mode][column.engine.name];
  return beforeMs + (fromMs + toMs) / 2 + AFTER_FAILOVER_MS + Math.max(rejoinMs, AFTER_RECOVERY_MS);
}

function lastingMs(fault: Fault, downAfterMs: number): number {
  return (fault === 'flap' ? FLAPS : LASTING_TIMEOUTS) * downAfterMs;
}

/** `40 s`, `4 min`, `1 h 10 min`: rounded to the precision of an estimate. */
export function formatEstimate(ms: number): string {
  const seconds = Math.ceil(ms / 10_000) * 10;
  if (seconds < 60) return `${seconds} s`;
  const minutes = Math.round(seconds / 60);
  if (minutes < 60) return `${minutes} min`;
  return minutes % 60 === 0 ? `${minutes / 60} h` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}
