/** What a durable server claims about files whose last writes are only in the journal. */
import { expect, test } from 'vitest';
import type { FileSystem } from '../../../../src/base/platform/virtual/index.js';
import {
  formatManifest,
  parseManifest,
  withoutJournal,
} from '../../../../src/engine/persistence/aof/manifest.js';
import { BareGroup } from '../../../support/bare-group.js';

/** Only `a` and `b` have the last writes. */
function afterBlackout(): BareGroup {
  const group = new BareGroup({ fsync: 'always' });
  group.each('c', 'kill');
  group.advance(2000);
  for (const key of ['first', 'second', 'third', 'fourth', 'fifth', 'sixth'])
    expect(group.call('a', 'SET', key, 1)).toBe('OK');
  group.each('ab', 'lose power');
  return group;
}

const PREFIX = '/b/appendonlydir/appendonly.aof';
const JOURNAL = [`${PREFIX}.journal-a`, `${PREFIX}.journal-b`];

const LOSSES: Record<string, (disk: FileSystem) => void> = {
  corrupt: (disk) => JOURNAL.forEach((path) => disk.put(path, disk.text(path)!.replace('fourth', 'broken'))),
  deleted: (disk) => JOURNAL.forEach((path) => disk.unlink(path)),
  discarded: (disk) => {
    LOSSES.deleted(disk);
    const manifest = withoutJournal(parseManifest(disk.text(`${PREFIX}.manifest`)!));
    disk.put(`${PREFIX}.manifest`, formatManifest({ ...manifest, isJournalDiscarded: true }));
  },
};

test.each(Object.keys(LOSSES))('with a %s journal the group waits for the intact copy', (loss) => {
  const group = afterBlackout();
  LOSSES[loss](group.virtualWorld.host('b').disk);
  group.each('bc', 'start');
  expect(group.acceptsWrite(10_000)).toBe(false);
  group.each('a', 'start');
  group.write();
  expect(group.call(group.masters[0], 'EXISTS', 'second', 'fourth')).toBe(2);
});

test('with its journal a copy serves without the other one that has the last writes', () => {
  const group = afterBlackout();
  group.each('bc', 'start');
  group.write();
  expect(group.call(group.masters[0], 'EXISTS', 'second', 'fourth')).toBe(2);
});
