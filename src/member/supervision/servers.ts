/** The servers of a member, and the proxy in front of them. A subclass decides which servers there are. */
import type { Proxy } from '../../proxy/proxy.js';
import { formatAddress } from '../../client/address.js';
import { membersIn } from '../access/secret-controller.js';
import { startGroupProxy, tellSlowServers } from '../components/proxy.js';
import type { LayoutController } from '../controllers/layout-controller.js';
import type { GroupView } from '../decisions/group-view.js';
import { ServerViews } from '../decisions/server-views.js';
import type { Keyring } from '../model/keyring.js';
import { addressOf, proxyPortOf } from '../model/member-list.js';
import type { Note } from '../model/note-kinds.js';
import type { Group, Report, ServerReport } from '../model/report.js';
import { slowServersIn } from '../model/routing.js';
import type { Schedule } from '../model/schedule.js';
import { projectionIn } from '../model/server-reports.js';
import type { Repair } from '../repair/repair.js';
import type { Supervisor, SupervisorContext } from './supervisor.js';

export interface ServersContext extends Omit<SupervisorContext, 'proxy' | 'usedCores'> {
  readonly schedule: Schedule;
  /** That of the member's own directory. */
  readonly repair: Repair;
}

export type ServersReport = ServerReport & Pick<Report, 'sentinel' | 'onlyJob' | 'servers' | 'layoutVote'>;

export abstract class Servers {
  /** From the member's admission until its parts have ended. */
  haveBegun = false;
  isReady = false;
  /** Null for a witness. */
  proxy: Proxy | null = null;
  /** The keyring whose passwords the servers have. */
  appliedKeyring: Keyring | null = null;
  /** The supervisor of a member without `--shards`. */
  abstract readonly single: Supervisor | null;
  abstract readonly layouts: LayoutController | null;
  protected readonly shared: SupervisorContext;

  constructor(protected readonly context: ServersContext) {
    this.shared = {
      ...context,
      proxy: () => this.proxy,
      usedCores: () => this.supervisors.reduce((sum, { server }) => sum + (server?.usedCores ?? 0), 0),
    };
  }

  abstract get supervisors(): readonly Supervisor[];

  /** @param isRunning the member has neither retired nor begun to stop */
  abstract describe(isRunning: boolean): ServersReport;

  /** Runs the supervisors. @throws the system's error */
  protected abstract supervise(views: ServerViews): { isReady: boolean; notes: readonly Note[] };

  /** @throws the system's error, before anything has started */
  begin(group: Group): void {
    const { machine, settings, users, log, onChange, onFailure } = this.context;
    this.haveBegun = true;
    if (settings.list.witnesses.includes(settings.self)) return;
    // With `--cluster` most clients use the nodes, so a port that is taken does not stop the member.
    const warn = ({ message }: Error): void => log.warning(`This member has no proxy. ${message}`);
    this.proxy = startGroupProxy(
      machine,
      settings,
      group,
      users,
      proxyPortOf(settings.list) === 'proxy' ? warn : onFailure,
    );
    this.proxy.onRouteChange = onChange;
  }

  /** Whether some of the servers do their share, or all. */
  work(which: 'some' | 'every'): boolean {
    return this.supervisors[which](({ condition }) => condition?.works === true);
  }

  /** The supervisors whose servers are in the layout, with their views. */
  placedIn(views: ServerViews): { readonly supervisor: Supervisor; readonly view: GroupView }[] {
    return this.supervisors.flatMap((supervisor) => {
      const view = views.of(supervisor.name);
      return view === undefined ? [] : { supervisor, view };
    });
  }

  /** Notices slow and stuck servers, and tells the proxy. */
  watch(own: Report, others: readonly Report[]): void {
    const projection = projectionIn(own.group);
    const all = [own, ...others]
      .filter(({ group }) => group?.id === own.group?.id)
      .flatMap((report) => projection?.reportsOf(report) ?? report);
    for (const supervisor of this.supervisors) {
      const index = all.findIndex(({ name }) => name === supervisor.name);
      if (index >= 0) all[index] = supervisor.watch(all[index], all.toSpliced(index, 1));
    }
    tellSlowServers(this.proxy, slowServersIn(all));
  }

  /** @throws the system's error */
  reconcile(groupView: GroupView): readonly Note[] {
    const views = new ServerViews(groupView);
    const { isReady, notes } = this.supervise(views);
    if (this.supervisors.every(({ condition }) => condition?.hasLogins !== false))
      this.noteLogins(views.whole);
    if (isReady !== this.isReady)
      this.context.log.notice(isReady ? 'This member is ready.' : 'This member is not ready.');
    this.isReady = isReady;
    return notes;
  }

  /** The proxy ends after the servers, so that its commands in flight reach the next masters. */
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

  /** After a stop, allows another {@link begin}. */
  reset(): void {
    this.haveBegun = false;
    this.proxy = null;
    for (const supervisor of this.allSupervisors) supervisor.controller = null;
  }

  close(): void {
    for (const supervisor of this.allSupervisors) supervisor.close();
  }

  /** Also those whose servers the layout no longer has. */
  protected get allSupervisors(): readonly Supervisor[] {
    return this.supervisors;
  }

  /** A replica's link outlasts its password. */
  private noteLogins(groupView: GroupView): void {
    const former = this.appliedKeyring;
    const { keyring } = this.context.folder;
    this.appliedKeyring = keyring;
    if (
      former === null ||
      keyring.step !== 'settled' ||
      (former.step === 'settled' && former.secret === keyring.secret)
    )
      return;
    const kind = groupView.list.isCluster ? 'clients' : 'server';
    const addresses = membersIn(groupView).map((name) => formatAddress(addressOf(name, kind)));
    for (const { access } of this.supervisors) access.keepOnlyReplicas(addresses);
  }
}
