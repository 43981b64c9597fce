/** The commands of `npm run bench -- large-data`. The keys `a` and `b` have half of their elements in common. */
const IN_COMMAND = 500;

const member = (n) => `member:${String(n).padStart(8, '0')}`;
/** Scores and numbers arrive in no order, as in applications. */
const scattered = (n) => (n * 7919) % 1_000_003;
const wordsFrom = (first, count, wordsOf) =>
  Array.from({ length: count }, (_, n) => wordsOf(first + n)).flat();

export function groupsOf(count) {
  const half = count / 2;
  const add = (connection, head, wordsOf, first = 0, total = count) =>
    connection.sendEach(total / IN_COMMAND, 8, (batch) => [
      [...head, ...wordsFrom(first + batch * IN_COMMAND, IN_COMMAND, wordsOf)],
    ]);
  const addOne = (command, wordsOf) => (connection) => add(connection, [command, 'a'], wordsOf);
  const addBoth = (command, wordsOf) => async (connection) => {
    await add(connection, [command, 'a'], wordsOf);
    await add(connection, [command, 'b'], wordsOf, half);
  };
  const withMany = (head, wordsOf = member) => head.split(' ').concat(wordsFrom(0, half, wordsOf));
  const inScript = (call) => ['EVAL', `return redis.call(${call})`, 0];
  const ofAnyValue = ['COPY a result', 'DUMP a', 'MEMORY USAGE a SAMPLES 0', 'DEL copy'];
  return {
    keys: {
      fill: (connection) => add(connection, ['MSET'], (n) => [member(n), 'x'], 0, 2 * count),
      commands: [
        ...['KEYS *', 'KEYS other:*', 'KEYS *77*', 'KEYS m[a-f]mber:*[05]', inScript("'KEYS', '*'")],
        ...['', ' MATCH *77*', ' TYPE hash'].map((option) => `SCAN 0 COUNT ${2 * count}${option}`),
        ...['MGET', 'EXISTS', 'DEL'].map((name) => withMany(name)),
        withMany('MSET', (n) => [member(n), 'y']),
        'FLUSHALL SYNC',
      ],
    },
    string: {
      async fill(connection) {
        for (const key of 'ab') await connection.call('SET', key, `${key}-text-${count}-`.repeat(4 * count));
        for (const key of 'cd')
          await connection.call('SET', key, `${key}-text-`.repeat(Math.sqrt(count) / 2));
        await connection.call('SETBIT', 'zeros', 480 * count, 1);
      },
      commands: [
        ...['GET a', 'GETRANGE a 1 -2', 'APPEND copy x', `SETRANGE result ${60 * count} x`, 'LCS c d'],
        ...['BITCOUNT a', 'BITPOS zeros 1', 'BITOP XOR result a b', 'BITOP NOT result a'],
        withMany('PFADD result'),
        ...ofAnyValue,
      ],
    },
    hash: {
      fill: addOne('HSET', (n) => [member(n), `value:${n}`]),
      commands: [
        ...['HGETALL a', 'HKEYS a', 'HVALS a', `HSCAN a 0 COUNT ${count}`, inScript("'HGETALL', 'a'")],
        ...[half, half / 5, -count].map((picks) => `HRANDFIELD a ${picks} WITHVALUES`),
        ...['HMGET a', 'HDEL copy', `HEXPIRE copy 1000 FIELDS ${half}`].map((head) => withMany(head)),
        ...ofAnyValue,
      ],
    },
    list: {
      fill: addOne('RPUSH', (n) => (n % 4 === 0 ? 7 : scattered(n))),
      commands: [
        ...['LRANGE a 0 -1', 'LPOS a none', 'LPOS a 7 RANK -1 COUNT 0', 'LINSERT a BEFORE none x'],
        ...['LREM copy 0 7', `LREM copy -${half} 7`, `LTRIM copy ${half} -1`],
        ...[`LPOP copy ${half}`, `RPOP copy ${half}`, withMany('LPUSH copy')],
        ...[
          'SORT a',
          'SORT a ALPHA',
          'SORT a LIMIT 0 10',
          'SORT a BY w:* GET v:*',
          'SORT a BY nosort STORE result',
        ],
        ...ofAnyValue,
      ],
    },
    set: {
      fill: addBoth('SADD', member),
      commands: [
        ...['SMEMBERS a', `SSCAN a 0 COUNT ${count} MATCH *7*`, 'SINTERCARD 2 a b', 'SORT a ALPHA'],
        ...['SINTER', 'SUNION', 'SDIFF'].flatMap((name) => [`${name} a b`, `${name}STORE result a b`]),
        ...[half, -count].map((picks) => `SRANDMEMBER a ${picks}`),
        ...[half, count - 10].map((picks) => `SPOP copy ${picks}`),
        ...['SMISMEMBER a', 'SREM copy', 'SADD result'].map((head) => withMany(head)),
        ...ofAnyValue,
      ],
    },
    'sorted-set': {
      fill: addBoth('ZADD', (n) => [scattered(n) / 10, member(n)]),
      commands: [
        ...['ZRANGE a 0 -1', 'ZRANGE a 0 -1 REV WITHSCORES', `ZRANGEBYSCORE a -inf +inf LIMIT ${half} 10`],
        ...['ZRANGESTORE result a 0 -1', `ZSCAN a 0 COUNT ${count}`, `ZRANDMEMBER a ${half} WITHSCORES`],
        ...['ZINTER', 'ZUNION', 'ZDIFF'].flatMap((name) => [`${name} 2 a b`, `${name}STORE result 2 a b`]),
        ...['ZINTERCARD 2 a b', `ZREMRANGEBYRANK copy 0 ${half}`, 'ZREMRANGEBYSCORE copy 1 +inf'],
        ...[`ZPOPMIN copy ${half}`, `ZPOPMAX copy ${half}`, withMany('ZMSCORE a'), withMany('ZREM copy')],
        ...ofAnyValue,
      ],
    },
    'equal-scores': {
      fill: addOne('ZADD', (n) => [0, member(n)]),
      commands: [
        ...['ZRANGEBYLEX a - +', 'ZRANGESTORE result a 0 -1', 'ZUNIONSTORE result 1 a'],
        ...[`ZREMRANGEBYLEX copy - [${member(half)}`, 'ZREMRANGEBYRANK copy 0 -2', `ZPOPMIN copy ${half}`],
        ...ofAnyValue,
      ],
    },
    geo: {
      fill: addOne('GEOADD', (n) => [(n % 1000) / 1000, scattered(n) / 1e6, member(n)]),
      commands: [
        'GEOSEARCH a FROMLONLAT 0 0 BYRADIUS 500 km',
        'GEOSEARCH a FROMLONLAT 0 0 BYBOX 500 500 km ASC COUNT 10',
        'GEOSEARCH a FROMLONLAT 0 0 BYRADIUS 90 km ASC WITHDIST WITHCOORD',
        'GEOSEARCHSTORE result a FROMLONLAT 0 0 BYRADIUS 500 km',
      ],
    },
    stream: {
      async fill(connection) {
        await connection.sendEach(count, 4000, (n) => [['XADD', 'a', `${n + 1}-0`, 'field', member(n)]]);
        await connection.call('XGROUP', 'CREATE', 'a', 'g', 0);
        await connection.sendAll([`XREADGROUP GROUP g c COUNT ${half} STREAMS a >`.split(' ')]);
      },
      commands: [
        ...['XRANGE a - +', 'XREVRANGE a + -', 'XREAD STREAMS a 0', 'XINFO STREAM a FULL COUNT 0'],
        ...['XREADGROUP GROUP g d STREAMS copy >', 'XREADGROUP GROUP g c STREAMS a 0'],
        ...[`XPENDING a g - + ${count}`, `XAUTOCLAIM copy g d 0 0 COUNT ${half}`],
        ...['XGROUP DELCONSUMER copy g c', 'XGROUP DESTROY copy g', 'XTRIM copy MAXLEN 10'],
        ...['XACK copy g', 'XDEL copy'].map((head) => withMany(head, (n) => `${n + 1}-0`)),
        ...ofAnyValue,
      ],
    },
  };
}
