/** The part of the group view that proxies need. It rarely changes, because each change goes to all of them. */
import * as v from 'valibot';
import { count, hex } from '../../base/platform/json-shapes.js';
import { memberName } from './member-list.js';
import { stallShape, type Report } from './report.js';
import { reportForShard } from './server-reports.js';

const slowServerShape = v.object({
  name: memberName,
  /** Only in a cluster. */
  nodeId: v.optional(hex),
  /** The command that it is stuck in. */
  stall: v.optional(stallShape),
  /** It is working, within the busy timeout. */
  isBusy: v.boolean(),
});

export const routingShape = v.object({
  /** Null in a cluster, and at a member that takes no part in a group. */
  announcement: v.nullable(v.object({ master: memberName, epoch: count })),
  /** The member runs and hears a majority, so it will learn of the next master. */
  isReliable: v.boolean(),
  /** A failover may take this long to begin. Absent for a member of 0.4.0. */
  downAfterMs: v.optional(count),
  slowServers: v.array(slowServerShape),
  passwordHashes: v.array(hex),
});

export type Routing = Readonly<v.InferOutput<typeof routingShape>>;

/** @param all the reports that the member has, with its own */
export function routingOf(
  { sentinel, phase }: Report,
  all: readonly Report[],
  hasMajority: boolean,
  downAfterMs?: number,
): Routing {
  return {
    announcement: sentinel && { master: sentinel.master, epoch: sentinel.epoch },
    isReliable: hasMajority && phase === 'running',
    downAfterMs,
    slowServers: slowServersIn(all),
    passwordHashes: [...new Set(all.flatMap(({ passwordHashes }) => passwordHashes))].sort(),
  };
}

export function slowServersIn(reports: readonly Report[]): Routing['slowServers'] {
  return reports
    .flatMap(
      (report) =>
        report.servers?.flatMap(({ shard, server, stall, busyHeartbeat }) =>
          server !== null && (stall ?? busyHeartbeat) !== undefined ? reportForShard(report, shard) : [],
        ) ?? report,
    )
    .map(({ name, stall, busyHeartbeat, list, server }) => ({
      name,
      nodeId: list.isCluster ? server?.node?.id : undefined,
      stall: stall?.outcome === 'running' ? stall : undefined,
      isBusy: busyHeartbeat !== undefined,
    }))
    .filter(({ stall, isBusy }) => stall !== undefined || isBusy);
}
