/** Creates the components of a member, and connects them. member.ts decides when each of them works. */
import { join } from 'node:path';
import { MEMBER_DIRECTORY } from '../instance/launch/member-files.js';
import type { Logger } from '../base/log/logger.js';
import { AccessCoordinator } from './access/access-coordinator.js';
import { flagLinesOf } from './access/config-file-precedence.js';
import { ConfigLedger } from './access/config-ledger.js';
import { Passwords } from './access/passwords.js';
import { SecretRotationController } from './access/secret-rotation-controller.js';
import { KnownAddresses } from './addresses/known-addresses.js';
import { AdmissionController } from './admission/admission-controller.js';
import { VolumeRollbackDetector } from './admission/volume-rollback-detector.js';
import { PartitionGuard } from './partition-guard.js';
import type { GroupView } from './decisions/group-view.js';
import { TunnelRelay } from './detours/tunnel-relay.js';
import { PeerExchange } from './peer-exchange.js';
import { MarkerFile } from './directory/marker-file.js';
import { MemberDirectory } from './directory/member-directory.js';
import { GroupFormationController } from './group-formation-controller.js';
import { GroupLogger } from './group-logger.js';
import { DatasetIdentityController } from './controllers/dataset-identity-controller.js';
import { MemberRemovalController } from './controllers/member-removal-controller.js';
import type { ServeError } from './model/errors.js';
import { isSharded } from './model/member-list.js';
import { UNLIMITED_PROCESS } from './model/process-limits.js';
import type { Report } from './model/status-report.js';
import { ReconcileScheduler } from './model/reconcile-scheduler.js';
import type { Machine, MemberSettings } from './model/settings.js';
import { InternalUsers } from './model/internal-users.js';
import { StatusConditionLog } from './status-condition-log.js';
import { PeerPort } from './peers/peer-port.js';
import type { PeersOwner } from './peers/peer-stream.js';
import { Peers } from './peers/peers.js';
import type { AdminCallback, AdminRequest } from './peers/protocol.js';
import { RepairController } from './repair/repair-controller.js';
import type { Servers } from './supervision/servers.js';
import { ShardServers } from './supervision/shard-servers.js';
import { SingleServer } from './supervision/single-server.js';

/** What the components need from their member. */
export interface ComponentOwner {
  readonly report: () => Report;
  readonly groupView: () => GroupView | null;
  readonly reconcile: () => void;
  readonly executeAdminCommand: (request: AdminRequest, done: AdminCallback) => void;
  readonly stop: (error: ServeError) => void;
}

export class MemberComponents {
  readonly schedule: ReconcileScheduler;
  readonly log: Logger;
  readonly memberDirectory: MemberDirectory;
  readonly runId: string;
  readonly users: InternalUsers;
  readonly ledger: ConfigLedger;
  readonly accessCoordinator: AccessCoordinator;
  readonly secretController: SecretRotationController;
  readonly passwords: Passwords;
  readonly conditions: StatusConditionLog;
  readonly groupLogger: GroupLogger;
  readonly peers: Peers;
  readonly exchange: PeerExchange;
  readonly relay: TunnelRelay;
  readonly port: PeerPort;
  readonly servers: Servers;
  admissionController: AdmissionController;
  /** The repair of the member's data directory, as opposed to that of a shard's directory. */
  readonly repair: RepairController;
  readonly addresses: KnownAddresses;
  readonly partitionGuard: PartitionGuard;
  readonly formationController: GroupFormationController;
  readonly removal: MemberRemovalController;
  readonly datasets: DatasetIdentityController;
  readonly rollbackDetector: VolumeRollbackDetector;

  constructor(
    readonly machine: Machine,
    readonly settings: MemberSettings,
    member: ComponentOwner,
  ) {
    const { platform, network } = machine;
    this.log = machine.logOf('member');
    const schedule = (this.schedule = new ReconcileScheduler(platform, () => member.reconcile()));
    this.memberDirectory = new MemberDirectory(platform, settings, this.log, schedule.onEvent);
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
    const rollbackDetector = (this.rollbackDetector = new VolumeRollbackDetector(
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
      groupView: () => (this.servers.haveStarted ? member.groupView() : null),
      addressOfNode: (id) => this.servers.proxy?.addressOfNode(id),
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
        rollbackDetector,
        schedule,
      },
      {
        report: member.report,
        hasComponents: () => this.servers.haveStarted,
        offset: () => this.servers.single?.server?.view?.shared.offset ?? null,
        push: (topic) => this.port.push(topic),
        proxy: () => this.servers.proxy,
        recordExpectedDataset: (id) => datasets.recordExpectedDataset(id),
        recordServedDataset: (id) => datasets.recordServedDataset(id),
        executeAdminCommand: member.executeAdminCommand,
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
      member.stop(error),
    );
    this.removal = new MemberRemovalController(this.memberDirectory, this.log);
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
      onFailure: (error) => member.stop(error),
    });
    this.formationController = new GroupFormationController(
      { ...context, peers, markerFile, repair: this.repair, unlistedMembers: this.exchange.unlistedMembers },
      { onConflict: (error) => member.stop(error) },
    );
  }

  renewAdmissionController(): void {
    this.admissionController.close();
    this.admissionController = this.createAdmissionController();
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
}
