/** Commands that add, read and remove the members of sets. */
import type { Entry } from '../../../data/keyspace/entry.js';
import { DELETED, keyEvent } from '../../../data/keyspace/key-events.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt } from '../../server/dispatch/command.js';
import { prefetchAhead } from '../../server/dispatch/prefetch.js';
import { parseMember } from '../../../data/value-types/set/intset.js';
import type { MemberSet } from '../../../data/value-types/set/member-set.js';
import { SET } from '../../../data/value-types/set/type.js';
import { countAt } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { readAs, sizeOf, writeAs } from '../typed-key-lookup.js';
import { distinctPositions, pickRandom } from '../random-sampling.js';
import { cursorAt, isMatch, scanCollection, type ScanOptions } from '../scanning.js';

const SADD = keyEvent('Set', 'sadd');
const SREM = keyEvent('Set', 'srem');
const SPOP = keyEvent('Set', 'spop');

const MEMBERS_PER_SREM = 1024;

const GIVEN = { complexity: 'O(N) in the members given' };
const SEVERAL = { ...GIVEN, changes: ['2.4.0 several members'] };
const PICKS = { complexity: 'O(N) in the members returned', tips: ['nondeterministic_output'] };
const ONE_MEMBER = { group: 'set', complexity: 'O(1)' };
const inspects = commandsWith({ ...ONE_MEMBER, flags: ['readonly', 'fast'], keys: [keyAt(1, 'RO')] });
const reads = commandsWith({ ...ONE_MEMBER, flags: ['readonly'], keys: [keyAt(1, 'RO', 'access')] });
const writes = commandsWith({ ...ONE_MEMBER, flags: ['write', 'fast'], keys: [keyAt(1, 'RW', 'delete')] });

export const memberCommands = [
  writes('sadd key@0 member...', -3, '1.0.0', 'Adds members to a set.', sadd, {
    ...SEVERAL,
    flags: ['write', 'denyoom', 'fast'],
    keys: [keyAt(1, 'RW', 'insert')],
  }),
  writes('srem key@0 member...', -3, '1.0.0', 'Removes members from a set.', srem, SEVERAL),
  writes('smove source@0 destination@1 member', 4, '1.0.0', 'Moves a member to another set.', smove, {
    keys: [keyAt(1, 'RW', 'access', 'delete'), keyAt(2, 'RW', 'insert')],
  }),
  inspects('sismember key@0 member', 3, '1.0.0', 'Tells whether a set has a member.', sismember),
  inspects('smismember key@0 member...', -3, '6.2.0', 'Tells which members a set has.', smismember, {
    ...GIVEN,
    keys: [keyAt(1, 'RO', 'access')],
  }),
  inspects('scard key@0', 2, '1.0.0', 'Counts the members of a set.', sizeOf(SET)),
  reads('smembers key@0', 2, '1.0.0', 'Lists the members of a set.', smembers, {
    complexity: 'O(N) in the size of the set',
    tips: ['nondeterministic_output_order'],
  }),
  writes('spop key@0 [count:integer^3.2.0]', -2, '1.0.0', 'Removes members at random.', spop, {
    ...PICKS,
    changes: ['3.2.0 the argument `count`'],
    keys: [keyAt(1, 'RW', 'access', 'delete')],
  }),
  reads('srandmember key@0 [count:integer^2.6.0]', -2, '1.0.0', 'Picks members at random.', srandmember, {
    ...PICKS,
    changes: ['2.6.0 the argument `count`'],
  }),
  reads(
    'sscan key@0 cursor:integer [MATCH=pattern:pattern] [COUNT=count:integer]',
    -3,
    '2.8.0',
    'Lists members of a set, some at a time.',
    sscan,
    { ...PICKS, complexity: 'O(1) per call, O(N) for the whole set' },
  ),
];

/** Returns the number of new members. */
function addMembers(set: MemberSet, request: Request, from: number): number {
  const { buffer, count } = request;
  if (set.size === 0)
    set.expect(count - from, parseMember(buffer, request.startOf(from), request.endOf(from)) !== null);
  let added = 0;
  for (let i = from; i < count; i++) if (set.add(buffer, request.startOf(i), request.endOf(i))) added++;
  return added;
}

function hasMember(set: MemberSet, request: Request, index: number): number {
  return set.has(request.buffer, request.startOf(index), request.endOf(index)) ? 1 : 0;
}

export function writeMember({ reply }: Client, set: MemberSet): void {
  reply.bulkBuffer(set.bytes, set.start, set.end);
}

export function writeSet(client: Client, set: MemberSet): void {
  client.reply.setHeader(set.size);
  for (set.rewind(); set.next();) writeMember(client, set);
}

export function writeMembersAt(client: Client, set: MemberSet, positions: readonly number[]): void {
  client.reply.setHeader(positions.length);
  set.rewind();
  for (const position of positions) {
    set.seek(position);
    writeMember(client, set);
  }
}

