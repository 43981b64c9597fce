/** The group view from one of this member's servers. Pure. */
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
    /** It has no members for a spare of a `--cluster`. */
    readonly shard: ShardView,
  ) {}

  /** Undefined if the layout does not place this shard on the member, or if the member has not created its server yet. */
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

  /** {@link dataMembers} without this one. */
  get peers(): MemberName[] {
    return this.dataMembers.filter((name) => name !== this.own.name);
  }

  /** The other servers of the shard that answer. */
  get others(): ServerReport[] {
    return this.shard.servers.filter(({ name }) => name !== this.own.name);
  }

  /** The network within the shard. */
  get links(): Links {
    return new Links(this.shard.members, (name) => this.shard.serverOf(name));
  }

  /** Whether another server writes as the only copy, so that this one is stale. */
  get isLeftOut(): boolean {
    return this.others.some(
      ({ typedNotes, view }) =>
        typedNotes?.some(({ kind }) => kind === 'only-copy') === true &&
        (view?.term ?? 0) >= (this.own.view?.term ?? Infinity),
    );
  }
}
