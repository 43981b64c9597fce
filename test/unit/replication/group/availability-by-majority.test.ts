/**
 * The table of docs/guarantees.md for servers that elect by themselves, in virtual time. `a` is the first master, and `w` a
 * witness. test/simulation/serve.test.ts shows that members do not stand in the way, and what they advise.
 */
import { describe, expect, test } from 'vitest';
import type { Layout } from '../../../simulation/bursts/voters.js';
import { BareGroup } from '../../../support/bare-group.js';

/** The group has then gone on without a copy that is away. */
const ABSENCE_MS = 4000;
/** Four timeouts and six seconds, as the simulator's rule `majority-serves` allows. */
const SERVING_MS = 8000;
const WITNESS = { shape: 'witness' } as const;

type Row = [string, (group: BareGroup) => unknown, Partial<Layout>?];

/** The group goes on without this machine. */
function goOnWithout(group: BareGroup, name: string): void {
  group.each(name, 'kill');
  group.advance(ABSENCE_MS);
  group.write();
}

const restarts =
  (how: Parameters<BareGroup['each']>[1], ended: string, started = ended, away = '') =>
  (group: BareGroup): void => {
    if (away !== '') goOnWithout(group, away);
    group.each(ended, how);
    group.each(started, 'start');
  };

describe('while the missing servers stay away, the group serves with each acknowledged write if', () => {
  test.each<Row>([
    ['the master is killed', (group) => group.each('a', 'kill')],
    ['the master is cut off', (group) => group.cut('a', 'bc')],
    ['b is dead, and the other replica is killed and starts', restarts('kill', 'c', 'c', 'b')],
    ['b is dead, and the master is killed and starts', restarts('kill', 'a', 'a', 'b')],
    ['b is dead, and the master stops in order and starts', restarts('stop', 'a', 'a', 'b')],
    ['b is dead, and both others stop in order and start', restarts('stop', 'ac', 'ac', 'b')],
    ['b is dead, the master dies, and b returns', restarts('kill', 'a', 'b', 'b')],
    ['all are killed, and all start', restarts('kill', 'abc')],
    ['all are killed, and the master and a replica start', restarts('kill', 'abc', 'ab')],
    ['all are killed, and the replicas start', restarts('kill', 'abc', 'bc')],
    ['all stop in order, and two start', restarts('stop', 'abc', 'bc')],
    ['all reboot, and two start', restarts('reboot', 'abc', 'bc')],
    ['all lose power with always, and two return', restarts('lose power', 'abc', 'bc'), { fsync: 'always' }],
    ['the master loses power beside a witness', (group) => group.each('a', 'lose power'), WITNESS],
    ['the master is cut off beside a witness', (group) => group.cut('a', 'bw'), WITNESS],
    ['the replica is killed beside a witness', (group) => group.each('b', 'kill'), WITNESS],
    ['the witness is killed', (group) => group.each('w', 'kill'), WITNESS],
    ['the copies beside a witness are cut off from each other', (group) => group.cut('a', 'b'), WITNESS],
  ])('%s', (_, fail, layout) => {
    const group = new BareGroup(layout);
    fail(group);
    expect(group.write()).toBeLessThan(SERVING_MS);
  });

  test.each(['a', 'ac'])('b is away, and %s lose power after their fsync and return', (names) => {
    const group = new BareGroup();
    goOnWithout(group, 'b');
    group.advance(2000);
    restarts('lose power', names)(group);
    expect(group.write()).toBeLessThan(SERVING_MS);
  });
});

describe('the group waits for the copy that has the last writes, and loses none, if', () => {
  test('two fail together, and one returns from a power failure', () => {
    const group = new BareGroup();
    const fix = group.cut('c', 'a');
    group.write();
    group.each('a', 'kill');
    restarts('lose power', 'b')(group);
    fix();
    expect(group.acceptsWrite(SERVING_MS)).toBe(false);
    group.each('a', 'start');
    group.write();
  });

  test('the master is away, and the copy that has confirmed its writes has lost its disk', () => {
    const group = new BareGroup();
    goOnWithout(group, 'c');
    group.each('a', 'kill');
    group.replaceDisk('b', []);
    group.each('bc', 'start');
    expect(group.acceptsWrite(SERVING_MS)).toBe(false);
    group.each('a', 'start');
    group.write();
  });

  test('the only copy that counts beside a witness stops, and the stale one starts', () => {
    const group = new BareGroup(WITNESS);
    restarts('stop', 'a', 'b', 'b')(group);
    expect(group.acceptsWrite(SERVING_MS)).toBe(false);
    group.each('a', 'start');
    group.write();
  });
});

describe('a write waits for one timeout and at most a second more if', () => {
  test.each([false, true])('a master of five keeps only one replica; another is frozen: %s', (isFrozen) => {
    const group = new BareGroup({ shape: 'five', timeoutMs: 3000 });
    if (isFrozen) group.each('e', 'freeze');
    group.cut('a', 'cde');
    expect(group.write()).toBeLessThan(4000);
  });

  test.each([3000, 3500, 4000, 4500, 5000])(
    'a server returns after %i ms to one that waits for the answer of a frozen master',
    (awayMs) => {
      const group = new BareGroup();
      group.each('c', 'kill');
      expect(group.write()).toBeLessThan(1500);
      group.each('a', 'freeze');
      group.advance(awayMs);
      group.each('c', 'start');
      expect(group.write()).toBeLessThan(1500);
    },
  );
});
