/**
 * MIGRATESLOTS, GETSLOTMIGRATIONS and CANCELSLOTMIGRATIONS, and IMPORTSLOTS, the internal command of an atomic slot migration between two
 * masters.
 */
import { SYNTAX_ERROR } from '../../engine/commands/error-texts.js';
import { parseEpoch } from '../../failover/epoch.js';
import { isWord, toLowerAscii } from '../../base/resp/ascii.js';
import { parseSafeInteger } from '../../base/resp/numbers.js';
import { writeMap } from '../../base/resp/reply-sink.js';
import { MAX_STRING_BYTES } from '../../base/resp/string-limits.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { MigrationEntry } from '../slot-migration/migration-types.js';
import type { MigrationRequest } from '../slot-migration/slot-migrations.js';
import { formatRanges, parseRanges } from '../view/slot-ranges.js';
import { SlotSet, type Slot } from '../view/slots.js';
import {
  ADMIN_FLAGS,
  CHANGE_FLAGS,
  nodeArgument,
  slotArgument,
  subcommand,
  whenCommitted,
  whenConfirmed,
  type ClusterSubcommand,
  type SubcommandContext,
} from './subcommand.js';

export const slotMigrationSubcommands: readonly ClusterSubcommand[] = [
  subcommand(
    {
      name: 'migrateslots',
      syntax: 'move{SLOTSRANGE=range{start-slot:integer end-slot:integer}... NODE=node-id}...',
      arity: -7,
      since: '9.0.0',
      summary: 'Moves whole slots with their keys to other masters.',
      flags: CHANGE_FLAGS,
      complexity: 'O(N) in the slots given',
    },
    migrateSlots,
  ),
  subcommand(
    {
      name: 'getslotmigrations',
      arity: 2,
      since: '9.0.0',
      summary: 'Shows the running and the last migrations of whole slots.',
      flags: CHANGE_FLAGS,
      complexity: 'O(N) in the migrations',
    },
    ({ reply }, _args, { actions }) => {
      const { list } = actions.slotMigrations;
      reply.arrayHeader(list.length);
      for (const entry of list) writeEntry(reply, entry);
    },
  ),
  subcommand(
    {
      name: 'cancelslotmigrations',
      arity: 2,
      since: '9.0.0',
      summary: 'Ends the migrations of whole slots from this node.',
      flags: CHANGE_FLAGS,
      complexity: 'O(N) in the migrations',
    },
    ({ reply }, _args, { actions }) => {
      actions.slotMigrations.cancel();
      reply.ok();
    },
  ),
  subcommand(
    {
      name: 'importslots',
      arity: -3,
      since: '9.0.0',
      summary: 'Used by masters that move whole slots to this node.',
      flags: [...ADMIN_FLAGS, 'noscript', 'no_multi'],
    },
    importSlots,
  ),
];

/** SLOTSRANGE start end [start end ...] NODE id, once or several times. */
function migrateSlots(client: Client, args: readonly string[], context: SubcommandContext): void {
  const { reply } = client;
  const { slotMigrations } = context.actions;
  const { blocker } = slotMigrations;
  if (blocker !== null) return reply.error(blocker);
  const requests: MigrationRequest[] = [];
  const all = new SlotSet();
  for (let i = 2; i < args.length;) {
    if (!isWord(args[i], 'slotsrange')) return reply.error(SYNTAX_ERROR);
    const slots = new SlotSet();
    for (i++; i < args.length && !isWord(args[i], 'node'); i += 2) {
      if (!addRange(client, args[i], args[i + 1] ?? '', slots, all, context)) return;
    }
    if (slots.size === 0 || i + 1 >= args.length) return reply.error(SYNTAX_ERROR);
    const target = nodeArgument(client, context, args[i + 1]);
    if (target === undefined) return;
    if (!target.isMaster || target === context.actions.view.myself) {
      return reply.error(
        target.isMaster ? 'ERR The target node is this node' : 'ERR Target node is not a master',
      );
    }
    requests.push({ slots, target });
    i += 2;
  }
  slotMigrations.migrate(requests);
  reply.ok();
}

