/** The one server of a group's member or of a `--cluster` member. It has the member's name and directory. */
import { Servers } from './servers.js';

export class SingleServer extends Servers {
  readonly single = new Supervisor(this.shared, this.context.repair);
  readonly layouts = null;

  get supervisors(): readonly Supervisor[] {
    return [this.single];
  }

  describe(isRunning: boolean): ServersReport {
    return this.single.describe(isRunning);
  }

  override begin(group: Group): void {
    const { context } = this.single;
    this.single.controller = context.settings.list.isCluster
      ? new ClusterController(context, new ListedPlacement(context))
      : new GroupController(context);
    super.begin(group);
  }

  protected supervise({ member }: ServerViews): { isReady: boolean; notes: readonly Note[] } {
    const { single } = this;
    single.reconcile(member);
    return { isReady: single.readiness.isReady, notes: single.condition?.notes ?? [] };
  }
}
