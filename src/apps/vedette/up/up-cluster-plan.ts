/** Plans the topology of `vedette up cluster`: a new cluster, or the one in its directory. */
import type { Platform } from '../../../base/platform/platform.js';
import { counted } from '../../../base/text/format.js';
import { withBuses } from '../../topologies/cluster/cluster-topology.js';
import { failoverSettingsFrom } from './failover-options.js';
import { importedServerSettings } from '../../topologies/imported/topology-settings.js';
import { isGiven, requireMatchingOptions } from './saved-topology-options.js';
import { saveImportedLogins, readSavedLogins } from './saved-logins.js';
import { readSavedCluster } from '../../topologies/saved-topology.js';
import { makeLogFromSnapshot } from './snapshot-to-aof.js';
import { ephemeralPortsWarning, portChoiceOf, portsNear, startAtPort } from './free-port-suggestions.js';
import { proxyFrom } from './proxy-option.js';
import { PERSISTENCE_DIRECTIVES, repeatEngine } from '../../topologies/topology.js';
import { demonstrateCluster } from './up-cluster.js';
import type { Plan, PlanContext, UpFlags } from './up-plan.js';

export const DEFAULT_NODE_PORT = 7000;

export interface UpClusterFlags extends UpFlags {
  readonly masters: number;
  readonly nodeTimeout: number;
}

export function planCluster(platform: Platform, flags: UpClusterFlags, context: PlanContext): Plan {
  const { command, directory, imported, relays } = context;
  // After a failover a durable master needs another replica.
  const replicas = flags.durable === true && !isGiven(command, 'replicas') ? 2 : flags.replicas;
  const kept = directory && readSavedCluster(platform.disk, directory.path);
  if (directory === null || kept === null) return planNew(platform, { ...flags, replicas }, context);

  const { nodes, masterCount, shards } = kept;
  const replicaCount = nodes.length - masterCount;
  const summary = summaryOf(masterCount, replicaCount);
  requireMatchingOptions(command, directory.path, summary, {
    masters: masterCount,
    replicas: replicaCount / masterCount,
    port: nodes[0]!.port,
  });
  const access = readSavedLogins(platform.disk, directory.path, 'cluster', imported);
  const failover = failoverSettingsFrom(flags, 1 + Math.floor(replicaCount / masterCount));
  return {
    summary,
    start: async () => {
      for (const { master, replicas } of shards) {
        const others = replicas.map((replica) => replica.directory);
        await makeLogFromSnapshot(platform.disk, master.directory, others);
      }
      return demonstrateCluster(platform, {
        directory: directory.path,
        ownSessions: true,
        holdsPorts: true,
        kept,
        ...access,
        ...relays.newNetwork(),
        masters: repeatEngine(flags.engine, masterCount),
        replicas: repeatEngine(flags.engine, replicaCount),
        ...failover,
        ...(await proxyFrom(platform, flags, nodes[0]!.port)),
        hasTls: flags.tls ?? nodes.some(({ hasTls }) => hasTls),
        ...(isGiven(command, 'nodeTimeout') ? { nodeTimeoutMs: flags.nodeTimeout } : {}),
      });
    },
  };
}

function planNew(platform: Platform, flags: UpClusterFlags, context: PlanContext): Plan {
  const { command, directory, imported, relays } = context;
  const { engine, masters } = flags;
  const replicas = masters * flags.replicas;
  const failover = failoverSettingsFrom(flags, 1 + flags.replicas);
  const portsFrom = (firstPort: number): number[] =>
    withBuses(Array.from({ length: masters + replicas }, (_, index) => firstPort + index));
  const others = portsNear(flags.port, DEFAULT_NODE_PORT).map((other) => ({
    options: `--port ${other}`,
    ports: portsFrom(other),
  }));
  return {
    summary: summaryOf(masters, replicas),
    start: (warn) =>
      startAtPort(platform, portChoiceOf(flags, command), others, async (port) => {
        const warning = port === 0 ? null : await ephemeralPortsWarning(platform, portsFrom(port), others);
        if (warning !== null) warn(warning);
        directory?.begin();
        if (directory !== null) saveImportedLogins(platform.disk, directory.path, 'cluster', imported);
        return demonstrateCluster(platform, {
          directory: directory?.path,
          ownSessions: true,
          ...(port === 0 ? {} : { firstPort: port, holdsPorts: true }),
          ...relays.newNetwork(),
          ...importedServerSettings(imported, directory === null ? [] : PERSISTENCE_DIRECTIVES),
          masters: repeatEngine(engine, masters),
          replicas: repeatEngine(engine, replicas),
          nodeTimeoutMs:
            (isGiven(command, 'nodeTimeout') ? null : imported?.nodeTimeoutMs) ?? flags.nodeTimeout,
          hasTls: flags.tls ?? false,
          ...failover,
          ...(await proxyFrom(platform, flags, port)),
        });
      }),
  };
}

function summaryOf(masters: number, replicas: number): string {
  return `a cluster of ${counted(masters, 'master')} and ${counted(replicas, 'replica')}`;
}
