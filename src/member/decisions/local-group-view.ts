/** The group view from the perspective of one of this member's servers. Pure. */
import type { ShardId } from '../model/shard-layout.js';
import type { MemberName } from '../model/member-list.js';
import { serverIn, type ServerReport } from '../model/status-report.js';
import type { GroupView } from './group-view.js';
import { LinkHealth } from './link-health.js';
import { ShardView } from './shard-view.js';

const NO_SHARD = new ShardView([], []);

export class LocalGroupView {
  constructor(
    readonly groupView: GroupView,
    readonly localServer: ServerReport,
    /** The server's shard. For a spare of a `--cluster` it has no members. */
    readonly shard: ShardView,
  ) {}

  /** Undefined if the layout does not place the shard on this member, or if the member has not created that server yet. */
  static of(groupView: GroupView, id?: ShardId): LocalGroupView | undefined {
    const localServer = serverIn(groupView.localMember, id);
    const shard =
      localServer && (groupView.shardOf(localServer) ?? (id === undefined ? NO_SHARD : undefined));
    return localServer && shard && new LocalGroupView(groupView, localServer, shard);
  }

  /** The members that should have the shard's data. */
  get dataMembers(): MemberName[] {
    const { witnesses } = this.groupView.list;
    return this.shard.members.filter((name) => !witnesses.includes(name));
  }

  /** {@link dataMembers} without the local member. */
  get peers(): MemberName[] {
    return this.dataMembers.filter((name) => name !== this.localServer.name);
  }

  /** The other reachable servers of the shard. */
  get others(): ServerReport[] {
    return this.shard.servers.filter(({ name }) => name !== this.localServer.name);
  }

  get links(): LinkHealth {
    return new LinkHealth(this.shard.members, (name) => this.shard.serverOf(name));
  }

  /** Whether another server accepts writes as the only copy of the data, so that the local server is stale. */
  get isStale(): boolean {
    return this.others.some(
      ({ typedNotes, view }) =>
        typedNotes?.some(({ kind }) => kind === 'only-copy') === true &&
        (view?.term ?? 0) >= (this.localServer.view?.term ?? Infinity),
    );
  }
}
