const ADD = 'XADD <stream> <n>-0 sensor 17 state running';
const DELIVER = 'XREADGROUP GROUP group consumer COUNT 1 STREAMS <stream> >';
const ACKNOWLEDGE = 'XACK <stream> group <n>-0';
const TRIM = 'XTRIM <stream> MAXLEN <count>';

const subcommand = (run, more) => ({ name: run.split(' ', 2).join('-').toLowerCase(), run, ...more });

export const streamCases = [
  'XLEN <stream>',
  'XRANGE <stream> <element> + COUNT 10',
  'XREVRANGE <stream> + - COUNT 10',
  'XREAD COUNT 10 STREAMS <stream> 0',
  { name: 'xread-last', run: 'XREAD STREAMS <stream> +' },
  { name: 'xread-block', run: 'XREAD COUNT 1 BLOCK 1000 STREAMS <stream> 0' },
  'XPENDING <stream> group',
  { name: 'xpending-range', run: 'XPENDING <stream> group - + 10' },
  'XCLAIM <stream> group consumer 0 <element>-0',
  'XAUTOCLAIM <stream> group consumer 0 <element>-0 COUNT 5',
  subcommand('XINFO STREAM <stream>'),
  subcommand('XINFO GROUPS <stream>'),
  subcommand('XINFO CONSUMERS <stream> group'),
  subcommand('XGROUP CREATE <stream> new<n> $', { after: 'XGROUP DESTROY <stream> new<n>' }),
  subcommand('XGROUP DESTROY <stream> new<n>', { before: 'XGROUP CREATE <stream> new<n> $' }),
  subcommand('XGROUP SETID <stream> group $'),
  subcommand('XGROUP CREATECONSUMER <stream> group new<n>', {
    after: 'XGROUP DELCONSUMER <stream> group new<n>',
  }),
  subcommand('XGROUP DELCONSUMER <stream> group new<n>', {
    before: 'XGROUP CREATECONSUMER <stream> group new<n>',
    mayBeEmpty: true,
  }),
  // The cases below replace the entries that the cases above read.
  { before: ADD, run: DELIVER, after: [ACKNOWLEDGE, TRIM] },
  {
    name: 'xreadgroup-claim',
    run: 'XREADGROUP GROUP group consumer COUNT 1 CLAIM 0 STREAMS <stream> >',
    onlyIn: 'redis',
    spoilsData: true,
  },
  { before: [ADD, DELIVER], run: ACKNOWLEDGE, after: TRIM },
  { before: ADD, run: 'XDEL <stream> <n>-0' },
  { before: ADD, run: 'XDELEX <stream> DELREF IDS 1 <n>-0', onlyIn: 'redis' },
  { before: [ADD, DELIVER], run: 'XACKDEL <stream> group IDS 1 <n>-0', onlyIn: 'redis' },
  {
    before: [ADD, DELIVER],
    run: 'XNACK <stream> group FAIL IDS 1 <n>-0',
    after: [ACKNOWLEDGE, TRIM],
    onlyIn: 'redis',
  },
  { before: ADD, run: 'XIDMPRECORD <stream> producer message<n> <n>-0', after: TRIM, onlyIn: 'redis' },
  { run: 'XCFGSET <stream> IDMP-MAXSIZE 50', onlyIn: 'redis' },
  { before: 'COPY <stream> new:<n>', run: 'XTRIM new:<n> MAXLEN <middle>', after: 'DEL new:<n>' },
  // These make ids from the clock, which are higher than all ids of the cases above.
  { run: 'XADD <stream> * sensor 17 state running', after: TRIM },
  { name: 'xadd-maxlen', run: 'XADD <stream> MAXLEN <count> * sensor 17 state running' },
  { name: 'xadd-value', run: 'XADD log MAXLEN ~ 1000 * field <value>' },
  {
    name: 'xadd-idmp',
    run: 'XADD <stream> IDMP producer message<n> * sensor 17',
    after: TRIM,
    onlyIn: 'redis',
  },
  { run: 'XSETID <stream> 99999999999999-0', spoilsData: true },
];
