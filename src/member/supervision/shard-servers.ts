/** The servers of a member with `--shards`. It starts and removes them as the committed layout says. */
import { isSystemError } from '../../base/platform/system-errors.js';
import { invariant } from '../../failover/durable/invariant.js';
import { clusterSeeds } from '../components/proxy.js';
import { keyCountIn } from '../components/server-state-query.js';
import type { GroupView } from '../decisions/group-view.js';
import { LocalGroupView } from '../decisions/local-group-view.js';
import { replacementCondition } from '../decisions/shard-layout-conditions.js';
import { mayDeleteFiles } from '../decisions/shard-removal.js';
import { ShardDirectories } from '../directory/shard-directories.js';
import { StatusConditionTimer } from '../model/status-condition-timer.js';
import {
  hostsOf,
  isSameShard,
  shardCountOf,
  shardedLayoutOf,
  shardName,
  type NamedShard,
  type ShardedLayout,
  type ShardId,
} from '../model/shard-layout.js';
import type { MemberName } from '../model/member-list.js';
import type { MemberCondition } from '../model/status-conditions.js';
import type { Group } from '../model/status-report.js';
import { FAILOVER_MARGIN_MS, HEAVY_WORK_TURN_MS, SETTLED_GROUP_MS } from '../timeouts.js';
import { Servers, type ServersContext, type ServersReport } from './servers.js';
import { HEAVY_WORK, ShardServer } from './shard-server.js';
import type { Supervisor } from './supervisor.js';
import { HeavyWorkQueue } from './heavy-work-queue.js';

export class ShardServers extends Servers {
  readonly single = null;

  /** One for each shard in the member's state, by its number. */
  private readonly servers = new Map<number, ShardServer>();
  private readonly removals = new Map<ShardServer, 'stopping' | 'deleted' | 'kept'>();
  private readonly turns = HEAVY_WORK.map((work) => ({
    work,
    turn: new HeavyWorkQueue<ShardServer>(HEAVY_WORK_TURN_MS),
  }));
  private readonly directories = new ShardDirectories(
    this.context.machine.platform,
    this.context.memberDirectory,
    this.context.settings.directory,
    this.context.settings.config,
    this.context.log,
  );
  private readonly conditionTimer = new StatusConditionTimer<'healthy'>(this.context.schedule);
  /** By the shard's name. */
  private readonly outageTimer = new StatusConditionTimer<string>(this.context.schedule);
  private seededVersion = 0;

  constructor(context: ServersContext) {
    super(context);
    this.openServers();
  }

  get supervisors(): readonly Supervisor[] {
    return this.placed.map(({ server }) => server.supervisor);
  }

  describe(isRunning: boolean): ServersReport {
    const servers = [...this.servers.values()].map((server) => server.describe(isRunning));
    return { servers, sentinel: null };
  }

  override start(group: Group): void {
    const { settings, log } = this.context;
    const layout = shardedLayoutOf(group);
    if (layout !== null && shardCountOf(layout) !== settings.list.shardCount)
      log.notice(
        `The number of shards is ${shardCountOf(layout)}. --shards applies only to a new group; \`vedette group reshard\` changes it.`,
      );
    super.start(group);
  }

  protected override get allSupervisors(): readonly Supervisor[] {
    return [...this.servers.values()].map(({ supervisor }) => supervisor);
  }

  protected supervise(groupView: GroupView): { isReady: boolean; conditions: readonly MemberCondition[] } {
    const { repair, schedule, settings } = this.context;
    const layout = shardedLayoutOf(groupView.group);
    invariant(layout !== null, 'a member with --shards has a sharded layout');
    if (layout.version !== this.seededVersion)
      this.proxy?.useCluster(clusterSeeds(groupView.list, groupView.group));
    this.seededVersion = layout.version;
    repair.diskCheck.reconcile(false);
    this.openServers();
    const isSettled = this.conditionTimer.hasHeld(
      'healthy',
      groupView.health === 'healthy',
      SETTLED_GROUP_MS,
    );
    const problems = this.catchingDirectoryErrors(() => {
      this.followLayout(groupView, layout);
      return this.directories.reconcile(isSettled);
    });

    const { placed, turns } = this;
    const servers = placed.map(({ server }) => server);
    for (const { work, turn } of turns)
      turn.update(
        servers.filter((server) => server.needsTurn(work)),
        schedule.monotonicMs(),
      );
    const conditions = placed.flatMap(({ server, shard }) => {
      const local = LocalGroupView.of(groupView, shard);
      if (local === undefined) return [];
      server.turns = turns.flatMap(({ work, turn }) => (turn.holder === server ? work : []));
      return [
        ...this.catchingDirectoryErrors(() => {
          server.supervise(local, shard);
          return [];
        }),
        ...server.memberConditions,
      ];
    });
    const staysDown = (shard: NamedShard, isWritable: boolean): boolean =>
      this.outageTimer.hasHeld(shardName(shard), !isWritable, settings.downAfterMs + FAILOVER_MARGIN_MS);
    const replacement = this.isReady ? null : replacementCondition(groupView, layout, staysDown);
    return {
      isReady: replacement === null && this.computeReadiness(groupView, servers),
      conditions: [...problems, ...conditions, ...(replacement === null ? [] : [replacement])],
    };
  }

