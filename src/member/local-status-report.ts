/** Builds the local member's report from the state of its components. */
import { PROTOCOL_VERSION } from '../failover/protocol-version.js';
import { machineMemoryOf } from './access/config-file-precedence.js';
import { stampOf } from './model/keyring.js';
import type { MemberCondition } from './model/status-conditions.js';
import type { AccessReport, Report, ServerReport } from './model/status-report.js';
import type { MemberComponents } from './member-components.js';

type MemberStatus = Pick<Report, 'phase' | 'isReady' | 'isLeaving' | 'backup' | 'silentBackups' | 'trouble'>;

export function buildLocalReport(components: MemberComponents, status: MemberStatus): Report {
  const { settings, memberDirectory } = components;
  const { state } = memberDirectory;
  const { servers, sentinel, onlyJob } = components.servers.describe(status.phase === 'running');
  const notes = components.conditions.all;
  const { signs, ignoresFiles } = components.formationController;
  const { awaitedDatasets } = components.datasets;
  return {
    protocol: PROTOCOL_VERSION,
    name: settings.self,
    id: state.id,
    runId: components.runId,
    list: settings.list,
    agreedNames: state.names,
    formerName: state.name === settings.self ? state.formerName : state.name,
    reachedRuns: components.peers.reports.map(({ name, runId }) => ({ name, runId })),
    addresses: components.addresses.shared,
    zone: settings.zone,
    machine: settings.machineName,
    shardLabel: settings.shardLabel,
    memory: machineMemoryOf(settings, components.ledger),
    group: state.group,
    identity: state.group === null ? undefined : memberDirectory.identity,
    signs: signs.length === 0 ? undefined : signs,
    ignoresFiles: (ignoresFiles && state.group === null) || undefined,
    isEphemeral: settings.isEphemeral,
    awaitedDatasets: awaitedDatasets.length === 0 ? undefined : awaitedDatasets,
    roster: memberDirectory.pending === null ? components.formationController.roster : null,
    hasSource: memberDirectory.hasUnfinishedMigration,
    passwordHashes: components.passwords.localHashes,
    passwordVerifiers: components.passwords.localVerifiers,
    phase:
      status.phase === 'running' && state.group !== null && !components.servers.haveStarted
        ? 'retired'
        : status.phase,
    isLeaving: status.isLeaving,
    typedNotes: notes,
    access: accessReport(components),
    changedSettings: components.ledger.changedSettings,
    backup: status.backup,
    silentBackups: status.silentBackups,
    slowLogSerial: components.exchange.slowLog.serial || undefined,
    isReady: status.isReady,
    trouble: status.trouble,
    hasFailingDisk: components.repair.hasFailingDisk,
    hasDamagedFiles: components.repair.hasCorruption,
    servers: servers.map((server) => withMemberStatus(server, status, notes)),
    sentinel,
    onlyJob,
    layoutVote: state.layoutVote,
  };
}

/**
 * Copies the member's status into a server's report. A blocker (`trouble`) of the member applies to each of its servers. Without `--shards`
 * the only server also shares the member's readiness and conditions.
 */
function withMemberStatus(
  server: ServerReport,
  { isReady, trouble }: MemberStatus,
  typedNotes: readonly MemberCondition[],
): ServerReport {
  return server.shard === undefined
    ? { ...server, isReady, trouble, typedNotes }
    : { ...server, trouble: server.trouble ?? trouble };
}

function accessReport(components: MemberComponents): AccessReport {
  const { hash } = components.machine.platform;
  const { keyring } = components.memberDirectory;
  return {
    ledger: components.ledger.digest,
    keyring: stampOf(hash, keyring),
    appliedKeyring: components.servers.appliedKeyring && stampOf(hash, components.servers.appliedKeyring),
    isChangingSecret: keyring.step !== 'settled',
    hasOldPassword: components.passwords.hasRetiredPassword,
    arePasswordsDisputed: components.passwords.areDisputed,
    isOpenToClients: components.settings.isOpenToClients,
    ...components.accessCoordinator.report,
  };
}
