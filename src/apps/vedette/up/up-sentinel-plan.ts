/** Plans the topology of `vedette up sentinel`: a new one, or the one in its directory. */
import type { Platform } from '../../../base/platform/platform.js';
import { counted } from '../../../base/text/format.js';
import { LabError } from '../../topologies/errors.js';
import { failoverSettingsFrom } from './failover-options.js';
import {
  importedSentinelSettings,
  importedServerSettings,
  sentinelCountFor,
} from '../../topologies/imported/topology-settings.js';
import { isGiven, requireMatchingOptions } from './saved-topology-options.js';
import { saveImportedLogins, readSavedLogins } from './saved-logins.js';
import { readSavedSentinelTopology, type SavedSentinelTopology } from '../../topologies/saved-topology.js';
import { makeLogFromSnapshot } from './snapshot-to-aof.js';
import { portChoiceOf, startAtPort } from './free-port-suggestions.js';
import { proxyFrom } from './proxy-option.js';
import { firstSentinelPort, otherChoices } from './sentinel-ports.js';
import { PERSISTENCE_DIRECTIVES, repeatEngine } from '../../topologies/topology.js';
import type { Plan, PlanContext, UpFlags } from './up-plan.js';
import { demonstrateSentinel } from './up-sentinel.js';

export interface UpSentinelFlags extends UpFlags {
  readonly sentinels: number;
  readonly sentinelPort?: number;
  readonly downAfter: number;
}

export function planSentinel(platform: Platform, flags: UpSentinelFlags, context: PlanContext): Plan {
  const { command, directory, imported, relays } = context;
  const kept = directory && readSavedSentinelTopology(platform.disk, directory.path);
  if (directory === null || kept === null) {
    const newFlags = withDemoFlags(flags);
    return { ...planNew(platform, newFlags, context), ...demoNoteOf(newFlags) };
  }

  const { servers, sentinels } = kept;
  const counts = { replicas: servers.length - 1, sentinels: sentinels.length };
  const summary = summaryOf(counts);
  requireMatchingOptions(command, directory.path, summary, {
    ...counts,
    port: servers[0]!.port,
    sentinelPort: sentinels[0]!.port,
  });
  if (flags.masterName !== undefined && flags.masterName !== kept.masterName)
    throw new LabError('OTHER_TOPOLOGY', `${directory.path} holds the master ${kept.masterName}`);
  const access = readSavedLogins(platform.disk, directory.path, 'sentinel', imported);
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
        ...access,
        ...relays.newNetwork(),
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

/** Adds the settings that `--demo` stands for. A durable group needs two replicas to continue after a failover. */
function withDemoFlags(flags: UpSentinelFlags): UpSentinelFlags {
  if (flags.demo !== true || flags.engine !== 'vedette') return flags;
  return { ...flags, fast: true, guards: true, ...(flags.replicas >= 2 ? { durable: true } : {}) };
}

/** Names the options that the demo runs with, because a Sentinel deployment does not behave like it by default. */
function demoNoteOf({ demo, engine, durable }: UpSentinelFlags): Pick<Plan, 'demoNote'> {
  if (demo !== true || engine !== 'vedette') return {};
  const options = `--proxy, ${durable === true ? '--durable, ' : ''}--fast (no timeout for a dead master) and --guards`;
  return {
    demoNote: `runs with ${options}. vedette serve has them all by default; vedette-server and vedette-sentinel have only the guards.`,
  };
}

function planNew(platform: Platform, flags: UpSentinelFlags, context: PlanContext): Plan {
  const { command, directory, imported, relays } = context;
  const { engine, replicas } = flags;
  const sentinels = isGiven(command, 'sentinels') ? flags.sentinels : sentinelCountFor(imported);
  const { quorum = 1, downAfterMs = flags.downAfter } = imported?.master ?? {};
  if (quorum > sentinels)
    throw new RangeError(`The quorum ${quorum} needs more than ${counted(sentinels, 'sentinel')}`);
  const failover = failoverSettingsFrom(flags, replicas + 1);
  const portFlags = { ...flags, sentinels };
  return {
    summary: summaryOf({ replicas, sentinels }),
    start: (warn) =>
      startAtPort(platform, portChoiceOf(flags, command), otherChoices(platform, portFlags), async (port) => {
        const sentinelPort =
          port === 0 ? flags.sentinelPort : await firstSentinelPort(platform, portFlags, warn);
        directory?.begin();
        if (directory !== null) saveImportedLogins(platform.disk, directory.path, 'sentinel', imported);
        return demonstrateSentinel(platform, {
          directory: directory?.path,
          ownSessions: true,
          ...(port === 0 ? {} : { firstPort: port, holdsPorts: true }),
          ...(await proxyFrom(platform, flags, port)),
          ...relays.newNetwork(),
          firstSentinelPort: sentinelPort,
          servers: repeatEngine(engine, replicas + 1),
          sentinels: repeatEngine(engine, sentinels),
          masterName: flags.masterName,
          ...importedServerSettings(imported, directory === null ? [] : PERSISTENCE_DIRECTIVES),
          ...importedSentinelSettings(imported),
          downAfterMs: isGiven(command, 'downAfter') ? flags.downAfter : downAfterMs,
          hasTls: flags.tls ?? false,
          ...failover,
        });
      }),
  };
}

function summaryOf({ replicas, sentinels }: { replicas: number; sentinels: number }): string {
  return `a master, ${counted(replicas, 'replica')}, ${counted(sentinels, 'sentinel')}`;
}

function makeMastersLog({ disk }: Platform, { master, servers }: SavedSentinelTopology): Promise<void> {
  const replicas = servers.filter((server) => server !== master);
  return makeLogFromSnapshot(
    disk,
    master.directory,
    replicas.map(({ directory }) => directory),
  );
}
