const takesHead = (run) => ({ before: 'LPUSH <list> new<n>', run });
const takesTail = (run) => ({ before: 'RPUSH <list> new<n>', run });
const movesTailToHead = (run) => ({ ...takesTail(run), after: 'LPOP <list+1>' });

export const listCases = [
  'LLEN <list>',
  'LINDEX <list> <middle>',
  'LRANGE <list> 0 9',
  { name: 'lrange-all', run: 'LRANGE <list> 0 -1' },
  { run: 'LPOS <list> element<element>', mayBeEmpty: true },
  { run: 'LPUSH <list> new<n>', after: 'LPOP <list>' },
  { run: 'RPUSH <list> new<n>', after: 'RPOP <list>' },
  { name: 'rpush-value', run: 'RPUSH queue:<key> <value>', after: 'DEL queue:<key>' },
  { run: 'LPUSHX <list> new<n>', after: 'LPOP <list>' },
  { run: 'RPUSHX <list> new<n>', after: 'RPOP <list>' },
  takesHead('LPOP <list>'),
  takesTail('RPOP <list>'),
  takesHead('LMPOP 1 <list> LEFT'),
  takesHead('BLPOP <list> 1'),
  takesTail('BRPOP <list> 1'),
  takesHead('BLMPOP 1 1 <list> LEFT'),
  takesHead('LTRIM <list> 1 -1'),
  movesTailToHead('LMOVE <list> <list+1> RIGHT LEFT'),
  movesTailToHead('RPOPLPUSH <list> <list+1>'),
  movesTailToHead('BLMOVE <list> <list+1> RIGHT LEFT 1'),
  movesTailToHead('BRPOPLPUSH <list> <list+1> 1'),
  { run: 'LINSERT <list> BEFORE element<element> new<n>', after: 'LREM <list> 1 new<n>' },
  { before: 'LINSERT <list> BEFORE element<element> new<n>', run: 'LREM <list> 1 new<n>' },
  { run: 'LSET <list> <middle> element<element>', spoilsData: true },
];
