/**
 * A member of `vedette serve`: the process that finds its peers, forms or joins their group, and supervises the servers and the proxy on
 * its machine.
 *
 * The servers elect their master and replicate by themselves. The member handles everything around that: formation, admission,
 * configuration, repair, users and settings, and the master's address for clients. Any member can be killed, partitioned or restarted
 * between two steps of that work, and no coordinator could resume it.
 *
 * So a member runs no multi-step procedures. {@link Member.reconcile} derives every action from the members' latest reports, and is safe to
 * repeat. Besides those reports it relies only on the state in the data directory and on how long conditions have lasted, so a member can
 * be killed at any moment.
 *
 * A reconciliation runs after each event, at deadlines, and periodically (model/reconcile-scheduler.ts). Its steps depend on their order:
 *
 * 1. Build the group view, pass the current master on to the proxy and the Sentinel port, and advance changes of users and settings. This
 *    continues during a shutdown, because clients wait for it.
 * 2. Check for slow and stuck servers.
 * 3. Without a group, found or join one (group-formation-controller.ts). With a group, start the components once the member is admitted (admission/),
 *    reconcile them (supervision/), and stop them if the member loses its admission or leaves.
 * 4. Publish the resulting report to the peers, which makes them reconcile in turn.
 */
import { join } from 'node:path';
import { formatAddress } from '../client/address.js';
import type { Credentials } from '../client/credentials.js';
import { MEMBER_DIRECTORY } from '../instance/launch/member-files.js';
import type { Logger } from '../base/log/logger.js';
import type { Listener, Timer } from '../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../base/platform/system-errors.js';
import type { Proxy } from '../proxy/proxy.js';
import { AccessCoordinator } from './access/access-coordinator.js';
import { flagLinesOf } from './access/config-file-precedence.js';
import { ConfigLedger } from './access/config-ledger.js';
import { Passwords } from './access/passwords.js';
import { SecretRotationController } from './access/secret-rotation-controller.js';
import { KnownAddresses } from './addresses/known-addresses.js';
import { listeningOnAll } from './addresses/bind-addresses.js';
import { AdmissionController } from './admission/admission-controller.js';
import { VolumeRollbackDetector } from './admission/volume-rollback-detector.js';
import { PartitionGuard } from './partition-guard.js';
import { peerConditions } from './decisions/peer-conditions.js';
import { describeGuarantees } from './decisions/durable-mode-switch.js';
import { GroupView } from './decisions/group-view.js';
import { TunnelRelay } from './detours/tunnel-relay.js';
import { PeerExchange } from './peer-exchange.js';
import { MarkerFile } from './directory/marker-file.js';
import { MemberDirectory } from './directory/member-directory.js';
import { checkMemberDirectory, GroupFormationController } from './group-formation-controller.js';
import { GroupLogger } from './group-logger.js';
import { DatasetIdentityController } from './controllers/dataset-identity-controller.js';
import { MemberRemovalController } from './controllers/member-removal-controller.js';
import type { DataEvidence } from './model/dataset-identity.js';
import { ServeError } from './model/errors.js';
import { addressOf, isSharded, serverName } from './model/member-list.js';
import type { MemberCondition } from './model/status-conditions.js';
import { SilentBackups } from './model/backup-knowledge.js';
import { UNLIMITED_PROCESS } from './model/process-limits.js';
import { blockerCondition, type Group, type Report, type Blocker } from './model/status-report.js';
import { ReconcileScheduler } from './model/reconcile-scheduler.js';
import type { Machine, MemberSettings } from './model/settings.js';
import { InternalUsers } from './model/internal-users.js';
import { StatusConditionLog } from './status-condition-log.js';
import { executeAdminCommand, LOSSY_COMMANDS, type AdminContext } from './admin-commands.js';
import { membersToWatch } from './decisions/watched-members.js';
import { buildLocalReport, type MemberComponents } from './local-status-report.js';
import { PeerPort } from './peers/peer-port.js';
import type { PeersOwner } from './peers/peer-stream.js';
import { Peers } from './peers/peers.js';
import type { AdminCallback, AdminRequest } from './peers/protocol.js';
import { RepairController } from './repair/repair-controller.js';
import type { Servers } from './supervision/servers.js';
import { ShardServers } from './supervision/shard-servers.js';
import { SingleServer } from './supervision/single-server.js';
import { BUSY_CHECK_MS, HEARTBEAT_MS, RECONCILE_RETRY_MS } from './timeouts.js';

