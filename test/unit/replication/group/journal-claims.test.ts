/** What a durable server claims about files whose last writes are only in the journal. */
import { expect, test } from 'vitest';
import { BareGroup } from '../../../support/bare-group.js';

/** Only `a` and `b` have the last writes. */
function afterBlackout(): BareGroup {
  const group = new BareGroup({ fsync: 'always' });
  group.each('c', 'kill');
  group.advance(2000);
  for (const key of ['first', 'second', 'third', 'fourth']) expect(group.call('a', 'SET', key, 1)).toBe('OK');
  group.each('ab', 'lose power');
  return group;
}

test('with a corrupt journal the group waits for the intact copy', () => {
  const group = afterBlackout();
  const { disk } = group.virtualWorld.host('b');
  for (const letter of 'ab') {
    const path = `/b/appendonlydir/appendonly.aof.journal-${letter}`;
    disk.put(path, disk.text(path)!.replace('second', 'broken'));
  }
  group.each('bc', 'start');
  expect(group.takesWrite(10_000)).toBe(false);
  group.each('a', 'start');
  group.write();
  expect(group.call(group.masters[0], 'EXISTS', 'second', 'fourth')).toBe(2);
});

test('the claim has a name that releases without a journal do not accept', () => {
  const group = afterBlackout();
  const { claim } = JSON.parse(group.virtualWorld.host('b').disk.text('/b/durable-group.json')!);
  expect(claim.kind).toBe('journaled');
  group.each('bc', 'start');
  group.write();
  expect(group.call(group.masters[0], 'EXISTS', 'second', 'fourth')).toBe(2);
});
