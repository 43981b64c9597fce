/** The simulator's judgment of client histories: handmade ones, and random ones against a search of all orders. */
import { describe, expect, it } from 'vitest';
import { SeededRandom } from '../../../src/base/platform/virtual/index.js';
import { findListProblem } from '../../simulator/linearizability/list.js';
import type { Operation } from '../../simulator/linearizability/operation.js';
import { findRegisterProblem } from '../../simulator/linearizability/register.js';

type Judge = (operations: readonly Operation[]) => string | null;

/** `?` as the end: the client never learnt the outcome. `!`: the server refused. */
type Ending = number | '?' | '!';

function times(startMs: number, end: Ending) {
  const endMs = end === '?' ? Infinity : end === '!' ? startMs + 1 : end;
  const outcome = end === '?' ? 'unknown' : end === '!' ? 'refused' : 'done';
  return { client: 'client-1', startMs, endMs, outcome } as const;
}
const read = (value: string | null, startMs: number, end: Ending): Operation => ({
  kind: 'read',
  value,
  ...times(startMs, end),
});
const set = (value: string, startMs: number, end: Ending): Operation => ({
  kind: 'set',
  value,
  ...times(startMs, end),
});
const append = (value: string, length: number | null, startMs: number, end: Ending): Operation => ({
  kind: 'append',
  value,
  length,
  ...times(startMs, end),
});

/** Whether any order of the operations explains all results. Tries them all. */
function hasOrder(operations: readonly Operation[], state: string | null = null): boolean {
  if (operations.every(({ outcome }) => outcome !== 'done')) return true;
  return operations.some((next, index) => {
    if (operations.some(({ endMs }) => endMs < next.startMs)) return false;
    const others = operations.filter((_, other) => other !== index);
    switch (next.outcome) {
      case 'refused':
        return hasOrder(others, state);
      case 'unknown':
        return (next.kind !== 'read' && hasOrder(others, effect(next, state))) || hasOrder(others, state);
      case 'done': {
        const after = effect(next, state);
        if (next.kind === 'read' && next.value !== state) return false;
        if (next.kind === 'append' && next.length !== after?.length) return false;
        return hasOrder(others, after);
      }
    }
  });
}

function effect(operation: Operation, state: string | null): string | null {
  if (operation.kind === 'read') return state;
  return operation.kind === 'set' ? operation.value : (state ?? '') + operation.value;
}

const LEGAL: readonly [string, Judge, readonly Operation[]][] = [
  ['a read sees the write before it', findRegisterProblem, [set('a', 1, 2), read('a', 3, 4)]],
  ['a read during a write sees the old value', findRegisterProblem, [set('a', 1, 5), read(null, 2, 3)]],
  [
    'two writes at the same time take effect in any order',
    findRegisterProblem,
    [set('a', 1, 5), set('b', 1, 5), read('a', 6, 7), read('a', 8, 9)],
  ],
  [
    'a write of unknown outcome takes effect late',
    findRegisterProblem,
    [set('a', 1, '?'), set('b', 2, 3), read('b', 4, 5), read('a', 6, 7)],
  ],
  [
    'a write of unknown outcome never takes effect',
    findRegisterProblem,
    [set('a', 1, '?'), read(null, 2, 3)],
  ],
  ['a refused write has no effect', findRegisterProblem, [set('a', 1, '!'), read(null, 3, 4)]],
  [
    'a list grows in the order of its lengths',
    findListProblem,
    [append('a;', 2, 1, 2), append('b;', 4, 3, 4), read('a;b;', 5, 6)],
  ],
  [
    'an element of unknown outcome is found later',
    findListProblem,
    [append('a;', null, 1, '?'), append('b;', 2, 2, 3), read('b;', 4, 5), read('b;a;', 6, 7)],
  ],
];