export class Member {
  /** Set while the member waits for its turn to shut down. Published in the report. */
  isLeaving = false;
  /** Set by the backup component. Published in the report. */
  backup: Report['backup'];
  readonly schedule: ReconcileScheduler;
  private readonly log: Logger;
  private readonly memberDirectory: MemberDirectory;
  private readonly runId: string;
  private readonly users: InternalUsers;
  private readonly ledger: ConfigLedger;
  private readonly accessCoordinator: AccessCoordinator;
  private readonly secretController: SecretRotationController;
  private readonly passwords: Passwords;
  private readonly conditions: StatusConditionLog;
  private readonly groupLogger: GroupLogger;
  private readonly peers: Peers;
  private readonly exchange: PeerExchange;
  private readonly silentBackups = new SilentBackups();
  private readonly relay: TunnelRelay;
  private readonly port: PeerPort;
  private readonly servers: Servers;
  private admissionController: AdmissionController;
  private readonly repair: RepairController;
  private readonly addresses: KnownAddresses;
  private readonly partitionGuard: PartitionGuard;
  private readonly formationController: GroupFormationController;
  private readonly departure: MemberRemovalController;
  private readonly datasets: DatasetIdentityController;
  private readonly generations: VolumeRollbackDetector;
  private readonly components: MemberComponents;
  private listener: Listener | null = null;
  private ticker: Timer | null = null;
  private groupView: GroupView | null = null;
  private readonly subscribers = new Set<() => void>();
  private phase: Report['phase'] = 'running';
  /** Set if the last reconciliation failed because of a file system error. */
  private directoryError: Blocker | null = null;
  /** Whether the group was healthy at the last reconciliation. */
  private isSettled = false;

