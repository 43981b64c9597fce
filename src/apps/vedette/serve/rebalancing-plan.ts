/** Decides from the members' reports whether slots may move, and to which masters. Pure. */
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';
import { leavingShards } from '../../../member/decisions/layout.js';
import { shardViewOf } from '../../../member/decisions/leadership.js';
import { ServeError } from '../../../member/model/errors.js';
import { describeList, SHARD_SIZE, type MemberName } from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/report.js';

/** The cluster manager's default threshold. */
const TOLERATED_SHARE = 0.02;

/** Before or after the members get a new list. */
export type Moment = 'before' | 'after';

export interface Plan {
  /** `id=weight` for each master. */
  readonly weights: string[];
  readonly entry: MemberName;
  /** The members of the shards that give up all slots. */
  readonly leaving: readonly MemberName[];
  /** The masters that have slots, and those that get their first ones. */
  readonly owners: readonly MemberName[];
  readonly newMasters: readonly MemberName[];
}

/** Returns the plan, the reason why it is too early, or null if no slot has to move. @throws ServeError */
export function planOf(
  reports: readonly Report[],
  future: readonly MemberName[] | undefined,
  only?: Moment,
): Plan | string | null {
  const [{ list, group, name }] = reports;
  if (!list.isCluster) throw new ServeError('REFUSED', `${name} is no member of a cluster`);
  const reportOf = (member: MemberName): Report | undefined =>
    reports.find((report) => report.name === member);
  const names = future ?? list.names;
  const layouts = reports.flatMap((report) => report.group?.layout ?? []);
  // The rollout may be the one that mends the cluster, so this does not wait for members.
  if (only === 'before' && layouts.every((each) => leavingShards(each, names).length === 0)) return null;
  if (only === 'after' && describeList(list) !== describeList({ ...list, names }))
    return `${name} still has another list of members`;
  const late = list.names.find((member) => reportOf(member)?.isReady !== true);
  if (late !== undefined) return `${late} is not ready`;
  const other = list.names.find(
    (member) => describeList(reportOf(member)?.list ?? list) !== describeList(list),
  );
  if (other !== undefined) return `${other} has another list of members than ${name}`;
  const layout = group?.layout ?? null;
  if (layout === null || layout.shards.length < Math.floor(list.names.length / SHARD_SIZE))
    return 'the new members are no shard yet';

  const leaving = leavingShards(layout, names);
  const weights: string[] = [];
  for (const shard of layout.shards) {
    const servers = shard.members.flatMap((member) => reportOf(member)?.server ?? []);
    const { master, isWritable } = shardViewOf(
      shard.members,
      shard.members.flatMap((member) => reportOf(member) ?? []),
      null,
    );
    const masterId = isWritable ? master?.server?.node?.id : undefined;
    const stays = !leaving.includes(shard);
    if (
      stays &&
      future !== undefined &&
      shard.members.filter((member) => names.includes(member)).length < SHARD_SIZE - 1
    )
      throw new ServeError(
        'REFUSED',
        `the shard of ${shard.members.join(', ')} would lose two members. Remove fewer at a time.`,
      );
    if (masterId === undefined || (stays && servers.filter(({ counts }) => counts).length < SHARD_SIZE))
      return `the shard of ${shard.members.join(', ')} is not complete`;
    if (stays) weights.push(`${masterId}=1`);
  }
  // A rollout that keeps the list may stop the next member at any moment, which would fail the cluster manager's check.
  if (only === 'after' && leaving.length === 0 && isEven(reports, weights.length)) return null;
  // Spare members are masters without slots, and stay so.
  const masters = reports.flatMap(({ server }) =>
    server?.master === null && server.node !== null ? [server.node.id] : [],
  );
  for (const id of masters) if (!weights.includes(`${id}=1`)) weights.push(`${id}=0`);
  const namesWith = (holds: (node: { id: string; slots: number }) => boolean): MemberName[] =>
    reports.flatMap(({ name, server }) =>
      server?.master === null && server.node !== null && holds(server.node) ? [name] : [],
    );
  return {
    weights,
    entry: name,
    leaving: leaving.flatMap(({ members }) => members),
    owners: namesWith(({ slots }) => slots > 0),
    newMasters: namesWith(({ id, slots }) => slots === 0 && weights.includes(`${id}=1`)),
  };
}

function isEven(reports: readonly Report[], shardCount: number): boolean {
  const share = SLOT_COUNT / shardCount;
  const hasShare = ({ server }: Report): boolean =>
    Math.abs((server?.node?.slots ?? 0) - share) <= TOLERATED_SHARE * share;
  return reports.filter(hasShare).length === shardCount;
}

/** Whether the reports show all slots at other members than these. */
export function areEmptied(reports: readonly Report[], leaving: readonly MemberName[]): boolean {
  const slotsOf = (isLeaving: boolean): number =>
    reports
      .filter(({ name }) => leaving.includes(name) === isLeaving)
      .reduce((sum, { server }) => sum + (server?.node?.slots ?? 0), 0);
  return slotsOf(true) === 0 && slotsOf(false) === SLOT_COUNT;
}
