import { join } from 'node:path';
import { expect, test } from 'vitest';
import { filesOf } from '../release-archives.ts';
import { outlineOf } from './format-outline.ts';

const outline = (release: string, path: string): Set<string> =>
  new Set(outlineOf(join(filesOf(release), path)));

test('two recordings of one format have the same outline, although their data differ', () => {
  for (const path of ['dump.rdb', 'nodes.conf'])
    expect(outline('0.7.0-7fe86222', path)).toEqual(outline('0.6.0-939b20ac', path));
});

test('a new file, field or annotation is a change of the format', () => {
  const added = outline('0.7.0-7fe86222', 'members').difference(outline('0.2.0-efb056b3', 'members'));
  expect([...added]).toEqual(
    expect.arrayContaining([
      'appendonly.aof.journal-a',
      'durable-group.json .origin',
      'appendonly.aof.#.incr.aof #BACKLOG',
    ]),
  );
});
