/** The server of one shard on this machine: a supervisor with the shard's directory and memory limit. */
import { join } from 'node:path';
import { MEMBER_COMMAND } from '../../instance/administration/member-protocol.js';
import { MEMBER_DIRECTORY } from '../../instance/launch/member-files.js';
import type { ServerProcess } from '../components/server-process.js';
import { ClusterController, type NodePlacement } from '../controllers/cluster-controller.js';
import type { GroupView } from '../decisions/group-view.js';
import type { LocalGroupView } from '../decisions/local-group-view.js';
import { switchoverReason, type SwitchoverReason } from '../decisions/master-balancing.js';
import type { ShardView } from '../decisions/shard-view.js';
import { StatusConditionTimer } from '../model/status-condition-timer.js';
import {
  isSameShard,
  shardedLayoutOf,
  shardName,
  type NamedShard,
  type ShardId,
} from '../model/shard-layout.js';
import { machineBudgetBytes, memoryBudget } from '../model/memory-budget.js';
import type { MemberCondition } from '../model/status-conditions.js';
import { blockerCondition, type ServerReport, type Blocker } from '../model/status-report.js';
import { RepairController } from '../repair/repair-controller.js';
import { ELECTION_MS, FAILBACK_DELAY_MS, FAILOVER_MARGIN_MS, RETRY_MS } from '../timeouts.js';
import { Supervisor, type SupervisorContext } from './supervisor.js';

/**
 * The work for which a machine's servers take turns. `copy`: receiving a shard for the first time. `snapshot`: serving a full
 * resynchronization.
 */
export const HEAVY_WORK = ['copy', 'snapshot', 'rewrite'] as const;
type HeavyWork = (typeof HEAVY_WORK)[number];

export class ShardServer implements NodePlacement {
  readonly supervisor: Supervisor;
  /** The heavy work for which this server has its machine's turn. */
  turns: readonly HeavyWork[] = [];
  /** The shard has had no master for longer than a failover takes. */
  isShardDown = false;

  private readonly conditionTimer: StatusConditionTimer<SwitchoverReason | 'down'>;
  private syncRequestedAtMs = -Infinity;
  private setsBudget = false;
  private failure: Blocker | undefined;

  /** @param member the context of the whole member */
  constructor(
    private readonly member: SupervisorContext,
    readonly shard: ShardId,
  ) {
    const { machine, settings, memberDirectory, schedule } = member;
    const name = shardName(shard);
    const context: SupervisorContext = {
      ...member,
      settings: { ...settings, shard, directory: memberDirectory.directoryOf(shard) },
      serverFiles: memberDirectory.filesOf(shard),
      log: machine.logOf('member', name),
      machine: {
        platform: machine.platform,
        network: machine.network,
        logOf: (component) => machine.logOf(component, name),
        startProcess: (kind, path, onExit) => machine.startProcess(kind, path, onExit, shard),
      },
      // A server that keeps exiting does not stop the member, which continues for its other shards, and keeps restarting this server.
      onFailure: ({ message }) => {
        this.failure = {
          title: 'A server keeps exiting',
          text: `At ${settings.self} ${message}`,
          command: null,
        };
      },
    };
    this.supervisor = new Supervisor(context, new RepairController(context));
    this.conditionTimer = new StatusConditionTimer(schedule);
  }

  get wasPlaced(): boolean {
    return (
      this.member.memberDirectory.state.shards?.some(
        (each) => isSameShard(each, this.shard) && each.wasPlaced,
      ) === true
    );
  }

  /** Whether the server waits for its first synchronization with the shard, or is receiving a full resynchronization. */
  private get needsFullSyncTurn(): boolean {
    const { server } = this.supervisor;
    const isRecent = this.member.schedule.monotonicMs() - this.syncRequestedAtMs < RETRY_MS;
    const view = server?.view ?? null;
    if (view === null) return this.turns.includes('copy') && server?.isRunning === true;
    return !view.shared.isInSync && (isRecent || view.info.get('master_sync_in_progress') === '1');
  }

  needsTurn(work: HeavyWork): boolean {
    if (work === 'copy') return this.needsFullSyncTurn;
    if (work === 'snapshot') return this.hasFlag('full_sync_needed');
    return this.hasFlag('aof_rewrite_waiting') || this.hasFlag('aof_rewrite_in_progress');
  }

  markPlaced(): void {
    const { memberDirectory } = this.member;
    const shards = memberDirectory.state.shards?.map((each) =>
      isSameShard(each, this.shard) ? { ...each, wasPlaced: true } : each,
    );
    memberDirectory.save({ shards, isFounding: false }, () => undefined);
  }

