/**
 * No failover without a quorum: when a sentinel confirms that a master is down (ODOWN), at least a quorum of sentinels
 * suspect the master, or did so a short time ago.
 */
import type { Scene } from '../run/scene.js';

/** A sentinel counts another sentinel's report for 5 s, and the report may take some time to arrive. */
const REPORT_VALIDITY_MS = 10_000;

export function checkAgreementQuorum(scene: Scene): void {
  const { plan } = scene;
  if (plan.kind !== 'sentinel') return;
  /** By the master's address: sentinels with the time until which their suspicion counts. */
  const suspicions = new Map<string, Map<string, number>>();
  scene.on('failover-event', (member, event) => {
    if (event.kind === 'suspected' || event.kind === 'cleared') {
      const { host, role } = event.peer;
      if (role !== 'master') return;
      const known = suspicions.get(host) ?? new Map<string, number>();
      suspicions.set(host, known);
      known.set(member.name, event.kind === 'suspected' ? Infinity : scene.nowMs + REPORT_VALIDITY_MS);
    }
    if (event.kind !== 'confirmed') return;
    const validUntilMs = [...(suspicions.get(event.master.host)?.values() ?? [])];
    const agreeing = validUntilMs.filter((untilMs) => untilMs >= scene.nowMs).length;
    if (agreeing >= plan.topology.quorum) return;
    const text = `${member.name} confirms that ${scene.world.nameOf(event.master.host)} is down; ${agreeing} of ${plan.topology.quorum} needed sentinels suspect it`;
    scene.violate('agreement-quorum', text);
  });
}
