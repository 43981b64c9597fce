import { expect, test } from 'vitest';
import { SimulatedSentinels } from '../../../../simulator/world/simulated-sentinels.js';
import { differenceOf } from '../../../../../src/operations/migration/verifying/value-comparison.js';

const TABLES = [
  'hash-max-listpack-entries 0',
  'set-max-listpack-entries 0',
  'set-max-intset-entries 0',
  'zset-max-listpack-entries 0',
];
const GROUP = 'XADD k 1 f v, XGROUP CREATE k g 0';

test.each([
  ['SADD k 1 2 3', 'SADD k 3 2 1', null],
  ['HSET k a 1 b 2', 'HSET k b 2 a 1', null],
  ['ZADD k 0.1 a -0 b', 'ZADD k -0 b 0.1 a', null],
  ['PFADD k a', 'PFADD k a, PFCOUNT k', null],
  ['SADD k 1 2', 'SADD k 1 2 3', 'value'],
  ['HSET k ab c', 'HSET k a bc', 'value'],
  ['ZADD k 1 a 2 b', 'ZADD k 2 a 1 b', 'value'],
  ['RPUSH k a b', 'RPUSH k b a', 'value'],
  ['PFADD k a', 'PFADD k b', 'value'],
  [`${GROUP}, XREADGROUP GROUP g c STREAMS k >`, `${GROUP}, XREADGROUP GROUP g c NOACK STREAMS k >`, 'value'],
  ['RPUSH k a', 'SADD k a', 'type'],
])('the difference between `%s` and `%s` in another encoding is %s', (first, second, kind) => {
  const world = new SimulatedSentinels();
  const dumpOf = (name: string, lines: string, directives: string[]) => {
    world.startServer(name, null, directives);
    world.advance(100);
    for (const line of lines.split(', ')) world.call(name, ...line.split(' '));
    return { payload: String(world.call(name, 'DUMP', 'k')), expiresAt: '-1' };
  };
  expect(differenceOf(0, dumpOf('a', first, []), dumpOf('b', second, TABLES))).toBe(kind);
});
