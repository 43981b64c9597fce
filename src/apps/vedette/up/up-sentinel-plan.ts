/** Plans the topology of `vedette up sentinel`: a new one, or the one in its directory. */
import type { Command } from 'commander';
import type { Platform } from '../../../base/platform/platform.js';
import { failoverSettingsFrom } from './failover-options.js';
import { networkFor } from './page-network.js';
import { isGiven, requireMatchingOptions } from './kept-options.js';
import type { KeptDirectory } from './kept-directory.js';
import { readKeptSentinelTopology, type KeptSentinelTopology } from '../../topologies/kept-members.js';
import { makeLogFromSnapshot } from './kept-snapshots.js';
import { withAdviceOnPorts } from './port-advice.js';
import { proxyFrom } from './proxy-option.js';
import { firstSentinelPort, otherChoices } from './sentinel-ports.js';
import { KEEPING_DATA, repeatEngine } from '../../topologies/topology.js';
import type { Plan, UpFlags } from './up-command.js';
import { demonstrateSentinel } from './up-sentinel.js';
import { counted } from '../wrap.js';

export interface UpSentinelFlags extends UpFlags {
  readonly sentinels: number;
  readonly sentinelPort?: number;
  readonly downAfter: number;
}

export function planSentinel(
  platform: Platform,
  flags: UpSentinelFlags,
  command: Command,
  directory: KeptDirectory | null,
): Plan {
  if (directory === null) return planNew(platform, withDemoFlags(flags), null);
  const kept = readKeptSentinelTopology(platform.disk, directory.path);
  if (kept === null) return planNew(platform, withDemoFlags(flags), directory);

  const { servers, sentinels } = kept;
  const counts = { replicas: servers.length - 1, sentinels: sentinels.length };
  const summary = summaryOf(counts);
  requireMatchingOptions(command, directory.path, summary, {
    ...counts,
    port: servers[0]!.port,
    sentinelPort: sentinels[0]!.port,
  });
  const failover = failoverSettingsFrom(flags, servers.length);
  return {
    summary,
    start: async () => {
      await makeMastersLog(platform, kept);
      return demonstrateSentinel(platform, {
        directory: directory.path,
        ownSessions: true,
        holdsPorts: true,
        kept,
        ...(await proxyFrom(platform, flags, servers[0]!.port)),
        servers: repeatEngine(flags.engine, servers.length),
        sentinels: repeatEngine(flags.engine, sentinels.length),
        ...failover,
        hasTls: flags.tls ?? servers.some(({ hasTls }) => hasTls),
        ...(isGiven(command, 'downAfter') ? { downAfterMs: flags.downAfter } : {}),
      });
    },
  };
}

/** Adds the settings that `--demo` stands for. A durable group needs two replicas to go on after a failover. */
function withDemoFlags(flags: UpSentinelFlags): UpSentinelFlags {
  if (flags.demo !== true || flags.engine !== 'vedette') return flags;
  return { ...flags, fast: true, ...(flags.replicas >= 2 ? { durable: true } : {}) };
}

function planNew(platform: Platform, flags: UpSentinelFlags, directory: KeptDirectory | null): Plan {
  const { engine, replicas, sentinels, port } = flags;
  const failover = failoverSettingsFrom(flags, replicas + 1);
  return {
    summary: summaryOf(flags),
    start: (warn) =>
      withAdviceOnPorts(platform, otherChoices(platform, flags), async () => {
        const sentinelPort = await firstSentinelPort(platform, flags, warn);
        directory?.begin();
        return demonstrateSentinel(platform, {
          ...(directory === null ? {} : { directory: directory.path, serverDirectives: KEEPING_DATA }),
          ownSessions: true,
          holdsPorts: true,
          firstPort: port,
          ...(await proxyFrom(platform, flags, port)),
          ...networkFor(platform, flags),
          firstSentinelPort: sentinelPort,
          servers: repeatEngine(engine, replicas + 1),
          sentinels: repeatEngine(engine, sentinels),
          downAfterMs: flags.downAfter,
          hasTls: flags.tls ?? false,
          ...failover,
        });
      }),
  };
}

function summaryOf({ replicas, sentinels }: { replicas: number; sentinels: number }): string {
  return `a master, ${counted(replicas, 'replica')}, ${counted(sentinels, 'sentinel')}`;
}

function makeMastersLog({ disk }: Platform, { master, servers }: KeptSentinelTopology): Promise<void> {
  const replicas = servers.filter((server) => server !== master);
  return makeLogFromSnapshot(
    disk,
    master.directory,
    replicas.map(({ directory }) => directory),
  );
}
