/** The stock servers that tests compare with. `needs(oracle)` of programs.ts skips a test without one. */
import { oracleProgramPath, type CurrentOracle } from '../../scripts/oracles.mjs';
import type { Engine } from '../../src/apps/topologies/programs.js';

/** Redis 7.0 from the PATH, Redis 8.8 or Valkey 9.1. */
export type Oracle = 'redis' | CurrentOracle;

export const CURRENT_ORACLES = ['redis8', 'valkey9'] as const satisfies readonly Oracle[];
export const ORACLES = ['redis', ...CURRENT_ORACLES] as const satisfies readonly Oracle[];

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
  return ORACLES.find((oracle) => server === oracleProgram(oracle));
}
