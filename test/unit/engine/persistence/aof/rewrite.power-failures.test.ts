/** A power failure keeps any subset of a directory's unsynced names, so the manifest may name a file only when that name is durable. */
import { expect, it } from 'vitest';
import { VirtualWorld } from '../../../../../src/base/platform/virtual/index.js';
import { LoggedServer } from '../../../../support/logged-server.js';

const SYNC_MS = 10;

it.each([
  ['a rewrite', 'yes', ['BGREWRITEAOF']],
  ['the first rewrite', 'no', ['CONFIG', 'SET', 'appendonly', 'yes']],
])('a server starts with its data after a power failure at any moment of %s', (_, appendonly, command) => {
  for (let crashAtMs = SYNC_MS / 2; crashAtMs < 10 * SYNC_MS; crashAtMs += SYNC_MS) {
    for (let seed = 0; seed < 12; seed++) {
      const world = new VirtualWorld({ seed });
      const server = LoggedServer.started(world, { appendonly, appendfsync: 'always' });
      server.call('SET', 'key', 'value');
      server.call('SAVE');
      server.disk.syncLatency = SYNC_MS;
      server.client.send(...command);
      world.advance(crashAtMs);
      world.host('server').powerLoss({ torn: true });
      const restarted = new LoggedServer(world);
      expect([restarted.load(), restarted.call('GET', 'key')], `at ${crashAtMs} ms, seed ${seed}`).toEqual([
        null,
        'value',
      ]);
    }
  }
});
