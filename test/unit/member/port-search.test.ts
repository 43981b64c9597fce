/** `--proxy-only --port 7000` with members that are listed without a port. */
import { expect, test, vi } from 'vitest';
import { PASSWORD, ServedWorld } from '../../simulator/serve/served-world.js';
import { MemberPortSearch } from '../../../src/apps/vedette/serve/member-port-search.js';
import { createLogger } from '../../../src/base/log/logger.js';
import { checkedList, parseMemberNames } from '../../../src/member/model/member-list.js';
import { VirtualClient } from '../../support/proxied-cluster.js';
import { formed, LIMIT_MS, THREE } from '../../support/served-calls.js';

const LOGIN = `AUTH ${PASSWORD}`;

/** Simulated members all have the default port, so some tests put the two groups on different hosts. */
function startProxy(world: ServedWorld, host: string, lists: readonly string[][], isCluster = false) {
  const [list, fallback] = lists.map((names) => checkedList(parseMemberNames(names.join()), [], isCluster));
  const front = world.startFront(host, { members: lists[0], isCluster });
  const platform = world.virtualWorld.createProcess(`search-${host}`, { host: 'shared-disk' });
  const log = createLogger({ platform, level: 'nothing', file: '', role: 'P', format: 'redis' });
  const notice = vi.spyOn(log, 'notice');
  const machine = { platform, network: platform.network, logOf: () => log };
  const access = { list, bindHost: '', passwords: () => [PASSWORD], listenTls: null };
  new MemberPortSearch(machine, access, fallback, '/proxy', (found) => front.useList(found)).start();
  world.advance(100);
  const address = { host: world.virtualWorld.host(host).address, port: 6379 };
  return { front, notice, connect: (name: string) => new VirtualClient(world.parts, name, address) };
}

test.each([
  ['group', [...THREE.members], false],
  ['cluster', [...'abcdefghi'], true],
])('a waiting client is served when a %s starts on the default port', (_title, members, isCluster) => {
  const world = new ServedWorld();
  const { connect } = startProxy(world, 'front', [members.map((host) => `${host}:7000`), members], isCluster);
  const client = connect('application');
  client.send(LOGIN, 'INCR n');
  formed({ members, isCluster }, world);
  expect(client.take(2)[1]).toBe(1);
});

test('without any member the log names both ports, once', () => {
  const world = new ServedWorld();
  const { notice } = startProxy(world, 'front', [['front:7001'], ['front']]);
  world.advance(20_000);
  expect(notice.mock.calls).toEqual([[expect.stringContaining('at front:7001 or on port 6379')]]);
});

test("the group on the proxy's port wins, also if it starts late or is down at the next start", () => {
  const world = formed({ members: ['other'] });
  const lists = [['own'], ['other']];
  const { front, connect } = startProxy(world, 'first', lists);
  world.until(() => front.isReady, LIMIT_MS);
  expect(connect('before').pipeline(LOGIN, 'INCR n')[1]).toBe(1);
  formed({ members: ['own'] }, world);
  world.until(() => front.configuredList.names[0] === 'own:6379' && front.proxy.isReady, LIMIT_MS);
  expect(connect('after').pipeline(LOGIN, 'INCR n')[1]).toBe(1);

  world.losePower('own');
  const restarted = startProxy(world, 'second', lists).front;
  world.advance(20_000);
  expect([restarted.isReady, restarted.configuredList.names]).toEqual([false, ['own:6379']]);
});
