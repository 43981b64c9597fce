/**
 * Everything that a member has once for each server: its controller, failure detectors, repair, fitness, and exchange of users and
 * settings.
 */
import type { Administrator } from '../access/administrator.js';
import type { Passwords } from '../access/passwords.js';
import type { ServerAccess } from '../access/server-access.js';
import type { ServerProcess } from '../components/server-process.js';
import { ServerWatch } from '../components/server-watch.js';
import { keyCountIn, queueOverloadIn, usedBytesIn, type OwnServer } from '../components/views.js';
import type {
  Condition,
  Controller,
  ControllerContext,
  ControllerReport,
} from '../controllers/controller.js';
import { minLimitOf } from '../decisions/capacity.js';
import type { LocalView } from '../decisions/local-view.js';
import { FitnessController } from '../fitness/fitness-controller.js';
import type { ShardId } from '../model/layout.js';
import type { Report, ServerReport } from '../model/report.js';
import type { PeerMachines } from '../peers/peers.js';
import type { Repair } from '../repair/repair.js';
import { BusyRelay } from '../silence/busy-relay.js';
import { MasterWatch } from '../silence/master-watch.js';
import { MasterLog } from './master-log.js';
import { Readiness } from './readiness.js';

/** What a member shares with its supervisors. For a shard, the settings, the files and the log are those of its server. */
export interface SupervisorContext extends Omit<
  ControllerContext,
  'serverWatch' | 'mayStart' | 'hasIntactFiles' | 'onDiskError' | 'configurationFacts'
> {
  readonly peers: PeerMachines;
  readonly administrator: Administrator;
  readonly passwords: Passwords;
}

export class Supervisor {
  /** Null while the member does not participate in its group. */
  controller: Controller | null = null;
  /** The result of the last reconciliation. */
  condition: Condition | null = null;
  readonly context: ControllerContext;
  readonly access: ServerAccess;
  readonly serverWatch: ServerWatch;
  readonly fitness: FitnessController;
  readonly readiness: Readiness;

  private lastWrite: { readonly offset: number; readonly atMs: number | undefined } | null = null;
  private minLimitBytes = 0;
  private readonly masterWatch: MasterWatch | null;
  private readonly busyRelay: BusyRelay;
  private readonly masterLog: MasterLog;
  private readonly administrator: Administrator;

  constructor(
    shared: SupervisorContext,
    readonly repair: Repair,
  ) {
    const { machine, settings, log, schedule, users, passwords, peers } = shared;
    this.serverWatch = new ServerWatch(machine.platform, settings, log, schedule);
    this.context = {
      ...shared,
      serverWatch: this.serverWatch,
      // A server that is open to clients gets no password hashes, because ACL LIST shows them, and a hash can be enough to join the group
      // (model/users.ts).
      configurationFacts: () => ({
        settings,
        users,
        passwordHashes: settings.isOpenToClients === true ? [] : passwords.acceptedHashes,
        datasetDirective: shared.folder.datasetDirective,
      }),
      hasIntactFiles: () => !repair.hasFailingDisk,
      onDiskError: (problem) => repair.check.noteFailure(problem),
      mayStart: () => this.controller === null || (!this.fitness.clock.isWaiting && repair.mayStart()),
    };
    this.administrator = shared.administrator;
    this.access = shared.administrator.addServer(settings.shard);
    this.fitness = new FitnessController(this.context, peers);
    this.readiness = new Readiness(schedule, settings);
    this.masterWatch = settings.watchesMachines === true ? new MasterWatch(shared) : null;
    this.busyRelay = new BusyRelay(settings);
    this.masterLog = new MasterLog(this.context);
  }

  /** The server's shard; undefined without `--shards`. */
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
    const { repair, serverWatch } = this;
    const { settings, serverFiles } = this.context;
    const isWitness = settings.list.witnesses.includes(settings.self);
    const view = this.server?.view ?? undefined;
    const parts: ControllerReport = this.controller?.describe() ?? {
      hasData: !isWitness && isRunning && (serverFiles.hasLog || serverFiles.hasSnapshot),
      view: null,
      sentinel: null,
    };
    const server: ServerReport = {
      name: settings.self,
      shard: settings.shard,
      view: parts.view,
      hasData: parts.hasData && !repair.isDamaged,
      usedBytes: this.usedBytes,
      dataset: view && this.describeDataset(view),
      typedNotes: this.condition?.notes,
      isReady: this.readiness.isReady,
      trouble: repair.trouble ?? undefined,
      hasFailingDisk: repair.hasFailingDisk,
      isFsyncOverdue: repair.isFsyncOverdue || undefined,
      hasDamagedFiles: repair.isDamaged,
      silenceLimitMs: this.masterWatch?.limitMs,
      fitness: this.fitness.report,
      overload: view && (serverWatch.overload ?? queueOverloadIn(view.info)),
      ...serverWatch.report,
      ...this.access.report,
    };
    return { server, sentinel: parts.sentinel, onlyJob: parts.onlyJob };
  }

  /** @param isQuiet the group is healthy, and the member's proxy has no clients */
  heartbeat(isRunning: boolean, isQuiet: boolean): void {
    if (this.controller === null) return;
    this.controller.heartbeat();
    if (isRunning) this.repair.check.reconcile(false);
    this.fitness.heartbeat(isQuiet);
  }

  /** Tracks the master, and corrects the server's clock. This continues during a shutdown, because clients wait for it. */
  followMaster(local: LocalView): void {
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
  watch(record: ServerReport, local: LocalView | undefined, others: readonly ServerReport[]): ServerReport {
    const { server, serverWatch, busyRelay } = this;
    serverWatch.reconcile(record.view, local);
    const own = { ...record, ...serverWatch.report };
    if (server === null) return own;
    busyRelay.relayHeartbeats(server, others);
    busyRelay.sendLimits(server, [own, ...others], local?.others ?? []);
    busyRelay.interruptIf(serverWatch.isOverdue, server);
    return own;
  }

  reconcile(local: LocalView): void {
    const { controller, repair, fitness } = this;
    if (controller === null) return;
    this.minLimitBytes = minLimitOf(local);
    const condition = controller.reconcile(local);
    repair.reconcile(local, controller.server, controller.hasAllParts);
    const notes = [
      ...condition.notes,
      ...fitness.reconcile(local, controller.server),
      ...fitness.clock.notes,
    ];
    this.condition = { ...condition, notes };
    this.masterLog.reconcile(local);
    this.readiness.judge(local, condition, {
      hasAllParts:
        controller.hasAllParts && !repair.hasFailingDisk && this.context.proxy()?.isRefusing !== true,
      isGateClosed: this.access.isGateClosed,
    });
  }

  /** Stops the server. A master switches over first. */
  stop(callback: () => void): void {
    this.readiness.isReady = false;
    this.condition = null;
    this.fitness.suspend();
    if (this.controller === null) callback();
    else this.controller.stop(callback);
  }

  close(): void {
    this.fitness.close();
    this.masterWatch?.close();
    this.administrator.removeServer(this.access);
  }

  private describeDataset(view: OwnServer): ServerReport['dataset'] {
    const keyCount = keyCountIn(view);
    const { wait, offset } = view.shared;
    if (wait === undefined || keyCount === undefined) return undefined;
    if (this.lastWrite?.offset !== offset)
      this.lastWrite = { offset, atMs: this.context.serverFiles.lastWriteMs };
    return { keyCount, lastWriteMs: this.lastWrite.atMs };
  }
}
