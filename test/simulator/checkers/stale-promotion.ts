/**
 * With `data-loss-guards` a sentinel does not promote a former master that it has seen replaced, that has not replicated since, and
 * that lacks a write which the successor had acknowledged before its last report to this sentinel.
 *
 * The exception is a successor that has restarted without writes of the former master, whose copy may then be the last one.
 */
import { ALREADY_MASTER_REASON } from '../../../src/failover/sentinel/sentinel-leadership-types.js';
import type { Scene } from '../run/scene.js';
import type { Write } from '../workload/write-ledger.js';
import { MASTER_NAME } from '../world/simulated-sentinels.js';

/** For drifting clocks. */
const MARGIN_MS = 500;

export function checkStalePromotion(scene: Scene): void {
  const { plan, world } = scene;
  if (plan.kind !== 'sentinel' || plan.unguarded === 'all' || plan.durability !== undefined) return;
  /** By server: when it last had a link to a master. */
  const linkedMs = new Map<string, number>();
  /** By sentinel: when its present process has switched away from each server. */
  const replacedMs = new Map<string, Map<string, number>>();
  /** By server: the writes that it lacked at its latest start, unless it has replicated since. */
  const lackedAtStart = new Map<string, Write[]>();
  scene.on('started', ({ name, dataService }) => {
    const lacks = ({ key }: Write): boolean =>
      dataService?.server.keyspace.databases[0].exists(key) === false;
    lackedAtStart.set(name, scene.writes.all.filter(lacks));
  });
  scene.on('turn', ({ name }, { replication }) => {
    if (replication.asReplica?.link.isUp !== true) return;
    linkedMs.set(name, scene.nowMs);
    lackedAtStart.delete(name);
  });
  scene.on('composed', ({ name }) => replacedMs.set(name, new Map()));
  scene.on('failover-event', ({ name, sentinelService }, event) => {
    if (event.kind !== 'switched' && event.kind !== 'replica-chosen') return;
    if (event.master.name !== MASTER_NAME || sentinelService === null) return;
    if (event.kind === 'switched')
      return void replacedMs.get(name)?.set(world.nameOf(event.master.host), scene.nowMs);
    const { sentinel } = sentinelService;
    const [successor, chosen] = [event.master, event.peer].map(({ host }) => world.nameOf(host));
    const sinceMs = replacedMs.get(name)?.get(chosen);
    const reportMs = sentinel.masters.get(MASTER_NAME)?.infoAsOfMs ?? null;
    if (sinceMs === undefined || reportMs === null || event.reasons === ALREADY_MASTER_REASON) return;
    const database = world.member(chosen).dataService?.server.keyspace.databases[0];
    if (database === undefined || (linkedMs.get(chosen) ?? 0) > sinceMs) return;
    if (lackedAtStart.get(successor)?.some(({ key }) => database.exists(key)) === true) return;
    const knownUntilMs = scene.nowMs - (sentinel.nowMs() - reportMs) - MARGIN_MS;
    const missing = scene.writes.acknowledged.filter(
      ({ server, sentMs, acknowledgedMs, key }) =>
        server === successor && sentMs > sinceMs && acknowledgedMs! < knownUntilMs && !database.exists(key),
    );
    if (missing.length === 0) return;
    const text = `${name} promotes the former master ${chosen}, which lacks ${missing.length} writes of ${successor}`;
    scene.violate('stale-promotion', text);
  });
}
