const NEW_HASH = 'COPY <hash> new:<n>';
const IN_2100_SECONDS = 4_102_444_800;

/** For commands that name no key: the unmeasured command makes the benchmark load keys. */
const amongStrings = (run) => ({ before: 'EXISTS <string>', run, isSmallOnly: true });

export const genericCases = [
  // KEYS goes first, while only its own keys are loaded.
  { ...amongStrings('KEYS string:small:*777'), mayBeEmpty: true },
  amongStrings('SCAN 0 COUNT 20'),
  amongStrings('RANDOMKEY'),
  amongStrings('DBSIZE'),
  'EXISTS <string>',
  'TOUCH <hash>',
  'TYPE <hash>',
  { name: 'object-encoding', run: 'OBJECT ENCODING <hash>' },
  { name: 'object-refcount', run: 'OBJECT REFCOUNT <hash>' },
  { name: 'object-idletime', run: 'OBJECT IDLETIME <hash>', mayBeEmpty: true },
  { name: 'object-freq', run: 'OBJECT FREQ <hash>', evictionPolicy: 'allkeys-lfu', mayBeEmpty: true },
  'TTL <expiring>',
  'PTTL <expiring>',
  'EXPIRETIME <expiring>',
  'PEXPIRETIME <expiring>',
  'EXPIRE <expiring> 100000',
  { name: 'expire-first', run: 'EXPIRE <hash> 100000', after: 'PERSIST <hash>' },
  'PEXPIRE <expiring> 100000000',
  `EXPIREAT <expiring> ${IN_2100_SECONDS}`,
  `PEXPIREAT <expiring> ${IN_2100_SECONDS}000`,
  { before: 'SET new:<n> <value> EX 100000', run: 'PERSIST new:<n>', after: 'DEL new:<n>' },
  { before: 'SET new:<n> <value>', run: 'DEL new:<n>' },
  { name: 'del-hash', before: NEW_HASH, run: 'DEL new:<n>' },
  { before: NEW_HASH, run: 'UNLINK new:<n>' },
  { before: 'SET new:<n> <value>', run: 'RENAME new:<n> renamed:<n>', after: 'DEL renamed:<n>' },
  { before: 'SET new:<n> <value>', run: 'RENAMENX new:<n> renamed:<n>', after: 'DEL renamed:<n>' },
  { before: 'SET new:<n> <value>', run: 'MOVE new:<n> 1', after: ['SELECT 1', 'DEL new:<n>', 'SELECT 0'] },
  { run: NEW_HASH, after: 'DEL new:<n>' },
  'DUMP <hash>',
  'RESTORE <hash> 0 <payload> REPLACE',
  'SORT <integerSet> DESC LIMIT 0 10',
  'SORT_RO <list> ALPHA',
];
