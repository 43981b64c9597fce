/** Builds the local member's report from the state of its components. */
import type { Logger } from '../base/log/logger.js';
import { PROTOCOL_VERSION } from '../failover/protocol-version.js';
import type { Administrator } from './access/administrator.js';
import { machineMemoryOf } from './access/config-files.js';
import type { Ledger } from './access/ledger.js';
import type { Passwords } from './access/passwords.js';
import type { KnownAddresses } from './addresses/known-addresses.js';
import type { DatasetController } from './controllers/dataset-controller.js';
import type { Folder } from './directory/folder.js';
import type { Exchange } from './exchange.js';
import type { Forming } from './forming.js';
import { stampOf } from './model/keyring.js';
import type { Note } from './model/note-kinds.js';
import type { AccessReport, Report, ServerReport } from './model/report.js';
import type { Machine, MemberSettings } from './model/settings.js';
import type { Notes } from './notes.js';
import type { Peers } from './peers/peers.js';
import type { Repair } from './repair/repair.js';
import type { Servers } from './supervision/servers.js';

export interface MemberParts {
  readonly machine: Machine;
  readonly settings: MemberSettings;
  readonly log: Logger;
  readonly runId: string;
  readonly folder: Folder;
  readonly passwords: Passwords;
  readonly ledger: Ledger;
  readonly administrator: Administrator;
  readonly peers: Peers;
  readonly addresses: KnownAddresses;
  readonly forming: Forming;
  readonly datasets: DatasetController;
  readonly notes: Notes;
  readonly exchange: Exchange;
  readonly servers: Servers;
  /** The repair of the member's data directory, as opposed to that of a shard's directory. */
  readonly repair: Repair;
}

type MemberStatus = Pick<Report, 'phase' | 'isReady' | 'isLeaving' | 'backup' | 'trouble'>;

export function localReport(parts: MemberParts, status: MemberStatus): Report {
  const { settings, folder } = parts;
  const { state } = folder;
  const { servers, sentinel, onlyJob } = parts.servers.describe(status.phase === 'running');
  const notes = parts.notes.all;
  const { signs, ignoresFiles } = parts.forming;
  const { awaitedDatasets } = parts.datasets;
  return {
    protocol: PROTOCOL_VERSION,
    name: settings.self,
    id: state.id,
    runId: parts.runId,
    list: settings.list,
    agreedNames: state.names,
    formerName: state.name === settings.self ? state.formerName : state.name,
    reachedRuns: parts.peers.reports.map(({ name, runId }) => ({ name, runId })),
    addresses: parts.addresses.shared,
    zone: settings.zone,
    machine: settings.machineName,
    shardLabel: settings.shardLabel,
    memory: machineMemoryOf(settings, parts.ledger),
    group: state.group,
    identity: state.group === null ? undefined : folder.identity,
    signs: signs.length === 0 ? undefined : signs,
    ignoresFiles: (ignoresFiles && state.group === null) || undefined,
    isEphemeral: settings.isEphemeral,
    awaitedDatasets: awaitedDatasets.length === 0 ? undefined : awaitedDatasets,
    roster: folder.pending === null ? parts.forming.roster : null,
    hasSource: folder.hasUnfinishedCopy,
    passwordHashes: parts.passwords.ownHashes,
    passwordVerifiers: parts.passwords.ownVerifiers,
    phase:
      status.phase === 'running' && state.group !== null && !parts.servers.haveBegun
        ? 'retired'
        : status.phase,
    isLeaving: status.isLeaving,
    typedNotes: notes,
    access: accessReport(parts),
    changedSettings: parts.ledger.changedSettings,
    backup: status.backup,
    slowLogSerial: parts.exchange.slowLog.serial || undefined,
    isReady: status.isReady,
    trouble: status.trouble,
    hasFailingDisk: parts.repair.hasFailingDisk,
    hasDamagedFiles: parts.repair.isDamaged,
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
  typedNotes: readonly Note[],
): ServerReport {
  return server.shard === undefined
    ? { ...server, isReady, trouble, typedNotes }
    : { ...server, trouble: server.trouble ?? trouble };
}

function accessReport(parts: MemberParts): AccessReport {
  const { hash } = parts.machine.platform;
  const { keyring } = parts.folder;
  return {
    ledger: parts.ledger.digest,
    keyring: stampOf(hash, keyring),
    appliedKeyring: parts.servers.appliedKeyring && stampOf(hash, parts.servers.appliedKeyring),
    isChangingSecret: keyring.step !== 'settled',
    hasOldPassword: parts.passwords.hasGivenUpPassword,
    arePasswordsDisputed: parts.passwords.areDisputed,
    isOpenToClients: parts.settings.isOpenToClients,
    ...parts.administrator.report,
  };
}
