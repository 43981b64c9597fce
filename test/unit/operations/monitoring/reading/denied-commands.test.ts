import { expect, test } from 'vitest';
import { ReplyError } from '../../../../../src/client/reply.js';
import { DeniedCommands } from '../../../../../src/operations/monitoring/reading/denied-commands.js';
import { VirtualWorld } from '../../../../../src/base/platform/virtual/index.js';

test.each([
  ['ACL LIST', 1000],
  ['SLOWLOG GET', 10],
])('a denied %s is sent %i times in 1000 minutes', async (line, expected) => {
  const world = new VirtualWorld();
  const denials = new DeniedCommands(world.createProcess('watch').clock);
  let sentCount = 0;
  const send = () => Promise.resolve(new ReplyError(`NOPERM ${++sentCount}`));
  for (let minute = 0; minute < 1000; minute++) {
    await denials.request(line.split(' '), send);
    world.advance(60_001);
  }
  expect(sentCount).toBe(expected);
});
