/**
 * `SCAN SLOTS slot cursor visited [options]`, which only a cluster's proxy can send. It lists keys in the order of their slots, so a scan
 * continues on whichever node has the slot. The reply has the next slot, cursor and visited count, and the keys. A node redirects it like a
 * command with keys.
 *
 * The cursor is 0 at the start of a slot. Inside a slot it has a position and the tag of the process for which that position is valid. A
 * slot that migrates key by key is scanned in two passes: first on its owner, and then on its target.
 *
 * On a different process the slot's scan restarts, with steps of twice the size. So the scan ends however often the slot moves.
 */
import { Entry } from '../../../data/keyspace/entry.js';
import { POSITION_COUNT, walkSlot } from '../../../data/keyspace/slot-scan.js';
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import type { SlotRules, SlotState } from '../../server/dispatch/cluster-slot-rules.js';

const HALF_TAG_COUNT = 2 ** 11;
const TAG_COUNT = HALF_TAG_COUNT ** 2;
/** A position is a multiple of its stride, so `2 * position + stride` holds both: the lowest bit that is set is the stride. */
const STEP_COUNT = 2 * POSITION_COUNT;
const CURSOR_COUNT = 2 * TAG_COUNT * STEP_COUNT;
export const FIRST_OPTION = 5;

interface Step {
  readonly position: number;
  /** See `walkSlot`. It is 0 in the cursor at the start of a slot. */
  readonly stride: number;
}

const FIRST_STEP: Step = { position: 0, stride: 1 };

interface SlotCursor extends Step {
  /** In the second pass the upper half of the tag is the owner's, and the lower half the target's. */
  readonly isSecondPass: boolean;
  readonly tag: number;
}

/** Writes the reply up to its keys, or an error. Returns false after an error reply. @param visit called before anything is written */
export function scanSlots(
  client: Client,
  request: Request,
  rules: SlotRules,
  count: number,
  visit: (entry: Entry) => void,
): boolean {
  const { database, reply, server } = client;
  const { table } = database;
  let [slot, cursor, visited] = [2, 3, 4].map((at) => (at < request.count ? request.safeInteger(at) : NaN));
  if (
    table.slots === null ||
    !(slot >= 0 && slot < SLOT_COUNT && cursor >= 0 && cursor < CURSOR_COUNT && visited >= 0)
  ) {
    reply.error('ERR invalid cursor');
    return false;
  }
  // The owner's pass is complete only if the slot has stayed open throughout, so an open slot has a different tag.
  const [processTag, openTag] = [0, 6].map((at) => parseInt(server.runId.slice(at, at + 6), 16) % TAG_COUNT);
  const given = cursorOf(cursor);
  let state = rules.stateOf(slot);
  const hasHadPass =
    state === 'migrating' && given.isSecondPass && upperHalf(given.tag) === upperHalf(processTag);
  if (
    hasHadPass ||
    state === 'elsewhere' ||
    (state === 'importing' && !(client.isAsking && given.isSecondPass))
  ) {
    reply.error(rules.redirectionFor(client, slot));
    return false;
  }
  const entry = new Entry(database);
  const found: number[] = [];
  for (let from = startOf(given, state, processTag, openTag); ; from = FIRST_STEP) {
    const { stride } = from;
    found.length = 0;
    const position = walkSlot(table, table.slots, slot, from, count, found);
    for (const address of found) visit(entry.locateRecord(table, address));
    visited += Math.ceil(found.length / stride);
    cursor = 0;
    if (position < POSITION_COUNT) {
      const isSecondPass = state === 'importing';
      const tag = isSecondPass
        ? upperHalf(given.tag) + lowerHalf(processTag)
        : state === 'migrating'
          ? openTag
          : processTag;
      cursor = numberOf({ isSecondPass, tag, position, stride });
      visited = Math.max(visited, count);
    } else if (state === 'migrating') {
      cursor = numberOf({ isSecondPass: true, tag: upperHalf(processTag), position: 0, stride });
    }
    if (cursor !== 0 || ++slot === SLOT_COUNT || visited >= count) break;
    state = rules.stateOf(slot);
    if (state === 'importing' || state === 'elsewhere') break;
  }
  reply.arrayHeader(4);
  for (const value of [slot, cursor, visited]) reply.integer(value);
  return true;
}

/** The step with which this process continues. A target that has become the owner continues its pass. */
function startOf(
  { isSecondPass, tag, position, stride }: SlotCursor,
  state: SlotState,
  processTag: number,
  openTag: number,
): Step {
  if (stride === 0) return FIRST_STEP;
  const isFromThisProcess = isSecondPass
    ? lowerHalf(tag) === lowerHalf(processTag)
    : tag === processTag || (tag === openTag && state === 'migrating');
  return isFromThisProcess
    ? { position, stride }
    : { position: 0, stride: Math.min(POSITION_COUNT, 2 * stride) };
}

function cursorOf(number: number): SlotCursor {
  const rest = Math.floor(number / STEP_COUNT);
  const step = number % STEP_COUNT;
  const stride = step & -step;
  return { isSecondPass: rest >= TAG_COUNT, tag: rest % TAG_COUNT, position: (step - stride) / 2, stride };
}

function numberOf({ isSecondPass, tag, position, stride }: SlotCursor): number {
  return ((isSecondPass ? TAG_COUNT : 0) + tag) * STEP_COUNT + 2 * position + stride;
}

function lowerHalf(tag: number): number {
  return tag % HALF_TAG_COUNT;
}

function upperHalf(tag: number): number {
  return tag - lowerHalf(tag);
}
