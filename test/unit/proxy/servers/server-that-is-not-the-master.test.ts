/** A proxy has come to another server than the master, and the sentinels have no news for it. The time is virtual. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { createLogger } from '../../../../src/base/log/logger.js';
import { CACHE_TTL_MS } from '../../../../src/base/platform/dns-cache.js';
import { InfoWriter } from '../../../../src/engine/server/info.js';
import { Proxy } from '../../../../src/proxy/proxy.js';
import { ProxiedGroup } from '../../../support/proxied-group.js';
import { MASTER_NAME, SENTINEL_PORT, SentinelWorld, SERVER_PORT } from '../../../support/sentinel-world.js';

function start(): { world: SentinelWorld; proxy: Proxy } {
  const world = new SentinelWorld();
  world.usesNames = true;
  world.startServer('server-1', null);
  world.startServer('server-2', 'server-1');
  world.advance(500);
  world.startSentinel('sentinel-1', { quorum: 1, downAfterMs: 60_000 });
  world.untilReady(1, 0);
  const platform = world.virtualWorld.createProcess('proxy');
  const log = createLogger({ platform, level: 'warning', file: '', role: 'P', format: 'redis' });
  const sentinels = [{ host: world.address('sentinel-1'), port: SENTINEL_PORT }];
  const proxy = new Proxy(platform, { sentinels, name: MASTER_NAME, host: '127.0.0.1', port: 6380 }, log);
  proxy.start(() => undefined);
  world.until(() => proxy.master !== null);
  return { world, proxy };
}

it('a proxy leaves the replica to which a stale name has led', () => {
  const { world, proxy } = start();
  const { network } = world.virtualWorld;
  network.names.set('server-1', world.address('server-2'));
  world.advance(CACHE_TTL_MS);
  network.cut('proxy', 'server-1');
  world.advance(3000);
  expect(proxy.master).toBeNull();
  network.names.set('server-1', world.address('server-1'));
  world.advance(10_000);
  expect(proxy.master?.host).toBe('server-1');
});

it('a proxy returns to the named master when the server that it has followed is gone', () => {
  const { world, proxy } = start();
  world.virtualWorld.network.partition(['sentinel-1'], ['server-1', 'server-2']);
  world.call('server-1', 'FAILOVER');
  world.until(() => proxy.master?.host === 'server-2');
  world.kill('server-2');
  world.call('server-1', 'REPLICAOF', 'NO', 'ONE');
  world.advance(10_000);
  expect(proxy.master).toEqual({ host: 'server-1', port: SERVER_PORT });
});

it.each([
  ['0.6.0', true],
  ['0.7.0', false],
])('a proxy refuses a server of %s: %s', (release, isRefused) => {
  const group = new ProxiedGroup({ maxWaitMs: 500 });
  const { field } = Object.getOwnPropertyDescriptors(InfoWriter.prototype);
  const spy = vi.spyOn(InfoWriter.prototype, 'field').mockImplementation(function (
    this: InfoWriter,
    name,
    value,
  ) {
    field.value!.call(this, name, name === 'vedette_version' ? release : value);
  });
  onTestFinished(() => spy.mockRestore());
  group.breakLinks();
  group.world.advance(1000);
  const reply = JSON.stringify(group.connect().call('INCR n'));
  expect(reply).toMatch(isRefused ? /runs Vedette 0.6 or earlier.*one release at a time/ : /^1$/);
});
