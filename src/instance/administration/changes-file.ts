/**
 * The format of `member/changes.json`, which the member writes and its server also reads. Pure.
 *
 * Each line is a JSON object. The first one has the whole ledger, and each further one the news since the line before. A line is synced
 * before the next one is written, so a crash can damage only the last one.
 */
import * as v from 'valibot';
import { textOfReplacedFile } from '../../base/platform/in-place-replacement.js';
import { count, parseJson, type Shape } from '../../base/platform/json-shapes.js';
import { ChangeLog, type ChangeSnapshot } from './change-log.js';
import { changesFields, positionShape, type Position } from './changes.js';

export const CHANGES_FILE = 'changes.json';

export interface ChangesLine {
  /** With the last positions of the member's runs. */
  readonly changes: ChangeSnapshot & { readonly runs?: readonly Position[] };
  /** This copy has once had all acknowledged changes. One on a new disk must not stand in for the lost one before that. */
  readonly isInformed: boolean;
}

export const changesLineFields = {
  changes: v.object({
    ...changesFields,
    sequences: v.optional(v.array(count)),
    leastSequence: v.optional(count),
    runs: v.optional(v.array(positionShape)),
  }),
  isInformed: v.boolean(),
};

export interface ChangesFile<Line> {
  readonly lines: readonly Line[];
  readonly changes: ChangeLog;
  /** The latest one is the last. */
  readonly runs: readonly Position[];
  readonly isInformed: boolean;
  /** The file ends with a whole line, so that another one can follow. */
  readonly isIntact: boolean;
}

/** Null for a damaged file. */
export function parseChangesFile<Line extends ChangesLine>(
  bytes: Buffer,
  shape: Shape<Line>,
): ChangesFile<Line> | null {
  const content = textOfReplacedFile(bytes);
  const text = content.toString();
  // An operator may have formatted a file of one line.
  const texts = /^\{\s/.test(text) ? [text] : text.trimEnd().split('\n');
  const parsed = texts.map((line) => parseJson(line, shape));
  const lines = parsed.filter((line) => line !== null);
  // A crash leaves the beginning of a line, or zeros in it. Other damage may have hit an acknowledged change.
  const isTorn = parsed.at(-1) === null && (!text.endsWith('\n') || texts[texts.length - 1].includes('\0'));
  if (lines.length === 0 || lines.length + Number(isTorn) < texts.length) return null;
  const changes = new ChangeLog(lines[0].changes);
  for (const line of lines.slice(1)) changes.merge(line.changes, line.changes.runs?.at(-1)?.sequence ?? 0);
  const runs = new Map(lines.flatMap((line) => line.changes.runs ?? []).map((end) => [end.run, end]));
  return {
    lines,
    changes,
    runs: [...runs.values()],
    isInformed: lines.some(({ isInformed }) => isInformed),
    isIntact: content === bytes && text.endsWith('\n') && text.split('\n').length === lines.length + 1,
  };
}
