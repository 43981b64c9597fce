/**
 * The settings with which client libraries follow a failover. `npm run bench -- clients` measures exactly these for
 * test/bench/results/clients.md, and a test compares `follows` with that table. Pure.
 */
import type { Library } from '../results.js';
import type { Mode } from '../settings.js';

export interface MeasuredSetup {
  /** Absent for the defaults. */
  readonly settings?: object;
  /** Whether the client has followed both a kill and a partition. */
  readonly follows: boolean;
}

export interface MeasuredLibrary extends Partial<Record<Mode, MeasuredSetup>> {
  readonly name: string;
  readonly version: string;
  /** Matches the library's LIB-NAME, to which a framework may add its own name in parentheses. */
  readonly pattern: RegExp;
}

const IOREDIS = {
  sentinel: { settings: { socketTimeout: 1000 }, follows: true },
  cluster: { settings: { maxRedirections: 100, redisOptions: { socketTimeout: 1000 } }, follows: true },
};
const NODE_REDIS = {
  defaults: { pingInterval: 500, socket: { socketTimeout: 1000, reconnectStrategy: 100 } },
};
const REDIS_PY = { settings: { socket_timeout: 1, socket_connect_timeout: 1 }, follows: true };

/** Only versions that send their name. Those of one library are in ascending order. */
export const MEASURED_LIBRARIES: readonly MeasuredLibrary[] = [
  { name: 'ioredis', version: '5.11', pattern: /^ioredis/i, ...IOREDIS },
  { name: 'ioredis', version: '6.2', pattern: /^ioredis/i, ...IOREDIS },
  { name: 'iovalkey', version: '0.4', pattern: /^iovalkey/i, ...IOREDIS },
  {
    name: 'node-redis',
    version: '5.12',
    pattern: /^node-redis/i,
    sentinel: { follows: true },
    cluster: { settings: NODE_REDIS, follows: false },
  },
  {
    name: 'node-redis',
    version: '6.4',
    pattern: /^node-redis/i,
    sentinel: { follows: true },
    cluster: {
      settings: { topologyRefreshOnReconnectionAttemptStrategy: 100, ...NODE_REDIS },
      follows: true,
    },
  },
  {
    name: 'Valkey GLIDE',
    version: '2.6',
    pattern: /^glidejs/i,
    cluster: { settings: { requestTimeout: 5000, periodicChecks: { duration_in_sec: 1 } }, follows: false },
  },
  { name: 'redis-py', version: '8.1', pattern: /^redis-py/i, sentinel: REDIS_PY, cluster: REDIS_PY },
];

/** The measured version that is nearest to the program's; undefined for a library that was not measured. */
export function measuredAs({ name, version }: Library): MeasuredLibrary | undefined {
  const known = MEASURED_LIBRARIES.filter(({ pattern }) => pattern.test(name));
  return known.findLast((each) => parseInt(each.version) <= parseInt(version)) ?? known[0];
}

/** `socketTimeout: 1000, socket: { noDelay: true }` */
export function formatSettings(settings: object): string {
  return Object.entries(settings as Record<string, object | number>)
    .map(([name, value]) => `${name}: ${typeof value === 'object' ? `{ ${formatSettings(value)} }` : value}`)
    .join(', ');
}
