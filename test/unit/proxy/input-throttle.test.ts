import { expect, test } from 'vitest';
import { VirtualWorld } from '../../../src/base/platform/virtual/index.js';
import { InputQueue, InputThrottle } from '../../../src/proxy/input-throttle.js';

const CHUNK_MS = 4;

/** Each connection gets the chunks 0 to 9 in one turn. */
function flood(count: number) {
  const world = new VirtualWorld({ seed: 1 });
  const platform = world.createProcess('proxy');
  const queue = new InputQueue(platform);
  const chunk = Buffer.alloc(64 * 1024);
  const peers = Array.from({ length: count }, () => {
    const state = { isPaused: false, received: '' };
    const connection = { pause: () => (state.isPaused = true), resume: () => (state.isPaused = false) };
    const onInput = (bytes: Buffer): void => {
      state.received += String(bytes[0]);
      platform.processes.blockingSleep(CHUNK_MS);
    };
    const input = new InputThrottle(queue, connection, { onInput });
    for (let number = 0; number < 10; number++) input.push(chunk.fill(number));
    return { state, input };
  });
  return { world, platform, peers };
}

test('timers run during a flood of input, and connections take turns', () => {
  const { world, platform, peers } = flood(10);
  let heartbeats = 0;
  platform.timers.every(20, () => heartbeats++);
  world.advance(200);
  expect(heartbeats).toBeGreaterThan(3);
  expect(peers.at(-1)?.state).toEqual({ isPaused: true, received: expect.stringMatching(/^012/) });
  world.advance(1000);
  for (const { state } of peers) expect(state).toEqual({ isPaused: false, received: '0123456789' });
});

test('waiting input can be flushed, and a pause of the owner outlasts it', () => {
  const [{ state, input }] = flood(1).peers;
  input.setPaused(true);
  input.flush();
  expect(state).toEqual({ isPaused: true, received: '0123456789' });
});
