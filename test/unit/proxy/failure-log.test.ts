/** What the log of a proxy says about the commands that it gives up, in virtual time. */
import { expect, test, vi } from 'vitest';
import { CommandLink } from '../../../src/client/command-link.js';
import { ReplyError, type Reply } from '../../../src/client/reply.js';
import { createLogger } from '../../../src/base/log/logger.js';
import { Proxy } from '../../../src/proxy/proxy.js';
import { MASTER_NAME, SENTINEL_PORT } from '../../simulator/world/simulated-sentinels.js';
import { SentinelWorld } from '../../support/sentinel-world.js';

const PORT = 6380;

test('the commands of many clients that outwait a lost master are logged once, by their error', () => {
  const world = new SentinelWorld({ latency: 0.5 });
  world.startServer('server-1', null, []);
  world.startSentinel('sentinel-1', { quorum: 1, downAfterMs: 1000 });
  world.advance(1000);
  const platform = world.virtualWorld.createProcess('proxy');
  const log = createLogger({ platform, level: 'nothing', file: '', role: 'P', format: 'redis' });
  const warning = vi.spyOn(log, 'warning');
  const sentinels = [{ host: world.address('sentinel-1'), port: SENTINEL_PORT }];
  const settings = { sentinels, name: MASTER_NAME, host: '0.0.0.0', port: PORT, protectedMode: false };
  const proxy = new Proxy(platform, { ...settings, maxWaitMs: 2000 }, log);
  proxy.start(() => undefined);
  world.until(() => proxy.master !== null);

  const { network } = world.virtualWorld.createProcess('clients');
  const owner = { onConnect: () => undefined, onClose: () => expect.unreachable() };
  const address = { host: world.address('proxy'), port: PORT };
  const links = [1, 2, 3].map(() => new CommandLink(network, address, {}, owner));
  const replies: Reply[] = [];
  const increment = (): void => {
    for (const link of links)
      link.send(['INCR', 'n'], (reply) => replies.push(reply instanceof ReplyError ? reply.code : 'number'));
    world.advance(100);
  };
  increment();
  world.pause('server-1');
  increment();
  world.kill('server-1');
  world.advance(100);
  increment();
  world.advance(10_000);

  expect(new Set(replies)).toEqual(new Set(['number', 'UNCONFIRMED', 'MASTERDOWN']));
  expect(warning.mock.calls.map(([line]) => line).filter((line) => line.includes(' got '))).toEqual([
    'Commands in flight got UNCONFIRMED, because no master reported their outcome: 3',
    'Waiting commands got MASTERDOWN, because they reached a time or size limit: 3',
  ]);
});
