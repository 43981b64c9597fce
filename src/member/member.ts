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
import { formatAddress } from '../client/address.js';
import type { Credentials } from '../client/credentials.js';
import type { Listener, Timer } from '../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../base/platform/system-errors.js';
import type { Proxy } from '../proxy/proxy.js';
import { listeningOnAll } from './addresses/bind-addresses.js';
import { peerConditions } from './decisions/peer-conditions.js';
import { describeGuarantees } from './decisions/durable-mode-switch.js';
import { GroupView } from './decisions/group-view.js';
import { checkMemberDirectory } from './group-formation-controller.js';
import type { DataEvidence } from './model/dataset-identity.js';
import { ServeError } from './model/errors.js';
import { addressOf, serverName } from './model/member-list.js';
import type { MemberCondition } from './model/status-conditions.js';
import { SilentBackups } from './model/backup-knowledge.js';
import { blockerCondition, type Group, type Report, type Blocker } from './model/status-report.js';
import type { ReconcileScheduler } from './model/reconcile-scheduler.js';
import type { Machine, MemberSettings } from './model/settings.js';
import { handleAdminCommand, type AdminContext } from './admin-commands.js';
import { membersToWatch } from './decisions/watched-members.js';
import { buildLocalReport } from './local-status-report.js';
import { BUSY_CHECK_MS, HEARTBEAT_MS, RECONCILE_RETRY_MS } from './timeouts.js';
import { MemberComponents } from './member-components.js';

