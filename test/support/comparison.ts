/** Observations of invented trials, for tests of the analysis and the reports. */
import { eventOfMessage, stepOf } from '../../src/operations/monitoring/live/failover-event-translation.js';
import type { Observation } from '../../src/apps/vedette/compare/trial/observation.js';
import type { Operation } from '../../src/apps/vedette/compare/trial/operations.js';
import {
  SCHEMA,
  type ColumnResults,
  type CompareResults,
  type ProgramResult,
  type TrialResult,
} from '../../src/apps/vedette/compare/results.js';
import { runVedette } from '../../src/apps/vedette/program.js';
import { VirtualWorld } from '../../src/base/platform/virtual/index.js';
import { analyze } from '../../src/apps/vedette/compare/verdict/trial-analysis.js';
import { budgetOf } from '../../src/apps/vedette/compare/expected-outage.js';
import type { Durability, ElectionDelay, Fault, Mode } from '../../src/apps/vedette/compare/settings.js';
import { ScriptedTerminal } from './scripted-terminal.js';

export const OLD = '127.0.0.1:7000';
export const NEW = '127.0.0.1:7001';
/** The time of the fault. An operation is due every 10 ms from 0 on. */
export const FAULT_MS = 1000;
export const END_MS = 4000;

/** Writes of two clients. They fail from the fault until `recoveredMs`, and then go to the new master. */
export function writesAround(recoveredMs: number): Operation[] {
  return Array.from({ length: END_MS / 10 }, (_, number): Operation => {
    const dueMs = number * 10;
    const isDown = dueMs >= FAULT_MS && dueMs < recoveredMs;
    return {
      kind: 'write',
      number,
      shard: 0,
      client: number % 2,
      dueMs,
      endMs: dueMs + 1,
      outcome: isDown
        ? { kind: 'failed', error: 'CLOSED' }
        : { kind: 'acknowledged', server: dueMs < FAULT_MS ? OLD : NEW, isStale: false },
    };
  });
}

export function observationOf(mode: Mode, changes: Partial<Observation> = {}): Observation {
  const at = (ms: number, observer: string, eventName: string, detail = '') => {
    const given =
      mode === 'sentinel'
        ? eventOfMessage(eventName, detail)
        : { eventName, detail, master: detail === 'node-1' ? OLD : '' };
    return { ...stepOf(given, observer, 0), atMs: FAULT_MS + ms };
  };
  const sentinelEvents = [
    at(1010, 'sentinel-1', '+sdown', 'master mymaster 127.0.0.1 7000'),
    at(1020, 'sentinel-2', '+sdown', 'master mymaster 127.0.0.1 7000'),
    at(1005, 'sentinel-2', '+sdown', 'slave 127.0.0.1:7002 127.0.0.1 7002 @ mymaster 127.0.0.1 7000'),
    at(1030, 'sentinel-2', '+odown', 'master mymaster 127.0.0.1 7000 #quorum 2/2'),
    at(1031, 'sentinel-2', '+try-failover', 'master mymaster 127.0.0.1 7000'),
    at(1050, 'sentinel-2', '+elected-leader', 'master mymaster 127.0.0.1 7000'),
    at(
      1080,
      'sentinel-2',
      '+promoted-slave',
      'slave 127.0.0.1:7001 127.0.0.1 7001 @ mymaster 127.0.0.1 7000',
    ),
    at(1081, 'sentinel-2', '+switch-master', 'mymaster 127.0.0.1 7000 127.0.0.1 7001'),
    at(1090, 'sentinel-1', '+switch-master', 'mymaster 127.0.0.1 7000 127.0.0.1 7001'),
  ];
  const clusterEvents = [
    at(1010, 'node-2', 'pfail', 'node-1'),
    at(1015, 'node-3', 'pfail', 'node-1'),
    at(900, 'node-3', 'pfail', 'node-6'),
    at(1020, 'node-3', 'fail', 'node-1'),
    at(1021, 'node-4', 'election-scheduled', '700 milliseconds, rank #0'),
    at(1721, 'node-4', 'election-started', 'epoch 7'),
    at(1725, 'node-4', 'promoted'),
  ];
  const events = changes.events ?? (mode === 'sentinel' ? sentinelEvents : clusterEvents);
  return {
    mode,
    fault: 'kill',
    operations: writesAround(mode === 'sentinel' ? 2100 : 2740),
    lostWrites: [],
    repeats: { count: 0 },
    unchecked: {},
    lag: null,
    blockingLines: [],
    stallMs: 12,
    events,
    faulted: { address: OLD, shard: 0, servers: ['node-1', 'node-4'] },
    faultMs: FAULT_MS,
    failoverMs: events.find(({ event }) => event === 'promoted')?.atMs ?? null,
    repairMs: FAULT_MS + 2000,
    restoredMs: null,
    rejoinedMs: FAULT_MS + 2500,
    endMs: END_MS,
    ...changes,
  };
}

/** The part of an observation that tells of the user's program. */
export function programOf(result: Partial<ProgramResult> = {}): ProgramResult {
  return { exitStatus: null, hasExitedEarly: false, errorReplies: {}, uncheckedWrites: 0, ...result };
}

export function columnOf(
  mode: Mode,
  trials: readonly TrialResult[],
  fault: Fault = 'kill',
  durability: Durability | null = null,
  electionDelay: ElectionDelay | null = mode === 'cluster' ? 'standard' : null,
): ColumnResults {
  return {
    fault,
    mode,
    engine: 'vedette',
    durability,
    electionDelay,
    version: '7.2.6',
    skipped: null,
    budget: budgetOf(
      { mode, engine: { name: 'vedette', engine: 'vedette' }, durability, electionDelay },
      fault,
      1000,
    ),
    trials,
  };
}

export function resultsOf(
  columns: readonly ColumnResults[],
  settings: Partial<CompareResults['settings']> = {},
): CompareResults {
  const faults = [...new Set(columns.map(({ fault }) => fault))];
  const trials = Math.max(...columns.map((column) => column.trials.length));
  return {
    schema: SCHEMA,
    startedAt: '2026-11-23T03:00:00.000Z',
    settings: {
      fault: faults[0],
      faults,
      trials,
      downAfterMs: 1000,
      rate: 100,
      clients: 2,
      tls: false,
      ...settings,
    },
    environment: { vedette: '0.1.0', operatingSystem: 'Linux' },
    columns,
  };
}

/** Two trials of each kind of topology. */
export function exampleResults(): CompareResults {
  return resultsOf(
    (['sentinel', 'cluster'] as const).map((mode) =>
      columnOf(mode, [analyze(observationOf(mode)), analyze(observationOf(mode, { lostWrites: [5, 6, 7] }))]),
    ),
  );
}

/** Runs `vedette compare --from` on a virtual disk. */
export async function redraw(results: object, ...flags: string[]) {
  const platform = new VirtualWorld({ seed: 1 }).createProcess('tool');
  platform.disk.writeFileSync('results.json', Buffer.from(JSON.stringify(results)));
  platform.disk.makeDirectorySync('reports');
  const terminal = new ScriptedTerminal(false);
  const status = await runVedette(platform, terminal, ['compare', '--from', 'results.json', ...flags]);
  const read = (file: string): string => platform.disk.readFileSync(file).toString();
  return { status, read, output: Buffer.from(terminal.output, 'latin1').toString(), errors: terminal.errors };
}
