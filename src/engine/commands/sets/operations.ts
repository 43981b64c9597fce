/** The commands for the intersection, union and difference of sets. The result is sent, stored or counted. */
import { keyEvent } from '../../../data/keyspace/key-events.js';
import { DetachedValue, TypeCode } from '../../../data/keyspace/value.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, keyRange, keysCountedAt } from '../../server/dispatch/command.js';
import { parseMember } from '../../../data/value-types/set/intset.js';
import { IS_INTSET, MemberSet } from '../../../data/value-types/set/member-set.js';
import { SET } from '../../../data/value-types/set/type.js';
import { integerFrom } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { readAs } from '../typed-key-lookup.js';
import { ELEMENT_OVERHEAD_BYTES, mayAllocate } from '../memory-check.js';
import { storeResult } from '../store-result.js';
import { writeMembersAt, writeSet } from './members.js';

const SINTERSTORE = keyEvent('Set', 'sinterstore');
const SUNIONSTORE = keyEvent('Set', 'sunionstore');
const SDIFFSTORE = keyEvent('Set', 'sdiffstore');

/** Adding a member to a set costs about as much as this number of lookups. */
const LOOKUPS_PER_ADDITION = 4;

const ALL_MEMBERS = { group: 'set', complexity: 'O(N) in the members of all sets' };
const SMALLEST = { complexity: 'O(N*M) in the size of the smallest set and the number of sets' };
const SOURCES = keyRange(2, -1, 1, 'RO', 'access');
const replies = commandsWith({
  ...ALL_MEMBERS,
  flags: ['readonly'],
  keys: [keyRange(1, -1, 1, 'RO', 'access')],
  tips: ['nondeterministic_output_order'],
});
const counts = commandsWith({
  group: 'set',
  ...SMALLEST,
  flags: ['readonly', 'movablekeys'],
  keys: [keysCountedAt(1, 'RO', 'access')],
});
const stores = commandsWith({
  ...ALL_MEMBERS,
  flags: ['write', 'denyoom'],
  keys: [keyAt(1, 'OW', 'update'), SOURCES],
});

export const setOperationCommands = [
  replies('sinter key@0...', -2, '1.0.0', 'Intersects sets.', sinter, SMALLEST),
  replies('sunion key@0...', -2, '1.0.0', 'Unites sets.', sunion),
  replies('sdiff key@0...', -2, '1.0.0', 'Subtracts sets from a set.', sdiff),
  counts(
    'sintercard numkeys:integer key@0... [LIMIT=limit:integer]',
    -3,
    '7.0.0',
    'Counts the members that sets have in common.',
    sintercard,
  ),
  stores('sinterstore destination@0 key@1...', -3, '1.0.0', 'Stores an intersection of sets.', sinterstore, {
    ...SMALLEST,
    keys: [keyAt(1, 'RW', 'update'), SOURCES],
  }),
  stores('sunionstore destination@0 key@1...', -3, '1.0.0', 'Stores a union of sets.', sunionstore),
  stores('sdiffstore destination@0 key@1...', -3, '1.0.0', 'Stores a difference of sets.', sdiffstore),
];

/** The sets in the arguments from `from` up to but not including `to`; null after an error reply. */
function readSets(client: Client, request: Request, from: number, to = request.count): MemberSet[] | null {
  const sets: MemberSet[] = [];
  for (let i = from; i < to; i++) {
    const set = readAs(client, request, i, SET);
    if (set === null) return null;
    sets.push(set.rewind());
  }
  return sets;
}

/** Moves the smallest set to the front, and returns the positions of up to `limit` of its members that all sets have. */
function intersect(sets: MemberSet[], limit = Infinity): number[] {
  for (let i = 1; i < sets.length; i++)
    if (sets[i].size < sets[0].size) [sets[0], sets[i]] = [sets[i], sets[0]];
  return select(sets, true, limit);
}

/** The positions of the members of the first set that no other set has; null after an error reply. */
function subtract(client: Client, sets: MemberSet[]): number[] | null {
  let otherMembers = 0;
  for (let i = 1; i < sets.length; i++) otherMembers += sets[i].size;
  if (sets[0].size * (sets.length - 2) <= otherMembers * LOOKUPS_PER_ADDITION)
    return select(sets, false, Infinity);
  const others = unite(client, sets.slice(1));
  if (others === null) return null;
  const positions = select([sets[0], new MemberSet(others)], false, Infinity);
  others.free();
  return positions;
}

