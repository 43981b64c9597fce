/** Subscribers of a proxy before durable servers that are real processes. */
import { expect, onTestFinished, test } from 'vitest';
import { startSentinelTopology } from '../../../src/index.js';
import { RawClient } from '../../support/raw-client.js';
import type { TestReply } from '../../support/resp.js';

test('subscribers get each message and event once and in order, over a kill and a hand-over', async () => {
  const directives = ['notify-keyspace-events E$'];
  const group = await startSentinelTopology({
    processes: true,
    durable: true,
    fast: true,
    proxy: true,
    sentinels: 1,
    downAfterMs: 20_000,
    directives,
  });
  onTestFinished(() => group.stop());
  const [publisher, second, third] = Array.from({ length: 3 }, () => new RawClient(group.proxy!.port));
  await third.call('HELLO 3');
  for (const subscriber of [second, third])
    await subscriber.pipeline('SUBSCRIBE news', 'SSUBSCRIBE shard', 'PSUBSCRIBE __keyevent@0__:*');

  let count = 0;
  const publishDuring = async (fault: () => Promise<unknown>): Promise<void> => {
    const failover = { isOver: false };
    const ended = fault()
      .then(() => group.waitForFailover())
      .finally(() => (failover.isOver = true));
    for (; !failover.isOver; count++) {
      const replies = await publisher.pipeline(
        `PUBLISH news ${count}`,
        `SPUBLISH shard ${count}`,
        `INCRBYFLOAT ${count} 1`,
      );
      expect(replies).toEqual([expect.any(Number), expect.any(Number), '1']);
    }
    await ended;
  };
  await group.settled();
  await publishDuring(async () => (await group.master()).call('FAILOVER'));
  await group.settled();
  await publishDuring(async () => (await group.master()).kill());
  await publisher.call('PUBLISH news end');

  const expected = [...Array.from({ length: 3 * count }, (_, index) => String(Math.floor(index / 3))), 'end'];
  const textOf = (message: TestReply): unknown =>
    (Array.isArray(message) ? message : (message as { push: TestReply[] }).push).at(-1);
  for (const subscriber of [second, third])
    expect((await subscriber.take(expected.length)).map(textOf)).toEqual(expected);
}, 120_000);
