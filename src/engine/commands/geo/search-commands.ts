/** GEOSEARCH and GEOSEARCHSTORE, and the older GEORADIUS and GEORADIUSBYMEMBER. */
import { keyEvent } from '../../../data/keyspace/key-events.js';
import type { Value } from '../../../data/keyspace/value.js';
import type { ReplySink } from '../../../base/resp/reply-sink.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, type CommandHandler, type KeySpec } from '../../server/dispatch/command.js';
import { SORTED_SET } from '../../../data/value-types/sorted-set/type.js';
import { commandsWith } from '../declaration.js';
import { readAs } from '../typed-key-lookup.js';
import { storeResult } from '../store-result.js';
import { collect } from '../sorted-sets/result-output.js';
import { collected } from '../sorted-sets/scored-list.js';
import { positionOf } from './geohash.js';
import { writeDistance, writePosition } from './positions.js';
import { SearchQuery, type SearchForm } from './search-query.js';
import { search } from './search.js';

const declare = commandsWith({
  group: 'geo',
  complexity: 'O(N+log(M)) in the members of the grid cells around the area and of the key',
  flags: ['readonly'],
  keys: [keyAt(1, 'RO', 'access')],
});
const UNIT = 'unit<M|KM|FT|MI>';
const POSITION = 'longitude:double latitude:double';
const WITH = '[WITHCOORD] [WITHDIST] [WITHHASH]';
const AREA = `[from<FROMMEMBER=member|FROMLONLAT=fromlonlat{${POSITION}}>] by<circle{BYRADIUS=radius:double ${UNIT}}|box{BYBOX=width:double height:double ${UNIT}}|polygon{BYPOLYGON=num-vertices:integer vertex{${POSITION}}...}> [order<ASC|DESC>] [count-block{COUNT=count:integer [ANY]}]`;
const AROUND_POSITION = `key@0 ${POSITION} radius:double ${UNIT} ${WITH} [count-block{COUNT=count:integer [ANY^6.2.0]}] [order<ASC|DESC>]`;
const AROUND_MEMBER = `key@0 member radius:double ${UNIT} ${WITH} [count-block{COUNT=count:integer [ANY]}] [order<ASC|DESC>]`;
const STORE = '[store<STORE=storekey@1/key|STOREDIST=storedistkey@2/key>]';
const ANY_ADDED = '6.2.0 `ANY` behind `COUNT`';
const UNITS_ADDED = '7.0.0 units in upper case';

export const searchCommands = [
  declare(
    `geosearch key@0 ${AREA} ${WITH}`,
    -7,
    '6.2.0',
    'Lists the members in an area.',
    searching({ center: 'options', store: 'never' }),
    { changes: [UNITS_ADDED] },
  ),
  declare(
    `geosearchstore destination@0 source@1 ${AREA} [STOREDIST]`,
    -8,
    '6.2.0',
    'Stores the members in an area in another key.',
    searching({ center: 'options', store: 'always' }),
    {
      changes: [UNITS_ADDED],
      flags: ['write', 'denyoom'],
      keys: [keyAt(1, 'OW', 'update'), keyAt(2, 'RO', 'access')],
    },
  ),
  declare(
    `georadius ${AROUND_POSITION} ${STORE}`,
    -6,
    '3.2.0',
    'Lists or stores the members around a position.',
    searching({ center: 'position', store: 'option' }),
    {
      ...storingFrom(6),
      ...replaced('`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` argument'),
      changes: [ANY_ADDED, UNITS_ADDED],
    },
  ),
  declare(
    `georadius_ro ${AROUND_POSITION}`,
    -6,
    '3.2.10',
    'Lists the members around a position.',
    searching({ center: 'position', store: 'never' }),
    { ...replaced('`GEOSEARCH` with the `BYRADIUS` argument'), changes: [ANY_ADDED] },
  ),
  declare(
    `georadiusbymember ${AROUND_MEMBER} ${STORE}`,
    -5,
    '3.2.0',
    'Lists or stores the members around another member.',
    searching({ center: 'member', store: 'option' }),
    {
      ...storingFrom(5),
      ...replaced('`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` and `FROMMEMBER` arguments'),
      changes: [UNITS_ADDED],
    },
  ),
  declare(
    `georadiusbymember_ro ${AROUND_MEMBER}`,
    -5,
    '3.2.10',
    'Lists the members around another member.',
    searching({ center: 'member', store: 'never' }),
    replaced('`GEOSEARCH` with the `BYRADIUS` and `FROMMEMBER` arguments'),
  ),
];

function replaced(replacedBy: string) {
  return { deprecatedSince: '6.2.0', replacedBy };
}

/** The traits of a command whose options from an index on may name a key for the result. */
function storingFrom(startFrom: number) {
  const after = (keyword: string): KeySpec => ({
    flags: ['OW', 'update'],
    begin: { keyword, startFrom },
    find: { lastKey: 0, step: 1, limit: 0 },
  });
  return {
    flags: ['write', 'denyoom', 'movablekeys'],
    keys: [keyAt(1, 'RO', 'access'), after('STORE'), after('STOREDIST')],
  } as const;
}

function searching(form: SearchForm): CommandHandler {
  const event = keyEvent('SortedSet', form.center === 'options' ? 'geosearchstore' : 'georadiusstore');
  return (client, request) => {
    const set = readAs(client, request, form.store === 'always' ? 2 : 1, SORTED_SET);
    if (set === null) return;
    const query = new SearchQuery(client, request, form, set);
    if (!query.read()) return;
    const { area, any, count, storeIndex } = query;
    const found = collected.clear();
    const hashes: number[] = [];
    const needsHashes = query.withHash || query.withPosition || storeIndex !== 0;
    if (area !== null) search(set, area, any ? count : Infinity, found, needsHashes ? hashes : null);
    // COUNT without ANY returns the nearest members.
    const direction = query.direction ?? (count < Infinity && !any ? 1 : null);
    if (direction !== null && (storeIndex === 0 || count < found.size)) found.sort(direction, false, count);
    if (storeIndex === 0) writeFound(client.reply, query, hashes);
    else {
      const result = resultOf(client, query, hashes);
      if (result !== null)
        storeResult(client, request, storeIndex, result, event, found.size, query.shape === 'polygon');
    }
    found.clear();
  };
}

function writeFound(reply: ReplySink, query: SearchQuery, hashes: readonly number[]): void {
  const { withDistance, withHash, withPosition } = query;
  const extras = Number(withDistance) + Number(withHash) + Number(withPosition);
  reply.arrayHeader(collected.size);
  for (let rank = 0; rank < collected.size; rank++) {
    collected.seek(rank);
    if (extras > 0) reply.arrayHeader(1 + extras);
    reply.bulkBuffer(collected.bytes, collected.start, collected.end);
    if (withDistance) writeDistance(reply, collected.score / query.unitMeters);
    if (withHash) reply.integer(Math.trunc(hashes[collected.item]));
    if (withPosition) writePosition(reply, positionOf(hashes[collected.item]));
  }
}

function resultOf(client: Client, query: SearchQuery, hashes: readonly number[]): Value | null {
  for (let rank = 0; rank < collected.size; rank++) {
    collected.seek(rank);
    const { item, score } = collected;
    collected.scores[item] = query.storesDistance ? score / query.unitMeters : hashes[item];
  }
  return collect(client, collected.sort(), 0, collected.size);
}
