/** Which part of a program has not recovered, and from when its time counts. */
import { expect, test } from 'vitest';
import {
  PROXY,
  type Link,
  type Operation,
  type PendingCommand,
} from '../../../../../../src/apps/vedette/compare/trial/operations.js';
import { Recovery, type Disruption } from '../../../../../../src/apps/vedette/compare/trial/recovery.js';
import { FAULT_MS, NEW, OLD } from '../../../../../support/comparison.js';

const PROMOTED_MS = 2000;
const NOW_MS = 10_000;
const FAILOVER: Disruption = {
  shard: 0,
  faultMs: FAULT_MS,
  fromMs: PROMOTED_MS,
  former: OLD,
  isFormerConnected: false,
  isCluster: false,
};
const RESTART = { former: null };

/** One connection, which sends its command every `everyMs` in the time `sends`. */
interface Use extends Partial<Omit<Link, 'pending'>> {
  readonly command?: string;
  readonly sends?: readonly [fromMs: number, toMs: number];
  readonly everyMs?: number;
  readonly error?: string;
  readonly waitsSinceMs?: number;
}

const KINDS: Record<string, Operation['kind']> = { PUBLISH: 'publish', GET: 'read' };

function lagOf(uses: readonly Use[], changes: Partial<Disruption> = {}, lookUpsMs: number[] = []) {
  const operations: Operation[] = [];
  const links = uses.map((use, id): Link => {
    const { server = OLD, command = 'INCR', sends = [0, 0], everyMs = 50, error, waitsSinceMs } = use;
    const work = { kind: KINDS[command] ?? 'write', command, shard: 0 };
    for (let ms = sends[0]; ms < sends[1]; ms += everyMs) {
      const isRefused = error !== undefined && ms >= FAULT_MS;
      const outcome = isRefused
        ? ({ kind: error === 'NOSCRIPT' ? 'redirected' : 'failed', error, server } as const)
        : ({ kind: 'acknowledged', server, isStale: false } as const);
      operations.push({ ...work, number: 0, client: 0, connection: id, dueMs: ms, endMs: ms + 1, outcome });
    }
    const pending: PendingCommand[] =
      waitsSinceMs === undefined ? [] : [{ ...work, sentMs: waitsSinceMs, isBlocking: command === 'BRPOP' }];
    const hasWorked = sends[1] > 0 || pending.length > 0;
    return { id, server, openedMs: sends[0], closedMs: null, hasWorked, pending, ...use };
  });
  const recovery = new Recovery(
    operations.sort((a, b) => a.endMs - b.endMs),
    { ...FAILOVER, ...changes },
  );
  const lag = recovery.lagAt(NOW_MS, {
    links,
    lookUps: lookUpsMs.map((atMs) => ({ server: 'sentinel', atMs })),
  });
  return (
    lag &&
    `${lag.stuck?.state ?? (lag.idle === undefined ? 'spare' : 'idle')}${lag.stuck?.isPartial ? ' in part' : ''} since ${lag.sinceMs}`
  );
}

const before: Use = { sends: [0, FAULT_MS] };
const closed: Use = { ...before, closedMs: 2000 };
const hanging: Use = { ...before, waitsSinceMs: FAULT_MS };
const moved: Use = { server: NEW, sends: [2100, NOW_MS] };
const follower = [closed, moved];
const rare: Use = { command: 'SET', sends: [0, 1] };
const publisher = { command: 'PUBLISH' };
const consumer = { command: 'BRPOP' };

