/**
 * The format of `member/changes.json`, which the member writes and its server also reads. Pure.
 *
 * Each line is a JSON object. The first one has the complete ledger, and each further one the changes since the previous line. A line is
 * synced before the next one is written, so a crash can corrupt only the last one.
 */
import * as v from 'valibot';
import { textOfReplacedFile } from '../../base/platform/in-place-file-replacement.js';
import { count, parseJson, type Shape } from '../../base/platform/json-schemas.js';
import { ConfigChangeLog, type ChangeSnapshot } from './config-change-log.js';
import { changesFields, positionShape, type LedgerPosition } from './config-changes.js';

export const CHANGES_FILE = 'changes.json';

export interface ChangesLine {
  /** Includes the last position of each of the member's process runs. */
  readonly changes: ChangeSnapshot & { readonly runs?: readonly LedgerPosition[] };
  /**
   * Whether this ledger has had all acknowledged changes at some point. Until then a ledger on a new disk must not be trusted in place of
   * the lost one.
   */
  readonly isInformed: boolean;
}

export const changesLineFields = {
  changes: v.object({
    ...changesFields,
    sequences: v.optional(v.array(count)),
    minSequence: v.optional(count),
    runs: v.optional(v.array(positionShape)),
  }),
  isInformed: v.boolean(),
};

export interface ChangesFile<Line> {
  readonly lines: readonly Line[];
  readonly changes: ConfigChangeLog;
  /** The last position of each process run, the latest run last. */
  readonly runs: readonly LedgerPosition[];
  readonly isInformed: boolean;
  /** The file ends with a complete line, so that another one can be appended. */
  readonly isIntact: boolean;
}

export function parseChangesFile<Line extends ChangesLine>(
  bytes: Buffer,
  shape: Shape<Line>,
): ChangesFile<Line> | null {
  const content = textOfReplacedFile(bytes);
  const text = content.toString();
  // An operator may have pretty-printed a file of one line.
  const texts = /^\{\s/.test(text) ? [text] : text.trimEnd().split('\n');
  const parsed = texts.map((line) => parseJson(line, shape));
  const lines = parsed.filter((line) => line !== null);
  // A crash leaves a partial last line, or zeros in it. Any other corruption may have hit an acknowledged change, so the file is rejected.
  const isTorn = parsed.at(-1) === null && (!text.endsWith('\n') || texts[texts.length - 1].includes('\0'));
  if (lines.length === 0 || lines.length + Number(isTorn) < texts.length) return null;
  const changes = new ConfigChangeLog(lines[0].changes);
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
