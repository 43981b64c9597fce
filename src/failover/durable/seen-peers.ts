/** A server remembers the groups and replicas that it has met, so that it can tell a new group from one whose master has lost its data. */
import { MAX_ADDRESS_HINTS, type DissolvedGroup, type VoterStatus } from './voter-status.js';
import type { GroupRecord } from './membership-record.js';
import { hasFormed } from './quorum.js';

const MAX_DISSOLVED_GROUPS = 8;

export class SeenPeers {
  /** The groups that this master has dissolved, the latest first. */
  dissolved: readonly DissolvedGroup[] = [];
  /** The latest statuses of the replicas that have connected to this master. */
  replicas: readonly VoterStatus[] = [];
  /** Since durable mode is on, this server has met a member of a group that may have acknowledged writes. */
  hasMetGroup = false;

  recordGroup(record: GroupRecord | null): void {
    this.hasMetGroup ||= record !== null && hasFormed(record);
  }

  recordReplica(replica: VoterStatus): void {
    const others = this.replicas.filter(({ id }) => id !== replica.id);
    this.replicas = [replica, ...others].slice(0, MAX_ADDRESS_HINTS);
  }

  recordDissolved({ group, term }: GroupRecord): void {
    this.dissolved = [{ group, term }, ...this.dissolved].slice(0, MAX_DISSOLVED_GROUPS);
  }
}
