/** The log of a durable server has no gap between two files, because the position after it would hide the missing writes. */
import { expect, test } from 'vitest';
import { Group } from '../../../support/simulated-group.js';

const [FIRST, SECOND] = [1, 2].map((number) => `/a/appendonlydir/appendonly.aof.${number}.incr.aof`);

/** The rewrite at the master takes minutes, so its log has two files. */
function beforeSlowRewrite(policy = 'everysec'): Group {
  const group = new Group(['a', 'b', 'c'], ['appendonly yes', `appendfsync ${policy}`]);
  group.untilSafe('a');
  group.advance(1500);
  group.call('a', 'CONFIG', 'SET', 'rdb-key-save-delay', 100_000_000);
  expect(group.call('a', 'MSET', 'first', 'value', 'other', 'value')).toBe('OK');
  return group;
}

test.each(['everysec', 'no'])(
  'with appendfsync %s a write waits until the earlier file is on disk',
  (policy) => {
    const group = beforeSlowRewrite(policy);
    const { disk } = group.virtualWorld.host('a');
    const release = disk.faults.hang(FIRST);
    group.call('a', 'BGREWRITEAOF');
    group.advance(100);
    const replies: unknown[] = [];
    group.send('a', ['SET', 'second', 'value'], (reply) => replies.push(reply));
    group.advance(100);
    expect([disk.text(SECOND), replies]).toEqual(['', []]);
    release();
    group.advance(10);
    expect(replies).toEqual(['OK']);
    expect(disk.durableText(FIRST)).toContain('first');
  },
);

test.each([
  ['with', 'The AOF has lost synced writes'],
  ['without', 'the truncated file is not the last file'],
])(
  'a log whose earlier file is cut does not load at the second start either, %s its watermark',
  (watermark, reason) => {
    const group = beforeSlowRewrite();
    const { disk } = group.virtualWorld.host('a');
    group.call('a', 'BGREWRITEAOF');
    group.advance(100);
    expect(group.call('a', 'SET', 'second', 'value')).toBe('OK');
    group.kill('a');
    disk.put(FIRST, disk.text(FIRST)!.split('first')[0]);
    if (watermark === 'without') disk.unlink(FIRST.replace('1.incr.aof', 'watermark'));
    const problems: string[] = [];
    group.onStartFailure = (_, problem) => problems.push(problem);
    for (let start = 0; start < 2; start++) {
      group.restart('a');
      group.advance(500);
    }
    const problem = expect.stringContaining(reason);
    expect(problems).toEqual([problem, problem]);
  },
);

test('a log whose snapshot was emptied does not load', () => {
  const group = beforeSlowRewrite();
  group.kill('a');
  group.virtualWorld.host('a').disk.put('/a/appendonlydir/appendonly.aof.1.base.rdb', '');
  const problems: string[] = [];
  group.onStartFailure = (_, problem) => problems.push(problem);
  group.restart('a');
  group.advance(500);
  expect(problems).toEqual([expect.stringContaining('appendonly.aof.1.base.rdb is empty')]);
});
