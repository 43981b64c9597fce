const addsField = (run) => ({ run, after: 'HDEL <hash> new<n>' });

export const hashCases = [
  'HGET <hash> field<element>',
  'HMGET <hash> field<element> field<element+3> field<element+7>',
  'HGETALL <hash>',
  'HKEYS <hash>',
  'HVALS <hash>',
  'HLEN <hash>',
  'HEXISTS <hash> field<element>',
  'HSTRLEN <hash> field<element>',
  'HRANDFIELD <hash>',
  { name: 'hrandfield-count', run: 'HRANDFIELD <hash> 5 WITHVALUES' },
  'HSCAN <hash> 0 COUNT 20',
  { run: 'HSET <hash> field<element> <n>', mayBeEmpty: true },
  { name: 'hset-new-field', ...addsField('HSET <hash> new<n> 17') },
  { name: 'hset-new-key', run: 'HSET new:<n> name Ada visits 17 note <value>', after: 'DEL new:<n>' },
  'HMSET <hash> field<element> 17 field<element+3> 1700 field<element+7> 170000',
  addsField('HSETNX <hash> new<n> 17'),
  { before: 'HSET <hash> new<n> 17', run: 'HDEL <hash> new<n>' },
  'HINCRBY <hash> field<element> 1',
  { run: 'HINCRBYFLOAT <hash> field<element> 0.25', spoilsData: true },
];
