/**
 * The server's side of the group-wide users and settings under `vedette serve`, and the handler of its member's commands (member-protocol.ts).
 *
 * A client may send ACL SETUSER, ACL DELUSER or CONFIG SET to any server, and expects the change to survive a failover. These changes never
 * enter the replication stream, the AOF or a snapshot, so replicas outside the group do not get them. The members replicate them instead
 * (member/access/access-coordinator.ts).
 *
 * The server upholds two rules. It acknowledges a change only after its member has confirmed that the group has stored it. And it runs no
 * command that depends on users and settings while it may lack an acknowledged change.
 *
 * {@link ManagedServer.intercept} sees each client command, and applies in order:
 *
 * 1. The quarantine of commands that have stalled a server (command-quarantine.ts).
 * 2. The guards against commands that would break the group (command-guards.ts).
 * 3. The access gate, which is closed after a start, a promotion or an absence, until the member has queried a majority (acl-sync-gate.ts).
 *    If the member hangs, a master queries its replicas itself (replica-config-query.ts).
 * 4. For a change of users or settings, the wait for the member's turn. The command then runs in a batch, and its reply waits for the
 *    commit (config-change-batches.ts).
 *
 * Changes from other servers arrive with `MEMBER TELL`, or from the member's file at the start, and group-settings.ts applies them.
 */
import { join } from 'node:path';
import * as v from 'valibot';
import { formatAddress } from '../../client/address.js';
import type { OtherLines } from '../../base/config/config-file.js';
import type { ConfigLine } from '../../base/config/errors.js';
import { directiveNameOf } from '../../base/config/server-config.js';
import { parseJson } from '../../base/platform/json-schemas.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import type { Cluster } from '../../cluster/cluster.js';
import type { SupervisingMember } from '../../replication/ports.js';
import { MEMBER_POLICY } from './member-policy.js';
import type { Replication } from '../../replication/replication.js';
import { bytesFromText, textFromBytes } from '../../base/resp/ascii.js';
import type { Request } from '../../base/resp/request.js';
import { parseRanges } from '../../cluster/view/slot-ranges.js';
import { SlotSet } from '../../cluster/view/slots.js';
import type { AdministrationPort } from '../../engine/server/administration-port.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Command } from '../../engine/server/dispatch/command.js';
import type { Server } from '../../engine/server/server.js';
import { AclSyncGate } from './acl-sync-gate.js';
import { addAccessSections } from './backup-info-sections.js';
import { ConfigChangeBatches } from './config-change-batches.js';
import { CHANGES_FILE, changesLineFields, parseChangesFile } from './config-changes-file.js';
import { subjectOf, type Assignment, type LedgerPosition } from './config-changes.js';
import { GroupSettings } from './group-settings.js';
import { isGroupWide, isHiddenFrom, isInternalClient, refusalOf, groupWideShare } from './command-guards.js';
import { LinkProbes } from './link-probes.js';
import { MemberChannel } from './member-channel.js';
import { sharedDirectoryOf } from './member-paths.js';
import { ServerStateReporter } from './server-state-reporter.js';
import {
  busyNoticeShape,
  clockCorrectionShape,
  commandLimitsShape,
  instructionShape,
  MEMBER_COMMAND,
  INTERNAL_USER_PREFIX,
  SERVER_IDLE,
  type Instruction,
  type QuarantinedCall,
  type ServerStatus,
  BY_MEMBER_FIELD,
} from './member-protocol.js';
import { quarantineRefusal } from './command-quarantine.js';
import { ReplicaConfigQuery } from './replica-config-query.js';
import { ManagedDatasetIdentity } from './managed-dataset-identity.js';
import { takeOver, takeoverShape } from './replica-takeover-command.js';
import { MEMBER_TIMEOUT_MS, MAX_PAUSE_MS } from './timeouts.js';

const lineShape = v.object(changesLineFields);

/** Only a configuration that a member has written defines a user with this rule. */
export function hasAdministeringMember(userLines: readonly ConfigLine[]): boolean {
  return userLines.some(
    ({ args }) => args[1] === `${INTERNAL_USER_PREFIX}member` && args.includes(`+${MEMBER_COMMAND}`),
  );
}

export class ManagedServer implements AdministrationPort, SupervisingMember {
  readonly stateReporter: ServerStateReporter;
  readonly policy = MEMBER_POLICY;
  isOpenToClients = false;
  private readonly probes: LinkProbes;
  private readonly dataset: ManagedDatasetIdentity;
  private readonly gate: AclSyncGate;
  private readonly batches: ConfigChangeBatches;
  private readonly replicaQuery: ReplicaConfigQuery;
  /** Whether this server has had all acknowledged changes at some point, unlike one on a new disk. */
  private isInformed = false;
  /** Null before the start. */
  private values: GroupSettings | null = null;
  private quarantine: readonly QuarantinedCall[] = [];
  private mayRewrite = true;
  private maySendSnapshot = true;
  private digest = '';
  private position: LedgerPosition | undefined;
  private readonly channel = new MemberChannel();
  private memberSeenAtMs = -Infinity;
  private tickedAtMs = Infinity;
  private fileVersion: string | null = null;