  /** The servers that the stored layout has on this machine. */
  private get placed(): { readonly server: ShardServer; readonly shard: NamedShard }[] {
    const { memberDirectory, settings } = this.context;
    return (shardedLayoutOf(memberDirectory.state.group)?.shards ?? []).flatMap((shard) => {
      const server = this.servers.get(shard.number);
      const isCurrent =
        server !== undefined && isSameShard(server.shard, shard) && !this.removals.has(server);
      return isCurrent && hostsOf(shard).includes(settings.self) ? { server, shard } : [];
    });
  }

  /**
   * A member becomes ready only when all its servers are, because a rollout must wait for them. A shard that is down is exempt, because it
   * must not take every member out of a load balancer. The member then stays ready while some of its servers fail, because its proxy still
   * serves clients.
   */
  private computeReadiness(groupView: GroupView, servers: readonly ShardServer[]): boolean {
    if (this.proxy === null || this.proxy.isRefusing || this.context.repair.hasFailingDisk) return false;
    const isServerReady = ({ supervisor }: ShardServer): boolean => supervisor.readiness.isReady;
    const serves =
      servers.some(isServerReady) ||
      (groupView.hasMajority && groupView.shards.some(({ isWritable }) => isWritable));
    if (this.isReady || !serves) return serves;
    const hosted = groupView.shards.filter(
      ({ layoutEntry }) => layoutEntry && hostsOf(layoutEntry).includes(groupView.localMember.name),
    );
    return (
      this.proxy.isReady &&
      servers.length === hosted.length &&
      servers.every((server) => isServerReady(server) || server.isShardDown)
    );
  }

  private openServers(): void {
    for (const { number, since } of this.context.memberDirectory.state.shards ?? [])
      if (!this.servers.has(number))
        this.servers.set(number, new ShardServer(this.shared, { number, since }));
  }

  /** `member.json` lists a shard from before its directory is created until after that directory is gone. */
  private followLayout(groupView: GroupView, layout: ShardedLayout): void {
    const { memberDirectory, settings } = this.context;
    const { shards = [], formerName } = memberDirectory.state;
    const isHostedBy = (name: MemberName | undefined, id: ShardId): boolean =>
      layout.shards.some((shard) => isSameShard(shard, id) && hostsOf(shard).some((host) => host === name));
    for (const server of this.servers.values()) {
      // A renamed member keeps its data until the layout has replaced its former name.
      const isAwaited = server.supervisor.controller === null && isHostedBy(formerName, server.shard);
      if (!isHostedBy(settings.self, server.shard) && !isAwaited && !this.removals.has(server))
        this.remove(groupView, server);
    }
    const ended = [...this.removals].filter(([, state]) => state !== 'stopping');
    const added = layout.shards.filter(
      (shard) => hostsOf(shard).includes(settings.self) && !this.servers.has(shard.number),
    );
    if (memberDirectory.pending !== null || ended.length + added.length === 0) return;
    for (const [{ shard }, state] of ended)
      if (state === 'kept') this.directories.setAside(shard);
      else this.directories.delete(shard);
    for (const shard of added) this.directories.clear(shard);
    const kept = shards.filter((each) => !ended.some(([{ shard }]) => isSameShard(shard, each)));
    memberDirectory.save(
      { shards: [...kept, ...added.map(({ number, since }) => ({ number, since, wasPlaced: false }))] },
      () => {
        for (const [server] of ended) {
          this.removals.delete(server);
          this.servers.delete(server.shard.number);
        }
      },
    );
  }

  private remove(groupView: GroupView, server: ShardServer): void {
    const { supervisor, shard } = server;
    const { machine, serverFiles, log, onChange } = supervisor.context;
    const view = supervisor.server?.view;
    const mayDelete = mayDeleteFiles(groupView, server.describe(true), view ? keyCountIn(view) : undefined);
    // The AOF files are deleted asynchronously, because deleting a large file synchronously would delay the machine heartbeat. Errors are
    // reported later, by the removal of the directory.
    const paths = mayDelete ? serverFiles.aofPaths() : [];
    const deleteNext = (): void => {
      const path = paths.pop();
      if (path !== undefined) return machine.platform.disk.unlink(path, deleteNext);
      this.removals.set(server, mayDelete ? 'deleted' : 'kept');
      onChange();
    };
    log.notice(
      `Removing the server${mayDelete ? ' and the files' : ''} of ${shardName(shard)}, because the layout no longer places it here.`,
    );
    this.removals.set(server, 'stopping');
    supervisor.close();
    supervisor.stop(deleteNext);
  }

  /** An unusable directory becomes a condition, and so stops only its own shard. The next reconciliation tries again. */
  private catchingDirectoryErrors(work: () => MemberCondition[]): MemberCondition[] {
    try {
      return work();
    } catch (error) {
      if (!isSystemError(error)) throw error;
      return [
        {
          kind: 'problem',
          text: `${this.context.settings.self} cannot use the directory of a shard: ${error.message}.`,
        },
      ];
    }
  }
}
