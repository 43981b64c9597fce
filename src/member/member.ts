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
 * A reconciliation runs after each event, at deadlines, and periodically (model/schedule.ts). Its steps depend on their order:
 *
 * 1. Build the group view, pass the current master on to the proxy and the Sentinel port, and advance changes of users and settings. This
 *    continues during a shutdown, because clients wait for it.
 * 2. Check for slow and stuck servers.
 * 3. Without a group, found or join one (forming.ts). With a group, start the components once the member is admitted (admission/),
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
import { Administrator } from './access/administrator.js';
import { flagLinesOf } from './access/config-files.js';
import { Ledger } from './access/ledger.js';
import { Passwords } from './access/passwords.js';
import { SecretController } from './access/secret-controller.js';
import { KnownAddresses } from './addresses/known-addresses.js';
import { listeningOnAll } from './addresses/listening.js';
import { Admitter } from './admission/admitter.js';
import { VolumeGenerations } from './admission/volume-generations.js';
import { CutOff } from './cut-off.js';
import { disagreements } from './decisions/disagreements.js';
import { promiseOf } from './decisions/group-size.js';
import { GroupView } from './decisions/group-view.js';
import { Relay } from './detours/relay.js';
import { Exchange } from './exchange.js';
import { Folder } from './directory/folder.js';
import { checkFolder, Forming } from './forming.js';
import { GroupLog } from './group-log.js';
import { DatasetController } from './controllers/dataset-controller.js';
import { Departure } from './controllers/departure.js';
import type { Sign } from './model/dataset.js';
import { ServeError } from './model/errors.js';
import { addressOf, isSharded, serverName } from './model/member-list.js';
import type { Note } from './model/note-kinds.js';
import { UNLIMITED_PROCESS } from './model/process-limits.js';
import { noteOf, type Group, type Report, type Trouble } from './model/report.js';
import { Schedule } from './model/schedule.js';
import type { Machine, MemberSettings } from './model/settings.js';
import { Users } from './model/users.js';
import { Notes } from './notes.js';
import { executeAdminCommand, LOSSY_COMMANDS, type AdminContext } from './admin-commands.js';
import { namesToAsk } from './decisions/watched-members.js';
import { localReport, type MemberParts } from './local-report.js';
import { PeerPort } from './peers/peer-port.js';
import type { PeersOwner } from './peers/peer-stream.js';
import { Peers } from './peers/peers.js';
import type { AdminCallback, AdminRequest } from './peers/protocol.js';
import { Repair } from './repair/repair.js';
import type { Servers } from './supervision/servers.js';
import { ShardServers } from './supervision/shard-servers.js';
import { SingleServer } from './supervision/single-server.js';
import { BUSY_CHECK_MS, HEARTBEAT_MS, RECONCILE_RETRY_MS } from './times.js';

export class Member {
  /** Set while the member waits for its turn to shut down. Published in the report. */
  isLeaving = false;
  /** Set by the backup component. Published in the report. */
  backup: Report['backup'];
  readonly schedule: Schedule;
  private readonly log: Logger;
  private readonly folder: Folder;
  private readonly runId: string;
  private readonly users: Users;
  private readonly ledger: Ledger;
  private readonly administrator: Administrator;
  private readonly secretController: SecretController;
  private readonly passwords: Passwords;
  private readonly notes: Notes;
  private readonly groupLog: GroupLog;
  private readonly peers: Peers;
  private readonly exchange: Exchange;
  private readonly relay: Relay;
  private readonly port: PeerPort;
  private readonly servers: Servers;
  private admitter: Admitter;
  private readonly repair: Repair;
  private readonly addresses: KnownAddresses;
  private readonly cutOff: CutOff;
  private readonly forming: Forming;
  private readonly departure: Departure;
  private readonly datasets: DatasetController;
  private readonly generations: VolumeGenerations;
  private readonly parts: MemberParts;
  private listener: Listener | null = null;
  private ticker: Timer | null = null;
  private groupView: GroupView | null = null;
  private readonly subscribers = new Set<() => void>();
  private phase: Report['phase'] = 'running';
  /** Set if the last reconciliation failed because of a file system error. */
  private folderTrouble: Trouble | null = null;
  /** Whether the group was healthy at the last reconciliation. */
  private isSettled = false;