  /**
   * @param onStopped called once, when all components have stopped
   * @throws ServeError
   */
  constructor(
    private readonly machine: Machine,
    private readonly settings: MemberSettings,
    private readonly onStopped: (error: ServeError | null) => void,
  ) {
    const { platform, network } = machine;
    this.log = machine.logOf('member');
    const schedule = (this.schedule = new ReconcileScheduler(platform, () => this.reconcile()));
    this.memberDirectory = new MemberDirectory(platform, settings, this.log);
    this.memberDirectory.onSaved = schedule.onEvent;
    this.addresses = new KnownAddresses(platform, join(settings.directory, MEMBER_DIRECTORY), settings);
    this.runId = platform.random.hex(40);
    this.users = new InternalUsers(platform.hash, () => this.memberDirectory.keyring);
    this.ledger = new ConfigLedger(platform, settings, this.log, this.schedule.onEvent);
    this.secretController = new SecretRotationController(platform, this.memberDirectory, this.log, schedule);
    this.passwords = new Passwords(platform, settings, this.ledger, schedule);
    this.conditions = new StatusConditionLog(schedule, this.log);
    this.groupLogger = new GroupLogger(platform.clock, this.log);
    const markerFile =
      settings.markerFile === undefined
        ? null
        : new MarkerFile(platform.disk, settings.markerFile, settings.self, this.log);
    const datasets = (this.datasets = new DatasetIdentityController(
      platform,
      this.memberDirectory,
      markerFile,
      this.log,
      schedule,
    ));
    const generations = (this.generations = new VolumeRollbackDetector(
      platform,
      this.memberDirectory,
      this.log,
    ));
    const { peerConnections } = settings.limits ?? UNLIMITED_PROCESS;
    this.relay = new TunnelRelay({
      network,
      users: this.users,
      acceptsUser: (login) => this.exchange.acceptsUser(login),
      schedule,
      groupView: () => (this.servers.haveStarted ? this.groupView : null),
      addressOfNode: (id) => this.proxy?.addressOfNode(id),
      onRequested: () =>
        this.servers.supervisors.forEach(({ fitness }) => fitness.links.checkNewConnection()),
    });
    this.port = new PeerPort(
      platform.timers,
      (request, reply) => this.exchange.respond(request, reply),
      peerConnections,
      () => this.servers.single?.controller?.witness ?? null,
      this.relay,
    );
    const owner = this.peersOwner();
    this.peers = new Peers(
      { clock: platform.clock, timers: platform.timers, network },
      {
        ...owner,
        request: (receiver) => this.exchange.request(receiver, true),
        handleResponse: (response) => this.exchange.handleResponse(response),
      },
    );
    this.accessCoordinator = new AccessCoordinator({
      platform,
      self: settings.self,
      log: this.log,
      ledger: this.ledger,
      peers: this.peers,
      schedule,
      flagLines: flagLinesOf(settings),
      checkLeadership: (name, shard, callback) => this.exchange.checkLeadership(name, shard, callback),
      onChange: owner.onChange,
    });
    const { runId, memberDirectory, users, passwords, ledger, accessCoordinator, peers } = this;
    this.exchange = new PeerExchange(
      {
        machine,
        settings,
        runId,
        memberDirectory,
        users,
        passwords,
        ledger,
        accessCoordinator,
        peers,
        generations,
        schedule,
      },
      {
        report: () => this.report,
        hasComponents: () => this.servers.haveStarted,
        offset: () => this.servers.single?.server?.view?.shared.offset ?? null,
        push: (topic) => this.port.push(topic),
        proxy: () => this.proxy,
        recordExpectedDataset: (id) => datasets.recordExpectedDataset(id),
        recordServedDataset: (id) => datasets.recordServedDataset(id),
        executeAdminCommand: (request, done) => this.handleAdminCommand(request, done),
      },
    );
    const context = {
      machine,
      settings,
      memberDirectory,
      serverFiles: memberDirectory,
      log: this.log,
      onChange: owner.onChange,
    };
    this.admissionController = this.createAdmissionController();
    this.repair = new RepairController(context);
    this.partitionGuard = new PartitionGuard(schedule, peers, settings.downAfterMs, this.log, (error) =>
      this.stop(error),
    );
    this.departure = new MemberRemovalController(this.memberDirectory, this.log);
    this.servers = new (isSharded(settings.list) ? ShardServers : SingleServer)({
      ...context,
      users,
      passwords,
      ledger,
      accessCoordinator,
      peers,
      schedule,
      repair: this.repair,
      fileUsers: this.exchange.fileUsers,
      lastResponseAtMs: (name) => peers.lastResponseAtMs(name),
      onFailure: (error) => this.stop(error),
    });
    this.formationController = new GroupFormationController(
      { ...context, peers, markerFile, repair: this.repair, unlistedMembers: this.exchange.unlistedMembers },
      { onConflict: (error) => this.stop(error) },
    );
    const { addresses, formationController, conditions, exchange, servers } = this;
    this.components = {
      ...context,
      runId,
      passwords,
      ledger,
      accessCoordinator,
      peers,
      addresses,
      formationController,
      datasets,
      notes: conditions,
      exchange,
      servers,
      repair: this.repair,
    };
    if (memberDirectory.stateProblem === null) checkMemberDirectory(memberDirectory, settings);
  }

  get isReady(): boolean {
    return this.phase === 'running' && this.servers.isReady;
  }

  /** Whether the other members have removed this member from their lists, but may still need its vote. */
  get isDeparting(): boolean {
    return this.departure.isUnderWay;
  }

  /** Whether the member has no group yet, or a group that is withheld from clients because of evidence of existing data. */
  get isUndecided(): boolean {
    return this.formationController.isUndecided;
  }

  /** @param evidence null if the backup location is empty */
  setBackupEvidence(evidence: DataEvidence | null): void {
    this.formationController.backupEvidence = evidence;
    this.schedule.onEvent();
  }

  get report(): Report {
    const { phase, isReady, isLeaving, backup, blocker } = this;
    const silentBackups = this.silentBackups.current;
    return buildLocalReport(this.components, {
      phase,
      isReady,
      isLeaving,
      backup,
      silentBackups,
      trouble: blocker,
    });
  }

  /** The reports of the other members that are reachable. */
  get otherReports(): Report[] {
    return this.peers.reports;
  }