/** Adds a range of this node's slots. Returns false after replying with an error. */
function addRange(
  client: Client,
  from: string,
  to: string,
  slots: SlotSet,
  all: SlotSet,
  { actions }: SubcommandContext,
): boolean {
  const first = slotArgument(client, from);
  const last = first === null ? null : slotArgument(client, to);
  if (first === null || last === null) return false;
  const { view, slotMigrations } = actions;
  const refuse = (text: string): boolean => {
    client.reply.error(text);
    return false;
  };
  if (first > last) return refuse(`ERR start slot number ${first} is greater than end slot number ${last}`);
  for (let number: number = first; number <= last; number++) {
    const slot = number as Slot;
    if (view.ownerOf(slot) !== view.myself) return refuse(`ERR I'm not the owner of hash slot ${slot}`);
    if (!all.add(slot)) return refuse(`ERR Slot ${slot} specified multiple times`);
    if (view.migratingTo.has(slot) || slotMigrations.isMoving(slot))
      return refuse(`ERR Slot ${slot} is already being moved`);
    slots.add(slot);
  }
  return true;
}

/** Writes the same fields as Valkey 9. `cow_size` is always 0, because there is no fork. */
function writeEntry(reply: Client['reply'], entry: MigrationEntry): void {
  writeMap(reply, {
    name: entry.name,
    operation: entry.operation,
    slot_ranges: entry.ranges,
    ...(entry.targetId === '' ? {} : { target_node: entry.targetId, source_node: entry.sourceId }),
    create_time: Math.floor(entry.createdMs / 1000),
    last_update_time: Math.floor(entry.changedMs / 1000),
    last_ack_time: Math.floor(entry.lastContactMs / 1000),
    state: entry.state,
    message: entry.message,
    cow_size: 0,
  });
}

/**
 * The steps of CLUSTER IMPORTSLOTS:
 *
 * - `LIMIT`: replies with the maximum argument length of an import, regardless of the limits for clients.
 * - `BEGIN name source-id range ...`: commands for keys of these slots follow. They get no replies.
 * - `CONFIRM number`: replies with the number when everything before it is executed.
 * - `PREPARE`: the source has paused writes. Replies with the highest known epoch.
 * - `TAKE epoch`: the slots are granted. Replies OK when this node owns them.
 * - `OUTCOME name range ...`: replies with the epoch of this node's claim if it has the slots, otherwise with nil.
 * - `HELD range ...`: replies with this node's epoch and the given slots that it holds (shard-elections/slot-claim-conflicts.ts).
 */
function importSlots(client: Client, args: readonly string[], context: SubcommandContext): void {
  const { actions } = context;
  const { reply } = client;
  const { imports } = actions.slotMigrations;
  const action = toLowerAscii(args[2]);
  if (client.isImportingSlots) {
    const number = parseSafeInteger(args[3] ?? '');
    const epoch = parseEpoch(args[3] ?? '');
    if (action === 'confirm' && !Number.isNaN(number)) imports.confirm(client, number);
    else if (action === 'prepare') imports.prepare(client);
    else if (action === 'take' && epoch !== null) imports.acceptGrant(client, epoch);
    else reply.error(SYNTAX_ERROR);
    return;
  }
  if (action === 'limit') return reply.integer(MAX_STRING_BYTES);
  if (action === 'held') return replyHeld(client, args, context);
  const isBegin = action === 'begin';
  const slots = parseRanges(args.slice(isBegin ? 5 : 4).join(' '));
  if (slots === null || (!isBegin && action !== 'outcome') || !/^[0-9a-f]{40}$/.test(args[3] ?? ''))
    return reply.error(SYNTAX_ERROR);
  if (!isBegin) {
    if (!actions.view.myself.isMaster) reply.error('ERR This node is not a master');
    else if (imports.outcomeOf(args[3], slots))
      whenCommitted(client, context, () => reply.bulk(String(actions.view.myself.configEpoch)));
    // Wait for the commit, so that no successor of this master can claim the slots after a negative reply.
    else whenConfirmed(client, context, () => reply.nullBulk());
    return;
  }
  const refusal = imports.refusalToBegin(args[4], slots);
  if (refusal !== null) return reply.error(refusal);
  // This is the last regular reply: the connection is muted from here on.
  reply.ok();
  imports.begin(client, args[3], args[4], slots);
}

function replyHeld(client: Client, args: readonly string[], context: SubcommandContext): void {
  const { view, claimConflicts } = context.actions;
  const slots = parseRanges(args.slice(3).join(' '));
  if (slots === null) return client.reply.error(SYNTAX_ERROR);
  if (!view.myself.isMaster) return client.reply.error('ERR This node is not a master');
  // The commit confirms only the slots that were held before it.
  const held = claimConflicts.heldAmong(slots);
  whenConfirmed(client, context, () =>
    client.reply.bulk(`${view.myself.configEpoch} ${formatRanges(claimConflicts.heldAmong(held))}`),
  );
}
