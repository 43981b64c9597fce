/**
 * Everything that a member has once for each server: its controller, failure detectors, repair, fitness, and exchange of users and
 * settings.
 */
import type { AccessCoordinator } from '../access/access-coordinator.js';
import type { Passwords } from '../access/passwords.js';
import type { ServerAccessSync } from '../access/server-access-sync.js';
import type { ServerProcess } from '../components/server-process.js';
import { StallMonitor } from '../components/stall-monitor.js';
import {
  keyCountIn,
  queueOverloadIn,
  usedBytesIn,
  type LocalServerState,
} from '../components/server-state-query.js';
import type { ReconcileResult, Controller, ControllerReport } from '../controllers/controller.js';
import type { ControllerContext } from '../controllers/controller-context.js';
import { minLimitOf } from '../decisions/memory-capacity.js';
import type { LocalGroupView } from '../decisions/local-group-view.js';
import { MasterFitnessController } from '../fitness/master-fitness-controller.js';
import type { ShardId } from '../model/shard-layout.js';
import type { Report, ServerReport } from '../model/status-report.js';
import type { PeerMachines } from '../peers/peers.js';
import type { RepairController } from '../repair/repair-controller.js';
import { BusyServerNotifier } from '../liveness/busy-server-notifier.js';
import { MasterMachineMonitor } from '../liveness/master-machine-monitor.js';
import { MasterChangeLogger } from './master-change-logger.js';
import { Readiness } from './readiness.js';

/** What a member shares with its supervisors. For a shard, the settings, the files and the log are those of its server. */
export interface SupervisorContext extends Omit<
  ControllerContext,
  'stallMonitor' | 'mayStart' | 'hasIntactFiles' | 'onDiskError' | 'configurationInputs'
> {
  readonly peers: PeerMachines;
  readonly accessCoordinator: AccessCoordinator;
  readonly passwords: Passwords;
}

export class Supervisor {
  /** Null while the member does not participate in its group. */
  controller: Controller | null = null;
  reconcileResult: ReconcileResult | null = null;
  readonly context: ControllerContext;
  readonly access: ServerAccessSync;
  readonly stallMonitor: StallMonitor;
  readonly fitness: MasterFitnessController;
  readonly readiness: Readiness;

  private lastWrite: { readonly offset: number; readonly atMs: number | undefined } | null = null;
  private minLimitBytes = 0;
  private readonly masterWatch: MasterMachineMonitor | null;
  private readonly busyRelay: BusyServerNotifier;
  private readonly masterChangeLogger: MasterChangeLogger;
  private readonly accessCoordinator: AccessCoordinator;

  constructor(
    shared: SupervisorContext,
    readonly repair: RepairController,
  ) {
    const { machine, settings, log, schedule, users, passwords, peers } = shared;
    this.stallMonitor = new StallMonitor(machine.platform, settings, log, schedule);
    this.context = {
      ...shared,
      stallMonitor: this.stallMonitor,
      // A server that is open to clients gets no password hashes, because ACL LIST shows them, and a hash can be enough to join the group
      // (model/internal-users.ts).
      configurationInputs: () => ({
        settings,
        users,
        passwordHashes: settings.isOpenToClients === true ? [] : passwords.acceptedHashes,
        datasetDirective: shared.memberDirectory.datasetDirective,
      }),
      hasIntactFiles: () => !repair.hasFailingDisk,
      onDiskError: (problem) => repair.diskCheck.recordFailure(problem),
      mayStart: () => this.controller === null || (!this.fitness.clock.isWaiting && repair.mayStart()),
    };
    this.accessCoordinator = shared.accessCoordinator;
    this.access = shared.accessCoordinator.addServer(settings.shard);
    this.fitness = new MasterFitnessController(this.context, peers);
    this.readiness = new Readiness(schedule, settings);
    this.masterWatch = settings.watchesMachines === true ? new MasterMachineMonitor(shared) : null;
    this.busyRelay = new BusyServerNotifier(settings);
    this.masterChangeLogger = new MasterChangeLogger(this.context);
  }

  /** Undefined without `--shards`. */
  get shard(): ShardId | undefined {
    return this.context.settings.shard;
  }

  get server(): ServerProcess | null {
    return this.controller?.server ?? null;
  }

  get usedBytes(): number | undefined {
    const view = this.server?.view;
    return view ? usedBytesIn(view, this.minLimitBytes) : undefined;
  }

