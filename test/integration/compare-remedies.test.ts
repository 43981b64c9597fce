/** Each remedy of `vedette compare` is given for a real failure, and the cell passes once it is applied. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { measuredAs } from '../../src/apps/vedette/compare/verdict/client-settings.js';
import { REMEDIES, type Cause, type Remedy } from '../../src/apps/vedette/compare/verdict/causes.js';
import { ROOT } from '../support/documentation.js';
import { needs } from '../support/programs.js';
import { compareProgram } from './compare-program.js';

needs('posix', 'loopback-addresses');

const PROGRAM = `
const { Cluster, Redis } = require(${JSON.stringify(join(ROOT, 'node_modules', 'ioredis'))});
const { env } = process;
const { options, hasOneAddress, exits, retryMs = 50, reconnectsAt, subscribes, listens, script, fills } = require('./habits.json');
const at = (list) => list.split(',').map((each) => ({ host: each.split(':')[0], port: each.split(':')[1] }));
const common = {
  retryStrategy: () => retryMs,
  maxRetriesPerRequest: null,
  reconnectOnError: (error) => error.message.startsWith(reconnectsAt),
  ...options,
};
const redis = env.VEDETTE_NODES
  ? new Cluster(at(env.VEDETTE_NODES))
  : env.VEDETTE_PROXY || hasOneAddress
    ? new Redis(env.REDIS_URL, common)
    : new Redis({ sentinels: at(env.VEDETTE_SENTINELS), name: env.VEDETTE_MASTER_NAME, ...common });
redis.on('error', () => exits && process.exit(1));
const LUA = "return redis.call('SADD', KEYS[1], ARGV[1])";
(async () => {
  if (subscribes) {
    const subscriber = redis.duplicate().on('error', () => {});
    await subscriber.subscribe('news');
    await subscriber.unsubscribe();
    await (subscribes === 'and writes' ? subscriber : redis).set('seen', 1);
  }
  if (listens) {
    const subscriber = redis.duplicate().on('error', () => {});
    await subscriber.subscribe('news');
    if (listens === 'and pings') setInterval(() => subscriber.ping().catch(() => {}), 1000);
  }
  const digest = script && (await redis.script('LOAD', LUA));
  const run = (n) => redis.evalsha(digest, 1, 'set', n).catch((error) => script === 'reloaded' && redis.eval(LUA, 1, 'set', n));
  for (let n = 0; ; n++) {
    const write = script ? run(n) : fills ? redis.set('key:' + n, Buffer.alloc(1e6), 'EX', 1000) : redis.rpush('list', n);
    await write.catch(() => {});
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
})();
`;

interface Setup {
  readonly flags?: string;
  readonly habits?: object;
  readonly config?: string;
}

const KILL = '--topology guarded-sentinel --fault kill';
const SPLIT = '--topology sentinel --fault split-brain';
const RESTART = '--fault restart --down-after 8s';
const IOREDIS = measuredAs({ name: 'ioredis', version: '5' })!.sentinel!.settings;
const FULL = 'maxmemory 16mb\nmaxmemory-policy';

/** The failing setup, and the changes of which each makes it pass. */
const CASES: readonly (readonly [Remedy, Cause, Setup, ...Setup[]])[] = [
  [
    'timeout',
    'stuck',
    { flags: '--topology guarded-sentinel --fault partition-master' },
    { habits: { options: IOREDIS } },
  ],
  [
    'heartbeat',
    'stuck',
    {
      flags: '--topology guarded-sentinel --fault partition-master',
      habits: { options: IOREDIS, listens: 'only' },
    },
    { habits: { options: IOREDIS, listens: 'and pings' } },
  ],
  ['discovery', 'never-asked', { flags: KILL, habits: { hasOneAddress: true } }, { habits: {} }],
  [
    'proxy',
    'never-asked',
    { flags: KILL, habits: { hasOneAddress: true } },
    { flags: '--topology proxy,serve --fault kill' },
  ],
  [
    'once',
    'repeated',
    {
      flags: '--topology sentinel --fault partition-client',
      habits: { options: { socketTimeout: 500, enableReadyCheck: false, disableClientInfo: true } },
    },
    { flags: '--topology proxy --fault partition-client', habits: {} },
  ],
  [
    'durable',
    'former-master',
    { flags: SPLIT },
    { config: 'min-replicas-to-acknowledge 1' },
    { flags: '--topology serve --fault split-brain' },
  ],
  [
    'min-replicas',
    'unreplicated',
    { flags: `${SPLIT} --down-after 10s --max-lost 200`, habits: { reconnectsAt: 'NOREPLICAS' } },
    { config: 'min-replicas-to-write 1\nmin-replicas-max-lag 1' },
  ],
  [
    'guards',
    'empty-restart',
    { flags: `--topology sentinel ${RESTART}`, habits: { retryMs: 5000 } },
    { flags: `--topology guarded-sentinel ${RESTART}` },
  ],
  [
    'guards',
    'former-master',
    { flags: '--topology sentinel --fault manual' },
    { flags: '--topology guarded-sentinel --fault manual' },
  ],
  [
    'fsync',
    'power',
    { flags: '--topology sentinel --fault power' },
    { config: 'appendonly yes\nappendfsync always' },
  ],
  ['reconnect', 'exited', { flags: KILL, habits: { exits: true } }, { habits: {} }],
  [
    'configuration',
    'no-failover',
    { flags: '--topology cluster --fault kill', config: 'cluster-replica-no-failover yes' },
    { config: '' },
  ],
  [
    'configuration',
    'refused',
    { flags: KILL, config: 'min-replicas-to-write 2' },
    { config: 'min-replicas-to-write 1' },
  ],
  [
    'failure-timeout',
    'slow-servers',
    { flags: `${KILL} --down-after 12s --max-pause 10s` },
    { flags: `${KILL} --down-after 1s --max-pause 10s` },
  ],
  [
    'retry-delay',
    'slow-client',
    { flags: `${KILL} --hold 30s --max-pause 10s`, habits: { retryMs: 12_000 } },
    { habits: {} },
  ],
  [
    'own-connection',
    'unchecked',
    { flags: KILL, habits: { subscribes: 'and writes' } },
    { habits: { subscribes: 'only' } },
  ],
  [
    'eviction',
    'unchecked',
    { flags: KILL, habits: { fills: true }, config: `${FULL} allkeys-random` },
    { config: `${FULL} volatile-random` },
  ],
  [
    'script',
    'refused',
    { flags: KILL, habits: { script: 'loaded once' } },
    { habits: { script: 'reloaded' } },
  ],
];

