/**
 * Switches durable mode on and off when a list has grown from one copy or shrunk to one. Pure.
 *
 * While the mode is on, the record has the number of acknowledgements, and `min-replicas-to-acknowledge` only follows it.
 */
import type { GroupRecord } from '../../failover/durable/group-record.js';
import { dataMembers, majorityOf, votingWitness, type MemberList } from '../model/member-list.js';
import { waiting, type Note } from '../model/note-kinds.js';
import type { Group, GroupSize, Report } from '../model/report.js';
import type { GroupView } from './group-view.js';

export function sizeOf(list: MemberList): GroupSize {
  const copies = dataMembers(list).length;
  const quorum = majorityOf(list.names.length);
  if (list.isCluster || copies === 2) return { acknowledgements: 1, quorum };
  return { acknowledgements: Math.floor((copies - 1) / 2), quorum };
}

const NOT_YET_DURABLE = 'Durable mode is not enabled yet, so there is no automatic failover.';

function isNotYetDurable(list: MemberList, group: Group | null): boolean {
  return group?.size.acknowledgements === 0 && sizeOf(list).acknowledgements > 0;
}

/** For a group that has grown from one member, or has had a witness under 0.2.0. */
export function plainGroupNotes({ list, group }: GroupView): Note[] {
  const detail = 'It is enabled once all members are running with this member list and this release.';
  return isNotYetDurable(list, group) ? [waiting(NOT_YET_DURABLE, detail)] : [];
}

/** The promise of a group with this list, for the log. */
export function promiseOf(list: MemberList, group: Group | null): string {
  if (isNotYetDurable(list, group)) return NOT_YET_DURABLE;
  const copies = dataMembers(list).length;
  const { acknowledgements } = sizeOf(list);
  if (list.isCluster) return 'In each shard one member may fail, and no acknowledged write is lost.';
  if (copies === 1) return 'This group has one copy of the data, and no failover.';
  if (votingWitness(list) !== null)
    return 'With two data members and a witness any one member may fail, and no acknowledged write is lost.';
  if (copies === 2)
    return 'With two members no acknowledged write is lost, but clients need both. A third member allows a failover.';
  return `${acknowledgements} of the ${copies} data members may fail, and no acknowledged write is lost.`;
}

export function nextSize(groupView: GroupView, record: GroupRecord | null): GroupSize {
  const wanted = sizeOf(groupView.list);
  const { size } = groupView.group;
  if (wanted.acknowledgements === 0 || size.acknowledgements === 0)
    return maySwitchMode(groupView) ? wanted : size;
  return {
    ...wanted,
    acknowledgements: Math.min(wanted.acknowledgements, (record ?? size).acknowledgements),
  };
}

/** Whether the members are about to keep more copies of a write. Until they do, the group has not the promise of its list. */
export function isRaisingAcknowledgements(groupView: GroupView): boolean {
  const wanted = sizeOf(groupView.list).acknowledgements;
  const servers = agreedServers(groupView) ?? [];
  return (
    canRaiseTo(wanted, servers) && servers.some(({ server }) => (server?.acknowledgements ?? 0) < wanted)
  );
}

function maySwitchMode(groupView: GroupView): boolean {
  const { own, list } = groupView;
  const wanted = sizeOf(list).acknowledgements;
  const servers = agreedServers(groupView);
  if (servers === null) return false;
  const isMaster = own.server?.isLeading === true;
  // The master ends durable mode first and begins it last, so that it refuses no write.
  // Without that mode the named master starts as the master, so this one must be named before it writes alone.
  if (wanted === 0)
    return (
      (isMaster && own.sentinel?.master === own.name) ||
      servers.some(({ server }) => server?.isLeading === true && server.acknowledgements === 0)
    );
  return (
    canRaiseTo(wanted, servers) &&
    (!isMaster || servers.every((report) => report === own || report.server?.acknowledgements === wanted))
  );
}

/** The reports of the members with data; null unless all members run with this list. */
function agreedServers(groupView: GroupView): Report[] | null {
  const { list } = groupView;
  const agreed = groupView.agreementOn(list);
  if (agreed === null) return null;
  return agreed.filter(({ name }) => !list.witnesses.includes(name));
}

function canRaiseTo(wanted: number, servers: readonly Report[]): boolean {
  const followsPlainMaster = ({ server }: Report): boolean =>
    servers.some((other) => other.name === server?.master && other.server?.acknowledgements === 0);
  // A replica that is durable already cannot count before its master is.
  return servers.every(
    (report) =>
      report.server?.counts === true ||
      (report.server?.acknowledgements === wanted && followsPlainMaster(report)),
  );
}
