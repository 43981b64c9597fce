/** The group view from the perspective of one of this member's servers. Pure. */
import type { ShardId } from '../model/layout.js';
import type { MemberName } from '../model/member-list.js';
import { serverIn, type ServerReport } from '../model/report.js';
import type { GroupView } from './group-view.js';
import { Links } from './links.js';
import { ShardView } from './shard-view.js';

const NO_SHARD = new ShardView([], []);

export class LocalView {
  constructor(
    readonly groupView: GroupView,
    readonly own: ServerReport,
    /** The server's shard. For a spare of a `--cluster` it has no members. */
    readonly shard: ShardView,
  ) {}

  /**
   * The view from one local server; undefined if the layout does not place its shard on this member, or if the member has not created that
   * server yet.
   */
  static of(groupView: GroupView, id?: ShardId): LocalView | undefined {
    const own = serverIn(groupView.own, id);
    const shard = own && (groupView.shardOf(own) ?? (id === undefined ? NO_SHARD : undefined));
    return own && shard && new LocalView(groupView, own, shard);
  }

  /** The members that should have the shard's data. */
  get dataMembers(): MemberName[] {
    const { witnesses } = this.groupView.list;
    return this.shard.members.filter((name) => !witnesses.includes(name));
  }

  /** {@link dataMembers} without the local member. */
  get peers(): MemberName[] {
    return this.dataMembers.filter((name) => name !== this.own.name);
  }

  /** The other reachable servers of the shard. */
  get others(): ServerReport[] {
    return this.shard.servers.filter(({ name }) => name !== this.own.name);
  }

  /** The network within the shard. */
  get links(): Links {
    return new Links(this.shard.members, (name) => this.shard.serverOf(name));
  }

  /** Whether another server accepts writes as the only copy of the data, so that the local server is stale. */
  get isLeftOut(): boolean {
    return this.others.some(
      ({ typedNotes, view }) =>
        typedNotes?.some(({ kind }) => kind === 'only-copy') === true &&
        (view?.term ?? 0) >= (this.own.view?.term ?? Infinity),
    );
  }
}