  constructor(
    private readonly server: Server,
    private readonly replication: Replication,
    private readonly cluster: () => Cluster | null,
  ) {
    const onChange = (): void => this.channel.notify('status');
    this.gate = new AclSyncGate(server, onChange);
    this.batches = new ConfigChangeBatches(server, onChange);
    this.replicaQuery = new ReplicaConfigQuery(server, replication, this.gate, (changes) =>
      this.values?.applyChanges(changes),
    );
    this.probes = new LinkProbes(server);
    this.gate.close('start');
    server.portTable.install('administration', this);
    replication.portTable.install('administration', this);
    this.dataset = new ManagedDatasetIdentity(server, replication);
    this.stateReporter = new ServerStateReporter(server, replication, this.channel, this.dataset, cluster);
    server.commands.registerUnlisted({
      name: MEMBER_COMMAND,
      summary: 'Exchanges users and settings with the member of this server.',
      since: '7.2.0',
      group: 'server',
      arity: 3,
      flags: ['admin', 'noscript', 'loading', 'stale', 'no_multi', 'skip_slowlog'],
      handler: (client, request) => this.handleMemberCommand(client, request),
    });
  }

  get datasetId(): string | null {
    return this.dataset.state?.label.id ?? null;
  }

  get snapshotMarks(): [string, string][] {
    const memberId = this.dataset.state?.memberId;
    return memberId === undefined ? [] : [[BY_MEMBER_FIELD, memberId]];
  }

  /** MEMBER TELL and MEMBER CHANGES may change users and settings. */
  isHarmless({ fullName }: Command, request: Request): boolean {
    return fullName === MEMBER_COMMAND && !request.isWord(1, 'tell') && !request.isWord(1, 'changes');
  }

  /**
   * Keys must not expire until the clock is corrected. The member sends its first correction before it opens the access gate, or while the
   * voters elect this server.
   */
  get holdsExpiry(): boolean {
    return this.server.role === 'master' && (this.gate.closureId !== 0 || !this.replication.group.isLeading);
  }

  /** Applies the changes in the member's ledger. Called before the data are loaded, because some settings affect the load. */
  start(lines: OtherLines): void {
    const { acl, config } = this.server;
    // Read before the group's changes are applied, because an earlier CONFIG SET of protected-mode would lock the other members out.
    this.isOpenToClients = acl.defaultUser.isOpen && !config.values['protected-mode'];
    this.values = new GroupSettings(this.server, lines);
    this.readFile(this.values);
    addAccessSections(this.server, this.values);
    this.server.cronTasks.push(() => this.tick());
  }

  /**
   * Exits if a script has written and is still running, because half a script must not enter this server's history. Its writes are not in
   * the AOF yet, so a restart discards them.
   */
  beforeDemotion(): void {
    const { suspension, propagation, log, platform } = this.server;
    if (!suspension.isActive || propagation.isEmpty) return;
    log.warning(
      'This master was replaced during a script that has written. It exits to discard those writes.',
    );
    platform.processes.exit(1);
  }

  /** Whether an AOF rewrite must wait for the machine's turn. It does not if the member hangs, because the AOF would fill the disk. */
  defersRewrite(): boolean {
    const { steadyNowMs } = this.server;
    if (this.mayRewrite || steadyNowMs - this.memberSeenAtMs > MEMBER_TIMEOUT_MS) return false;
    this.stateReporter.rewriteDeferredAtMs = steadyNowMs;
    return true;
  }

  /**
   * Whether a full resynchronization must wait for the machine's turn. It does not if the master lacks replicas, because it then accepts no
   * writes.
   */
  defersFullSync(): boolean {
    const { group } = this.replication;
    if (this.maySendSnapshot || this.server.steadyNowMs - this.memberSeenAtMs > MEMBER_TIMEOUT_MS)
      return false;
    const { connectedMembers, acknowledgements } = group.status();
    return group.isLeading && connectedMembers >= acknowledgements;
  }

  roleChanged(): void {
    this.gate.close(this.server.role === 'master' ? 'promotion' : 'absence');
  }