  /** Requests new reports from the other members. The returned function tells whether all reports are newer than this call. */
  refreshReports(): () => boolean {
    const first = this.peers.beginRound();
    return () =>
      [...this.peers.contacts.values()].every(({ kind, round }) => kind !== 'answered' || round >= first);
  }

  /** Requests new reports, and calls back when even the absent members have had a moment to respond. */
  afterRound(callback: () => void): void {
    this.peers.afterRound(callback);
  }

  /** Calls back after each reconciliation, until the returned function is called. */
  subscribe(subscriber: () => void): () => void {
    this.subscribers.add(subscriber);
    return () => void this.subscribers.delete(subscriber);
  }

  get proxy(): Proxy | null {
    return this.servers.proxy;
  }

  /** The credentials for monitoring. Null while the member does not participate in a group, because it may lack the group's secret. */
  get observerLogin(): Credentials | null {
    return this.servers.haveStarted ? this.users.loginOf('observer') : null;
  }

  /** The SHA-256 of each password that clients may use. */
  get acceptedPasswordHashes(): readonly string[] {
    return this.passwords.acceptedHashes;
  }

  start(): void {
    const { platform } = this.machine;
    const { self, bindHost, listenTls, list } = this.settings;
    const address = { host: bindHost, port: addressOf(self, 'peers').port };
    const onFailure = (error: Error): void =>
      this.log.verbose(`No TLS connection with a peer: ${error.message}`);
    const options = listenTls === null ? {} : { tls: { settings: listenTls, onFailure } };
    this.log.notice(`This member is ${self}. ${describeGuarantees(list, this.memberDirectory.state.group)}`);
    listeningOnAll(platform.network, this.settings).listen(
      address,
      options,
      (connection) => this.port.accept(connection),
      (error, listener) => {
        if (listener === null)
          return this.stop(
            new ServeError(
              'PORT_IN_USE',
              `cannot listen on ${formatAddress(address)}: ${systemErrorText(error)}`,
            ),
          );
        if (this.phase === 'stopping') return listener.close();
        this.listener = listener;
        this.startTicker();
        this.reconcile();
      },
    );
  }

  stop(error: ServeError | null = null): void {
    if (this.phase === 'stopping') return;
    this.phase = 'stopping';
    this.formationController.close();
    this.publish();
    const finish = (): void => {
      this.listener?.close();
      this.ticker?.cancel();
      this.port.close();
      this.servers.close();
      this.admissionController.close();
      this.schedule.close();
      this.peers.watch([]);
      this.onStopped(error);
    };
    this.servers.stop(finish);
  }

  private peersOwner(): PeersOwner {
    return { request: (receiver) => this.exchange.request(receiver), onChange: this.schedule.onEvent };
  }

  private createAdmissionController(): AdmissionController {
    const { machine, settings, memberDirectory, log, schedule } = this;
    const onSecretChange = (): void => {
      this.peers.watch([]);
      this.schedule.onEvent();
    };
    return new AdmissionController(
      { machine, settings, memberDirectory, log, schedule },
      { ...this.peersOwner(), onSecretChange, localRunId: this.runId },
    );
  }

  private reconcile(): void {
    const { schedule, settings } = this;
    if (this.listener === null) return;
    this.isSettled = false;
    settings.list = settings.currentList?.() ?? settings.list;
    this.silentBackups.update(
      settings.list.names.filter((name) => name !== settings.self),
      this.peers.reports,
    );
    this.reconcileMembership();
    this.publish();
    const isAnySlow = this.servers.supervisors.some(({ stallMonitor }) => stallMonitor.isSlowOrStalled);
    if (!this.isSettled || isAnySlow || this.accessCoordinator.hasWork)
      schedule.wakeAt(schedule.monotonicMs() + RECONCILE_RETRY_MS);
  }

  private publish(): void {
    if (this.exchange.publish(this.groupView)) this.schedule.resetBackoff();
    this.admissionController.selfProbes.refresh();
    for (const subscriber of this.subscribers) subscriber();
  }

