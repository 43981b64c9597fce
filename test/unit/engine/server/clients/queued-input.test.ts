/** The input that arrives behind a command that waits. */
import { expect, test } from 'vitest';
import { Group } from '../../../../support/simulated-group.js';

test.each([
  ['at once', ['PING']],
  ['after another wait', ['WAIT', '9', '200']],
])('a client that blocks %s and closes behind a long pipeline takes no element', (_when, first) => {
  const group = new Group(['a', 'b']);
  const client = group.client('a', []);
  const writes = Array.from({ length: 30 }, () => ['SET', 'key', 'x'.repeat(100_000)]);
  for (const command of [first, ['BLPOP', 'jobs', '0'], ...writes]) client.send(command, () => undefined);
  group.advance(500);
  client.close();
  group.advance(100);
  group.call('a', 'RPUSH', 'jobs', 'job');
  expect(group.call('a', 'LLEN', 'jobs')).toBe(1);
});
