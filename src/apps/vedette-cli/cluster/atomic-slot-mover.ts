/**
 * Moves slots atomically with CLUSTER MIGRATESLOTS, between nodes that support it. Other slots, and those that a node refuses to move that
 * way, are left to the caller, which moves them key by key.
 */
import { ReplyError } from '../../../client/reply.js';
import { parseProgress } from '../../../cluster/slot-migration/progress-text.js';
import { delay } from '../../../base/platform/delay.js';
import { SlotSet } from '../../../cluster/view/slots.js';
import { formatRanges } from '../../../cluster/view/slot-ranges.js';
import { ClusterManagerError } from './errors.js';
import type { SlotMove } from './key-transfer.js';
import type { MoveProgress } from './move-progress.js';
import type { ClusterNode } from './node.js';
import type { ClusterSession } from './session.js';
import { lacksMemory, parseSlotExports, type SlotExportEntry } from './slot-migrations-reply.js';
import { countKeys } from './check.js';

const POLL_INTERVAL_MS = 50;
/** Limits the pipelined key counts, because a node's clients would wait behind thousands of them. */
const MAX_CONCURRENT_COUNTS = 32;
/** Matches a refusal by the target, for example because it already has keys of a slot. */
const REFUSED = /^the target refused: /;

interface SlotBatch {
  readonly source: ClusterNode;
  readonly target: ClusterNode;
  readonly moves: readonly SlotMove[];
}

export type NodeMove = SlotMove & { readonly source: ClusterNode; readonly target: ClusterNode };

/** Returns the moves that must be made key by key. @throws ClusterManagerError when a migration fails */
export async function moveSlotsAtomically(
  session: ClusterSession,
  moves: readonly NodeMove[],
  progress: MoveProgress,
): Promise<readonly NodeMove[]> {
  const { options } = session;
  // These options apply only to MIGRATE, so they select the key-by-key method.
  if (options.keysPerMigrate !== null || options.replaces) return moves;
  const batches = Map.groupBy(moves, ({ source, target }) => `${source.id} ${target.id}`);
  const protocols = new Map<ClusterNode, Promise<string | null>>();
  const protocolOf = (node: ClusterNode): Promise<string | null> =>
    protocols.getOrInsertComputed(node, detectMigrationProtocol);
  const left = await Promise.all(
    [...batches.values()].map(async (same) => {
      const [{ source, target }] = same as [NodeMove];
      const protocol = await protocolOf(source);
      if (protocol === null || protocol !== (await protocolOf(target))) return same;
      return (await moveBatch(session, { source, target, moves: same }, progress)) ? [] : same;
    }),
  );
  return left.flat();
}

/** Null if the node has no protocol for atomic slot migration. Source and target must have the same protocol. */
async function detectMigrationProtocol(node: ClusterNode): Promise<string | null> {
  const reply = await node.request('CLUSTER', 'GETSLOTMIGRATIONS');
  if (reply instanceof ReplyError) return null;
  return (await node.info('vedette_version')) === undefined ? 'valkey' : 'vedette';
}

/** Returns false if one of the nodes refuses. */
async function moveBatch(
  session: ClusterSession,
  { source, target, moves }: SlotBatch,
  progress: MoveProgress,
): Promise<boolean> {
  const slots = SlotSet.of(moves.map(({ slot }) => slot));
  const counts = await countKeys(source, [...slots], MAX_CONCURRENT_COUNTS);
  const args = slots.ranges().flatMap(({ first, last }) => [String(first), String(last)]);
  const earlier = new Set((await migrationsOf(source)).map(({ name }) => name));
  const reply = await source.request('CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', args, 'NODE', target.id);
  if (reply instanceof ReplyError) return false;
  const wanted = formatRanges(slots);
  for (;;) {
    await delay(session.platform.timers, POLL_INTERVAL_MS);
    const found = (await migrationsOf(source)).find(
      ({ name, ranges: others }) => others === wanted && !earlier.has(name),
    );
    if (found === undefined)
      throw new ClusterManagerError(`*** ${source.address} does not know the migration any more`);
    const { state, message } = found;
    if (state === 'success') break;
    // A refusal for lack of memory does not fall back to the key-by-key method, because a full target would then evict keys.
    if (state === 'failed' && REFUSED.test(message) && !lacksMemory(found)) return false;
    if (state === 'failed' || state === 'cancelled')
      throw new ClusterManagerError(`*** ${source.address} did not move its slots: ${message}`);
    const sent = parseProgress(message);
    if (sent !== null) progress.sent(source, sent.slots, sent.keys);
  }
  progress.sent(source, 0, 0);
  moves.forEach((move) => {
    source.slots.delete(move.slot);
    target.slots.add(move.slot);
    progress.started(move);
    progress.keysMoved(move, counts.get(move.slot) ?? 0);
    progress.finished(move);
  });
  return true;
}

async function migrationsOf(node: ClusterNode): Promise<readonly SlotExportEntry[]> {
  return parseSlotExports(await node.call('CLUSTER', 'GETSLOTMIGRATIONS'));
}