  /** One timer serves all periodic work, because waking up is most of an idle member's cost. */
  private startTicker(): void {
    // Checks well within `--down-after`, because the proxies must learn which command a master is stuck in before the failover.
    const checkMs = Math.max(RECONCILE_RETRY_MS, Math.min(BUSY_CHECK_MS, this.settings.downAfterMs / 3));
    const ticksPerHeartbeat = Math.ceil(HEARTBEAT_MS / checkMs);
    let ticks = 0;
    this.ticker = this.machine.platform.timers.every(Math.floor(HEARTBEAT_MS / ticksPerHeartbeat), () => {
      for (const { stallMonitor } of this.servers.supervisors)
        if (stallMonitor.readWorkHeartbeat()) this.schedule.onEvent();
      if (++ticks % ticksPerHeartbeat === 0) this.heartbeat();
    });
  }

  private heartbeat(): void {
    const { settings } = this;
    const { supervisors } = this.servers;
    this.peers.heartbeat();
    this.admissionController.selfProbes.heartbeat();
    const isQuiet = this.isSettled && (this.proxy?.counters.clients ?? 0) === 0;
    for (const supervisor of supervisors) supervisor.heartbeat(this.phase === 'running', isQuiet);
    if (this.phase === 'running' && this.servers.haveStarted && this.peers.reports.length > 0)
      this.generations.heartbeat(this.peers.contacts, this.servers.activity);
    // Files and measurements change without an event, so the heartbeat polls them.
    this.schedule.sample([
      settings.passwords(),
      settings.currentList?.(),
      supervisors.map(({ fitness, usedBytes }) => [fitness.report, usedBytes]),
    ]);
  }

  private reconcileMembership(): void {
    for (const { server, shard } of this.servers.supervisors)
      this.exchange.slowLog.addLocal(
        server?.view?.slowLog ?? null,
        serverName(this.settings.self, shard?.number),
      );
    this.reconcileAccess();
    if (this.phase === 'stopping') return;
    this.servers.watch(this.groupView?.localMember ?? this.report, this.groupView);
    const { group } = this.memberDirectory.state;
    this.directoryError = null;
    try {
      if (this.repair.tryRecoverState()) this.resume();
      else if (group === null) this.reconcileFormation();
      else this.reconcileGroup(group);
    } catch (error) {
      if (error instanceof ServeError) return this.stop(error);
      // Not fatal, because the running components do not need the file, and the next reconciliation reads it again.
      if (!isSystemError(error)) throw error;
      const text = `${this.settings.self} cannot use its data directory: ${error.message}. It resumes automatically once that is fixed.`;
      this.directoryError = { title: 'A member cannot use its data directory', text, command: null };
      this.reportConditions([]);
    }
    this.addresses.follow(this.peers.contacts, this.exchange.unlistedMembers.names);
  }

  private reconcileAccess(): void {
    const { group } = this.memberDirectory.state;
    for (const { access, server } of this.servers.supervisors) access.attach(server);
    const groupView = (this.groupView = group && new GroupView(this.report, group, this.peers.contacts));
    // A server's clock must be corrected before the access coordinator lets the server accept clients.
    if (groupView !== null)
      for (const { supervisor, local } of this.servers.placedIn(groupView)) supervisor.followMaster(local);
    this.accessCoordinator.reconcile(groupView);
  }

  /**
   * Runs the startup checks that a corrupt state file had prevented.
   * @throws ServeError
   */
  private resume(): void {
    this.log.notice(`${this.memberDirectory.statePath} is valid again.`);
    this.admissionController.close();
    this.admissionController = this.createAdmissionController();
    checkMemberDirectory(this.memberDirectory, this.settings);
    this.peers.watch([]);
    this.schedule.onEvent();
  }

  private reconcileFormation(): void {
    const { self, list } = this.settings;
    this.peers.watch(list.names.filter((name) => name !== self));
    if (this.formationController.isBusy) return;
    this.formationController.searchFiles();
    const conditions = this.formationController.reconcile(this.report);
    if (conditions === null) this.reportConditions([]);
    else this.conditions.replace(conditions);
  }