/** The positions of the members of the first set that are in each of the other sets, or in none. */
function select(sets: readonly MemberSet[], isInOthers: boolean, limit: number): number[] {
  const first = sets[0];
  const positions: number[] = [];
  const { size } = first;
  const inSecond = sets.length > 1 && limit >= size ? first.markCommon(sets[1]) : null;
  for (let position = 0; position < size && positions.length < limit; position++) {
    if (inSecond !== null && (inSecond[position] === 1) !== isInOthers) continue;
    let i = inSecond === null ? 1 : 2;
    while (i < sets.length && sets[i].hasMemberOf(first, position) === isInOthers) i++;
    if (i === sets.length) positions.push(position);
  }
  return positions;
}

/** Null after an error reply. */
function unite(client: Client, sets: readonly MemberSet[]): DetachedValue | null {
  const result = new DetachedValue(TypeCode.Set, sets[0].value.limits);
  const union = new MemberSet(result);
  for (const set of sets) {
    if (
      !mayAllocate(
        client,
        set.value.sizeBytes + (set.value.large === null ? set.size * ELEMENT_OVERHEAD_BYTES : 0),
      )
    ) {
      result.free();
      return null;
    }
    const areNew = union.size === 0;
    for (let position = 0, { size } = set; position < size; position++)
      union.addMemberOf(set, position, areNew);
  }
  return result;
}

/** @param keepsOrder the result does not start as an intset, which would sort the integers that come before other members */
function copyMembers(source: MemberSet, positions: readonly number[], keepsOrder: boolean): DetachedValue {
  const result = new DetachedValue(TypeCode.Set, source.value.limits);
  const set = new MemberSet(result);
  if (keepsOrder) set.expect(0, false);
  for (const position of positions) set.addMemberOf(source, position, true);
  return result;
}

/** The members are measured only if a copy of the whole set would not fit. */
function mayCopy(client: Client, source: MemberSet, positions: readonly number[]): boolean {
  const { sizeBytes } = source.value;
  if (client.server.memory.process.tryAllocate(sizeBytes)) return true;
  let bytes = positions.length * ELEMENT_OVERHEAD_BYTES;
  for (const position of positions) {
    source.seek(position);
    bytes += source.end - source.start;
  }
  return mayAllocate(client, bytes);
}

function areIntegers(set: MemberSet, positions: readonly number[]): boolean {
  if (set.value.variant === IS_INTSET) return true;
  return positions.every((position) => {
    set.seek(position);
    return parseMember(set.bytes, set.start, set.end) !== null;
  });
}

function sinter(client: Client, request: Request): void {
  const sets = readSets(client, request, 1);
  if (sets === null) return;
  const positions = intersect(sets);
  writeMembersAt(client, sets[0], positions);
}

function sunion(client: Client, request: Request): void {
  const sets = readSets(client, request, 1);
  if (sets === null) return;
  const result = unite(client, sets);
  if (result === null) return;
  writeSet(client, new MemberSet(result));
  result.free();
}

function sdiff(client: Client, request: Request): void {
  const sets = readSets(client, request, 1);
  const positions = sets && subtract(client, sets);
  if (sets !== null && positions !== null) writeMembersAt(client, sets[0], positions);
}

function sintercard(client: Client, request: Request): void {
  const { reply } = client;
  const keysEnd = 2 + integerFrom(client, request, 1, 1, 'ERR numkeys should be greater than 0');
  if (Number.isNaN(keysEnd)) return;
  if (keysEnd > request.count) return reply.error("ERR Number of keys can't be greater than number of args");
  let limit = 0;
  for (let i = keysEnd; i < request.count; i += 2) {
    if (!request.isWord(i, 'limit') || i + 1 === request.count) return reply.error(SYNTAX_ERROR);
    limit = integerFrom(client, request, i + 1, 0, "ERR LIMIT can't be negative");
    if (Number.isNaN(limit)) return;
  }
  const sets = readSets(client, request, 2, keysEnd);
  if (sets !== null) reply.integer(intersect(sets, limit === 0 ? Infinity : limit).length);
}

function sinterstore(client: Client, request: Request): void {
  const sets = readSets(client, request, 2);
  if (sets === null) return;
  const positions = intersect(sets);
  if (!mayCopy(client, sets[0], positions)) return;
  storeResult(
    client,
    request,
    1,
    copyMembers(sets[0], positions, !areIntegers(sets[0], positions)),
    SINTERSTORE,
  );
}

function sunionstore(client: Client, request: Request): void {
  const sets = readSets(client, request, 2);
  const result = sets && unite(client, sets);
  if (result !== null) storeResult(client, request, 1, result, SUNIONSTORE);
}

function sdiffstore(client: Client, request: Request): void {
  const sets = readSets(client, request, 2);
  const positions = sets && subtract(client, sets);
  if (sets !== null && positions !== null && mayCopy(client, sets[0], positions))
    storeResult(client, request, 1, copyMembers(sets[0], positions, false), SDIFFSTORE);
}