export class Member {
  /** Set while the member waits for its turn to shut down. Published in the report. */
  isLeaving = false;
  /** Set by the backup component. Published in the report. */
  backup: Report['backup'];
  readonly schedule: ReconcileScheduler;
  private readonly silentBackups = new SilentBackups();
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
    this.components = new MemberComponents(machine, settings, {
      report: () => this.report,
      groupView: () => this.groupView,
      reconcile: () => this.reconcile(),
      executeAdminCommand: (request, done) => handleAdminCommand(() => this.adminContext(), request, done),
      stop: (error) => this.stop(error),
    });
    const { schedule, memberDirectory } = this.components;
    this.schedule = schedule;
    if (memberDirectory.stateProblem === null) checkMemberDirectory(memberDirectory, settings);
  }

  get isReady(): boolean {
    return this.phase === 'running' && this.components.servers.isReady;
  }

  /** Whether the other members have removed this member from their lists, but may still need its vote. */
  get isDeparting(): boolean {
    return this.components.removal.isUnderWay;
  }

  /** Whether the member has no group yet, or a group that is withheld from clients because of evidence of existing data. */
  get isUndecided(): boolean {
    return this.components.formationController.isUndecided;
  }

  /** @param evidence null if the backup location is empty */
  setBackupEvidence(evidence: DataEvidence | null): void {
    this.components.formationController.backupEvidence = evidence;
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
    return this.components.peers.reports;
  }

  /** Requests new reports from the other members. The returned function tells whether all reports are newer than this call. */
  refreshReports(): () => boolean {
    const { peers } = this.components;
    const first = peers.beginRound();
    return () =>
      [...peers.contacts.values()].every(({ kind, round }) => kind !== 'answered' || round >= first);
  }

  /** Requests new reports, and calls back when even the absent members have had a moment to respond. */
  afterRound(callback: () => void): void {
    this.components.peers.afterRound(callback);
  }

  /** Calls back after each reconciliation, until the returned function is called. */
  subscribe(subscriber: () => void): () => void {
    this.subscribers.add(subscriber);
    return () => void this.subscribers.delete(subscriber);
  }

  get proxy(): Proxy | null {
    return this.components.servers.proxy;
  }

  /** The credentials for monitoring. Null while the member does not participate in a group, because it may lack the group's secret. */
  get observerLogin(): Credentials | null {
    return this.components.servers.haveStarted ? this.components.users.loginOf('observer') : null;
  }

  /** The SHA-256 of each password that clients may use. */
  get acceptedPasswordHashes(): readonly string[] {
    return this.components.passwords.acceptedHashes;
  }

  start(): void {
    const { log, memberDirectory, port } = this.components;
    const { platform } = this.machine;
    const { self, bindHost, listenTls, list } = this.settings;
    const address = { host: bindHost, port: addressOf(self, 'peers').port };
    const onFailure = (error: Error): void => log.verbose(`No TLS connection with a peer: ${error.message}`);
    const options = listenTls === null ? {} : { tls: { settings: listenTls, onFailure } };
    log.notice(`This member is ${self}. ${describeGuarantees(list, memberDirectory.state.group)}`);
    listeningOnAll(platform.network, this.settings).listen(
      address,
      options,
      (connection) => port.accept(connection),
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
    const { formationController, port, servers, peers } = this.components;
    if (this.phase === 'stopping') return;
    this.phase = 'stopping';
    formationController.close();
    this.publish();
    const finish = (): void => {
      this.listener?.close();
      this.ticker?.cancel();
      port.close();
      servers.close();
      this.components.admissionController.close();
      this.schedule.close();
      peers.watch([]);
      this.onStopped(error);
    };
    servers.stop(finish);
  }

  private reconcile(): void {
    const { peers, servers, accessCoordinator } = this.components;
    const { schedule, settings } = this;
    if (this.listener === null) return;
    this.isSettled = false;
    settings.list = settings.currentList?.() ?? settings.list;
    this.silentBackups.update(
      settings.list.names.filter((name) => name !== settings.self),
      peers.reports,
    );
    this.reconcileMembership();
    this.publish();
    const isAnySlow = servers.supervisors.some(({ stallMonitor }) => stallMonitor.isSlowOrStalled);
    if (!this.isSettled || isAnySlow || accessCoordinator.hasWork)
      schedule.wakeAt(schedule.monotonicMs() + RECONCILE_RETRY_MS);
  }

  private publish(): void {
    if (this.components.exchange.publish(this.groupView)) this.schedule.resetBackoff();
    this.components.admissionController.selfProbes.refresh();
    for (const subscriber of this.subscribers) subscriber();
  }

  /** One timer serves all periodic work, because waking up is most of an idle member's cost. */
  private startTicker(): void {
    // Checks well within `--down-after`, because the proxies must learn which command a master is stuck in before the failover.
    const checkMs = Math.max(RECONCILE_RETRY_MS, Math.min(BUSY_CHECK_MS, this.settings.downAfterMs / 3));
    const ticksPerHeartbeat = Math.ceil(HEARTBEAT_MS / checkMs);
    let ticks = 0;
    this.ticker = this.machine.platform.timers.every(Math.floor(HEARTBEAT_MS / ticksPerHeartbeat), () => {
      for (const { stallMonitor } of this.components.servers.supervisors)
        if (stallMonitor.readWorkHeartbeat()) this.schedule.onEvent();
      if (++ticks % ticksPerHeartbeat === 0) this.heartbeat();
    });
  }

  private heartbeat(): void {
    const { servers, peers, admissionController, rollbackDetector } = this.components;
    const { settings } = this;
    const { supervisors } = servers;
    peers.heartbeat();
    admissionController.selfProbes.heartbeat();
    const isQuiet = this.isSettled && (this.proxy?.counters.clients ?? 0) === 0;
    for (const supervisor of supervisors) supervisor.heartbeat(this.phase === 'running', isQuiet);
    if (this.phase === 'running' && servers.haveStarted && peers.reports.length > 0)
      rollbackDetector.heartbeat(peers.contacts, servers.activity);
    // Files and measurements change without an event, so the heartbeat polls them.
    this.schedule.sample([
      settings.passwords(),
      settings.currentList?.(),
      supervisors.map(({ fitness, usedBytes }) => [fitness.report, usedBytes]),
    ]);
  }

  private reconcileMembership(): void {
    const { servers, exchange, memberDirectory, repair, addresses, peers } = this.components;
    for (const { server, shard } of servers.supervisors)
      exchange.slowLog.addLocal(server?.view?.slowLog ?? null, serverName(this.settings.self, shard?.number));
    this.reconcileAccess();
    if (this.phase === 'stopping') return;
    servers.watch(this.groupView?.localMember ?? this.report, this.groupView);
    const { group } = memberDirectory.state;
    this.directoryError = null;
    try {
      if (repair.tryRecoverState()) this.resume();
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
    addresses.follow(peers.contacts, exchange.unlistedMembers.names);
  }

  private reconcileAccess(): void {
    const { memberDirectory, servers, peers, accessCoordinator } = this.components;
    const { group } = memberDirectory.state;
    for (const { access, server } of servers.supervisors) access.attach(server);
    const groupView = (this.groupView = group && new GroupView(this.report, group, peers.contacts));
    // A server's clock must be corrected before the access coordinator lets the server accept clients.
    if (groupView !== null)
      for (const { supervisor, local } of servers.placedIn(groupView)) supervisor.followMaster(local);
    accessCoordinator.reconcile(groupView);
  }

  /**
   * Runs the startup checks that a corrupt state file had prevented.
   * @throws ServeError
   */
  private resume(): void {
    const { log, memberDirectory, peers } = this.components;
    log.notice(`${memberDirectory.statePath} is valid again.`);
    this.components.renewAdmissionController();
    checkMemberDirectory(memberDirectory, this.settings);
    peers.watch([]);
    this.schedule.onEvent();
  }

  private reconcileFormation(): void {
    const { peers, formationController } = this.components;
    const { self, list } = this.settings;
    peers.watch(list.names.filter((name) => name !== self));
    if (formationController.isBusy) return;
    formationController.searchFiles();
    const conditions = formationController.reconcile(this.report);
    if (conditions === null) this.reportConditions([]);
    else this.components.conditions.replace(conditions);
  }

  private reconcileGroup(group: Group): void {
    const { settings, servers, peers, exchange, relay, groupLogger, partitionGuard } = this.components;
    const { admissionController, removal, rollbackDetector, datasets } = this.components;
    const { secretController, passwords, users } = this.components;
    const groupView = new GroupView(this.report, group, peers.contacts);
    const formerNames = admissionController.formerNames.filter((name) => name !== settings.self);
    peers.watch([
      ...membersToWatch(groupView, exchange.unlistedMembers.names),
      ...formerNames,
      ...removal.successors,
    ]);
    if (this.phase === 'retired') return;
    if (groupView.isInWrongGroup) return this.stop(this.wrongGroupError());
    const isBehind = secretController.adopt(groupView.contacts);
    if (!servers.haveStarted) return isBehind ? undefined : this.startIfAdmitted(groupView);
    if (!isBehind && !admissionController.staysAdmitted(groupView)) return this.withdraw();
    if (rollbackDetector.isRolledBack(groupView.contacts)) return this.withdraw();
    passwords.learn(groupView);
    users.recordPasswords(passwords.acceptedHashes);
    const { proxy } = servers;
    const conditions = servers.reconcile(groupView);
    const processes = servers.supervisors.flatMap(({ server }) => server ?? []);
    const datasetConditions = datasets.reconcile(groupView, processes);
    secretController.reconcile(groupView, passwords.retirements);
    this.isSettled = servers.areServing('every') && groupView.health === 'healthy';
    this.reportConditions([
      ...datasetConditions,
      ...conditions,
      ...relay.conditions,
      ...admissionController.conditions,
      ...peerConditions(groupView),
      ...exchange.unlistedMembers.conditions(groupView),
    ]);
    groupLogger.reconcile(groupView, proxy?.counters.pausedMs ?? 0);
    if (settings.refusesWhenCutOff === true && proxy !== null)
      partitionGuard.reconcile(groupView, servers.areServing('some'), proxy);
    if (removal.reconcile(groupView, servers.single?.server ?? null)) this.withdraw();
  }

  private startIfAdmitted(groupView: GroupView): void {
    const { admissionController, removal, servers, rollbackDetector, passwords } = this.components;
    const isHeldBack = removal.blocksStart(groupView);
    if (!admissionController.admits(groupView))
      return this.reportConditions(
        admissionController.blocker === null
          ? [...admissionController.conditions, ...peerConditions(groupView)]
          : [],
      );
    if (isHeldBack) return this.reportConditions([]);
    const blockers = removal.prepareReturn(groupView);
    if (blockers !== null) return this.reportConditions(blockers);
    // Adopts the newest layout first, because a server that the group has removed in the meantime must not start.
    if (servers.layouts?.adopt(groupView) === true) return;
    if (rollbackDetector.isRolledBack(groupView.contacts)) {
      if (!rollbackDetector.isIdle) return;
      rollbackDetector.distrustFiles(groupView.contacts);
    }
    passwords.learn(groupView);
    servers.start(groupView.group);
    this.schedule.onEvent();
  }

  private get blocker(): Blocker | undefined {
    const { admissionController, repair } = this.components;
    return admissionController.blocker ?? repair.blocker ?? this.directoryError ?? undefined;
  }

  private reportConditions(conditions: readonly MemberCondition[]): void {
    const { blocker } = this;
    this.components.conditions.replace(
      blocker === undefined ? conditions : [blockerCondition(blocker), ...conditions],
    );
  }

  private wrongGroupError(): ServeError {
    const text = `the directory ${this.settings.directory} belongs to a different group than the other members. If this directory has your data, the others may have formed a new group on empty or unmounted volumes: stop them, and start them with their own directories. Otherwise move this one away to join their group.`;
    return new ServeError('BAD_FOLDER', text);
  }

  /** Stops the components. The member keeps responding to its peers, and restarts the components when it is admitted again. */
  private withdraw(): void {
    this.phase = 'retired';
    this.reportConditions([]);
    this.components.servers.stop(() => {
      if (this.phase !== 'retired') return;
      this.components.servers.reset();
      this.phase = 'running';
    });
  }

  private adminContext(): AdminContext {
    const { components, report, phase, schedule } = this;
    return { ...components, report, isRunning: phase === 'running', onChange: schedule.onEvent };
  }
}
