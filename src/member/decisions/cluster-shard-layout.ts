/** Divides the members of a `--cluster` into shards, and proposes a new division when the list changes. Pure. */
import { SLOT_COUNT } from '../../base/resp/key-slot.js';
import { nextVersion, type Layout, type Shard } from '../model/shard-layout.js';
import { addressOf, SHARD_SIZE, type MemberName } from '../model/member-list.js';
import type { Report } from '../model/status-report.js';

/** Members that can fail together have the same zone. Without `--zone` that is their machine. */
export type ZoneOf = (name: MemberName) => string;

export function zonesIn(reports: readonly Report[]): ZoneOf {
  return (name) => reports.find((report) => report.name === name)?.zone || addressOf(name, 'clients').host;
}

/** Only members with the same `--shard` make a shard. Without the flag the label is empty. */
export type LabelOf = (name: MemberName) => string;

export function labelsIn(reports: readonly Report[]): LabelOf {
  return (name) => reports.find((report) => report.name === name)?.shardLabel ?? '';
}

/** @param reports the reports of all members, in the order of the list */
export function firstLayout(reports: readonly Report[]): Layout {
  const names = reports.map(({ name }) => name);
  const shards = withNewShards([], names, zonesIn(reports), labelsIn(reports));
  const firstOwners = shards.map(({ members }) => reports[names.indexOf(members[0])].id);
  return { version: 1, shards, firstOwners };
}

export function firstSlots(index: number, count: number): [first: number, last: number] {
  const border = (at: number): number => Math.round((SLOT_COUNT * at) / count);
  return [border(index), border(index + 1) - 1];
}

/** The shards that would lose most of their members with this list, and so have to give up their slots. */
export function leavingShards({ shards }: Layout, names: readonly MemberName[]): Shard[] {
  const staying = ({ members }: Shard): number => members.filter((name) => names.includes(name)).length;
  const surplus = Math.max(0, shards.length - Math.floor(names.length / SHARD_SIZE));
  return shards
    .toReversed()
    .sort((a, b) => staying(a) - staying(b))
    .slice(0, surplus);
}

/**
 * Drops the leaving shards that have no slots, gives the places of unlisted members to listed ones, and makes new shards.
 * @returns the same object if nothing changes
 */
export function nextLayout(
  layout: Layout,
  names: readonly MemberName[],
  zoneOf: ZoneOf,
  labelOf: LabelOf,
  isDrained: (shard: Shard) => boolean,
): Layout {
  const leaving = leavingShards(layout, names);
  const kept = layout.shards.filter((shard) => !leaving.includes(shard) || !isDrained(shard));
  const free = names.filter((name) => !kept.some(({ members }) => members.includes(name)));
  const filled = kept.map((shard) =>
    leaving.includes(shard) ? shard : withSuccessors(shard, names, free, zoneOf, labelOf),
  );
  const shards = withNewShards(filled, free, zoneOf, labelOf);
  return nextVersion(layout, { shards });
}

/** Removes the successors from `free`. */
function withSuccessors(
  { members }: Shard,
  names: readonly MemberName[],
  free: MemberName[],
  zoneOf: ZoneOf,
  labelOf: LabelOf,
): Shard {
  const result = [...members];
  members.forEach((name, index) => {
    const peers = result.filter((other) => names.includes(other));
    const candidates = free.filter((other) => peers.every((peer) => labelOf(peer) === labelOf(other)));
    if (names.includes(name) || candidates.length === 0) return;
    const zones = peers.map(zoneOf);
    result[index] = candidates.find((other) => !zones.includes(zoneOf(other))) ?? candidates[0];
    free.splice(free.indexOf(result[index]), 1);
  });
  return { members: result };
}

function withNewShards(
  present: readonly Shard[],
  free: readonly MemberName[],
  zoneOf: ZoneOf,
  labelOf: LabelOf,
): Shard[] {
  return [...new Set(free.map(labelOf))].reduce(
    (shards, label) =>
      withShardsOf(
        shards,
        free.filter((name) => labelOf(name) === label),
        zoneOf,
      ),
    [...present],
  );
}

function withShardsOf(present: readonly Shard[], free: readonly MemberName[], zoneOf: ZoneOf): Shard[] {
  const shards = [...present];
  const left = [...free];
  const countIn = (names: readonly MemberName[], name: MemberName): number =>
    names.filter((other) => zoneOf(other) === zoneOf(name)).length;
  while (left.length >= SHARD_SIZE) {
    const members: MemberName[] = [];
    while (members.length < SHARD_SIZE) {
      // The fullest zone goes first, so that it is not left alone for the last shards.
      const [next] = left.toSorted(
        (a, b) => countIn(members, a) - countIn(members, b) || countIn(left, b) - countIn(left, a),
      );
      members.push(next);
      left.splice(left.indexOf(next), 1);
    }
    const masters = shards.map((shard) => shard.members[0]);
    shards.push({ members: members.sort((a, b) => countIn(masters, a) - countIn(masters, b)) });
  }
  return shards;
}

export function shardOf(layout: Layout | null, name: MemberName): Shard | undefined {
  return layout?.shards.find(({ members }) => members.includes(name));
}
