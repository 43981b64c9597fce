/**
 * The loads. Each has the `open` of commands/jobs.mjs, and runs at a `server` or through the proxy of a `group`. It does the work
 * of its `unit` `warmUpCount` times for V8's compiler, and then `count` times for the measurement.
 */
import { DATASETS, SIZES } from '../commands/harness/datasets.mjs';
import { datasetsOf, keyCountOf, Template } from '../commands/harness/template.mjs';
import { commandCases } from '../commands/index.mjs';
import { jobCases } from '../commands/jobs.mjs';

const KEYS = 2000;
const size = SIZES.small;

const GET_AND_SET = ['GET <string>', 'SET <string> <value>'];
/** The collections keep their size. */
const SEVERAL_TYPES = [
  ...['GET <string>', 'SET <expiring> <value> EX 100000', 'INCR <counter>'],
  ...['HGETALL <hash>', 'HSET <hash> field<element> <n>', 'LPUSH <list> new<n>', 'RPOP <list>'],
  ...['SISMEMBER <set> member<element>', 'ZINCRBY <zset> 1 member<element>', 'ZRANGE <zset> 0 9 WITHSCORES'],
  'XADD log MAXLEN ~ 1000 * field <value>',
];

/** A string with an expire time, a hash field and a list element. Each is written and read once. */
const LARGE_VALUES = [
  ['SET large:<key> <value> EX 100000'],
  ['GET large:<key>'],
  ['HSET fields:<key> field <value>', 'HGET fields:<key> field'],
  ['RPUSH elements <value>', 'LPOP elements'],
];

const named = (cases, name) => cases.find((each) => each.name === name);

/** Each client sends one of the batches, and waits for its replies. A unit of work is all batches. */
function batches(
  commandLists,
  { clientCount, subscriberCount = 0, keys = KEYS, valueBytes = size.valueBytes },
) {
  return async (server) => {
    const datasets = datasetsOf(commandLists.flat());
    const keyCount = Math.min(keys, ...datasets.map((name) => keyCountOf(name, size, keys)));
    const templateOf = (commands) => new Template(commands, { size: { ...size, valueBytes }, keyCount });
    for (const name of datasets) {
      const fill = templateOf(DATASETS[name].fill(`<${name}>`, size));
      await server.sendInOrder(fill, fill.requests(0, keyCount));
    }
    await server.openClients(clientCount);
    const undoSteps = [];
    while (undoSteps.length < subscriberCount) undoSteps.push(await server.subscribe(['SUBSCRIBE', 'news']));
    const templates = commandLists.map(templateOf);
    let serial = 0;
    return {
      async run(count) {
        for (const each of templates) await server.sendFromClients(each, each.requests(serial, count), 1);
        serial += count;
      },
      close: () => undoSteps.forEach((undo) => undo()),
    };
  };
}

const loneGetAndSet = batches(
  GET_AND_SET.map((command) => [command]),
  { clientCount: 1 },
);

const largeValues = batches(LARGE_VALUES, { clientCount: 2, keys: 8, valueBytes: 500_000 });

export const LOADS = [
  {
    name: 'get-set',
    at: 'server',
    unit: 'GET and SET',
    open: loneGetAndSet,
    warmUpCount: 4000,
    count: 4000,
  },
  {
    name: 'pipelines',
    at: 'server',
    unit: `${SEVERAL_TYPES.length} commands`,
    open: batches([SEVERAL_TYPES], { clientCount: 50 }),
    warmUpCount: 8000,
    count: 8000,
  },
  {
    name: 'rate-limiter',
    at: 'server',
    unit: 'script',
    open: batches([named(commandCases, 'eval-rate-limiter').run], { clientCount: 50 }),
    warmUpCount: 10_000,
    count: 12_000,
  },
  {
    name: 'publish',
    at: 'server',
    unit: 'message',
    open: batches([named(commandCases, 'publish').run], { clientCount: 10, subscriberCount: 5 }),
    warmUpCount: 8000,
    count: 12_000,
  },
  {
    name: 'bullmq',
    at: 'server',
    unit: 'job',
    open: named(jobCases, 'bullmq').open,
    warmUpCount: 4000,
    count: 2000,
  },
  {
    name: 'large-values',
    at: 'server',
    unit: '3 values of 500 kB',
    open: largeValues,
    warmUpCount: 80,
    count: 240,
  },
  {
    name: 'group-writes',
    at: 'group',
    unit: 'SET',
    open: batches([['SET <string> <value>']], { clientCount: 50 }),
    warmUpCount: 6000,
    count: 6000,
  },
  {
    name: 'group-get-set',
    at: 'group',
    unit: 'GET and SET',
    open: loneGetAndSet,
    warmUpCount: 4000,
    count: 4000,
  },
  {
    name: 'group-large-values',
    at: 'group',
    unit: '3 values of 500 kB',
    open: largeValues,
    warmUpCount: 24,
    count: 48,
  },
];
