/**
 * The marks of incomplete restores, which `vedette restore` keeps in the migration record of each shard of its target. Strings are bytes.
 * Pure.
 */
import * as v from 'valibot';
import { count, parseJson, type Shaped } from '../../base/platform/json-schemas.js';

export const RESTORE_COMMAND = ['MIGRATION', 'RESTORE'] as const;

export type RestoreScope = Shaped<typeof scope>;
const scope = v.object({
  /** The glob pattern of the restored keys; null for all keys. */
  pattern: v.nullable(v.string()),
  /** The first and the last slot of each range; null for all slots. */
  slots: v.nullable(v.array(v.strictTuple([count, count]))),
  /** The restore only adds missing keys, so a key that exists is served. */
  keepsKeys: v.boolean(),
});

export type RestoreMark = Shaped<typeof mark>;
const mark = v.object({
  ...scope.entries,
  /** A random id for each run of `vedette restore`. */
  id: v.string(),
  /** The backup location or the files. */
  source: v.string(),
  /** Equal for two runs that restore the same data. */
  content: v.string(),
  /** The branch of the dataset that a restore of all keys starts. */
  branch: v.optional(v.string()),
  /** The restore is complete on all shards, so other shards may already be serving clients again. */
  isComplete: v.boolean(),
});

export function parseMarks(text: string): readonly RestoreMark[] | null {
  return text === '' ? [] : parseJson(text, v.array(mark));
}

export function formatMarks(marks: readonly RestoreMark[]): string {
  return marks.length === 0 ? '' : JSON.stringify(marks);
}

export function isEntireDataset({ pattern, slots }: RestoreScope): boolean {
  return pattern === null && slots === null;
}

export function covers(scope: RestoreScope, other: RestoreScope): boolean {
  const { pattern, slots } = scope;
  const hasRange = ([first, last]: readonly [number, number]): boolean =>
    slots?.some(([from, to]) => from <= first && last <= to) === true;
  return (
    (pattern === null || pattern === other.pattern) &&
    (slots === null || other.slots?.every(hasRange) === true)
  );
}

/** The options of `vedette restore` that select these keys. */
export function describeScope({ pattern, slots }: RestoreScope): string {
  const ranges = slots?.map(([first, last]) => `${first}-${last}`).join();
  return [pattern === null ? [] : `--match ${pattern}`, ranges === undefined ? [] : `--slots ${ranges}`]
    .flat()
    .join(' ');
}
