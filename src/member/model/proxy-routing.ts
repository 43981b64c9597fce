/**
 * The *routing*: the part of the group view that proxies need. It is designed to change rarely, because each change is pushed to all
 * proxies.
 */
import * as v from 'valibot';
import { count, hex, type Shaped } from '../../base/platform/json-schemas.js';
import { memberName } from './member-list.js';
import { stallShape, type Report, type ServerReport } from './status-report.js';

const slowServerShape = v.object({
  name: memberName,
  /** Only in a cluster. */
  nodeId: v.optional(hex),
  /** The command that the server is stuck in. */
  stall: v.optional(stallShape),
  /** The server is running a slow command, within the busy timeout. */
  isBusy: v.boolean(),
});

export const routingShape = v.object({
  /** The announced master. Null in a cluster, and at a member that does not participate in a group. */
  announcement: v.nullable(v.object({ master: memberName, epoch: count })),
  /** The member is running and reaches a majority, so it will learn of the next master. */
  isReliable: v.boolean(),
  /** A failover may take this long to begin. */
  downAfterMs: count,
  slowServers: v.array(slowServerShape),
  passwordHashes: v.array(hex),
});
export type Routing = Shaped<typeof routingShape>;

/** @param all the reports that the member has, including the local one */
export function routingOf(
  { sentinel, phase }: Report,
  all: readonly Report[],
  hasMajority: boolean,
  downAfterMs: number,
): Routing {
  return {
    announcement: sentinel && { master: sentinel.master, epoch: sentinel.epoch },
    isReliable: hasMajority && phase === 'running',
    downAfterMs,
    slowServers: slowServersIn(all.flatMap(({ servers }) => servers)),
    passwordHashes: [...new Set(all.flatMap(({ passwordHashes }) => passwordHashes))].sort(),
  };
}

export function slowServersIn(servers: readonly ServerReport[]): Routing['slowServers'] {
  return servers.flatMap(({ name, shard, view, stall, busyHeartbeat }) => {
    const running = stall?.outcome === 'running' ? stall : undefined;
    const isBusy = busyHeartbeat !== undefined;
    // A proxy finds the server of a shard only by its node id.
    const isKnown = shard === undefined || view !== null;
    return isKnown && (running !== undefined || isBusy)
      ? { name, nodeId: view?.node?.id, stall: running, isBusy }
      : [];
  });
}