function sadd(client: Client, request: Request): void {
  const entry = client.database.at(request, 1);
  const set = writeAs(client, entry, SET);
  if (set === null) return;
  const added = addMembers(set, request, 2);
  if (added > 0) entry.changed(SADD, added);
  client.reply.integer(added);
}

function srem(client: Client, request: Request): void {
  const entry = client.database.at(request, 1);
  const set = writeAs(client, entry, SET);
  if (set === null) return;
  let removed = 0;
  const { dictionary } = set;
  dictionary?.beginRemoval();
  for (let i = 2; i < request.count; i++) {
    prefetchAhead(dictionary, request, i);
    if (set.remove(request.buffer, request.startOf(i), request.endOf(i))) removed++;
  }
  dictionary?.endRemoval();
  if (removed > 0) entry.changed(SREM, removed);
  client.reply.integer(removed);
}

function smove(client: Client, request: Request): void {
  const { database, reply } = client;
  const from = database.at(request, 1);
  const source = writeAs(client, from, SET);
  if (source === null) return;
  if (!from.exists || request.areEqual(1, 2)) return reply.integer(hasMember(source, request, 3));
  const to = database.at(request, 2);
  const target = writeAs(client, to, SET);
  if (target === null) return;
  if (!source.remove(request.buffer, request.startOf(3), request.endOf(3))) return reply.integer(0);
  from.changed(SREM);
  if (addMembers(target, request, 3) > 0) to.changed(SADD);
  reply.integer(1);
}

function sismember(client: Client, request: Request): void {
  const set = readAs(client, request, 1, SET);
  if (set !== null) client.reply.integer(hasMember(set, request, 2));
}

function smismember(client: Client, request: Request): void {
  const set = readAs(client, request, 1, SET);
  if (set === null) return;
  client.reply.arrayHeader(request.count - 2);
  for (let i = 2; i < request.count; i++) {
    prefetchAhead(set.dictionary, request, i);
    client.reply.integer(hasMember(set, request, i));
  }
}

function smembers(client: Client, request: Request): void {
  const set = readAs(client, request, 1, SET);
  if (set !== null) writeSet(client, set);
}

/** Propagates the removed members as SREM, because a replica would choose other ones. */
function spop(client: Client, request: Request): void {
  const { reply, server } = client;
  if (request.count > 3) return reply.error(SYNTAX_ERROR);
  const count = request.count === 3 ? countAt(client, request, 2) : -1;
  if (Number.isNaN(count)) return;
  const entry = client.database.at(request, 1);
  const set = writeAs(client, entry, SET);
  if (set === null) return;
  if (!entry.exists || count === 0) return count === -1 ? reply.nullBulk() : reply.setHeader(0);
  if (count >= set.size) return popAll(client, request, entry, set);
  if (count > 0) return popSome(client, request, entry, set, count);
  set.rewind().seek(server.platform.random.integer(set.size));
  writeMember(client, set);
  server.dispatcher
    .propagateAs(client, 3)
    ?.text('SREM')
    .copy(request, 1)
    .bytes(set.bytes, set.start, set.end);
  set.remove(set.bytes, set.start, set.end);
  entry.changed(SPOP);
}

function popAll(client: Client, request: Request, entry: Entry, set: MemberSet): void {
  const { config, dispatcher } = client.server;
  const { size } = set;
  writeSet(client, set);
  entry.notify(SPOP);
  entry.remove();
  entry.changed(DELETED, size);
  dispatcher
    .propagateAs(client, 2)
    ?.text(config.values['lazyfree-lazy-server-del'] ? 'UNLINK' : 'DEL')
    .copy(request, 1);
}

function popSome(client: Client, request: Request, entry: Entry, set: MemberSet, count: number): void {
  const { dispatcher, platform } = client.server;
  const positions = distinctPositions(platform.random, set.size, count);
  writeMembersAt(client, set, positions);
  for (let left = count; left > 0;) {
    const grouped = Math.min(left, MEMBERS_PER_SREM);
    const writer = dispatcher
      .propagateAs(client, 2 + grouped)
      ?.text('SREM')
      .copy(request, 1);
    if (writer === undefined) break;
    for (let i = 0; i < grouped; i++) {
      set.rewind().seek(positions[--left]);
      writer.bytes(set.bytes, set.start, set.end);
    }
  }
  set.removeAt(positions);
  entry.changed(SPOP, count);
}

function srandmember(client: Client, request: Request): void {
  pickRandom(client, request, SET, null, writeMember);
}

function sscan(client: Client, request: Request): void {
  const cursor = cursorAt(client, request, 2);
  const set = Number.isNaN(cursor) ? null : readAs(client, request, 1, SET);
  if (set !== null) scanCollection(client, request, cursor, set, null, matchesMember, writeMember);
}

function matchesMember(set: MemberSet, options: ScanOptions): boolean {
  return isMatch(options, set.bytes, set.start, set.end);
}
