/** The configuration files of a plan's servers and sentinels. Pure. */
import { SENTINEL_PORT, SERVER_PORT } from '../world/simulated-sentinels.js';
import type { Persistence, Setup } from './plan.js';

export const DATA_DIRECTORY = '/data';
export const NODES_FILE = `${DATA_DIRECTORY}/nodes.conf`;
export const QUORUM = 2;
export const FAILOVER_TIMEOUT_MS = 10_000;
export const BACKLOG_BYTES = 16_384;

const PERSISTENCE_LINES: Readonly<Record<Persistence, readonly string[]>> = {
  none: ['save ""'],
  snapshots: ['save 3600 1 300 100 60 10000'],
  aof: ['save ""', 'appendonly yes'],
  diskless: ['save ""', 'repl-diskless-load swapdb'],
  cache: ['save ""', 'maxmemory 1gb', 'maxmemory-policy allkeys-lru'],
};

/** @param masterHost null: no `replicaof` */
export function serverLines(setup: Setup, isStock: boolean, masterHost: string | null): string[] {
  const cluster = [
    'cluster-enabled yes',
    // The other shards only vote, and would attract a second replica.
    'cluster-allow-replica-migration no',
    `cluster-node-timeout ${setup.downAfterMs[0]}`,
    ...(setup.prefersAvailability ? ['cluster-replica-validity-factor 0'] : []),
  ];
  return [
    `port ${SERVER_PORT}`,
    'bind *',
    'protected-mode no',
    `dir ${DATA_DIRECTORY}`,
    'rdbcompression no',
    `repl-diskless-sync-delay ${setup.syncDelaySeconds}`,
    ...PERSISTENCE_LINES[setup.persistence],
    ...(setup.hasSmallDisks ? [`repl-backlog-size ${BACKLOG_BYTES}`] : []),
    ...(setup.topology === 'cluster' ? cluster : []),
    // The base of the AOF is text, so that its replication id can be removed like the others.
    ...(isStock ? ['data-loss-guards no', 'aof-use-rdb-preamble no'] : []),
    ...(masterHost === null ? [] : [`replicaof ${masterHost} ${SERVER_PORT}`]),
  ];
}

export function masterNamesOf({ topology, downAfterMs }: Setup): string[] {
  return topology === 'sentinel' ? downAfterMs.map((_, index) => `name-${index + 1}`) : [];
}

export function sentinelLines(setup: Setup, isStock: boolean, masterHost: string): string[] {
  return [
    `port ${SENTINEL_PORT}`,
    'bind *',
    ...(isStock ? ['data-loss-guards no'] : []),
    ...masterNamesOf(setup).flatMap((name, index) => [
      `sentinel monitor ${name} ${masterHost} ${SERVER_PORT} ${QUORUM}`,
      `sentinel down-after-milliseconds ${name} ${setup.downAfterMs[index]}`,
      `sentinel failover-timeout ${name} ${FAILOVER_TIMEOUT_MS}`,
    ]),
  ];
}
