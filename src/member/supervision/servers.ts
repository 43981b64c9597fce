/**
 * The servers of a member, and the proxy in front of them.
 *
 * A member runs in one of three modes: with one server (or a witness) of a plain group, with one node of a `--cluster`, or with a server
 * for each of its `--shards`. In all of them a server may crash, hang or lose its files at any time, and the member must bring it back with
 * the right role and settings.
 *
 * Nothing here chooses a master, because the servers elect by themselves. Each reconciliation compares a server with the group view, starts
 * it if that is safe, and sends the commands that it has not accepted yet. So any step can be repeated or interrupted.
 *
 * The work has three levels:
 *
 * - A subclass of {@link Servers} decides which servers exist: single-server.ts has exactly one, and shard-servers.ts follows the committed
 *   layout.
 * - A `Supervisor` (supervisor.ts) has what each server needs in every mode: stall detection, repair, fitness, readiness, and the exchange
 *   of users and settings.
 * - Its `Controller` (controllers/) starts and configures the process: group-controller.ts in a plain group, and cluster-controller.ts for
 *   a node, whose `NodePlacement` covers the differences between `--cluster` and `--shards`.
 *
 * `Member` calls `start` on admission, then `watch` and `reconcile` in each reconciliation, and `stop` when it shuts down or loses its
 * admission.
 */
import type { Proxy } from '../../proxy/proxy.js';
import { formatAddress } from '../../client/address.js';
import { membersIn } from '../access/secret-rotation-controller.js';
import { startGroupProxy, notifySlowServers } from '../components/proxy.js';
import { ShardLayoutController } from '../controllers/shard-layout-controller.js';
import type { GroupView } from '../decisions/group-view.js';
import { layoutConditions } from '../decisions/shard-layout-conditions.js';
import { LocalGroupView } from '../decisions/local-group-view.js';
import type { Keyring } from '../model/keyring.js';
import { proxyPortOf, serverAddress } from '../model/member-list.js';
import type { MemberCondition } from '../model/status-conditions.js';
import { serverIn, type Group, type Report } from '../model/status-report.js';
import { slowServersIn } from '../model/proxy-routing.js';
import type { ReconcileScheduler } from '../model/reconcile-scheduler.js';
import type { RepairController } from '../repair/repair-controller.js';
import type { Supervisor, SupervisorContext } from './supervisor.js';

export interface ServersContext extends Omit<SupervisorContext, 'proxy' | 'usedCores'> {
  readonly schedule: ReconcileScheduler;
  /** The repair of the member's data directory, as opposed to that of a shard's directory. */
  readonly repair: RepairController;
}

export type ServersReport = Pick<Report, 'servers' | 'sentinel' | 'onlyJob'>;

export abstract class Servers {
  /** True from the member's admission until its components have stopped. */
  haveStarted = false;
  isReady = false;
  /** Null for a witness. */
  proxy: Proxy | null = null;
  /** The keyring whose passwords the servers have. */
  appliedKeyring: Keyring | null = null;
  /** The supervisor of a member without `--shards`. */
  abstract readonly single: Supervisor | null;
  /** Null outside a cluster. */
  readonly layouts: ShardLayoutController | null;
  protected readonly shared: SupervisorContext;

  constructor(protected readonly context: ServersContext) {
    const { settings, memberDirectory, log, schedule } = context;
    this.layouts = settings.list.isCluster ? new ShardLayoutController(memberDirectory, log, schedule) : null;
    this.shared = {
      ...context,
      proxy: () => this.proxy,
      usedCores: () => this.supervisors.reduce((sum, { server }) => sum + (server?.usedCores ?? 0), 0),
    };
  }

  abstract get supervisors(): readonly Supervisor[];

  /** @param isRunning the member has neither retired nor started to shut down */
  abstract describe(isRunning: boolean): ServersReport;

  protected abstract supervise(groupView: GroupView): {
    isReady: boolean;
    conditions: readonly MemberCondition[];
  };

  /** @throws the system's error, before anything has started */
  start(group: Group): void {
    const { machine, settings, users, log, onChange, onFailure } = this.context;
    this.haveStarted = true;
    if (settings.list.witnesses.includes(settings.self)) return;
    // With `--cluster` most clients connect to the nodes directly, so a proxy port that is in use does not stop the member.
    const warn = ({ message }: Error): void => log.warning(`This member has no proxy. ${message}`);
    this.proxy = startGroupProxy(
      machine,
      settings,
      group,
      users,
      onChange,
      proxyPortOf(settings.list) === 'proxy' ? warn : onFailure,
    );
  }

