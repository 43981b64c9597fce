/** Masters and proxies with half-broken links, in virtual time. The simulator's trials have the plain cases. */
import { expect, test, vi } from 'vitest';
import { impairLink } from '../../../simulator/serve/gray-faults.js';
import { PASSWORD, type ServedWorld } from '../../../simulator/serve/served-world.js';
import { createLogger } from '../../../../src/base/log/logger.js';
import { TunnelFallbackNetwork } from '../../../../src/member/detours/tunnel-fallback-network.js';
import { tunnelHeader } from '../../../../src/member/detours/tunnel.js';
import { parseMemberNames, type MemberName } from '../../../../src/member/model/member-list.js';
import { InternalUsers } from '../../../../src/member/model/internal-users.js';
import { call, connect, formed, LIMIT_MS, THREE } from '../../../support/served-calls.js';
import { Counter, DEFAULT_TIMES } from '../../../support/silent-machines.js';

const GROUP = { ...THREE, ...DEFAULT_TIMES };
const notesIn = (world: ServedWorld): string =>
  [...world.machines.keys()].flatMap((host) => world.conditionsOf(host)).join();

function withSidecar() {
  const world = formed(GROUP);
  const front = world.startSidecarProxy('app', GROUP);
  world.until(() => front.isReady, LIMIT_MS);
  return { world, front, network: world.virtualWorld.network };
}

test('a witness helps to replace a lossy master, and the note ends after the repair', () => {
  const world = formed({ members: ['a', 'b'], witnesses: ['w'], downAfterMs: 3000 });
  const counter = new Counter(world, 'b', 6379, 200);
  const repair = impairLink(world, 'a', 'packet loss');
  world.until(
    () => world.masters.includes('b') && notesIn(world).includes('a:6379 has an unreliable network'),
    30_000,
  );
  repair();
  world.until(() => notesIn(world) === '', 65_000);
  expect(counter.problem).toBeNull();
});

test('the master stays if large packets are dropped everywhere', () => {
  const world = formed(GROUP);
  const counter = new Counter(world, 'a', 6379, 200);
  world.virtualWorld.network.impair([{ destinationPort: 16379, largerThanBytes: 1500 }]);
  expect(world.holdsWithin(() => world.masters.join() !== 'a', 12_000)).toBe(false);
  expect(notesIn(world)).toContain('unreliable network');
  expect(counter.problem).toBeNull();
});

test('a proxy changes its relay when that fails, and returns to the direct path', () => {
  const { world, front, network } = withSidecar();
  const counter = new Counter(world, 'app', 6379, 100);
  world.advance(500);
  network.partition('app', 'a');
  world.until(() => notesIn(world).includes('cannot reach a:16379'), 6000);
  network.partition('app', world.conditionsOf('b').length > 0 ? 'b' : 'c');
  expect(world.holdsWithin(() => !front.isReady, 4000)).toBe(false);
  network.heal();
  world.until(() => notesIn(world) === '', LIMIT_MS);
  expect(counter.problem).toBeNull();
  expect(counter.maxLatencyMs).toBeLessThan(2000);
  expect(world.masters).toEqual(['a']);
});

test('a proxy whose path drops large packets sends a large value through a member', () => {
  const { world, network } = withSidecar();
  const ask = connect(world, 'app', 6379, 2000);
  ask('AUTH', PASSWORD);
  network.impair([{ from: 'app', to: 'a', largerThanBytes: 1400 }]);
  const value = 'x'.repeat(2_000_000);
  expect(ask('APPEND', 'key', value)).toBe(value.length);
  expect(ask('GET', 'key') === value).toBe(true);
});

test("a member's own proxy goes through another member", () => {
  const world = formed(GROUP);
  const counter = new Counter(world, 'b', 6379, 100);
  world.advance(500);
  world.virtualWorld.network.partition('a', 'b');
  world.advance(8000);
  expect(counter.problem).toBeNull();
  expect(counter.maxLatencyMs).toBeLessThan(2000);
});

