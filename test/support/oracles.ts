/** The stock servers that tests compare with. `needs(oracle)` of programs.ts skips a test without one. */
import { oracleProgramPath, type CurrentOracle } from '../../scripts/oracles.ts';
import type { Engine } from '../../src/apps/topologies/programs.js';

/** Redis 7.0 from the PATH, Redis 8.8 or Valkey 9.1. */
export type Oracle = 'redis' | CurrentOracle;

export const ALL_CURRENT_ORACLES = ['redis8', 'valkey9'] as const satisfies readonly Oracle[];
export const ALL_ORACLES = ['redis', ...ALL_CURRENT_ORACLES] as const satisfies readonly Oracle[];

/** The oracles for a test that is repeated for each one. The gate names a single one (test/runner/suites.ts). */
export const ORACLES = ALL_ORACLES.filter((oracle) => oracle === (process.env.VEDETTE_ORACLE ?? oracle));
export const CURRENT_ORACLES = ORACLES.filter((oracle) => oracle !== 'redis');

export type OracleTool = 'server' | 'sentinel' | 'cli' | 'check-rdb' | 'check-aof' | 'benchmark';

/** An executable, for `RunningServer`, `RunningCluster` or `spawn`. */
export function oracleProgram(oracle: Oracle, tool: OracleTool = 'server'): string {
  return oracle === 'redis' ? `redis-${tool}` : oracleProgramPath(oracle, tool);
}

/** An engine, for `RealServers`, `RealCluster` and the topologies. */
export function oracleEngine(oracle: Oracle): Engine {
  if (oracle === 'redis') return 'stock';
  return { server: oracleProgram(oracle), sentinel: oracleProgram(oracle, 'sentinel') };
}

/** The oracle that an engine or the executable of a server belongs to. */
export function oracleOf(engine: unknown): Oracle | undefined {
  if (engine === 'stock') return 'redis';
  const server = typeof engine === 'object' && engine !== null && 'server' in engine ? engine.server : engine;
  return ALL_ORACLES.find((oracle) => server === oracleProgram(oracle));
}
