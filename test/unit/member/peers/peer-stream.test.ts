/** The streams from members to proxies and to each other. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { PASSWORD, ServedWorld } from '../../../simulator/serve/served-world.js';
import { ConnectionEnd } from '../../../../src/base/platform/virtual/network/connection-end.js';
import { ClientConnection } from '../../../../src/client/connection.js';
import type { Reply } from '../../../../src/client/reply.js';
import { addressOf, parseMemberName } from '../../../../src/member/model/member-list.js';
import { passwordHash, passwordToken } from '../../../../src/member/model/internal-users.js';
import { parseResponse, commandOf, type Topic } from '../../../../src/member/peers/protocol.js';
import { call, connect, formed, LIMIT_MS, THREE } from '../../../support/served-calls.js';
import { Counter, DEFAULT_TIMES } from '../../../support/silent-machines.js';

const OPTIONS = { ...THREE, ...DEFAULT_TIMES };

/** A subscriber that acknowledges only when the test says so. */
function subscribe(world: ServedWorld, host: string, subscribes: Topic) {
  const process = world.virtualWorld.createProcess('subscriber');
  const pushes: Reply[] = [];
  const connection = new ClientConnection(process, {
    address: addressOf(parseMemberName(host), 'peers'),
    handlePush: (reply) => Array.isArray(reply) && pushes.push(reply[0]) > 0,
  });
  const send = (command: string[]): void => {
    connection.ask(command, () => undefined);
    world.advance(100);
  };
  const passwordTokens = [passwordToken(process.hash, passwordHash(process.hash, PASSWORD))];
  send(
    commandOf({ groupToken: null, passwordTokens, wantsSecret: true, sender: null, order: null, subscribes }),
  );
  return { pushes, connection, acknowledge: () => send(['PING']) };
}

test('a subscriber that falls behind gets the latest report, and no queue', () => {
  const world = formed();
  const { pushes, acknowledge } = subscribe(world, 'a', 'report');
  for (const name of ['maxmemory-samples', 'slowlog-max-len', 'lfu-log-factor'])
    expect(call(world, 'a', 'CONFIG', 'SET', name, '7')).toBe('OK');
  expect(pushes).toHaveLength(1);
  acknowledge();
  expect(pushes).toHaveLength(2);
  const { changedSettings } = world.machine('a').member!.report;
  expect(changedSettings).toHaveLength(3);
  expect(parseResponse(pushes[1])).toMatchObject({ report: { changedSettings } });
});

test('a stream ends when the group gives up its password', () => {
  const world = formed();
  const { pushes, connection, acknowledge } = subscribe(world, 'a', 'routing');
  for (const host of THREE.members) world.machine(host).passwords = ['another'];
  for (let step = 0; step < 100 && !connection.isClosed; step++) acknowledge();
  expect(pushes.at(-1)).toMatchObject({ code: 'WRONGPASS' });
  expect(connection.isClosed).toBe(true);
});

test('a healthy member reconciles only for its resync, also under writes', () => {
  const world = formed(OPTIONS);
  const counter = new Counter(world, 'a', 6379, 500);
  world.advance(20_000);
  let reconciliations = 0;
  world.machine('a').member!.subscribe(() => reconciliations++);
  world.advance(30_000);
  expect([reconciliations, counter.problem]).toEqual([3, null]);
});

test('an idle proxy holds four connections, and sends less than one message a second', () => {
  const world = formed(OPTIONS);
  world.startSidecarProxy('front', OPTIONS);
  expect(call(world, 'front', 'SET', 'key', '1')).toBe('OK');
  world.advance(10_000);
  const write = vi.spyOn(ConnectionEnd.prototype, 'write');
  onTestFinished(() => write.mockRestore());
  const countMessages = (): number => {
    write.mockClear();
    world.advance(30_000);
    return write.mock.calls.length;
  };
  const withProxy = countMessages();
  expect(world.virtualWorld.network.connectionCount(['front'], THREE.members)).toBe(4);
  world.kill('front');
  // Each message has a reply.
  expect((withProxy - countMessages()) / 2).toBeLessThan(30);
});

test('proxies follow a lost machine without a search, whichever members they have chosen', () => {
  const world = formed(OPTIONS);
  const hosts = Array.from({ length: 8 }, (_, index) => `front-${index}`);
  const fronts = hosts.map((host) => world.startSidecarProxy(host, OPTIONS));
  world.advance(3000);
  const counters = hosts.map((host, index) => new Counter(world, host, 6379, 20 + 40 * index));
  world.advance(500);
  world.losePower(world.masters[0]);
  expect(world.holdsWithin(() => fronts.some(({ proxy }) => proxy.isSearching), 12_000)).toBe(false);
  expect(counters.filter(({ problem, maxLatencyMs }) => problem !== null || maxLatencyMs > 600)).toEqual([]);
});

test('a proxy finds the master while all member processes hang', () => {
  const world = formed(OPTIONS);
  const front = world.startSidecarProxy('front', { members: ['a'] });
  const ask = connect(world, 'front');
  expect([ask('AUTH', PASSWORD), ask('INCR', 'n')]).toEqual(['OK', 1]);
  world.advance(3000);
  for (const host of THREE.members) world.machine(host).process.pause();
  world.killComponent(world.masters[0], 'server');
  expect(ask('INCR', 'n')).toBe(2);
  for (const host of THREE.members) world.machine(host).process.resume();
  world.until(() => !front.proxy.isSearching, LIMIT_MS);
});

test('a proxy outlasts the only member that it was given', () => {
  const world = formed();
  world.startSidecarProxy('front', { members: ['a'] });
  expect(call(world, 'front', 'INCR', 'n')).toBe(1);
  world.advance(3000);
  world.kill('a');
  expect(call(world, 'front', 'INCR', 'n')).toBe(2);
});

test('a proxy warns when the group gives up its password', () => {
  const world = formed(THREE, new ServedWorld({}, 'warning'));
  world.startSidecarProxy('front', THREE);
  expect(call(world, 'front', 'INCR', 'n')).toBe(1);
  for (const host of THREE.members) world.machine(host).passwords = ['another'];
  world.advance(6000);
  expect(world.virtualWorld.process('front')!.output.join()).toContain('refuse the password of this proxy');
});