test('a sidecar is ready through a failover, and not while it is cut off or the group is down', () => {
  const { world, front, network } = withSidecar();
  world.losePower('a');
  expect(world.holdsWithin(() => !front.isReady, 3000)).toBe(false);
  expect(call(world, 'app', 'INCR', 'key')).toBe(1);
  const heal = network.partition('app');
  world.until(() => !front.isReady, 13_000);
  heal();
  world.until(() => front.isReady, 3000);
  world.kill(world.masters[0]);
  expect(world.holdsWithin(() => !front.isReady, 7000)).toBe(false);
  world.until(() => !front.isReady, 2000);
});

test("a tunnel needs the proxies' password, and leads only to a server of the group", () => {
  const world = formed(GROUP);
  const process = world.virtualWorld.createProcess('client');
  const { secret } = JSON.parse(
    world.machine('a').process.disk.readFileSync('/data/member/member.json').toString(),
  ) as { secret: string };
  const login = new InternalUsers(process.hash, () => ({ secret, other: null })).loginOf('proxy');
  const outcomeOf = (header: Buffer): string => {
    let outcome = '';
    const connection = process.network.connect(
      { host: 'b', port: 9379 },
      {},
      {
        onConnect: () => connection.write(Buffer.concat([header, Buffer.from('PING\r\n')])),
        onData: (chunk) => (outcome += chunk.toString()),
        onDrain: () => undefined,
        onEnd: () => connection.destroy(),
        onClose: () => (outcome += 'closed'),
      },
    );
    world.until(() => outcome !== '', 1000);
    return outcome;
  };
  expect(outcomeOf(tunnelHeader(login, { host: 'a', port: 16379 }))).toMatch(/^-NOAUTH/);
  expect(outcomeOf(tunnelHeader({ ...login, password: PASSWORD }, { host: 'a', port: 16379 }))).toBe(
    'closed',
  );
  expect(
    outcomeOf(tunnelHeader({ username: 'nobody', password: PASSWORD }, { host: 'a', port: 16379 })),
  ).toBe('closed');
  expect(outcomeOf(tunnelHeader(login, { host: 'a', port: 26379 }))).toBe('closed');
  expect(outcomeOf(Buffer.alloc(3000, 'T'))).toBe('closed');
});

test('a master that accepts no new connection is replaced when a proxy needs one', () => {
  const options = { ...THREE, ...DEFAULT_TIMES };
  const world = formed(options);
  world.advance(3000);
  world.virtualWorld.network.impair([{ to: 'a', isOnlyForHandshakes: true }]);
  world.startSidecarProxy('front', options);
  const beganMs = world.nowMs;
  expect(call(world, 'front', 'INCR', 'n')).toBe(1);
  expect(world.nowMs - beganMs).toBeLessThan(5000);
  world.advance(10_000);
  expect(world.masters).toEqual([expect.stringMatching(/b|c/)]);
});

test('searches for a path to an unresponsive server become rare, and do not end', () => {
  const world = formed(GROUP);
  const platform = world.virtualWorld.createProcess('proxy', { host: 'app' });
  const log = createLogger({ platform, level: 'nothing', file: '', role: 'P', format: 'redis' });
  const users = new InternalUsers(platform.hash, () => ({ secret: 'secret', other: null }));
  const relays = (): MemberName[] => parseMemberNames('a,b,c');
  const detours = new TunnelFallbackNetwork({ platform, network: platform.network, users, log, relays });
  for (const host of GROUP.members) world.virtualWorld.network.partition('app', host);
  const isUnreachable = vi.fn(() => true);
  detours.suspect({ host: 'a', port: 16379 }, isUnreachable);
  world.advance(4000);
  expect(isUnreachable).toHaveBeenCalledTimes(2);
  world.advance(20_000);
  isUnreachable.mockClear();
  world.advance(30_000);
  expect(isUnreachable).toHaveBeenCalledTimes(3);
});
