import { expect, test, vi, onTestFinished } from 'vitest';
import { ConnectionEnd } from '../../../src/base/platform/virtual/network/connection-end.js';
import { call, formed, LIMIT_MS, THREE } from '../../support/served-calls.js';

/** Each link between two members gets at least one padded probe in this time. */
const SECONDS = 40;

test('an idle group keeps few connections, and sends few and small messages', () => {
  const { virtualWorld } = formed();
  virtualWorld.advance(10_000);
  const write = vi.spyOn(ConnectionEnd.prototype, 'write');
  onTestFinished(() => write.mockRestore());
  virtualWorld.advance(SECONDS * 1000);

  const messages = write.mock.calls.map(([bytes]) => bytes.toString());
  expect(virtualWorld.network.connectionCount(THREE.members, THREE.members)).toBeLessThanOrEqual(23);
  expect(messages.length / SECONDS).toBeLessThan(40);
  expect(messages.join('').length / SECONDS).toBeLessThan(2500);
  expect(messages.filter((text) => text.includes('"report"'))).toEqual([]);
});

test('a heartbeat brings the offset of a member', () => {
  const world = formed();
  expect(call(world, 'a', 'SET', 'key', 'x'.repeat(100_000))).toBe('OK');
  world.virtualWorld.advance(3000);
  const offsets = world.machine('a').member!.otherReports.map(({ servers }) => servers[0].view!.offset);
  expect(offsets.map((offset) => offset > 100_000)).toEqual([true, true]);
});

test('a member knows of the election of its server within a round trip', () => {
  const world = formed();
  const [former] = world.masters;
  world.kill(former);
  world.virtualWorld.runUntil(() => world.masters.some((host) => host !== former), LIMIT_MS);
  world.virtualWorld.advance(5);
  expect(world.machine(world.masters[0]).member!.report.servers[0].view?.isLeading).toBe(true);
});

test('an unused server does its periodic work less often, until a write reaches it', () => {
  const world = formed();
  const replica = THREE.members.find((host) => !world.masters.includes(host))!;
  world.virtualWorld.advance(10_000);
  let runs = 0;
  world.serverOf(replica)!.server.cronTasks.push(() => runs++);
  world.virtualWorld.advance(3000);
  expect(runs).toBe(10);
  expect(call(world, 'a', 'SET', 'key', 'value')).toBe('OK');
  runs = 0;
  world.virtualWorld.advance(1000);
  expect(runs).toBe(10);
});