const ILLEGAL: readonly [string, Judge, readonly Operation[]][] = [
  ['an acknowledged write is lost', findRegisterProblem, [set('a', 1, 2), read(null, 3, 4)]],
  ['a read sees the past', findRegisterProblem, [set('a', 1, 2), set('b', 3, 4), read('a', 5, 6)]],
  [
    'a value disappears that another client has seen',
    findRegisterProblem,
    [set('a', 1, 2), set('b', 3, '?'), read('b', 4, 5), read('a', 6, 7)],
  ],
  [
    'a value returns after another one',
    findRegisterProblem,
    [set('a', 1, 9), set('b', 1, 9), read('a', 2, 3), read('b', 4, 5), read('a', 6, 7)],
  ],
  ['a value was never written', findRegisterProblem, [read('a', 1, 2)]],
  ['a read sees the future', findRegisterProblem, [read('a', 1, 2), set('a', 3, 4)]],
  ['a refused write has an effect', findRegisterProblem, [set('a', 1, '!'), read('a', 3, 4)]],
  ['an acknowledged element is lost', findListProblem, [append('a;', 2, 1, 2), read(null, 3, 4)]],
  [
    'an acknowledged element is replaced by another one',
    findListProblem,
    [append('a;', 2, 1, 2), append('b;', 2, 3, 4), read('b;', 5, 6)],
  ],
  ['an element is added twice', findListProblem, [append('a;', 2, 1, 2), read('a;a;', 3, 4)]],
  ['a refused element is added', findListProblem, [append('a;', null, 1, '!'), read('a;', 3, 4)]],
  [
    'a read of a list sees the past',
    findListProblem,
    [append('a;', 2, 1, 2), append('b;', 4, 3, 4), read('a;', 5, 6), read('a;b;', 7, 8)],
  ],
];

describe('a history is accepted if', () => {
  it.each(LEGAL)('%s', (_name, judge, operations) => {
    expect(judge(operations)).toBeNull();
    expect(hasOrder(operations)).toBe(true);
  });
});

describe('a history is refused if', () => {
  it.each(ILLEGAL)('%s', (_name, judge, operations) => {
    expect(judge(operations)).not.toBeNull();
    expect(hasOrder(operations)).toBe(false);
  });
});

describe('a search of all orders gives the same judgment', () => {
  const HISTORIES = 4000;

  function randomHistory(random: SeededRandom, kind: 'set' | 'append'): Operation[] {
    const count = 2 + random.integer(5);
    const writes: Operation[] = [];
    const others: Operation[] = [];
    for (let index = 0; index < count; index++) {
      const startMs = random.integer(12);
      const end = random.chance(0.2) ? '?' : random.chance(0.1) ? '!' : startMs + random.integer(8);
      if (random.chance(0.5)) {
        const value = `${'abcdefgh'[index]};`;
        const length = typeof end === 'number' ? 2 * (writes.length + 1) : null;
        writes.push(kind === 'set' ? set(value, startMs, end) : append(value, length, startMs, end));
        continue;
      }
      const values = writes.map(({ value }) => value!).filter(() => random.chance(0.7));
      const value = kind === 'set' ? (values.at(-1) ?? null) : values.join('') || null;
      others.push(read(value, startMs, typeof end === 'number' ? end : startMs + 1));
    }
    // The run ends with a read of the whole list.
    const last = writes.filter(({ outcome }) => random.chance(outcome === 'done' ? 0.95 : 0.3));
    const all = random.chance(0.5) ? last : last.reverse();
    const end = read(all.map(({ value }) => value).join('') || null, 100, 101);
    return kind === 'set' ? [...writes, ...others] : [...writes, ...others, end];
  }

  it.each([
    ['set', findRegisterProblem],
    ['append', findListProblem],
  ] as const)('for histories of %s', (kind, judge) => {
    const random = new SeededRandom(`histories of ${kind}`);
    let legal = 0;
    for (let index = 0; index < HISTORIES; index++) {
      const operations = randomHistory(random, kind);
      const expected = hasOrder(operations);
      legal += Number(expected);
      expect(judge(operations) === null, JSON.stringify(operations)).toBe(expected);
    }
    expect(legal).toBeGreaterThan(HISTORIES / 20);
    expect(legal).toBeLessThan(HISTORIES * 0.95);
  });
});

it('a long history is judged in milliseconds', () => {
  const operations = Array.from({ length: 50_000 }, (_, index) =>
    index % 2 === 0 ? set(`v${index}`, index, index + 1.5) : read(`v${index - 1}`, index + 0.6, index + 0.7),
  );
  const startMs = performance.now();
  expect(findRegisterProblem(operations)).toBeNull();
  expect(performance.now() - startMs).toBeLessThan(5000);
});
