/** Tells which users and settings of a group come from commands, and which from `--config` (access-sections.ts). Texts are bytes. */
import * as v from 'valibot';
import type { Shaped } from '../../base/platform/json-shapes.js';
import type { Hashing } from '../../base/platform/platform.js';

/** Each section has one field of its own name. This one changes with each user and setting. */
export const REVISION_SECTION = 'access_revision';
/** {@link AccessOrigins} as JSON in base64. */
export const ORIGINS_SECTION = 'access_origins';

export type AccessOrigins = Shaped<typeof originsShape>;
export const originsShape = v.object({
  /** A command has ever changed a user or a setting. */
  hasChanges: v.boolean(),
  hasFile: v.boolean(),
  /** The fingerprints of the users that are as at the start: those of the file, and default. */
  fileUsers: v.array(v.string()),
  /** The fingerprints of such users that a command has changed or deleted. */
  overriddenUsers: v.array(v.string()),
  settings: v.array(
    v.object({ name: v.string(), value: v.string(), isFromFile: v.boolean(), startValue: v.string() }),
  ),
});

/** Backups store it, so it never changes. */
export function fingerprintOf(hash: Hashing, userName: string): string {
  return hash.sha256Hex(encodeURI(userName)).slice(0, 16);
}
