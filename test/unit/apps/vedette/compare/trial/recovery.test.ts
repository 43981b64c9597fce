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
const HOLD_MS = 5000;
const FAILOVER: Disruption = {
  shard: 0,
  faultMs: FAULT_MS,
  fromMs: PROMOTED_MS,
  former: OLD,
  holdMs: HOLD_MS,
  formerState: 'cut-off',
  isCluster: false,
};
const RESTART = { former: null };
const KILL = { formerState: 'dead' } as const;
const SWITCHOVER = { formerState: 'connected' } as const;
const REPAIR_MS = 3000;
const RETURNED = { ...KILL, repairMs: REPAIR_MS };

type Changes = Partial<Disruption> & { readonly repairMs?: number };

/** One connection, which sends its command every `everyMs` in the time `sends`. */
interface Use extends Partial<Omit<Link, 'pending'>> {
  readonly command?: string;
  /** A command that it sends once, before the others. */
  readonly first?: string;
  readonly sends?: readonly [fromMs: number, toMs: number];
  readonly everyMs?: number;
  readonly error?: string;
  readonly waitsSinceMs?: number;
}

const KINDS: Record<string, Operation['kind']> = { PUBLISH: 'publish', GET: 'read', SUBSCRIBE: 'subscribe' };

function lagOf(uses: readonly Use[], changes: Changes = {}, lookUpsMs: number[] = []) {
  const operations: Operation[] = [];
  const links = uses.map((use, id): Link => {
    const { server = OLD, command = 'INCR', sends = [0, 0], everyMs = 50, error, waitsSinceMs } = use;
    const work = { kind: KINDS[command] ?? 'write', command, shard: 0 };
    for (let ms = sends[0]; ms < sends[1]; ms += everyMs) {
      const isRefused = error !== undefined && ms >= FAULT_MS;
      const outcome = isRefused
        ? ({ kind: error === 'NOSCRIPT' ? 'redirected' : 'failed', error, server } as const)
        : ({ kind: 'acknowledged', server, isStale: false } as const);
      const first = ms === sends[0] && use.first !== undefined ? { command: use.first } : {};
      operations.push({
        ...work,
        ...first,
        number: 0,
        client: 0,
        connection: id,
        dueMs: ms,
        endMs: ms + 1,
        outcome,
      });
    }
    const pending: PendingCommand[] =
      waitsSinceMs === undefined
        ? []
        : [{ ...work, sentMs: waitsSinceMs, isBlocking: /BRPOP|SUBSCRIBE/.test(command) }];
    const hasWorked = sends[1] > 0 || pending.length > 0;
    return { id, server, openedMs: sends[0], closedMs: null, hasWorked, pending, ...use };
  });
  const recovery = new Recovery(
    operations.sort((a, b) => a.endMs - b.endMs),
    { ...FAILOVER, ...changes },
  );
  if (changes.repairMs !== undefined) recovery.repair(changes.repairMs);
  const lag = recovery.lagAt(NOW_MS, {
    links,
    lookUps: lookUpsMs.map((atMs) => ({ server: 'sentinel', atMs })),
  });
  return (
    lag &&
    `${lag.stuck?.state ?? (lag.idle ? 'idle' : lag.spare ? 'spare' : 'watched')}${lag.stuck?.isPartial ? ' in part' : ''} since ${lag.sinceMs}`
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
const reader = { command: 'GET' };
const warmer: Use = { command: 'HSET', sends: [0, 1], closedMs: 1000 };
const returned: Use = { sends: [3500, NOW_MS] };
const subscriber: Use = { command: 'SUBSCRIBE', sends: [0, 1], waitsSinceMs: 0 };
const resubscribed: Use = { ...subscriber, server: NEW, sends: [2100, 2101], waitsSinceMs: 2100 };
const request = (atMs: number, server = OLD): Use => ({
  ...rare,
  server,
  sends: [atMs, atMs + 1],
  closedMs: atMs + 10,
});

test.each<[string, Use[], string | null, Changes?, number[]?]>([
  ['follows', follower, null],
  ['has abandoned a connection without closing it', [hanging, moved], null],
  ['has a pool whose other connections are idle', [before, before, ...follower], 'spare since 2000'],
  ['has a pool that has shrunk', [closed, closed, ...follower], 'spare since 2000'],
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
    { isCluster: true, ...SWITCHOVER },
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
    'has replaced only a connection that it had never used',
    [...follower, { ...rare, closedMs: 1000 }, { closedMs: 1000 }, { server: NEW, openedMs: 2200 }],
    'idle since 2000',
  ],
  ['has closed a connection after its start', [...follower, request(0)], 'spare since 2000'],
  ['has a connection that it has not used yet', [...follower, {}], 'watched since 2000'],
  ['has an unused connection to each node', [...follower, {}], null, { isCluster: true }],
  [
    'has warmed a cache through its pool',
    [warmer, warmer, { ...closed, first: 'HSET' }, moved],
    'spare since 2000',
  ],
  ['has warmed a cache through other connections', [warmer, warmer, ...follower], 'idle since 2000'],
  ['has a reader that stops', [...follower, { ...closed, ...reader }], 'silent in part since 2000', KILL],

  ['has a twin whose attempts a dead master cannot show', [closed, ...follower], null, KILL],
  ['has a twin that has not come back yet', [closed, ...follower], 'spare since 3000', RETURNED],
  [
    'has a twin that comes back and is refused',
    [closed, ...follower, { ...returned, error: 'READONLY' }],
    'former-master in part since 3500',
    RETURNED,
  ],
  [
    'has a twin that comes back and reads',
    [...follower, { ...closed, ...reader }, { ...moved, ...reader }, { ...returned, ...reader }],
    'former-master in part since 3500',
    RETURNED,
  ],
  [
    'reads from any replica',
    [...follower, { ...reader, server: NEW, sends: [0, 3500] }, { ...returned, ...reader }],
    null,
    RETURNED,
  ],
  [
    'sends a rare request to one address',
    [...follower, request(0), request(5000)],
    'former-master in part since 5000',
    RETURNED,
  ],
  [
    'sends a rare request to the present master',
    [...follower, request(0), request(5000, NEW)],
    null,
    RETURNED,
  ],
  [
    'sends requests to both masters for all of its time',
    [...follower, request(2500, NEW), request(3000), request(8000), request(9000, NEW)],
    'former-master in part since 3000',
  ],
  [
    'has sent a request to the former master after one to the new',
    [...follower, request(2500, NEW), request(3000), request(4000, NEW)],
    'watched since 3000',
  ],
  [
    'follows only after many requests to the former master',
    [...follower, request(2500), request(6500), request(7000, NEW)],
    null,
  ],
  [
    'has connected to the cut-off master without a command',
    [...follower, { openedMs: 2500, closedMs: 2900 }],
    'watched since 3000',
    { repairMs: REPAIR_MS },
  ],

  ['has a subscriber that stays behind', [...follower, subscriber], 'waiting in part since 2000'],
  ['has a subscriber that follows', [...follower, { ...subscriber, closedMs: 2000 }, resubscribed], null],
  [
    'has two subscribers of which one follows',
    [...follower, subscriber, { ...subscriber, closedMs: 2000 }, resubscribed],
    'waiting in part since 2000',
  ],
  [
    'has a subscriber that dies',
    [...follower, { ...subscriber, closedMs: 1000 }],
    'silent in part since 2000',
    KILL,
  ],
  ['has a subscriber at a master that has become a replica', [...follower, subscriber], null, SWITCHOVER],
  ['has a subscriber at a proxy', [...follower, { ...subscriber, server: PROXY }], null],
  ['has unsubscribed', [...follower, { ...subscriber, waitsSinceMs: undefined }], null],
])('a program that %s', (_title, uses, lag, changes, lookUpsMs) => {
  expect(lagOf(uses, changes, lookUpsMs)).toBe(lag);
});
