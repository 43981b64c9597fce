/** Logs that lose writes, and the limits of the guarantee in docs/guarantees.md. The time is virtual. */
import { expect, test } from 'vitest';
import { CheckedGroup } from '../../../support/checked-group.js';
import { DEAD_WRITE } from '../../../support/diverged-group.js';

function withoutRareWrite(text: string): string {
  return text.slice(0, text.lastIndexOf('*3', text.indexOf('rare')));
}

test.each(['everysec', 'always'] as const)(
  'with %s a truncated log stays incomplete over restarts, and the group waits',
  (fsync) => {
    const group = new CheckedGroup({ fsync });
    group.killWithRareWrite();
    group.editLog('b', 'rare', withoutRareWrite);
    for (const [path] of group.filesOf('b'))
      if (path.includes('.journal-')) group.member('b').host.disk.unlink(path);
    group.each('b', 'start');
    group.until(() => group.stateOf('b')!.hasStarted);
    group.each('b', 'kill');
    group.each('bc', 'start');
    expect(group.acceptsWrite(8000)).toBe(false);
    group.each('a', 'start');
    group.write();
    expect(group.dissenters()).toEqual([]);
    expect(group.call('b', 'EXISTS', 'rare')).toBe(1);
  },
);

test('a log whose journal has the truncated writes is whole again', () => {
  const group = new CheckedGroup({ fsync: 'always' });
  group.killWithRareWrite();
  group.editLog('b', 'rare', withoutRareWrite);
  group.each('bc', 'start');
  group.write();
  expect(group.call(group.masters[0], 'EXISTS', 'rare')).toBe(1);
});

test('a log that is truncated while its server runs is rewritten', () => {
  const group = new CheckedGroup();
  group.advance(1500);
  group.editLog('b', 'key-1', () => '');
  group.write();
  group.advance(2500);
  group.each('abc', 'kill');
  group.each('b', 'start');
  group.until(() => group.stateOf('b')!.hasStarted);
  expect([group.stateOf('b')!.status().isRecovering, group.service('b').server.keyspace.size]).toEqual([
    false,
    2,
  ]);
});

test('an idle group does not write its watermarks', () => {
  const group = new CheckedGroup();
  const watermarks = () =>
    [...'abc'].flatMap((name) => group.filesOf(name)).filter(([path]) => path.endsWith('.watermark'));
  group.advance(3000);
  const before = watermarks();
  group.advance(20_000);
  expect([before.length, watermarks()]).toEqual([3, before]);
});

test('a rewind keeps unacknowledged writes, and removes only the oldest of such files', () => {
  const group = new CheckedGroup();
  const { disk } = group.member('a').host;
  for (let term = 5; term < 15; term++) disk.put(`/a/rewound-writes-${term}-1.aof`, '');
  disk.put('/a/lost-writes-1-1.aof', '');
  group.divergeMaster(DEAD_WRITE)();
  expect(group.awaitReturn()).toBeNull();
  expect(group.keptWrites).toContainEqual([
    expect.stringMatching(/^rewound/),
    expect.stringContaining('dead'),
  ]);
  expect(group.keptWrites).toHaveLength(11);
  expect(disk.status('/a/rewound-writes-5-1.aof')).toBeNull();
});

test.each([
  ['everysec', 0, 'lags', 0],
  ['everysec', 2000, 'lags', 1],
  ['everysec', 0, 'keeps up', 1],
  ['always', 0, 'lags', 1],
] as const)(
  'with %s, two servers lose power %d ms after a write while the third %s: %d such write is left',
  (fsync, ageMs, third, left) => {
    const group = new CheckedGroup({ fsync });
    // The first write after a pause is synced immediately, and the next one a second later.
    group.advance(1500);
    group.write();
    group.advance(50);
    const heal = third === 'lags' ? group.cut('a', 'c') : undefined;
    expect(group.call('a', 'SET', 'last', 1)).toBe('OK');
    group.advance(ageMs + 30);
    group.each('ab', 'lose power');
    group.call('c', 'CLIENT', 'KILL', 'TYPE', 'master');
    heal?.();
    group.each('ab', 'start');
    group.write();
    expect(group.call(group.masters[0], 'EXISTS', 'last')).toBe(left);
  },
);
