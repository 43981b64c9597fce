/**
 * An acknowledged write remains on some disk: in the group, or in files that were set aside. It may vanish only if faults have
 * destroyed every copy, or if the operator has accepted a message that named its loss (serve/operator/accepted-losses.ts).
 * The clients of these runs delete no numbered key, and their writes never fill the memory, so an eviction is a loss.
 *
 * Faults have destroyed every copy when no voter of the slot's shard has the write. The others, such as a replaced server or
 * the source of a move, may delete theirs, because they have seen a quorum with newer data.
 *
 * durable-writes.ts adds that the group never serves without a write whose loss no message has named, whatever has destroyed it.
 */
import {
  compareRecords,
  membershipsOf,
  type GroupRecord,
} from '../../../src/failover/durable/membership-record.js';
import type { MemberId } from '../../../src/failover/durable/term.js';
import { shardNumberOf } from '../plan/server-names.js';
import type { Scene } from '../run/scene.js';
import { ShardedGroup } from '../serve/shards/sharded-group.js';
import { WriteCopies } from '../serve/write-copies.js';
import type { Write } from '../workload/write-ledger.js';
import type { SimulatedMember } from '../world/simulated-member.js';

const INTERVAL_MS = 500;
const DESTRUCTIVE_FAULTS: readonly string[] = [
  'replacement',
  'relocation',
  'damage',
  'power-loss',
  'blackout',
  'kill',
  'part-kill',
];

export function checkLastCopy(scene: Scene): void {
  const group = scene.machines;
  // Runs without shards have no step that could destroy a copy, so durable-writes.ts checks a stricter rule there.
  if (!(group instanceof ShardedGroup)) return;
  const isVoter = watchVoters(scene);
  const destroyed = new Set<Write>();
  const protectedWrites = (): Write[] =>
    scene.writes.acknowledged.filter((write) => !destroyed.has(write) && group.excuseOf(write) === null);
  const countShardsWith = (copies: WriteCopies, write: Write): number =>
    [...group.slotOwners.shardsNeededFor(write.key)].filter((shard) =>
      scene.world.members.some(
        (server) => shardNumberOf(server.name) === shard && isVoter(server) && copies.isAt(server, write),
      ),
    ).length;

  let checkedMs = 0;
  const check = (): void => {
    checkedMs = scene.nowMs;
    const copies = new WriteCopies(group.world);
    const lost = protectedWrites().filter((write) => !copies.isAnywhere(write));
    if (lost.length === 0 || scene.violations.length > 0) return;
    const first = `first ${lost[0].key}, acknowledged at ${(lost[0].acknowledgedMs! / 1000).toFixed(3)} s`;
    scene.violate('last-copy', `no disk has ${lost.length} acknowledged writes, ${first}${group.describe()}`);
  };
  group.onPoll.push(() => scene.nowMs - checkedMs >= INTERVAL_MS && check());
  scene.on('settled', check);

  let shardCounts = new Map<Write, number>();
  scene.on('fault-begins', ({ kind }) => {
    if (!DESTRUCTIVE_FAULTS.includes(kind)) return;
    check();
    const copies = new WriteCopies(group.world);
    shardCounts = new Map(protectedWrites().map((write) => [write, countShardsWith(copies, write)]));
  });
  scene.on('fault', ({ kind }) => {
    if (!DESTRUCTIVE_FAULTS.includes(kind)) return;
    const copies = new WriteCopies(group.world);
    for (const [write, count] of shardCounts) {
      if (countShardsWith(copies, write) >= count && copies.isAnywhere(write)) continue;
      destroyed.add(write);
      scene.emit('counted', 'writes whose last copy a fault has destroyed');
    }
  });
}

/** Tells whether the latest committed record of a server's shard has that server, running or not. */
function watchVoters(scene: Scene): (server: SimulatedMember) => boolean {
  const ids = new Map<SimulatedMember, MemberId>();
  const records = new Map<number, GroupRecord>();
  scene.on('turn', (server, { replication: { group } }) => {
    if (!group.hasStarted) return;
    ids.set(server, group.memberId);
    const record = group['machine'].leader?.committed ?? null;
    if (record === null) return;
    const shard = shardNumberOf(server.name);
    const latest = records.get(shard);
    if (latest?.group !== record.group || compareRecords(latest, record) < 0) records.set(shard, record);
  });
  return (server) => {
    const record = records.get(shardNumberOf(server.name));
    const voters = record === undefined ? [] : membershipsOf(record).flatMap(({ members }) => members);
    return voters.some(({ id }) => id === ids.get(server));
  };
}
