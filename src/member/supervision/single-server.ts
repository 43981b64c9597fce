/** The only server of a member without `--shards`. It uses the member's name and data directory. */
import { invariant } from '../../failover/durable/invariant.js';
import { ClusterController } from '../controllers/cluster-controller.js';
import { GroupController } from '../controllers/group-controller.js';
import { MemberListPlacement } from '../controllers/member-list-placement.js';
import type { GroupView } from '../decisions/group-view.js';
import { LocalGroupView } from '../decisions/local-group-view.js';
import type { MemberCondition } from '../model/status-conditions.js';
import type { Group } from '../model/status-report.js';
import { Servers, type ServersReport } from './servers.js';
import { Supervisor } from './supervisor.js';

export class SingleServer extends Servers {
  readonly single = new Supervisor(this.shared, this.context.repair);

  get supervisors(): readonly Supervisor[] {
    return [this.single];
  }

  describe(isRunning: boolean): ServersReport {
    const { server, sentinel, onlyJob } = this.single.describe(isRunning);
    return { servers: [server], sentinel, onlyJob };
  }

  override start(group: Group): void {
    const { context } = this.single;
    this.single.controller = context.settings.list.isCluster
      ? new ClusterController(context, new MemberListPlacement(context))
      : new GroupController(context);
    super.start(group);
  }

  protected supervise(groupView: GroupView): { isReady: boolean; conditions: readonly MemberCondition[] } {
    const { single } = this;
    const local = LocalGroupView.of(groupView);
    invariant(local !== undefined, 'a member without --shards has one server');
    single.reconcile(local);
    return { isReady: single.readiness.isReady, conditions: single.reconcileResult?.conditions ?? [] };
  }
}