  intercept(client: Client, command: Command, request: Request): string | boolean {
    const { gate, server } = this;
    if (server.role !== 'master') this.closeGateAfterPause();
    if (server.suspension.isActive && server.suspension.holds(client, command, request)) return true;
    const stalled =
      this.quarantine.length > 0 ? quarantineRefusal(this.quarantine, client, command, request) : null;
    if (stalled !== null) return stalled;
    if (gate.closureId === 0 && !command.isAdmin && client.transaction === null) return false;
    if (isInternalClient(client)) return false;
    const refusal = command.isAdmin ? refusalOf(client, command, request) : null;
    if (refusal !== null) return refusal;
    const verdict = gate.closureId !== 0 && gate.intercept(client, command, request);
    if (verdict !== false) return verdict;
    return isChange(client, command, request) && this.batches.intercept(client, request);
  }

  hides(client: Client, directive: string): boolean {
    return isHiddenFrom(client, directive);
  }

  acknowledge(
    client: Client,
    kind: 'user' | 'setting',
    names: readonly string[],
    writeReply: () => void,
  ): void {
    const { values } = this;
    const shared =
      kind === 'user' ? names : names.filter(isGroupWide).flatMap((name) => directiveNameOf(name) ?? []);
    if (values === null || shared.length === 0 || isInternalClient(client)) return writeReply();
    if (kind === 'user') for (const name of names) values.disconnectIfDisabled(name, client);
    const subjects = shared.map((name) => subjectOf(kind, name));
    this.batches.add(
      client,
      subjects.map((subject): Assignment => [subject, values.read(subject)]),
      writeReply,
    );
  }

  private handleMemberCommand(client: Client, request: Request): void {
    const { reply } = client;
    client.noEvict = true;
    client.skipsAofWait = true;
    client.hideArgument(2);
    if (request.isWord(1, 'changes')) return this.replyWithChanges(client);
    if (request.isWord(1, 'probe')) return this.probes.respond(client, request.text(2));
    this.memberSeenAtMs = this.server.steadyNowMs;
    if (request.isWord(1, 'ping')) return reply.integer(this.server.cronTimer.isIdle ? SERVER_IDLE : 0);
    if (request.isWord(1, 'read')) {
      this.channel.attach(client);
      return this.stateReporter.respond(client);
    }
    if (request.isWord(1, 'announced')) {
      this.replication.misdirectedClients.onSentinelSwitched();
      return reply.ok();
    }
    if (request.isWord(1, 'busy')) return this.handleBusyNotice(client, request.text(2));
    if (request.isWord(1, 'limits')) return this.handleLimits(client, request.text(2));
    if (request.isWord(1, 'clock')) return this.correctClock(client, request.text(2));
    if (request.isWord(1, 'takeover')) return this.handleTakeover(client, request.text(2));
    if (request.isWord(1, 'promote')) return this.forceSlots(client, 'promote', request.text(2));
    if (request.isWord(1, 'adopt')) return this.forceSlots(client, 'adopt', request.text(2));
    if (request.isWord(1, 'rewrites')) {
      this.mayRewrite = !request.isWord(2, 'defer');
      return reply.ok();
    }
    if (request.isWord(1, 'snapshots')) {
      this.maySendSnapshot = !request.isWord(2, 'defer');
      this.replication.fullSync.requestCheck();
      return reply.ok();
    }
    if (request.isWord(1, 'branched')) {
      this.dataset.confirmBranch(request.text(2));
      return reply.ok();
    }
    if (request.isWord(1, 'silent')) {
      this.replication.group.masterLoss.recordReport(request.text(2));
      return reply.ok();
    }
    const instruction = parseJson(textFromBytes(request.text(2)), instructionShape);
    if (instruction === null) reply.error('ERR Invalid instruction');
    else if (this.values === null) reply.error('LOADING The server is starting');
    else reply.bulk(bytesFromText(JSON.stringify(this.applyInstruction(instruction, this.values))));
  }

  private handleBusyNotice({ reply }: Client, json: string): void {
    const notice = parseJson(json, busyNoticeShape);
    if (notice === null) return reply.error('ERR Invalid notice');
    this.replication.group.busyPeers.recordReport(notice.peers, notice.ageMs);
    reply.ok();
  }

  private handleLimits({ reply }: Client, json: string): void {
    const limits = parseJson(json, commandLimitsShape);
    if (limits === null) return reply.error('ERR Invalid limits');
    this.server.runningCommand.hasBusyTimeout = limits.hasBusyTimeout;
    this.quarantine = limits.quarantine;
    reply.ok();
  }

  private correctClock({ reply }: Client, json: string): void {
    const correction = parseJson(json, clockCorrectionShape);
    if (correction === null) reply.error('ERR Invalid correction');
    else if (this.server.expiryClock.correct(correction.correctionMs, correction.computedAtMs)) reply.ok();
    else reply.error('BUSY The correction is outdated');
  }

