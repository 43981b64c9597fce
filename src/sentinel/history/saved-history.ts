/**
 * What a sentinel saves of a group's history: one comment line in `sentinel.conf` for each master. It is a comment because
 * Redis Sentinel must still be able to start from the file.
 */
import * as v from 'valibot';
import { parseJson } from '../../base/platform/json-schemas.js';
import { ANNOTATION } from '../../base/config/rewriter.js';

export const HISTORY_PREFIX = `${ANNOTATION}history `;

const KEYS = v.object({ total: v.number(), persistent: v.number() });
const POSITION = { id: v.string(), offset: v.number() };
const RECORD = v.object({
  runId: v.string(),
  configFile: v.string(),
  keys: KEYS,
  position: v.nullable(v.object(POSITION)),
  past: v.picklist(['replica', 'replaced', 'rejoined']),
});
const SAVED_HISTORY = v.object({
  name: v.string(),
  /** The `host:port` of the master that the history ends with. */
  master: v.string(),
  lineage: v.array(v.tuple([v.string(), v.string()])),
  /** `atMs` counts from the latest sample. */
  samples: v.array(v.object({ ...POSITION, atMs: v.number(), keys: KEYS })),
  records: v.array(v.tuple([v.string(), RECORD])),
});

export type SavedHistory = v.InferOutput<typeof SAVED_HISTORY>;

export function formatHistory(history: SavedHistory): string {
  return HISTORY_PREFIX + JSON.stringify(history);
}

export function parseHistory(line: string): SavedHistory | null {
  return parseJson(line.slice(HISTORY_PREFIX.length), SAVED_HISTORY);
}