test.each<[string, Use[], string | null, Partial<Disruption>?, number[]?]>([
  ['follows', follower, null],
  ['has abandoned a connection without closing it', [hanging, moved], null],
  ['has a pool whose other connections are idle', [before, before, ...follower], 'spare since 2000'],
  ['has a pool that has shrunk', [closed, closed, ...follower], null],
  ['writes through a proxy', [{ server: PROXY, sends: [0, NOW_MS] }], null],
  ['waits for the former master', [hanging], 'waiting since 2000'],
  ['waits for its proxy', [{ ...hanging, server: PROXY }], 'waiting since 2000'],
  [
    'connects to the former master again and again',
    [
      { ...closed, sends: [0, 1100], error: 'NO_REPLY' },
      { openedMs: 9000, waitsSinceMs: 9000 },
    ],
    'never-asked since 2000',
  ],
  ['asks for the master, and does not use it', [closed], 'silent since 2000', {}, [2500]],
  ['asks only before the promotion', [closed], 'never-asked since 2000', {}, [1500]],
  ['keeps writing to the former master', [{ sends: [0, NOW_MS] }], 'former-master since 2000'],
  ['is refused by the new master', [closed, { ...moved, error: 'NOREPLICAS' }], 'refused since 2100'],
  ['does not send its script again', [closed, { ...moved, error: 'NOSCRIPT' }], 'refused since 2100'],
  ['has a producer that dies', [...follower, { ...closed, command: 'LPUSH' }], 'silent in part since 2000'],
  [
    'has a producer that dies of a restart',
    [closed, { ...moved, server: OLD }, { ...closed, command: 'LPUSH' }],
    'silent in part since 2000',
    RESTART,
  ],
  ['has two workers of which one hangs', [hanging, ...follower], 'waiting in part since 2000'],
  ['has two workers that follow', [hanging, hanging, moved, moved], null],
  [
    'has just sent a command on its second connection',
    [...follower, { ...before, command: 'GET', waitsSinceMs: 9900 }],
    'waiting in part since 9900',
  ],
  [
    'has a consumer that waits at the former master',
    [...follower, { ...consumer, waitsSinceMs: 0 }],
    'waiting in part since 2000',
  ],
  [
    'has a consumer that waits at the new master',
    [
      ...follower,
      { ...consumer, waitsSinceMs: 0 },
      { ...consumer, server: NEW, openedMs: 3000, waitsSinceMs: 3000 },
    ],
    null,
  ],
  [
    'has a consumer that waits at a proxy',
    [...follower, { ...consumer, server: PROXY, waitsSinceMs: 0 }],
    null,
  ],
  [
    'has a publisher that stays behind',
    [...follower, { ...publisher, sends: [0, NOW_MS] }],
    'former-master in part since 2000',
  ],
  [
    'publishes at a node that has become a replica',
    [...follower, { ...publisher, sends: [0, NOW_MS] }],
    null,
    { isCluster: true, isFormerConnected: true },
  ],
  ['has a rare connection that is still idle', [...follower, rare], 'idle since 2000'],
  [
    "has a rare connection at a cut-off member's proxy",
    [...follower, { ...rare, server: PROXY, member: OLD }],
    'idle since 2000',
  ],
  [
    'has a rare connection that hangs',
    [...follower, { ...rare, waitsSinceMs: 5000 }],
    'waiting in part since 5000',
  ],
  [
    'has a rare connection that is refused as read-only',
    [...follower, { ...rare, sends: [0, NOW_MS], everyMs: 4000, error: 'READONLY' }],
    'former-master in part since 4000',
  ],
  [
    'has a rare connection that has followed',
    [...follower, rare, { ...rare, server: NEW, sends: [5000, 5001] }],
    null,
  ],
  [
    'has replaced a rare connection, and not used it yet',
    [...follower, { ...rare, closedMs: 1000 }, { server: NEW, openedMs: 2200 }],
    null,
  ],
  [
    'has replaced only a subscriber',
    [...follower, { ...rare, closedMs: 1000 }, { closedMs: 1000 }, { server: NEW, openedMs: 2200 }],
    'idle since 2000',
  ],
  ['has closed a connection after its start', [...follower, { ...rare, closedMs: 10 }], null],
])('a program that %s', (_title, uses, lag, changes, lookUpsMs) => {
  expect(lagOf(uses, changes, lookUpsMs)).toBe(lag);
});
