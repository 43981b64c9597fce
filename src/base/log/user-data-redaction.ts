/**
 * Implements `hide-user-data-from-log`. The same texts also go to clients, so they are redacted only when they are logged. A message must
 * therefore name a key as `key "quoted"` or `key 'raw'`.
 */
const REDACTED = '*redacted*';
/** A raw key may contain quotes, so it ends at the last one. */
const KEY = /\b(key )(?:"(?:[^"\\]|\\.)*"|'.*')/gis;
/** Matches Redis's messages that end with arguments or a key. */
const ARGUMENTS = /(with args beginning with: |NOGROUP |skipping empty key: ).*/s;

export function withoutUserData(text: string): string {
  return text.replace(ARGUMENTS, `$1${REDACTED}`).replace(KEY, `$1${REDACTED}`);
}
