/** Set commands with more members than the differential tests use. */
import * as fc from 'fast-check';
import { beforeEach, expect, test } from 'vitest';
import { TestServer, type TestClient } from '../../../../support/test-server.js';

let server: TestServer;
let client: TestClient;
beforeEach(() => {
  server = new TestServer();
  client = server.connect();
});

function sorted(reply: unknown): string[] {
  return (reply as string[]).toSorted();
}

function fill(key: string, members: readonly string[]): void {
  client.call('del', key);
  if (members.length > 0) client.call('sadd', key, ...members);
}

test('operations give the results of a model for all combinations of forms', async () => {
  const members = fc
    .tuple(fc.constantFrom('', '', 'm'), fc.constantFrom(0, 3, 100, 700), fc.integer({ min: 1, max: 3 }))
    .map(([prefix, count, step]) => Array.from({ length: count }, (_, i) => `${prefix}${i * step}`));
  await fc.assert(
    fc.property(fc.array(members, { minLength: 1, maxLength: 4 }), (sets) => {
      const keys = sets.map((_, i) => `set${i}`);
      sets.forEach((set, i) => fill(keys[i], set));
      const others = sets.slice(1).map((set) => new Set(set));
      const results = {
        sinter: sets[0].filter((member) => others.every((other) => other.has(member))),
        sdiff: sets[0].filter((member) => !others.some((other) => other.has(member))),
        sunion: [...new Set(sets.flat())],
      };
      for (const [name, result] of Object.entries(results)) {
        expect(sorted(client.call(name, ...keys))).toEqual(sorted(result));
        expect(client.call(`${name}store`, 'result', ...keys)).toBe(result.length);
        expect(sorted(client.call('smembers', 'result'))).toEqual(sorted(result));
      }
      expect(client.call('sintercard', keys.length, ...keys, 'limit', 70)).toBe(
        Math.min(70, results.sinter.length),
      );
    }),
    { numRuns: 40 },
  );
});

test('SDIFF subtracts many small sets from a large one', () => {
  const members = Array.from({ length: 300 }, (_, i) => `m${i}`);
  fill('all', members);
  const keys = members.slice(0, 50);
  for (const member of keys) fill(member, [member]);
  expect(sorted(client.call('sdiff', 'all', ...keys))).toEqual(sorted(members.slice(50)));
});

test.each([
  ['', 20, 5],
  ['m', 20, 19],
  ['m', 3000, 2500],
  ['m', 3000, 2900],
])(
  'SPOP removes and propagates the members of its reply: prefix "%s", %i members, count %i',
  (prefix, size, count) => {
    const members = Array.from({ length: size }, (_, i) => `${prefix}${i}`);
    fill('set', members);
    let popped: string[] = [];
    const propagated = server.propagatedBy(() => (popped = sorted(client.call('spop', 'set', count))));
    const removed = propagated
      .filter((line) => line.startsWith('SREM'))
      .flatMap((line) => line.split(' ').slice(2));
    expect(popped).toHaveLength(count);
    expect(sorted(removed)).toEqual(popped);
    expect(sorted([...popped, ...sorted(client.call('smembers', 'set'))])).toEqual(sorted(members));
  },
);

test('SRANDMEMBER gives each choice of different members the same chance', () => {
  fill('set', ['a', 'b', 'c', 'd', 'e']);
  const counts = new Map<string, number>();
  for (let i = 0; i < 3000; i++) {
    const choice = sorted(client.call('srandmember', 'set', 3)).join('');
    counts.set(choice, (counts.get(choice) ?? 0) + 1);
  }
  expect(counts.size).toBe(10);
  expect([...counts.values()].filter((count) => count < 220 || count > 380)).toEqual([]);
});
