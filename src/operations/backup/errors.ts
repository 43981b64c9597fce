/** The operating errors of backups. */

/**
 * - `PLACE`: the backup location refuses or cannot be reached.
 * - `MISSING`, `DAMAGED`: an object is absent, or does not match its checksum or its format.
 * - `FOREIGN`: an object or a location belongs to another archive or deployment.
 * - `VERSION`: a later release has written the object.
 * - `NO_MOMENT`: the archive has no restore point at or before the time.
 * - `KEY`: an encryption key is invalid or missing.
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

export class LocationFull extends BackupError {
  constructor(message: string) {
    super('PLACE', message);
  }
}

export function hasCode(error: unknown, code: BackupErrorCode): error is BackupError {
  return error instanceof BackupError && error.code === code;
}