  private handleTakeover({ reply }: Client, json: string): void {
    const takeover = parseJson(json, takeoverShape);
    if (takeover === null) return reply.error('ERR Invalid takeover');
    reply.ok();
    takeOver(this.server, this.replication, this.cluster(), takeover);
  }

  private forceSlots({ reply }: Client, action: 'promote' | 'adopt', ranges: string): void {
    const slots = ranges === '' ? new SlotSet() : parseRanges(ranges);
    const cluster = this.server.persistenceStatus.loading === null ? this.cluster() : null;
    if (slots === null || cluster === null)
      return reply.error('ERR Invalid slots, or no running cluster node');
    const refusal = cluster.forcedSlots[action](slots);
    if (refusal === null) reply.ok();
    else reply.error(`ERR ${refusal}`);
  }

  private replyWithChanges({ reply }: Client): void {
    const { values } = this;
    if (values !== null) this.readFile(values);
    if (values === null || !this.isInformed) reply.error('LOADING This server has not got the changes yet');
    else reply.bulk(bytesFromText(JSON.stringify(values.changes.all())));
  }

  private applyInstruction(instruction: Instruction, values: GroupSettings): ServerStatus {
    const { server, gate, batches } = this;
    const { ledger, confirms, isCutOff, keptReplicas } = instruction;
    const isKnown = instruction.runId === server.runId;
    if (isKnown && ledger !== undefined) {
      values.applyChanges(ledger.changes);
      this.digest = ledger.digest;
      this.position = ledger.position;
    }
    if (isKnown && confirms !== undefined) gate.open(confirms);
    if (isCutOff === true && server.role !== 'master') gate.close('absence');
    if (isKnown) batches.follow(instruction);
    if (keptReplicas !== undefined) this.dismissReplicas(keptReplicas);
    this.channel.markRead('status');
    return {
      runId: server.runId,
      digest: this.digest,
      position: this.position,
      doubt: gate.closureId,
      isMaster: server.role === 'master',
      ...batches.status,
      files: isKnown ? undefined : values.files,
      harmful: values.harmful,
    };
  }

  private dismissReplicas(kept: readonly string[]): void {
    for (const { client, address, port } of this.replication.replicas.receivers) {
      if (isInternalClient(client) && !kept.includes(formatAddress({ host: address, port })))
        this.server.clients.dismiss(client, 'the secret of the members has changed');
    }
  }

  private tick(): void {
    const { server, values } = this;
    if (server.role !== 'master') this.closeGateAfterPause();
    const isMemberSilent = server.steadyNowMs - this.memberSeenAtMs > MEMBER_TIMEOUT_MS;
    // A replica closes its access gate if its member hangs, because it then gets no changes, while the other members continue without it.
    if (server.role !== 'master' && isMemberSilent) this.gate.close('absence');
    this.isInformed ||= this.gate.closureId === 0;
    this.replicaQuery.tick(this.isInformed);
    this.tickedAtMs = server.steadyNowMs;
    // Reads the ledger's file while the member is silent, because a setting can break the member's connection, and the file may revert that
    // setting.
    if (values !== null && isMemberSilent) this.readFile(values);
  }

  private closeGateAfterPause(): void {
    if (this.server.steadyNowMs - this.tickedAtMs <= MAX_PAUSE_MS) return;
    this.tickedAtMs = this.server.steadyNowMs;
    this.gate.close('absence');
  }

  /** A corrupt ledger file is ignored, because the member reports it, and sends its changes anyway. */
  private readFile(values: GroupSettings): void {
    const { config, platform, log } = this.server;
    const path = join(sharedDirectoryOf(config.filePath ?? '', platform.disk), CHANGES_FILE);
    const version = platform.disk.versionSync(path);
    if (version === this.fileVersion) return;
    this.fileVersion = version;
    try {
      if (platform.disk.statusSync(path) === null) return;
      const file = parseChangesFile(platform.disk.readFileSync(path), lineShape);
      if (file === null) return;
      values.applyChanges(file.changes.all());
      this.position = file.runs.at(-1);
      this.isInformed ||= file.isInformed;
    } catch (error) {
      if (!isSystemError(error)) throw error;
      log.warning(bytesFromText(`Cannot read ${path}: ${systemErrorText(error)}`));
    }
  }
}

function isChange({ transaction }: Client, command: Command, request: Request): boolean {
  if (transaction === null) return command.isAdmin && changesGroup(command, request);
  if (command.name !== 'exec' || transaction.failed) return false;
  const { commands } = transaction;
  for (let i = 0; i < commands.length; i++)
    if (commands[i].isAdmin && changesGroup(commands[i], transaction.requestAt(i))) return true;
  return false;
}

function changesGroup({ fullName }: Command, request: Request): boolean {
  return groupWideShare(fullName, () => request.texts(2)) !== 'none';
}
