import { beforeEach, expect, it } from 'vitest';
import { EndOfTurnScheduler } from '../../../../../src/base/platform/node/end-of-turn.js';
import { SeededRandom } from '../../../../../src/base/platform/virtual/seeded-random.js';

let ends: EndOfTurnScheduler;
let immediates: (() => void)[];

beforeEach(() => {
  immediates = [];
  ends = new EndOfTurnScheduler((callback) => immediates.push(callback));
});

function read(work: () => void, sizeBytes = 100): void {
  ends.beginRead(sizeBytes);
  work();
  ends.endRead();
}

function endTurn(): void {
  for (const callback of immediates.splice(0)) callback();
}

/** Runs turns of a server with so many reads each, and counts its writes. */
function serve(turns: number, reads: number, sizeBytes?: number): { early: number; late: number } {
  const writes = { early: 0, late: 0 };
  let isScheduled = false;
  const write = (isEarly = false) => {
    isScheduled = false;
    writes[isEarly ? 'early' : 'late']++;
  };
  const execute = () => {
    if (!isScheduled) ends.add(write, true);
    isScheduled = true;
  };
  for (let turn = 0; turn < turns; turn++) {
    for (let i = 0; i < reads; i++) read(execute, sizeBytes);
    endTurn();
  }
  return writes;
}

it('most turns of a quiet server end with their read', () => {
  const { early, late } = serve(1000, 1);
  expect(early + late).toBe(1000);
  expect(early).toBeGreaterThan(950);
});

it.each([3, 10, 200])('%i reads in each turn soon share one write again', (reads) => {
  serve(1000, 1);
  serve(100, reads);
  expect(serve(100, reads)).toEqual({ early: 0, late: 100 });
});

it('a long read does not end its turn', () => {
  serve(1000, 1);
  expect(serve(100, 1, 65_536).early).toBe(0);
});

it('each callback runs once, and in the order of the calls', () => {
  const random = new SeededRandom('1');
  const ran: number[] = [];
  let [added, early] = [0, 0];
  const add = () => {
    const number = added++;
    const callback = (isEarly = false) => {
      ran.push(number);
      early += Number(isEarly);
      if (random.integer(10) === 0) add();
    };
    ends.add(callback, random.integer(10) > 0);
    if (random.integer(10) === 0) add();
  };
  for (let turn = 0; turn < 5000; turn++) {
    if (random.integer(20) === 0) add();
    do read(add);
    while (random.integer(10) === 0);
    endTurn();
  }
  while (immediates.length > 0) endTurn();
  expect(ran).toEqual(Array.from({ length: added }, (_, number) => number));
  expect(early).toBeGreaterThan(1000);
});