  /** A shard that has no slots, or accepts no writes for lack of replicas, does not wait for the machine's turn. */
  mayStartFullSync({ slotCount, isWritable }: ShardView): boolean {
    this.syncRequestedAtMs = this.member.schedule.monotonicMs();
    return this.turns.includes('copy') || slotCount === 0 || !isWritable;
  }

  reconcile(local: LocalGroupView, server: ServerProcess): MemberCondition[] {
    const { conditionTimer } = this;
    const reason = switchoverReason(local);
    const isDrainDue = conditionTimer.isDue('drain', reason === 'drain', ELECTION_MS);
    if (conditionTimer.isDue('spread', reason === 'spread', FAILBACK_DELAY_MS) || isDrainDue) {
      const cause = isDrainDue
        ? "because it is moving off its master's machine"
        : 'to spread the masters evenly';
      this.supervisor.context.log.notice(`Taking over ${shardName(this.shard)}, ${cause}.`);
      server.sendCommand(['CLUSTER', 'FAILOVER']);
    }
    return [];
  }

  supervise(local: LocalGroupView, { memoryDivisor, isDraining }: NamedShard): void {
    const { supervisor } = this;
    const { context } = supervisor;
    const { settings } = context;
    settings.list = local.groupView.list;
    const memoryCommand = this.followBudget(local.groupView, memoryDivisor);
    if (supervisor.controller === null) {
      context.machine.platform.disk.makeDirectorySync(join(settings.directory, MEMBER_DIRECTORY));
      supervisor.controller = new ClusterController(context, this);
      // Reconciles again first, because the group view does not have the new controller's report yet.
      return context.onChange();
    }
    supervisor.server?.ensure('memory', memoryCommand);
    // Refreshes the view of a draining shard, because deleting its files requires the current number of keys.
    if (isDraining === true) supervisor.server?.refreshView();
    const permission = (work: HeavyWork): string => (this.turns.includes(work) ? 'allow' : 'defer');
    supervisor.server?.ensure('rewrites', [MEMBER_COMMAND, 'REWRITES', permission('rewrite')]);
    supervisor.server?.ensure('snapshots', [MEMBER_COMMAND, 'SNAPSHOTS', permission('snapshot')]);
    supervisor.reconcile(local);
    if (supervisor.readiness.isReady) this.failure = undefined;
    const isLoading = supervisor.server?.isRunning === true && supervisor.server.view === null;
    const isDown = !local.shard.isWritable && !isLoading;
    this.isShardDown = this.conditionTimer.hasHeld('down', isDown, settings.downAfterMs + FAILOVER_MARGIN_MS);
  }

  describe(isRunning: boolean): ServerReport {
    return { ...this.supervisor.describe(isRunning).server, trouble: this.blocker };
  }

  /**
   * The server's conditions as the member logs and reports them, prefixed with the shard's name. A weakness or a bad link concerns the
   * whole machine, so it has no prefix, and appears once.
   */
  get memberConditions(): MemberCondition[] {
    const { blocker, supervisor } = this;
    const shard = shardName(this.shard);
    return [
      ...(blocker === undefined ? [] : [blockerCondition(blocker)]),
      ...(supervisor.reconcileResult?.conditions ?? []),
    ].map((condition) =>
      condition.kind === 'weakness' || condition.kind === 'fault'
        ? condition
        : { shard, ...condition, text: `${shard}: ${condition.text}` },
    );
  }

  /** Sets the memory budget for the server's next start, and returns the command that applies it to a running server. */
  private followBudget({ localMember: { memory }, group }: GroupView, divisor: number): string[] {
    const command = ['CONFIG', 'SET', 'memory-limit-divisor', String(divisor)];
    if (memory?.totalBytes === undefined || shardedLayoutOf(group)?.budgetsFollowLayout !== true)
      return command;
    const { settings } = this.supervisor.context;
    const { dataBytes, bufferBytes } = memoryBudget(memory.totalBytes, divisor);
    settings.bufferBytes = bufferBytes;
    if (settings.hasMaxmemoryFlag === true) return command;
    // `maxmemory` is sent only if the default changes while the server runs, because this command could overtake a group-wide CONFIG SET.
    const hasChanged = memory.source === 'default' && dataBytes !== settings.memoryBudgetBytes;
    this.setsBudget = this.supervisor.server?.isRunning === true && (this.setsBudget || hasChanged);
    settings.memoryBudgetBytes = dataBytes;
    return this.setsBudget ? [...command, 'maxmemory', String(machineBudgetBytes(memory, divisor))] : command;
  }

  private get blocker(): Blocker | undefined {
    return this.supervisor.repair.blocker ?? this.failure;
  }

  private hasFlag(field: string): boolean {
    return this.supervisor.server?.view?.info.get(field) === '1';
  }
}
