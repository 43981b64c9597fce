/** Commands that set, read and remove single members of sorted sets. */
import { keyEvent } from '../../../data/keyspace/key-events.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, type CommandHandler } from '../../server/dispatch/command.js';
import { prefetchAhead } from '../../server/dispatch/prefetch.js';
import { IS_SKIP_LIST, type SortedSet } from '../../../data/value-types/sorted-set/sorted-set.js';
import { SORTED_SET } from '../../../data/value-types/sorted-set/type.js';
import { doubleAt } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { SYNTAX_ERROR, wrongArgumentCount } from '../error-texts.js';
import { readAs, sizeOf, writeAs } from '../typed-key-lookup.js';
import { pickRandom } from '../random-sampling.js';
import { cursorAt, isMatch, scanCollection, type Scannable, type ScanOptions } from '../scanning.js';
import { addMembers, addOptionAt, GT, INCR, LT, NX, XX } from './add-members.js';

const ZREM = keyEvent('SortedSet', 'zrem');

const GROUP = { group: 'sorted-set', complexity: 'O(log(N)) per member' };
const writes = commandsWith({
  ...GROUP,
  flags: ['write', 'denyoom', 'fast'],
  keys: [keyAt(1, 'RW', 'update')],
});
const READS = { ...GROUP, flags: ['readonly', 'fast'], keys: [keyAt(1, 'RO', 'access')] } as const;
const reads = commandsWith({ ...READS, complexity: 'O(1) per member' });
const ranks = commandsWith({ ...READS, changes: ['7.2.0 the option `WITHSCORE`'] });
const lists = commandsWith({
  ...READS,
  complexity: 'O(N) in the members returned',
  flags: ['readonly'],
  tips: ['nondeterministic_output'],
});

export const memberCommands = [
  writes(
    'zadd key@0 [condition<NX|XX>^3.0.2] [comparison<GT|LT>^6.2.0] [CH(change)^3.0.2] [INCR(increment)^3.0.2] data{score:double member}...',
    -4,
    '1.2.0',
    'Adds members to a sorted set, or changes their scores.',
    adding(0),
    {
      changes: [
        '2.4.0 several members',
        '3.0.2 the options `NX`, `XX`, `CH` and `INCR`',
        '6.2.0 the options `GT` and `LT`',
      ],
    },
  ),
  writes('zincrby key@0 increment:integer member', 4, '1.2.0', 'Adds to a score.', adding(INCR), {
    keys: [keyAt(1, 'RW', 'access', 'update')],
  }),
  writes('zrem key@0 member...', -3, '1.2.0', 'Removes members from a sorted set.', zrem, {
    changes: ['2.4.0 several members'],
    flags: ['write', 'fast'],
    keys: [keyAt(1, 'RW', 'delete')],
  }),
  reads('zcard key@0', 2, '1.2.0', 'Counts the members of a sorted set.', sizeOf(SORTED_SET), {
    complexity: 'O(1)',
    keys: [keyAt(1, 'RO')],
  }),
  reads('zscore key@0 member', 3, '1.2.0', 'Tells the score of a member.', zscore),
  reads('zmscore key@0 member...', -3, '6.2.0', 'Tells the scores of several members.', zmscore),
  ranks('zrank key@0 member [WITHSCORE]', -3, '2.0.0', 'Tells a rank, lowest first.', ranking(false)),
  ranks('zrevrank key@0 member [WITHSCORE]', -3, '2.0.0', 'Tells a rank, highest first.', ranking(true)),
  lists('zrandmember key@0 [options{count:integer [WITHSCORES]}]', -2, '6.2.0', 'Picks members.', pick),
  lists(
    'zscan key@0 cursor:integer [MATCH=pattern:pattern] [COUNT=count:integer] [NOSCORES]',
    -3,
    '2.8.0',
    'Lists members and scores, some at a time.',
    zscan,
  ),
];

const scannedScore = new ByteRange();

export function findMember(set: SortedSet, request: Request, index: number): boolean {
  return set.find(request.buffer, request.startOf(index), request.endOf(index));
}

/** ZADD and ZINCRBY. As in Redis, ZINCRBY interprets an increment such as `nx` as an option. */
function adding(givenOptions: number): CommandHandler {
  return (client, request) => {
    let options = givenOptions;
    let first = 2;
    for (let bit; first < request.count && (bit = addOptionAt(request, first)) !== 0; first++) options |= bit;
    const error = errorOfOptions(options, request.count - first);
    if (error !== null) return client.reply.error(error);
    for (let i = first; i < request.count; i += 2) if (Number.isNaN(doubleAt(client, request, i))) return;
    addMembers(client, request, options, first + 1, 2, scoreBefore);
  };
}

