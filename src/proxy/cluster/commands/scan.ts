/**
 * SCAN over the shards, one after the other. The low 21 bits of a cursor are a tag: a hash of the cluster's layout, the shard and its
 * process. A cursor whose tag matches no shard restarts the scan in slot order, which no later change disturbs (slot-scan.ts). The proxy
 * keeps no state, so a scan may continue through any proxy. A cursor stays below 2^53 while the node's cursor is below 2^32.
 */
import { isWord } from '../../../base/resp/ascii.js';
import { Kind } from '../../commands/kinds.js';
import { elementsOf, isErrorReply } from '../../framing/reply-scanner.js';
import type { Shard } from '../map/shard.js';
import { ANY_SHARD } from '../order/command-part.js';
import type { MultiStepCommand, RoutingContext } from './multi-step-command.js';
import { aggregate, bulk, textIn } from './replies.js';
import { isSlotCursor, SlotScan } from './slot-scan.js';

const TAG_BITS = 21n;
const TAG_COUNT = 2 ** 21 - 1;

/** A shard with two cursor tags: for a scan that starts there, and for one that continues in its current process. */
interface ScanTarget {
  readonly shard: Shard;
  readonly startTag: number;
  readonly tag: number;
}

export function scan(job: MultiStepCommand): void {
  const cursor = job.args[1] ?? '';
  // Let a server produce the error for an invalid cursor.
  if (!/^[0-9]{1,30}$/.test(cursor)) {
    // Replace the cursor `slots`, which a node would treat as the proxy's request for a scan by slot.
    const args = isWord(cursor, 'slots') ? job.args.with(1, '?') : job.args;
    return job.requestOne(ANY_SHARD, true, ({ reply }) => job.end(reply), args);
  }
  if (BigInt(cursor) === 0n) job.withFreshMap(() => step(job, 0n));
  else job.withShard(() => step(job, BigInt(cursor)));
}

function step(job: MultiStepCommand, cursor: bigint): void {
  const { routing } = job;
  const targets = scanTargetsOf(routing);
  const given = Number(cursor & BigInt(TAG_COUNT));
  const found = targets.findIndex(({ startTag, tag }) => given === startTag || given === tag);
  // The cursors of other servers can have any bits.
  const goesOnBySlot = isSlotCursor(cursor) && (found < 0 || targets[found].shard.server.isVedette);
  if (goesOnBySlot || (found < 0 && cursor !== 0n))
    return new SlotScan(job, goesOnBySlot ? cursor : null, () => step(job, 0n)).step();
  const index = Math.max(0, found);
  const { shard, startTag, tag } = targets[index];
  const position = given === tag ? cursor >> TAG_BITS : 0n;
  const args = job.args.with(1, String(position));
  // `Kind.Read` keeps the lane from tagging the cursor.
  job.request([{ to: shard, args, kind: Kind.Read, isMovable: false }], ([{ reply }]) => {
    if (isErrorReply(reply)) return job.end(reply);
    const [nextReply, keys] = elementsOf(reply);
    const next = BigInt(textIn(nextReply));
    const end = (value: bigint | number): void => job.end(aggregate([bulk(String(value)), keys]));
    const now = scanTargetsOf(routing);
    // Restart at this shard, because another server process may have received the cursor.
    if (now.at(index)?.tag !== tag) return end(startTag);
    if (next !== 0n) return end((next << TAG_BITS) + BigInt(tag));
    if (index + 1 < now.length) return end(now[index + 1].startTag);
    job.withFreshMap(() => end(scanTargetsOf(routing).at(index)?.startTag === startTag ? 0 : startTag));
  });
}

function scanTargetsOf({ map, context }: RoutingContext): ScanTarget[] {
  const { hash } = context.platform;
  const layout = hash.sha1(map.layout).toString('hex');
  const usedTags = new Set<number>();
  const tagOf = (text: string): number => {
    let tag = hash.sha1(`${layout} ${text}`).readUInt32BE(0) % TAG_COUNT;
    while (usedTags.has(tag)) tag = (tag + 1) % TAG_COUNT;
    usedTags.add(tag);
    return tag + 1;
  };
  return map.masters
    .filter(({ slotCount, importing }) => slotCount + importing.length > 0)
    .map((shard) => ({
      shard,
      startTag: tagOf(shard.masterId),
      tag: tagOf(`${shard.masterId} ${shard.server.incarnation.cursorTag}`),
    }));
}
