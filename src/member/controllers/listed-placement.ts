/** The placement of a `--cluster` member's node. The layout follows from the list of members (decisions/layout.ts). */
import type { NodeView } from '../../client/cluster-nodes.js';
import type { ServerProcess } from '../components/server-process.js';
import type { GroupView } from '../decisions/group-view.js';
import { labelsIn, leavingShards, nextLayout, shardOf, zonesIn } from '../decisions/layout.js';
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
    this.keepLayout(groupView, server.view?.nodes);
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

  /** Adopts the newest layout. The first listed member makes the next one, when all listed members are there. */
  private keepLayout(groupView: GroupView, nodes: readonly NodeView[] | undefined): void {
    const { own, group, list } = groupView;
    const { folder, log } = this.context;
    const layouts = groupView.all.flatMap((report) => report.group?.layout ?? []);
    let next = layouts.reduce((a, b) => (b.version > a.version ? b : a));
    const agreed = groupView.agreementOn(list);
    if (agreed !== null && nodes !== undefined && own.name === list.names.toSorted()[0]) {
      next = nextLayout(next, list.names, zonesIn(groupView.all), labelsIn(groupView.all), (shard) =>
        isDrained(groupView, shard, nodes),
      );
    }
    if (next.version > (group.layout?.version ?? 0)) {
      const shards = next.shards.map(({ members }) => members.join(' '));
      folder.save({ group: { ...group, layout: next } }, () =>
        log.notice(`The shards are: ${shards.join('; ')}.`),
      );
    }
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

/** The members of the shard may be gone. So all slots must be seen at the members of other shards. */
function isDrained(groupView: GroupView, shard: Shard, nodes: readonly NodeView[]): boolean {
  const isInShard = (name: MemberName): boolean => shard.members.includes(name);
  const otherIds = groupView.servers.flatMap(({ name, view }) => (isInShard(name) ? [] : [view?.node?.id]));
  return nodes.every(({ id, slots }) => slots.length === 0 || otherIds.includes(id));
}

function unevenSpreadNote(name: MemberName): Note {
  return {
    kind: 'information',
    text: 'The masters are spread unevenly.',
    detail: `A failback to ${name} is about to start.`,
  };
}
