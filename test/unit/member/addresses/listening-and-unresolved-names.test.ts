/** The addresses on which a member listens, and its work while names do not resolve. */
import { describe, expect, test } from 'vitest';
import { Addresses } from '../../../../src/instance/launch/member-files.js';
import { KnownAddresses } from '../../../../src/member/addresses/known-addresses.js';
import { hostsForName } from '../../../../src/member/addresses/bind-addresses.js';
import { checkedList, parseMemberName } from '../../../../src/member/model/member-list.js';
import type { MemberSettings } from '../../../../src/member/model/settings.js';
import { DIRECTORY, ServedWorld } from '../../../simulator/serve/served-world.js';
import { call, formed, THREE, untilReady } from '../../../support/served-calls.js';

const [V4, V6] = ['192.0.2.1', '2001:db8::1'];
const ALL = ['0.0.0.0', '::'];

test.each([
  ['both families', [V6, V4], [V4, V6], [V4, V6]],
  ["Debian's alias", ['127.0.1.1'], ['127.0.1.1'], ALL],
  ['the alias and a real address', ['127.0.1.1', V4], ['127.0.1.1', V4], ALL],
  ['a link-local address', [V4, 'fe80::1'], [V4], ALL],
  ['the address of a NAT', [V4], [], ['0.0.0.0']],
  ['a NAT for IPv4 only', [V4, V6], [V6], ['0.0.0.0', V6]],
  ['an inner and an outer address', [V4, '10.0.0.1'], ['10.0.0.1'], ['10.0.0.1']],
])('a member whose name has %s listens where the others reach it', (_, addresses, local, expected) => {
  expect(hostsForName({ addresses, local, hasRemoteMember: true })).toEqual(expected);
});

test('members that are all on loopback stay there', () => {
  const facts = { addresses: ['::1', '127.0.0.1'], local: ['127.0.0.1'], hasRemoteMember: false };
  expect(hostsForName(facts)).toEqual(['127.0.0.1']);
});

test('the parts of a member behind NAT reach their own ports on this machine, and no others', () => {
  const world = new ServedWorld();
  const process = world.virtualWorld.createProcess('a');
  process.disk.makeDirectorySync(`${DIRECTORY}/member`);
  const names = [7001, 7002].map((port) => parseMemberName(V4, port));
  const settings = {
    self: names[0],
    list: checkedList(names, [], false),
    directory: DIRECTORY,
    bindHost: '10.0.0.1',
  };
  new KnownAddresses(process, `${settings.directory}/member`, settings as MemberSettings).follow(
    new Map([[names[1], { kind: 'untried', round: 0 }]]),
  );
  world.advance(100);
  const addresses = Addresses.read(process.disk, `${DIRECTORY}/member`);
  expect([17_001, 27_001, 17_002].map((port) => addresses.localHostFor(V4, port))).toEqual([
    '10.0.0.1',
    '10.0.0.1',
    null,
  ]);
});

describe.each([
  [
    'no name exists',
    (world: ServedWorld) => THREE.members.forEach((host) => world.virtualWorld.network.names.set(host, null)),
  ],
  [
    'all look-ups hang',
    (world: ServedWorld) =>
      void world.virtualWorld.network.names.addFault({ names: null, delayMs: 30_000, fails: true }),
  ],
])('while %s', (_, breakNames) => {
  test('a group fails over, and a member and a server restart', () => {
    const world = formed();
    expect(call(world, 'b', 'INCR', 'n')).toBe(1);
    world.advance(2500);
    breakNames(world);
    world.losePower('a');
    expect(call(world, 'b', 'INCR', 'n')).toBe(2);
    world.start('a');
    untilReady(world, THREE.members);
    world.killComponent(world.masters[0], 'server');
    expect(call(world, 'a', 'INCR', 'n')).toBe(3);
    world.advance(1000);
    untilReady(world, THREE.members);
  });
});

describe('a new member that the others do not list yet', () => {
  const NEXT = { members: ['a', 'b', 'd'] };

  function withNewMember(): ServedWorld {
    const world = formed();
    world.kill('c');
    world.start('d', NEXT);
    untilReady(world, ['d']);
    world.advance(3000);
    return world;
  }

  test('is found without a name server by a member that restarts with its name', () => {
    const world = withNewMember();
    expect(call(world, 'b', 'INCR', 'n')).toBe(1);
    world.virtualWorld.network.names.addFault({ names: null, delayMs: 30_000, fails: true });
    for (const host of ['a', 'b']) world.kill(host);
    world.start('b', NEXT);
    untilReady(world, ['b']);
    expect(call(world, 'b', 'INCR', 'n')).toBe(2);
  });

  test('is found as master by their proxies', () => {
    const world = withNewMember();
    world.virtualWorld.network.partition(['a'], ['b']);
    expect(call(world, 'a', 'INCR', 'n')).toBe(1);
    world.kill('a');
    const killedAtMs = world.nowMs;
    expect(call(world, 'b', 'INCR', 'n')).toBe(2);
    expect(world.masters).toEqual(['d']);
    expect(world.nowMs - killedAtMs).toBeLessThan(5000);
  });
});

test.each([300, 700, 3000])(
  'two members swap addresses without the third, and a look-up takes %i ms',
  (delayMs) => {
    const world = formed();
    const { virtualWorld } = world;
    expect(call(world, 'a', 'INCR', 'count')).toBe(1);
    const [a, b] = ['a', 'b'].map((host) => virtualWorld.host(host).address);
    world.kill('c');
    world.advance(5000);
    for (const host of ['a', 'b']) world.losePower(host);
    virtualWorld.changeAddress('a', b);
    virtualWorld.changeAddress('b', a);
    virtualWorld.network.names.addFault({ names: null, delayMs, fails: false });
    for (const host of ['a', 'b']) world.start(host);
    untilReady(world, ['a', 'b']);
    expect(call(world, 'b', 'INCR', 'count')).toBe(2);

    const { disk } = virtualWorld.process('a')!;
    const isSaved = () => Addresses.read(disk, `${DIRECTORY}/member`).lastAddresses('b')?.[0] === a;
    world.until(isSaved, 10_000);
  },
);

test('a member counts whose server follows the master under its IP address', () => {
  const world = formed();
  const { replication } = world.serverOf('b')!;
  const { address } = world.virtualWorld.host('a');
  replication.follow({ host: address, port: 16379 });
  world.advance(2000);
  expect([
    world.serverOf('b')!.server.config.values.replicaof?.host,
    world.machine('b').member!.report.servers[0].view?.isInSync,
  ]).toEqual([address, true]);
});