  /** @param isRunning the member has neither retired nor started to shut down */
  describe(isRunning: boolean): { server: ServerReport } & Pick<Report, 'sentinel' | 'onlyJob'> {
    const { repair, stallMonitor } = this;
    const { settings, serverFiles } = this.context;
    const isWitness = settings.list.witnesses.includes(settings.self);
    const view = this.server?.view ?? undefined;
    const controllerReport: ControllerReport = this.controller?.describe() ?? {
      hasData: !isWitness && isRunning && (serverFiles.hasAof || serverFiles.hasSnapshot),
      view: null,
      sentinel: null,
    };
    const server: ServerReport = {
      name: settings.self,
      shard: settings.shard,
      view: controllerReport.view,
      hasData: controllerReport.hasData && !repair.hasCorruption,
      usedBytes: this.usedBytes,
      dataset: view && this.describeDataset(view),
      typedNotes: this.reconcileResult?.conditions,
      isReady: this.readiness.isReady,
      trouble: repair.blocker ?? undefined,
      hasFailingDisk: repair.hasFailingDisk,
      isFsyncOverdue: repair.isFsyncOverdue || undefined,
      hasDamagedFiles: repair.hasCorruption,
      silenceLimitMs: this.masterWatch?.limitMs,
      fitness: this.fitness.report,
      overload: view && (stallMonitor.overload ?? queueOverloadIn(view.info)),
      ...stallMonitor.report,
      ...this.access.report,
    };
    return { server, sentinel: controllerReport.sentinel, onlyJob: controllerReport.onlyJob };
  }

  /** @param isQuiet the group is healthy, and the member's proxy has no clients */
  heartbeat(isRunning: boolean, isQuiet: boolean): void {
    if (this.controller === null) return;
    this.controller.heartbeat();
    if (isRunning) this.repair.diskCheck.reconcile(false);
    this.fitness.heartbeat(isQuiet);
  }

  /** Tracks the master, and corrects the server's clock. This continues during a shutdown, because clients wait for it. */
  followMaster(local: LocalGroupView): void {
    const { controller } = this;
    this.masterWatch?.reconcile(local, controller);
    controller?.followLeader?.(local);
    if (controller !== null) this.fitness.clock.reconcile(local, controller.server);
  }

  /**
   * Detects whether this server is slow or stuck, and notifies it of other busy servers. Returns its updated report.
   * @param local undefined before the member has a group
   * @param others all other servers
   */
  watch(
    record: ServerReport,
    local: LocalGroupView | undefined,
    others: readonly ServerReport[],
  ): ServerReport {
    const { server, stallMonitor, busyRelay } = this;
    stallMonitor.reconcile(record.view, local);
    const updatedRecord = { ...record, ...stallMonitor.report };
    if (server === null) return updatedRecord;
    busyRelay.relayHeartbeats(server, others);
    busyRelay.sendLimits(server, [updatedRecord, ...others], local?.others ?? []);
    busyRelay.interruptIf(stallMonitor.isOverdue, server);
    return updatedRecord;
  }

  reconcile(local: LocalGroupView): void {
    const { controller, repair, fitness } = this;
    if (controller === null) return;
    this.minLimitBytes = minLimitOf(local);
    const reconcileResult = controller.reconcile(local);
    repair.reconcile(local, controller.server, controller.hasAllComponents);
    const conditions = [
      ...reconcileResult.conditions,
      ...fitness.reconcile(local, controller.server),
      ...fitness.clock.conditions,
    ];
    this.reconcileResult = { ...reconcileResult, conditions };
    this.masterChangeLogger.reconcile(local);
    this.readiness.update(local, reconcileResult, {
      hasAllComponents:
        controller.hasAllComponents && !repair.hasFailingDisk && this.context.proxy()?.isRefusing !== true,
      isGateClosed: this.access.isGateClosed,
    });
  }

  /** A master switches over first. */
  stop(callback: () => void): void {
    this.readiness.isReady = false;
    this.reconcileResult = null;
    this.fitness.suspend();
    if (this.controller === null) callback();
    else this.controller.stop(callback);
  }

  close(): void {
    this.fitness.close();
    this.masterWatch?.close();
    this.accessCoordinator.removeServer(this.access);
  }

  private describeDataset(view: LocalServerState): ServerReport['dataset'] {
    const keyCount = keyCountIn(view);
    const { wait, offset } = view.shared;
    if (wait === undefined || keyCount === undefined) return undefined;
    if (this.lastWrite?.offset !== offset)
      this.lastWrite = { offset, atMs: this.context.serverFiles.lastWriteMs };
    return { keyCount, lastWriteMs: this.lastWrite.atMs };
  }
}
