/**
 * Describes which users and settings of a group come from commands, and which from `--config` (backup-info-sections.ts). All strings are bytes.
 */
import * as v from 'valibot';
import type { Shaped } from '../../base/platform/json-schemas.js';
import type { Hashing } from '../../base/platform/platform.js';

/** The INFO section whose value changes with each user and setting. Each of these sections has one field, named like the section. */
export const REVISION_SECTION = 'access_revision';
/** {@link AccessOrigins} as JSON in base64. */
export const ORIGINS_SECTION = 'access_origins';

export type AccessOrigins = Shaped<typeof originsShape>;
export const originsShape = v.object({
  /** A command has ever changed a user or a setting. */
  hasChanges: v.boolean(),
  hasFile: v.boolean(),
  /** The fingerprints of the users that are unchanged since the start: those of `--config`, and default. */
  fileUsers: v.array(v.string()),
  /** The fingerprints of the users of `--config`, or default, that a command has changed or deleted. */
  overriddenUsers: v.array(v.string()),
  settings: v.array(
    v.object({ name: v.string(), value: v.string(), isFromFile: v.boolean(), startValue: v.string() }),
  ),
});

/** Backups store the fingerprint, so the algorithm must never change. */
export function fingerprintOf(hash: Hashing, userName: string): string {
  return hash.sha256Hex(encodeURI(userName)).slice(0, 16);
}