/** @param defaults the flags of the setup override them */
async function cellsOf({ flags = '', habits = {}, config }: Setup, defaults: string) {
  const words = `${defaults} ${flags}${config === undefined ? '' : ' --config redis.conf'}`.split(' ');
  const files = { 'service.cjs': PROGRAM, 'habits.json': JSON.stringify(habits), 'redis.conf': config ?? '' };
  const run = await compareProgram([...words, '--exec', `exec "${process.execPath}" service.cjs`], files);
  return { status: run.status, said: run.output + run.errors, cells: run.cells() };
}

test('each remedy has a case', () => {
  expect(new Set(CASES.map(([remedy]) => remedy))).toEqual(new Set(Object.keys(REMEDIES)));
});

test.each(CASES.map(([remedy, cause, failing, ...fixes]) => ({ remedy, cause, failing, fixes })))(
  '$remedy cures $cause',
  { timeout: 600_000 },
  async ({ remedy, cause, failing, fixes }) => {
    const before = await cellsOf(failing, '--hold 4s --max-pause 60s');
    expect(before.status, before.said).toBe(2);
    expect(before.cells[0].findings.find((each) => each.cause === cause)?.remedies, before.said).toContain(
      REMEDIES[remedy],
    );
    for (const fix of fixes) {
      // Only a proxy prevents the repetition of a write that is in flight at the fault, which happens by chance.
      const maxRepeated = /--topology (proxy|serve)/.test(fix.flags ?? '') ? 0 : 1;
      const after = await cellsOf({ ...failing, ...fix }, `--max-pause 60s --max-repeated ${maxRepeated}`);
      expect(after.status, after.said).toBe(0);
    }
  },
);
