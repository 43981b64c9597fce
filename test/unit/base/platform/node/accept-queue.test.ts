/** A model of Node's event loop, which accepts one connection in each turn. */
import { expect, test } from 'vitest';
import { AcceptBurst } from '../../../../../src/base/platform/node/accept-burst.js';
import { AcceptQueue } from '../../../../../src/base/platform/node/accept-queue.js';

class Loop {
  nowMs = 0;
  readonly begun: number[] = [];
  readonly immediates: (() => void)[] = [];
  private count = 0;
  private readonly burst = new AcceptBurst(
    (callback) => this.immediates.push(callback),
    () => this.nowMs,
  );
  private readonly queue = new AcceptQueue(this.burst);

  accept(turns: number, turnMs = 0): void {
    for (let turn = 0; turn < turns; turn++) {
      const number = this.count++;
      this.burst.recordAccept();
      this.queue.enter(() => this.begun.push(number));
      this.nowMs += turnMs;
      this.endTurn();
    }
  }

  endTurn(): void {
    for (const callback of this.immediates.splice(0)) callback();
  }
}

test('a few connections are set up immediately, and leave no work behind', () => {
  const loop = new Loop();
  loop.accept(3);
  expect(loop.begun).toEqual([0, 1, 2]);
  loop.endTurn();
  expect(loop.immediates).toEqual([]);
});

test('a burst is accepted first, and then set up in its order', () => {
  const loop = new Loop();
  loop.accept(500);
  expect(loop.begun.length).toBeLessThan(250);
  while (loop.immediates.length > 0) loop.endTurn();
  expect(loop.begun).toEqual(Array.from({ length: 500 }, (_, number) => number));
});

test('after a long wait the newest connections go first, and the oldest still advance', () => {
  const loop = new Loop();
  loop.accept(500);
  const oldest = loop.begun.splice(0).length;
  loop.nowMs += 1000;
  loop.endTurn();
  expect(loop.begun.slice(0, 3)).toEqual([oldest, 499, 498]);
});

test('no connection is held over long turns', () => {
  const loop = new Loop();
  loop.accept(100, 25);
  expect(loop.begun).toHaveLength(100);
});
