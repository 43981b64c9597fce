/** The placement of a `--cluster` member's node. It fails back for an even spread, and says when slots have to move. */
import type { ServerProcess } from '../components/server-process.js';
import { leavingShards, shardOf } from '../decisions/layout.js';
import type { LocalView } from '../decisions/local-view.js';
import { shouldTakeBack } from '../decisions/shard-roles.js';
import { ConditionTimer } from '../model/condition-timer.js';
import type { Layout, Shard } from '../model/layout.js';
import type { MemberName } from '../model/member-list.js';
import { waiting, type Note } from '../model/note-kinds.js';
import { hasSlots } from '../model/report.js';
import { FAILBACK_DELAY_MS } from '../times.js';
import type { NodePlacement } from './cluster-controller.js';
import type { ControllerContext } from './controller.js';

export class ListedPlacement implements NodePlacement {
  private readonly conditions: ConditionTimer<'uneven'>;

  constructor(private readonly context: ControllerContext) {
    this.conditions = new ConditionTimer(context.schedule);
  }

  get wasPlaced(): boolean {
    return this.context.folder.state.wasPlaced;
  }

  notePlaced(): void {
    this.context.folder.save({ wasPlaced: true, isFounding: false }, () => undefined);
  }

  mayCopy(): boolean {
    return true;
  }

  reconcile(local: LocalView, server: ServerProcess): Note[] {
    const { groupView } = local;
    const {
      own,
      list,
      group: { layout },
    } = groupView;
    const shard = shardOf(layout, own.name);
    const isUneven = shouldTakeBack(local);
    if (server.view !== null && this.conditions.isDue('uneven', isUneven, FAILBACK_DELAY_MS))
      this.takeShardBack(server);
    return [
      ...this.rebalancingNotes(local, layout, shard),
      ...(isUneven ? [unevenSpreadNote(own.name)] : []),
      ...(shard === undefined && groupView.agreementOn(list) !== null
        ? [
            {
              kind: 'information',
              text: `${own.name} is a spare, because a new shard needs three${own.shardLabel === '' ? '' : ' with the same --shard'}.`,
            } as const,
          ]
        : []),
    ];
  }

  private takeShardBack(server: ServerProcess): void {
    this.context.log.notice(
      'Failing back to this member, so that the masters are spread evenly over the zones.',
    );
    server.order(['CLUSTER', 'FAILOVER']);
  }

  private rebalancingNotes(
    { groupView, own }: LocalView,
    layout: Layout | null,
    shard: Shard | undefined,
  ): Note[] {
    if (layout === null || shard === undefined || own.view?.isLeading !== true || !own.view.isInSync)
      return [];
    const { list, name } = groupView.successors?.[0] ?? groupView.own;
    const command = `vedette group rebalance ${name}`;
    if (leavingShards(layout, list.names).includes(shard))
      return hasSlots(own)
        ? [{ ...waiting(`The shard of ${own.name} leaves the cluster.`, 'To move its slots away:'), command }]
        : [];
    return hasSlots(own)
      ? []
      : [{ ...waiting(`The shard of ${own.name} has no slots.`, 'To move some to it:'), command }];
  }
}

function unevenSpreadNote(name: MemberName): Note {
  return {
    kind: 'information',
    text: 'The masters are spread unevenly.',
    detail: `A failback to ${name} is about to start.`,
  };
}
