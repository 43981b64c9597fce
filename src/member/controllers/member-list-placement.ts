/** The placement of a `--cluster` member's node. It fails back for an even spread, and says when slots have to move. */
import type { ServerProcess } from '../components/server-process.js';
import { leavingShards, shardOf } from '../decisions/cluster-shard-layout.js';
import type { LocalGroupView } from '../decisions/local-group-view.js';
import { shouldFailBack } from '../decisions/shard-roles.js';
import { StatusConditionTimer } from '../model/status-condition-timer.js';
import type { Layout, Shard } from '../model/shard-layout.js';
import type { MemberName } from '../model/member-list.js';
import { waiting, type MemberCondition } from '../model/status-conditions.js';
import { hasSlots } from '../model/status-report.js';
import { FAILBACK_DELAY_MS } from '../timeouts.js';
import type { NodePlacement } from './cluster-controller.js';
import type { ControllerContext } from './controller-context.js';

export class MemberListPlacement implements NodePlacement {
  private readonly conditionTimer: StatusConditionTimer<'uneven'>;

  constructor(private readonly context: ControllerContext) {
    this.conditionTimer = new StatusConditionTimer(context.schedule);
  }

  get wasPlaced(): boolean {
    return this.context.memberDirectory.state.wasPlaced;
  }

  markPlaced(): void {
    this.context.memberDirectory.save({ wasPlaced: true, isFounding: false }, () => undefined);
  }

  mayStartFullSync(): boolean {
    return true;
  }

  reconcile(local: LocalGroupView, server: ServerProcess): MemberCondition[] {
    const { groupView } = local;
    const {
      localMember,
      list,
      group: { layout },
    } = groupView;
    const shard = shardOf(layout, localMember.name);
    const isUneven = shouldFailBack(local);
    if (server.view !== null && this.conditionTimer.isDue('uneven', isUneven, FAILBACK_DELAY_MS))
      this.failBack(server);
    return [
      ...this.rebalancingConditions(local, layout, shard),
      ...(isUneven ? [unevenSpreadCondition(localMember.name)] : []),
      ...(shard === undefined && groupView.agreementOn(list) !== null
        ? [
            {
              kind: 'information',
              text: `${localMember.name} is a spare, because a new shard needs three${localMember.shardLabel === '' ? '' : ' with the same --shard'}.`,
            } as const,
          ]
        : []),
    ];
  }

  private failBack(server: ServerProcess): void {
    this.context.log.notice(
      'Failing back to this member, so that the masters are spread evenly over the zones.',
    );
    server.sendCommand(['CLUSTER', 'FAILOVER']);
  }

  private rebalancingConditions(
    { groupView, localServer }: LocalGroupView,
    layout: Layout | null,
    shard: Shard | undefined,
  ): MemberCondition[] {
    if (
      layout === null ||
      shard === undefined ||
      localServer.view?.isLeading !== true ||
      !localServer.view.isInSync
    )
      return [];
    const { list, name } = groupView.successors?.[0] ?? groupView.localMember;
    const command = `vedette group rebalance ${name}`;
    if (leavingShards(layout, list.names).includes(shard))
      return hasSlots(localServer)
        ? [
            {
              ...waiting(`The shard of ${localServer.name} leaves the cluster.`, 'To move its slots away:'),
              command,
            },
          ]
        : [];
    return hasSlots(localServer)
      ? []
      : [{ ...waiting(`The shard of ${localServer.name} has no slots.`, 'To move some to it:'), command }];
  }
}

function unevenSpreadCondition(name: MemberName): MemberCondition {
  return {
    kind: 'information',
    text: 'The masters are spread unevenly.',
    detail: `A failback to ${name} is about to start.`,
  };
}