function scoreBefore(request: Request, memberIndex: number): number {
  return request.double(memberIndex - 1);
}

function errorOfOptions(options: number, argumentsLeft: number): string | null {
  if (argumentsLeft === 0 || argumentsLeft % 2 === 1) return SYNTAX_ERROR;
  if ((options & (NX | XX)) === (NX | XX)) return 'ERR XX and NX options at the same time are not compatible';
  const exclusive = options & (NX | GT | LT);
  if ((exclusive & (exclusive - 1)) !== 0)
    return 'ERR GT, LT, and/or NX options at the same time are not compatible';
  return (options & INCR) !== 0 && argumentsLeft > 2
    ? 'ERR INCR option supports a single increment-element pair'
    : null;
}

function zrem(client: Client, request: Request): void {
  const entry = client.database.at(request, 1);
  const set = writeAs(client, entry, SORTED_SET);
  if (set === null) return;
  const { size } = set;
  const { dictionary } = set;
  dictionary?.beginRemoval();
  for (let i = 2; i < request.count; i++) {
    prefetchAhead(dictionary, request, i);
    if (findMember(set, request, i)) set.removeFound();
  }
  dictionary?.endRemoval();
  const removed = size - set.size;
  if (removed > 0) entry.changed(ZREM, removed);
  client.reply.integer(removed);
}

function writeScore({ reply }: Client, set: SortedSet, request: Request, index: number): void {
  if (findMember(set, request, index)) reply.double(set.score);
  else reply.nullBulk();
}

function zscore(client: Client, request: Request): void {
  const set = readAs(client, request, 1, SORTED_SET);
  if (set !== null) writeScore(client, set, request, 2);
}

function zmscore(client: Client, request: Request): void {
  const set = readAs(client, request, 1, SORTED_SET);
  if (set === null) return;
  client.reply.arrayHeader(request.count - 2);
  for (let i = 2; i < request.count; i++) {
    prefetchAhead(set.dictionary, request, i);
    writeScore(client, set, request, i);
  }
}

function ranking(isReversed: boolean): CommandHandler {
  return (client, request) => {
    const { reply } = client;
    const withScore = request.count > 3;
    if (request.count > 4) return reply.error(wrongArgumentCount(isReversed ? 'zrevrank' : 'zrank'));
    if (withScore && !request.isWord(3, 'withscore')) return reply.error(SYNTAX_ERROR);
    const set = readAs(client, request, 1, SORTED_SET);
    if (set === null) return;
    if (!findMember(set, request, 2)) return withScore ? reply.nullArray() : reply.nullBulk();
    if (withScore) reply.arrayHeader(2);
    reply.integer(isReversed ? set.size - 1 - set.foundRank : set.foundRank);
    if (withScore) reply.double(set.score);
  };
}

function pick(client: Client, request: Request): void {
  pickRandom(client, request, SORTED_SET, 'withscores', writePicked);
}

function writePicked({ reply }: Client, set: SortedSet, withScore: boolean): void {
  reply.bulkBuffer(set.bytes, set.start, set.end);
  if (withScore) reply.double(set.score);
}

/** Ranks change with the scores, so a scan goes by the dictionary. A listpack is returned whole and in order, as in Redis. */
class ScannedSet implements Scannable {
  readonly value: Scannable['value'];

  constructor(readonly set: SortedSet) {
    const { variant, large } = set.value;
    this.value = { size: set.size, large: variant === IS_SKIP_LIST ? large : null };
  }

  rewind(): void {
    this.set.rewind();
  }

  seek(position: number): void {
    if (this.value.large === null) this.set.seek(position);
    else this.set.seekEntry(position);
  }
}

function zscan(client: Client, request: Request): void {
  const cursor = cursorAt(client, request, 2);
  const set = Number.isNaN(cursor) ? null : readAs(client, request, 1, SORTED_SET);
  if (set !== null)
    scanCollection(client, request, cursor, new ScannedSet(set), 'noscores', matchesMember, writeScanned);
}

function matchesMember({ set }: ScannedSet, options: ScanOptions): boolean {
  return isMatch(options, set.bytes, set.start, set.end);
}

/** The score is a string in RESP3 too. */
function writeScanned({ reply }: Client, { set }: ScannedSet, withScore: boolean): void {
  reply.bulkBuffer(set.bytes, set.start, set.end);
  if (withScore) reply.bulkBuffer(scannedScore.setDouble(set.score).bytes, 0, scannedScore.end);
}
