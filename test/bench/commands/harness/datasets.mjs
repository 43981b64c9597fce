/** The values that the cases work on. A case names one as `<hash>`, and only named ones are loaded. */

/** Elements are numbered from `firstElement`, so that all their numbers have the same count of digits. */
export const SIZES = {
  small: { name: 'small', valueBytes: 64, elementCount: 20, firstElement: 100 },
  large: { name: 'large', valueBytes: 4096, elementCount: 1000, firstElement: 1000 },
};

function elements({ elementCount, firstElement }, wordsOf, offset = 0) {
  return Array.from({ length: elementCount }, (_, index) => wordsOf(firstElement + offset + index));
}

function collection(command, wordsOf, { isShifted = false } = {}) {
  return {
    keyShare: { small: 1, large: 1 / 250 },
    fill: (key, size) => [
      `${command} ${key} ${elements(size, wordsOf, isShifted ? size.elementCount / 2 : 0).join(' ')}`,
    ],
  };
}

/** A grid with about a kilometre between its points. */
const place = (number) => `${13 + (number % 32) / 64} ${52 + ((number >> 5) % 32) / 128} member${number}`;

/** `keyShare` is the number of keys as a share of `--keys`. A dataset without a large share has only small values. */
export const DATASETS = {
  string: { keyShare: { small: 1, large: 1 / 10 }, fill: (key) => [`SET ${key} <value>`] },
  expiring: { keyShare: { small: 1, large: 1 / 10 }, fill: (key) => [`SET ${key} <value> EX 100000`] },
  counter: { keyShare: { small: 1 }, fill: (key) => [`SET ${key} 1000000`] },
  hash: collection('HSET', (number) => `field${number} 1000${number}`),
  expiringHash: {
    keyShare: { small: 1, large: 1 / 250 },
    fill: (key, size) => [
      `HSETEX ${key} EX 100000 FIELDS ${size.elementCount} ${elements(size, (number) => `field${number} 1000${number}`).join(' ')}`,
    ],
  },
  list: collection('RPUSH', (number) => `element${number}`),
  set: collection('SADD', (number) => `member${number}`),
  integerSet: collection('SADD', (number) => number),
  zset: collection('ZADD', (number) => `${number} member${number}`),
  // These two have half of their members in common with `set` and `zset`.
  otherSet: collection('SADD', (number) => `member${number}`, { isShifted: true }),
  otherZset: collection('ZADD', (number) => `${number} member${number}`, { isShifted: true }),
  geo: { ...collection('GEOADD', place), keyShare: { small: 1 / 5, large: 1 / 250 } },
  // The small one is sparse and the large one is dense.
  hyperLogLog: {
    keyShare: { small: 1 / 5, large: 1 / 1000 },
    fill: (key, size) =>
      (size.name === 'small' ? ['a'] : ['a', 'b', 'c', 'd']).map(
        (prefix) => `PFADD ${key} ${elements(size, (number) => prefix + number).join(' ')}`,
      ),
  },
  // All entries are pending for one consumer.
  stream: {
    keyShare: { small: 1 / 10, large: 1 / 500 },
    fill: (key, size) => [
      ...elements(size, (number) => `XADD ${key} ${number}-0 sensor ${number} state running`),
      `XGROUP CREATE ${key} group 0`,
      `XREADGROUP GROUP group consumer STREAMS ${key} >`,
    ],
  },
};
