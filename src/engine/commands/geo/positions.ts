/** GEOADD, GEOPOS, GEOHASH and GEODIST. */
import { ByteRange } from '../../../base/resp/byte-range.js';
import { writeFixedPoint } from '../../../base/resp/in-buffer-numbers.js';
import type { ReplySink } from '../../../base/resp/reply-sink.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, type CommandHandler } from '../../server/dispatch/command.js';
import { SORTED_SET } from '../../../data/value-types/sorted-set/type.js';
import { commandsWith } from '../declaration.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { readAs } from '../typed-key-lookup.js';
import { addMembers, addOptionAt, CH, NX, XX } from '../sorted-sets/add-members.js';
import { findMember } from '../sorted-sets/members.js';
import { positionAt, unitAt } from './arguments.js';
import {
  distanceMeters,
  GEOHASH_LENGTH,
  positionOf,
  scoreOf,
  writeGeohash,
  type Position,
} from './geohash.js';

const declare = commandsWith({
  group: 'geo',
  complexity: 'O(N) in the members given',
  flags: ['readonly'],
  keys: [keyAt(1, 'RO', 'access')],
});

export const positionCommands = [
  declare(
    'geoadd key@0 [condition<NX|XX>^6.2.0] [CH(change)^6.2.0] data{longitude:double latitude:double member}...',
    -5,
    '3.2.0',
    'Adds members with their positions.',
    geoadd,
    {
      changes: ['6.2.0 the options `NX`, `XX` and `CH`'],
      complexity: 'O(log(N)) per member',
      flags: ['write', 'denyoom'],
      keys: [keyAt(1, 'RW', 'update')],
    },
  ),
  declare('geopos key@0 [member...]', -2, '3.2.0', 'Tells the positions of members.', showing('position')),
  declare('geohash key@0 [member...]', -2, '3.2.0', 'Tells positions as geohashes.', showing('geohash')),
  declare('geodist key@0 member1 member2 [unit<M|KM|FT|MI>]', -4, '3.2.0', 'Tells a distance.', geodist, {
    complexity: 'O(1)',
  }),
];

const ZERO = 48;
const POINT = 46;
const text = new ByteRange();

/** Replicas receive ZADD with the scores. */
function geoadd(client: Client, request: Request): void {
  const { count } = request;
  let options = 0;
  let first = 2;
  for (let bit; first < count && (bit = addOptionAt(request, first) & (NX | XX | CH)) !== 0; first++)
    options |= bit;
  if (first === count || (count - first) % 3 !== 0 || (options & (NX | XX)) === (NX | XX))
    return client.reply.error(SYNTAX_ERROR);
  for (let i = first; i < count; i += 3) if (positionAt(client, request, i) === null) return;
  if (!addMembers(client, request, options, first + 2, 3, scoreBefore)) return;
  const writer = client.server.dispatcher.propagateAs(client, count - (count - first) / 3);
  if (writer === null) return;
  writer.text('zadd').copy(request, 1, first);
  for (let i = first + 2; i < count; i += 3) writer.integer(scoreBefore(request, i)).copy(request, i);
}

function scoreBefore(request: Request, memberIndex: number): number {
  return scoreOf({ longitude: request.double(memberIndex - 2), latitude: request.double(memberIndex - 1) });
}

function showing(form: 'position' | 'geohash'): CommandHandler {
  return (client, request) => {
    const { reply } = client;
    const set = readAs(client, request, 1, SORTED_SET);
    if (set === null) return;
    reply.arrayHeader(request.count - 2);
    for (let i = 2; i < request.count; i++) {
      if (!findMember(set, request, i)) {
        if (form === 'position') reply.nullArray();
        else reply.nullBulk();
      } else if (form === 'position') writePosition(reply, positionOf(set.score));
      else {
        writeGeohash(text.reserve(GEOHASH_LENGTH).bytes, positionOf(set.score));
        reply.bulkBuffer(text.bytes, 0, GEOHASH_LENGTH);
      }
    }
  };
}

export function writePosition(reply: ReplySink, { longitude, latitude }: Position): void {
  reply.arrayHeader(2);
  writeDegrees(reply, longitude);
  writeDegrees(reply, latitude);
}

/** Writes a number with up to 17 decimals. Other doubles are written in their shortest form. */
function writeDegrees(reply: ReplySink, degrees: number): void {
  const fixed = degrees.toFixed(17);
  let end = fixed.length;
  while (fixed.charCodeAt(end - 1) === ZERO) end--;
  const digits = fixed.slice(0, fixed.charCodeAt(end - 1) === POINT ? end - 1 : end);
  if (reply.protocol === 2) reply.bulk(digits);
  else reply.raw(`,${digits}\r\n`);
}

function geodist(client: Client, request: Request): void {
  const { reply } = client;
  if (request.count > 5) return reply.error(SYNTAX_ERROR);
  const unitMeters = request.count === 5 ? unitAt(client, request, 4) : 1;
  const set = Number.isNaN(unitMeters) ? null : readAs(client, request, 1, SORTED_SET);
  if (set === null) return;
  const from = findMember(set, request, 2) ? positionOf(set.score) : null;
  if (from === null || !findMember(set, request, 3)) return reply.nullBulk();
  writeDistance(reply, distanceMeters(from, positionOf(set.score)) / unitMeters);
}

/** Writes a distance with four decimals, rounded half to even. */
export function writeDistance(reply: ReplySink, length: number): void {
  const scaled = length * 10000;
  const floor = Math.floor(scaled);
  const isUp = scaled - floor > 0.5 || (scaled - floor === 0.5 && floor % 2 === 1);
  const { bytes } = text.reserve(0);
  reply.bulkBuffer(bytes, 0, writeFixedPoint(bytes, 0, isUp ? floor + 1 : floor, 4));
}