  /**
   * @param onStopped called once, when all components have stopped
   * @throws ServeError
   */
  constructor(
    private readonly machine: Machine,
    private readonly settings: MemberSettings,
    private readonly onEnd: (error: ServeError | null) => void,
  ) {
    const { platform, network } = machine;
    this.log = machine.logOf('member');
    const schedule = (this.schedule = new Schedule(platform, () => this.reconcile()));
    this.folder = new Folder(platform, settings, this.log);
    this.folder.onSaved = schedule.onEvent;
    this.addresses = new KnownAddresses(platform, join(settings.directory, MEMBER_DIRECTORY), settings);
    this.runId = platform.random.hex(40);
    this.users = new Users(platform.hash, () => this.folder.keyring);
    this.ledger = new Ledger(platform, settings, this.log, this.schedule.onEvent);
    this.secretController = new SecretController(platform, this.folder, this.log, schedule);
    this.passwords = new Passwords(platform, settings, this.ledger, schedule);
    this.notes = new Notes(schedule, this.log);
    this.groupLog = new GroupLog(platform.clock, this.log);
    const datasets = (this.datasets = new DatasetController(platform, this.folder, this.log, schedule));
    const generations = (this.generations = new VolumeGenerations(platform, this.folder, this.log));
    const { peerConnections } = settings.limits ?? UNLIMITED_PROCESS;
    this.relay = new Relay({
      network,
      users: this.users,
      acceptsUser: (login) => this.exchange.acceptsUser(login),
      schedule,
      groupView: () => (this.servers.haveBegun ? this.groupView : null),
      addressOfNode: (id) => this.proxy?.addressOfNode(id),
      onRequested: () =>
        this.servers.supervisors.forEach(({ fitness }) => fitness.links.checkNewConnection()),
    });
    this.port = new PeerPort(
      platform.timers,
      (request, reply) => this.exchange.answer(request, reply),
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
        take: (answer) => this.exchange.take(answer),
      },
    );
    this.administrator = new Administrator({
      platform,
      self: settings.self,
      log: this.log,
      ledger: this.ledger,
      peers: this.peers,
      schedule,
      flagLines: flagLinesOf(settings),
      askLeads: (name, shard, callback) => this.exchange.askLeads(name, shard, callback),
      onChange: owner.onChange,
    });
    const { runId, folder, users, passwords, ledger, administrator, peers } = this;
    this.exchange = new Exchange(
      {
        machine,
        settings,
        runId,
        folder,
        users,
        passwords,
        ledger,
        administrator,
        peers,
        generations,
        schedule,
      },
      {
        report: () => this.report,
        hasParts: () => this.servers.haveBegun,
        offset: () => this.servers.single?.server?.view?.shared.offset ?? null,
        push: (topic) => this.port.push(topic),
        proxy: () => this.proxy,
        noteExpectation: (id) => datasets.noteExpectation(id),
        executeAdminCommand: (request, done) => this.takeOrder(request, done),
      },
    );
    const context = {
      machine,
      settings,
      folder,
      serverFiles: folder,
      log: this.log,
      onChange: owner.onChange,
    };
    this.admitter = this.createAdmitter();
    this.repair = new Repair(context);
    this.cutOff = new CutOff(schedule, peers, settings.downAfterMs, this.log, (error) => this.stop(error));
    this.departure = new Departure(this.folder, this.log);
    this.servers = new (isSharded(settings.list) ? ShardServers : SingleServer)({
      ...context,
      users,
      passwords,
      ledger,
      administrator,
      peers,
      schedule,
      repair: this.repair,
      fileUsers: this.exchange.fileUsers,
      answeredAtMs: (name) => peers.answeredAtMs(name),
      onFailure: (error) => this.stop(error),
    });
    this.forming = new Forming(
      { ...context, peers, repair: this.repair, visitors: this.exchange.visitors },
      { onConflict: (error) => this.stop(error) },
    );
    const { addresses, forming, notes, exchange, servers } = this;
    this.parts = {
      ...context,
      runId,
      passwords,
      ledger,
      administrator,
      peers,
      addresses,
      forming,
      datasets,
      notes,
      exchange,
      servers,
      repair: this.repair,
    };
    if (folder.stateProblem === null) checkFolder(folder, settings);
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
    return this.forming.isUndecided;
  }

  /** Sets the evidence of existing data in the backup location; null if that location is empty. */
  noteBackupSign(sign: Sign | null): void {
    this.forming.backupSign = sign;
    this.schedule.onEvent();
  }

  get report(): Report {
    const { phase, isReady, isLeaving, backup, trouble } = this;
    return localReport(this.parts, { phase, isReady, isLeaving, backup, trouble });
  }

  /** The reports of the other members that are reachable. */
  get otherReports(): Report[] {
    return this.peers.reports;
  }

  /** Requests new reports from the other members. The returned function tells whether all reports are newer than this call. */
  renewReports(): () => boolean {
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
    return this.servers.haveBegun ? this.users.loginOf('observer') : null;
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
    this.log.notice(`This member is ${self}. ${promiseOf(list, this.folder.state.group)}`);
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
    this.forming.close();
    this.publish();
    const finish = (): void => {
      this.listener?.close();
      this.ticker?.cancel();
      this.port.close();
      this.servers.close();
      this.admitter.close();
      this.schedule.close();
      this.peers.watch([]);
      this.onEnd(error);
    };
    this.servers.stop(finish);
  }

  private peersOwner(): PeersOwner {
    return { request: (receiver) => this.exchange.request(receiver), onChange: this.schedule.onEvent };
  }

  private createAdmitter(): Admitter {
    const { machine, settings, folder, log, schedule } = this;
    const onSecretChange = (): void => {
      this.peers.watch([]);
      this.schedule.onEvent();
    };
    return new Admitter(
      { machine, settings, folder, log, schedule },
      { ...this.peersOwner(), onSecretChange, ownRunId: this.runId },
    );
  }

  private reconcile(): void {
    const { schedule, settings } = this;
    if (this.listener === null) return;
    this.isSettled = false;
    settings.list = settings.presentList?.() ?? settings.list;
    this.work();
    this.publish();
    const isAnySlow = this.servers.supervisors.some(({ serverWatch }) => serverWatch.isUnsettled);
    if (!this.isSettled || isAnySlow || this.administrator.hasWork)
      schedule.wakeAt(schedule.monotonicMs() + RECONCILE_RETRY_MS);
  }

  private publish(): void {
    if (this.exchange.publish(this.groupView)) this.schedule.noteChange();
    this.admitter.ownPlaces.refresh();
    for (const subscriber of this.subscribers) subscriber();
  }

  /** One timer serves all periodic work, because waking up is most of an idle member's cost. */
  private startTicker(): void {
    // Checks well within `--down-after`, because the proxies must learn which command a master is stuck in before the failover.
    const checkMs = Math.max(RECONCILE_RETRY_MS, Math.min(BUSY_CHECK_MS, this.settings.downAfterMs / 3));
    const ticksPerHeartbeat = Math.ceil(HEARTBEAT_MS / checkMs);
    let ticks = 0;
    this.ticker = this.machine.platform.timers.every(Math.floor(HEARTBEAT_MS / ticksPerHeartbeat), () => {
      for (const { serverWatch } of this.servers.supervisors)
        if (serverWatch.readPulse()) this.schedule.onEvent();
      if (++ticks % ticksPerHeartbeat === 0) this.heartbeat();
    });
  }

  private heartbeat(): void {
    const { settings } = this;
    const { supervisors } = this.servers;
    this.peers.heartbeat();
    this.admitter.ownPlaces.heartbeat();
    const isQuiet = this.isSettled && (this.proxy?.counters.clients ?? 0) === 0;
    for (const supervisor of supervisors) supervisor.heartbeat(this.phase === 'running', isQuiet);
    if (this.phase === 'running' && this.servers.haveBegun && this.peers.reports.length > 0)
      this.generations.heartbeat(this.peers.contacts, this.servers.activity);
    // Files and measurements change without an event, so the heartbeat polls them.
    this.schedule.sample([
      settings.passwords(),
      settings.presentList?.(),
      supervisors.map(({ fitness, usedBytes }) => [fitness.report, usedBytes]),
    ]);
  }

  private work(): void {
    for (const { server, shard } of this.servers.supervisors)
      this.exchange.slowLog.takeOwn(
        server?.view?.slowLog ?? null,
        serverName(this.settings.self, shard?.number),
      );
    this.administer();
    if (this.phase === 'stopping') return;
    this.servers.watch(this.groupView?.own ?? this.report, this.groupView);
    const { group } = this.folder.state;
    this.folderTrouble = null;
    try {
      if (this.repair.recoversState()) this.resume();
      else if (group === null) this.form();
      else this.keep(group);
    } catch (error) {
      if (error instanceof ServeError) return this.stop(error);
      // Not fatal, because the running components do not need the file, and the next reconciliation reads it again.
      if (!isSystemError(error)) throw error;
      const text = `${this.settings.self} cannot use its data directory: ${error.message}. It resumes automatically once that is fixed.`;
      this.folderTrouble = { title: 'A member cannot use its data directory', text, command: null };
      this.tell([]);
    }
    this.addresses.follow(this.peers.contacts, this.exchange.visitors.names);
  }

  /** Tracks the master, and advances changes of users and settings. This continues during a shutdown, because clients wait for it. */
  private administer(): void {
    const { group } = this.folder.state;
    for (const { access, server } of this.servers.supervisors) access.attach(server);
    const groupView = (this.groupView = group && new GroupView(this.report, group, this.peers.contacts));
    // A server's clock must be corrected before the access coordinator lets the server accept clients.
    if (groupView !== null)
      for (const { supervisor, local } of this.servers.placedIn(groupView)) supervisor.followMaster(local);
    this.administrator.reconcile(groupView);
  }

  /**
   * Runs the startup checks that a corrupt state file had prevented.
   * @throws ServeError
   */
  private resume(): void {
    this.log.notice(`${this.folder.statePath} is valid again.`);
    this.admitter.close();
    this.admitter = this.createAdmitter();
    checkFolder(this.folder, this.settings);
    this.peers.watch([]);
    this.schedule.onEvent();
  }

  private form(): void {
    const { self, list } = this.settings;
    this.peers.watch(list.names.filter((name) => name !== self));
    if (this.forming.isBusy) return;
    this.forming.searchFiles();
    const notes = this.forming.reconcile(this.report);
    if (notes === null) this.tell([]);
    else this.notes.replace(notes);
  }

  private keep(group: Group): void {
    const { settings, servers, admitter } = this;
    const groupView = new GroupView(this.report, group, this.peers.contacts);
    const formerNames = admitter.formerNames.filter((name) => name !== settings.self);
    this.peers.watch([
      ...namesToAsk(groupView, this.exchange.visitors.names),
      ...formerNames,
      ...this.departure.successors,
    ]);
    if (this.phase === 'retired') return;
    if (groupView.isStranger) return this.stop(this.strangerError());
    const isBehind = this.secretController.adopt(groupView.contacts);
    if (!servers.haveBegun) return isBehind ? undefined : this.begin(groupView);
    if (!isBehind && !admitter.keeps(groupView)) return this.withdraw();
    if (this.generations.isRolledBack(groupView.contacts)) return this.withdraw();
    this.passwords.learn(groupView);
    this.users.notePasswords(this.passwords.acceptedHashes);
    const { proxy } = servers;
    const notes = servers.reconcile(groupView);
    const processes = servers.supervisors.flatMap(({ server }) => server ?? []);
    const datasetNotes = this.datasets.reconcile(groupView, processes);
    this.secretController.reconcile(groupView, this.passwords.retirements);
    this.isSettled = servers.work('every') && groupView.health === 'healthy';
    this.tell([
      ...datasetNotes,
      ...notes,
      ...this.relay.notes,
      ...admitter.notes,
      ...disagreements(groupView),
      ...this.exchange.visitors.notes(groupView),
    ]);
    this.groupLog.reconcile(groupView, proxy?.counters.pausedMs ?? 0);
    if (settings.refusesWhenCutOff === true && proxy !== null)
      this.cutOff.reconcile(groupView, servers.work('some'), proxy);
    if (this.departure.reconcile(groupView, servers.single?.server ?? null)) this.withdraw();
  }

  /** Starts the member's components if it is admitted to the group. */
  private begin(groupView: GroupView): void {
    const { admitter } = this;
    const isHeldBack = this.departure.holdsBack(groupView);
    if (!admitter.admits(groupView))
      return this.tell(admitter.objection === null ? [...admitter.notes, ...disagreements(groupView)] : []);
    if (isHeldBack) return this.tell([]);
    const obstacles = this.departure.prepareReturn(groupView);
    if (obstacles !== null) return this.tell(obstacles);
    // Adopts the newest layout first, because a server that the group has removed in the meantime must not start.
    if (this.servers.layouts?.adopt(groupView) === true) return;
    if (this.generations.isRolledBack(groupView.contacts)) {
      if (!this.generations.isIdle) return;
      this.generations.distrustFiles(groupView.contacts);
    }
    this.passwords.learn(groupView);
    this.servers.begin(groupView.group);
    this.schedule.onEvent();
  }

  private get trouble(): Trouble | undefined {
    return this.admitter.objection ?? this.repair.trouble ?? this.folderTrouble ?? undefined;
  }

  private tell(notes: readonly Note[]): void {
    const { trouble } = this;
    this.notes.replace(trouble === undefined ? notes : [noteOf(trouble), ...notes]);
  }

  private strangerError(): ServeError {
    const text = `the directory ${this.settings.directory} belongs to a different group than the other members. If this directory has your data, the others may have formed a new group on empty or unmounted volumes: stop them, and start them with their own directories. Otherwise move this one away to join their group.`;
    return new ServeError('BAD_FOLDER', text);
  }

  /** Stops the components. The member keeps responding to its peers, and restarts the components when it is admitted again. */
  private withdraw(): void {
    this.phase = 'retired';
    this.tell([]);
    this.servers.stop(() => {
      if (this.phase !== 'retired') return;
      this.servers.reset();
      this.phase = 'running';
    });
  }

  private takeOrder(request: AdminRequest, done: AdminCallback): void {
    if (!LOSSY_COMMANDS.includes(request.order))
      return executeAdminCommand(this.orderContext(), request, done);
    // Refreshes the reports first, because a member with more of the data may have returned since the last ones.
    this.peers.afterRound(() =>
      executeAdminCommand(this.orderContext(), request, (refusal, results) =>
        refusal === null ? this.datasets.noteLoss(() => done(null, results)) : done(refusal),
      ),
    );
  }

  private orderContext(): AdminContext {
    const { report, secretController, admitter } = this;
    return {
      ...this.parts,
      report,
      secretController,
      admitter,
      isRunning: this.phase === 'running',
      onChange: this.schedule.onEvent,
    };
  }
}
