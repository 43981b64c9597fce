/** A server remembers the groups and replicas that it has met, so that it can tell a new group from one whose master has lost its data. */
import { MOST_VISITORS, type DissolvedGroup, type GroupAnswer } from './answer.js';
import type { GroupRecord } from './group-record.js';
import { hasFormed } from './quorum.js';

const KEPT_DISSOLVED_GROUPS = 8;

export class SeenPeers {
  /** The groups that this master has dissolved, the latest first. */
  dissolved: readonly DissolvedGroup[] = [];
  /** The latest statuses of the replicas that have connected to this master. */
  replicas: readonly GroupAnswer[] = [];
  /** Since durable mode is on, this server has met a member of a group that may have acknowledged writes. */
  hasMetGroup = false;

  noteGroup(record: GroupRecord | null): void {
    this.hasMetGroup ||= record !== null && hasFormed(record);
  }

  noteReplica(replica: GroupAnswer): void {
    const others = this.replicas.filter(({ id }) => id !== replica.id);
    this.replicas = [replica, ...others].slice(0, MOST_VISITORS);
  }

  noteDissolved({ group, term }: GroupRecord): void {
    this.dissolved = [{ group, term }, ...this.dissolved].slice(0, KEPT_DISSOLVED_GROUPS);
  }
}
