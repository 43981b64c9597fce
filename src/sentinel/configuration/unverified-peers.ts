/** Marks the unverified sentinels in `sentinel.conf`, so that a restart does not make them trusted. Redis must read the file too, so these are comments. */
import { ANNOTATION } from '../../base/config/rewriter.js';
import { quoteArg } from '../../base/resp/ascii.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Peer } from '../instances/peer.js';

export function unverifiedPeerLines(masters: Iterable<MonitoredMaster>): string[] {
  return peersOf(masters)
    .filter(({ isDoubtful }) => isDoubtful)
    .map(lineOf);
}

export function restoreUnverifiedPeers(masters: Iterable<MonitoredMaster>, lines: readonly string[]): void {
  const saved = new Set(lines);
  for (const peer of peersOf(masters)) {
    if (!saved.has(lineOf(peer))) continue;
    peer.trust = 'unverified';
    peer.isCheckDue = true;
  }
}

function peersOf(masters: Iterable<MonitoredMaster>): Peer[] {
  return [...masters].flatMap(({ peers }) => [...peers.values()]);
}

function lineOf({ master, runId }: Peer): string {
  return `${ANNOTATION}unverified-sentinel ${quoteArg(master.name)} ${quoteArg(runId)}`;
}
