/** A process that does not run is no fault of the network. */
import { expect, test } from 'vitest';
import type { ClientConnection } from '../../../../src/client/connection.js';
import type { Reply } from '../../../../src/client/reply.js';
import { LinkProbe } from '../../../../src/member/fitness/link-probe.js';
import { SentinelWorld } from '../../../support/sentinel-world.js';

/** The reply of a server that has had no load for a minute. */
const UNLOADED = [60_000, 1, 60_000, 0, ''];

test.each([
  { replyMs: 100, pauseMs: 400, stalls: 0 },
  { replyMs: 250, pauseMs: 0, stalls: 1 },
])('a reply after $replyMs ms, with a pause of the member of $pauseMs ms, is $stalls stalls', (row) => {
  const world = new SentinelWorld().virtualWorld;
  const process = world.createProcess('member');
  let replyMs = 1;
  const ask = (_args: unknown, onReply: (error: null, reply: Reply) => void): void =>
    void process.timers.after(replyMs, () => onReply(null, UNLOADED));
  const probe = new LinkProbe(process, {
    connect: () => ({ isClosed: false, ask, close: () => undefined }) as unknown as ClientConnection,
    intervalMs: () => 10_000,
    downAfterMs: 3000,
    isBusy: () => false,
    onResult: () => undefined,
  });
  // The first probe connects, and the second one measures the round trip.
  for (const delayMs of [1, 1, row.replyMs]) {
    replyMs = delayMs;
    probe.probe();
    world.advance(90);
  }
  process.pause();
  world.advance(row.pauseMs);
  process.resume();
  world.advance(500);
  expect(probe.history.stalls).toBe(row.stalls);
});