  /** A text that changes with each write and vote of the servers; null unless at least one server is doing its job. */
  get activity(): string | null {
    if (!this.areServing('some')) return null;
    const counters = this.supervisors.map(({ server, controller }) => {
      const info = server?.view?.info;
      const record = controller?.witness?.record;
      return [info?.get('change_count'), info?.get('durable_term'), record?.term.number, record?.version];
    });
    return counters.join();
  }

  areServing(which: 'some' | 'every'): boolean {
    return this.supervisors[which](({ reconcileResult }) => reconcileResult?.isServing === true);
  }

  /** The supervisors whose servers are in the layout, with their views. */
  placedIn(groupView: GroupView): { readonly supervisor: Supervisor; readonly local: LocalGroupView }[] {
    return this.supervisors.flatMap((supervisor) => {
      const local = LocalGroupView.of(groupView, supervisor.shard);
      return local === undefined ? [] : { supervisor, local };
    });
  }

  /**
   * Detects slow and stuck servers, and notifies the proxy.
   * @param groupView null before the member has a group
   */
  watch(localMember: Report, groupView: GroupView | null): void {
    const all = [...(groupView?.servers ?? localMember.servers)];
    for (const supervisor of this.supervisors) {
      const local = groupView === null ? undefined : LocalGroupView.of(groupView, supervisor.shard);
      const record = serverIn(localMember, supervisor.shard);
      const index = record === undefined ? -1 : all.indexOf(record);
      if (index >= 0) all[index] = supervisor.watch(all[index], local, all.toSpliced(index, 1));
    }
    notifySlowServers(this.proxy, slowServersIn(all));
  }

  reconcile(groupView: GroupView): readonly MemberCondition[] {
    const { layout } = groupView.group;
    if (layout !== null) this.layouts?.reconcile(groupView, layout);
    const { isReady, conditions } = this.supervise(groupView);
    if (this.supervisors.every(({ reconcileResult }) => reconcileResult?.hasCredentials !== false))
      this.onCredentialsApplied(groupView);
    if (isReady !== this.isReady)
      this.context.log.notice(isReady ? 'This member is ready.' : 'This member is not ready.');
    this.isReady = isReady;
    return layout === null ? conditions : [...conditions, ...layoutConditions(groupView, layout)];
  }

  /** Stops the servers, and then the proxy, so that its commands in flight reach the next masters. */
  stop(callback: () => void): void {
    const { proxy } = this;
    const supervisors = this.allSupervisors;
    const finish = (): void => {
      for (const { controller } of supervisors) controller?.close?.();
      callback();
    };
    let pending = supervisors.length + 1;
    const onStopped = (): void => {
      if (--pending > 0) return;
      if (proxy === null) finish();
      else proxy.stop(finish);
    };
    this.isReady = false;
    this.layouts?.close();
    for (const supervisor of supervisors) supervisor.stop(onStopped);
    onStopped();
  }

  /** After a stop, allows another {@link start}. */
  reset(): void {
    this.haveStarted = false;
    this.proxy = null;
    for (const supervisor of this.allSupervisors) supervisor.controller = null;
  }

  close(): void {
    for (const supervisor of this.allSupervisors) supervisor.close();
  }

  /** The supervisors, including those whose servers the layout no longer has. */
  protected get allSupervisors(): readonly Supervisor[] {
    return this.supervisors;
  }

  /**
   * Records that the servers have the current passwords. After a rotation it disconnects the replicas of former members, because an
   * established link survives a password change.
   */
  private onCredentialsApplied(groupView: GroupView): void {
    const former = this.appliedKeyring;
    const { keyring } = this.context.memberDirectory;
    this.appliedKeyring = keyring;
    if (
      former === null ||
      keyring.step !== 'settled' ||
      (former.step === 'settled' && former.secret === keyring.secret)
    )
      return;
    const { list } = groupView;
    for (const { access, shard } of this.supervisors)
      access.keepOnlyReplicas(
        membersIn(groupView).map((name) => formatAddress(serverAddress(name, { list, shard }))),
      );
  }
}
