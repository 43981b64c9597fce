/** The settings of the two kinds of topologies for an imported configuration. Pure. */
import type { ClusterTopologySettings } from '../cluster/cluster-topology.js';
import type { SentinelTopologySettings } from '../sentinel-topology.js';
import { textOfLines, type ImportedConfiguration } from './imported-configuration.js';

const USUAL_SENTINELS = 3;

/** @param extraDirectives lines for the servers, which override those of the file */
export function importedServerSettings(
  imported: ImportedConfiguration | null,
  extraDirectives: readonly string[],
): Pick<ClusterTopologySettings, 'access' | 'sources' | 'serverDirectives'> {
  if (imported === null) return { serverDirectives: extraDirectives };
  return {
    access: imported.access,
    sources: imported.sources,
    serverDirectives: [...textOfLines(imported.serverLines), ...extraDirectives],
  };
}

/** The imported Sentinel settings, except the timeout, which a flag may override. */
export function importedSentinelSettings(
  imported: ImportedConfiguration | null,
): Pick<
  SentinelTopologySettings,
  'sentinelDirectives' | 'masterName' | 'quorum' | 'failoverTimeoutMs' | 'parallelSyncs'
> {
  if (imported === null) return {};
  const sentinelDirectives = textOfLines(imported.sentinelLines);
  if (imported.master === null) return { sentinelDirectives };
  const { masterName, quorum, failoverTimeoutMs, parallelSyncs } = imported.master;
  return { sentinelDirectives, masterName, quorum, failoverTimeoutMs, parallelSyncs };
}

/** The number of sentinels: three if that is enough for the quorum, otherwise the number whose majority is the quorum. */
export function sentinelCountFor(imported: ImportedConfiguration | null): number {
  const quorum = imported?.master?.quorum ?? 1;
  return quorum <= USUAL_SENTINELS ? USUAL_SENTINELS : 2 * quorum - 1;
}
