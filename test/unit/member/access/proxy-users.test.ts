/** A sidecar that logs in as an ACL user, in virtual time. */
import { describe, expect, test } from 'vitest';
import { NodeHashing } from '../../../../src/base/platform/node/hashing.js';
import { commandOf, type PeerRequest } from '../../../../src/member/peers/protocol.js';
import { PASSWORD, type ServedOptions, type ServedWorld } from '../../../simulator/serve/served-world.js';
import { call, connect, formed, LIMIT_MS, THREE } from '../../../support/served-calls.js';
import { Counter, DEFAULT_TIMES } from '../../../support/silent-machines.js';

const RULES = '+ping +role +info +script|load +client|unblock +client|list +cluster|nodes'.split(' ');
const USER = { username: 'sidecar', password: 'a word' };

function withUser(options: ServedOptions): ServedWorld {
  const world = formed(options);
  expect(call(world, 'a', 'ACL', 'SETUSER', USER.username, 'on', `>${USER.password}`, ...RULES)).toBe('OK');
  world.advance(1000);
  return world;
}

function withSidecar(options: ServedOptions) {
  const world = withUser(options);
  const front = world.startSidecarProxy('app', options, {
    username: USER.username,
    passwords: () => [USER.password],
  });
  world.until(() => front.isReady, LIMIT_MS);
  return { world, front };
}

function request(world: ServedWorld, fields: Partial<PeerRequest>): unknown {
  const common = { groupToken: null, sender: null, order: null, wantsSecret: true, passwordTokens: [] };
  return connect(world, 'b', 9379)(...commandOf({ ...common, user: USER, subscribes: 'routing', ...fields }));
}

describe.each<[string, ServedOptions, number | undefined]>([
  ['a group', { ...THREE, ...DEFAULT_TIMES }, undefined],
  ['a sharded group', { ...THREE, ...DEFAULT_TIMES, shardCount: 1 }, 1],
])('in %s', (_, options, shard) => {
  test.each(['kill', 'losePower'] as const)("its clients get no error after the master's %s", (fault) => {
    const { world } = withSidecar(options);
    const counter = new Counter(world, 'app', 6379, 100);
    world.advance(500);
    world[fault](world.mastersOf(shard)[0]);
    world.advance(8000);
    expect([counter.problem, counter.maxLatencyMs < 5000]).toEqual([null, true]);
    expect(call(world, 'app', 'INCR', 'after')).toBe(1);
  });

  test('it reaches the master through another member', () => {
    const { world } = withSidecar(options);
    world.virtualWorld.network.partition('app', world.mastersOf(shard)[0]);
    expect(call(world, 'app', 'INCR', 'n')).toBe(1);
  });

  test('it serves a new group with the same user only after consent', () => {
    const line = `user ${USER.username} on #${new NodeHashing().sha256Hex(USER.password)} ${RULES.join(' ')}`;
    const configured = { ...options, directives: [line] };
    const world = formed(configured);
    const front = world.startSidecarProxy('app', options, {
      username: USER.username,
      passwords: () => [USER.password],
    });
    expect(call(world, 'app', 'INCR', 'n')).toBe(1);
    for (const host of THREE.members) world.loseDisk(host);
    formed(configured, world);
    expect(
      world.holdsWithin(() => world.conditionsOf('a').join().includes('A sidecar has served'), 15_000),
    ).toBe(true);
    expect(world.holdsWithin(() => front.proxy.isReady, 5000)).toBe(false);
    expect(world.adminCommand('a', 'adopt-sidecars')).toBeNull();
    world.until(() => front.proxy.isReady, LIMIT_MS);
    expect(call(world, 'app', 'INCR', 'n')).toBe(1);
  });

  test('it gets neither a secret nor the hash of a password', () => {
    const world = withUser(options);
    const { secret } = JSON.parse(
      world.machine('a').process.disk.readFileSync('/data/member/member.json').toString(),
    ) as { secret: string };
    const answer = String(request(world, { slowLogCursor: '', fileLogins: '', ledger: '00' }));
    expect(Object.keys(JSON.parse(answer) as object)).toEqual([
      ...['report', 'stamp', 'routing', 'secret', 'keyring', 'outcome'],
    ]);
    for (const text of [secret, new NodeHashing().sha256Hex(PASSWORD), 'passwordVerifiers'])
      expect(answer).not.toContain(text);
  });
});

test('the user can send no command of an operator, and read no whole report', () => {
  const world = withUser(THREE);
  expect(request(world, { order: 'rotate-secret' })).toBe('WRONGPASS');
  expect(request(world, { subscribes: 'report' })).toBe('WRONGPASS');
  expect(request(world, { user: { ...USER, password: 'wrong' } })).toBe('WRONGPASS');
  expect(request(world, { user: { username: 'default', password: PASSWORD } })).toBe('WRONGPASS');
});

test('the deletion of the user ends its access', () => {
  const { world, front } = withSidecar(THREE);
  expect(call(world, 'a', 'ACL', 'DELUSER', USER.username)).toBe(1);
  world.until(() => !front.isReady, LIMIT_MS);
  expect(request(world, {})).toBe('WRONGPASS');
});
