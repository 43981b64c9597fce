/** The operating errors of backups. */

/**
 * - `PLACE`: the storage refuses or cannot be reached.
 * - `MISSING`, `DAMAGED`: an object is absent, or differs from its checksum or its form.
 * - `FOREIGN`: an object or a place belongs to another archive or system.
 * - `VERSION`: a later release has written the object.
 * - `NO_MOMENT`: the archive has no restorable moment at or before the time.
 * - `KEY`: a key for the encryption is invalid or missing.
 * - `SOURCE`: the servers cannot be read.
 */
export type BackupErrorCode =
  'PLACE' | 'MISSING' | 'DAMAGED' | 'FOREIGN' | 'VERSION' | 'NO_MOMENT' | 'KEY' | 'SOURCE';

export class BackupError extends Error {
  override readonly name = 'BackupError';

  constructor(
    readonly code: BackupErrorCode,
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}

export class PlaceFull extends BackupError {
  constructor(message: string) {
    super('PLACE', message);
  }
}

export function hasCode(error: unknown, code: BackupErrorCode): error is BackupError {
  return error instanceof BackupError && error.code === code;
}