  private reconcileGroup(group: Group): void {
    const { settings, servers, admissionController } = this;
    const groupView = new GroupView(this.report, group, this.peers.contacts);
    const formerNames = admissionController.formerNames.filter((name) => name !== settings.self);
    this.peers.watch([
      ...membersToWatch(groupView, this.exchange.unlistedMembers.names),
      ...formerNames,
      ...this.departure.successors,
    ]);
    if (this.phase === 'retired') return;
    if (groupView.isInWrongGroup) return this.stop(this.wrongGroupError());
    const isBehind = this.secretController.adopt(groupView.contacts);
    if (!servers.haveStarted) return isBehind ? undefined : this.startIfAdmitted(groupView);
    if (!isBehind && !admissionController.staysAdmitted(groupView)) return this.withdraw();
    if (this.generations.isRolledBack(groupView.contacts)) return this.withdraw();
    this.passwords.learn(groupView);
    this.users.recordPasswords(this.passwords.acceptedHashes);
    const { proxy } = servers;
    const conditions = servers.reconcile(groupView);
    const processes = servers.supervisors.flatMap(({ server }) => server ?? []);
    const datasetConditions = this.datasets.reconcile(groupView, processes);
    this.secretController.reconcile(groupView, this.passwords.retirements);
    this.isSettled = servers.areServing('every') && groupView.health === 'healthy';
    this.reportConditions([
      ...datasetConditions,
      ...conditions,
      ...this.relay.conditions,
      ...admissionController.conditions,
      ...peerConditions(groupView),
      ...this.exchange.unlistedMembers.conditions(groupView),
    ]);
    this.groupLogger.reconcile(groupView, proxy?.counters.pausedMs ?? 0);
    if (settings.refusesWhenCutOff === true && proxy !== null)
      this.partitionGuard.reconcile(groupView, servers.areServing('some'), proxy);
    if (this.departure.reconcile(groupView, servers.single?.server ?? null)) this.withdraw();
  }

  private startIfAdmitted(groupView: GroupView): void {
    const { admissionController } = this;
    const isHeldBack = this.departure.blocksStart(groupView);
    if (!admissionController.admits(groupView))
      return this.reportConditions(
        admissionController.blocker === null
          ? [...admissionController.conditions, ...peerConditions(groupView)]
          : [],
      );
    if (isHeldBack) return this.reportConditions([]);
    const blockers = this.departure.prepareReturn(groupView);
    if (blockers !== null) return this.reportConditions(blockers);
    // Adopts the newest layout first, because a server that the group has removed in the meantime must not start.
    if (this.servers.layouts?.adopt(groupView) === true) return;
    if (this.generations.isRolledBack(groupView.contacts)) {
      if (!this.generations.isIdle) return;
      this.generations.distrustFiles(groupView.contacts);
    }
    this.passwords.learn(groupView);
    this.servers.start(groupView.group);
    this.schedule.onEvent();
  }

  private get blocker(): Blocker | undefined {
    return this.admissionController.blocker ?? this.repair.blocker ?? this.directoryError ?? undefined;
  }

  private reportConditions(conditions: readonly MemberCondition[]): void {
    const { blocker } = this;
    this.conditions.replace(blocker === undefined ? conditions : [blockerCondition(blocker), ...conditions]);
  }

  private wrongGroupError(): ServeError {
    const text = `the directory ${this.settings.directory} belongs to a different group than the other members. If this directory has your data, the others may have formed a new group on empty or unmounted volumes: stop them, and start them with their own directories. Otherwise move this one away to join their group.`;
    return new ServeError('BAD_FOLDER', text);
  }

  /** Stops the components. The member keeps responding to its peers, and restarts the components when it is admitted again. */
  private withdraw(): void {
    this.phase = 'retired';
    this.reportConditions([]);
    this.servers.stop(() => {
      if (this.phase !== 'retired') return;
      this.servers.reset();
      this.phase = 'running';
    });
  }

  private handleAdminCommand(request: AdminRequest, done: AdminCallback): void {
    if (!LOSSY_COMMANDS.includes(request.order))
      return executeAdminCommand(this.adminContext(), request, done);
    // Refreshes the reports first, because a member with more of the data may have returned since the last ones.
    this.peers.afterRound(() =>
      executeAdminCommand(this.adminContext(), request, (refusal, results) =>
        refusal === null ? this.datasets.recordLoss(() => done(null, results)) : done(refusal),
      ),
    );
  }

  private adminContext(): AdminContext {
    const { report, secretController, admissionController } = this;
    return {
      ...this.components,
      report,
      secretController,
      admissionController,
      isRunning: this.phase === 'running',
      onChange: this.schedule.onEvent,
    };
  }
}
