/** The operating errors of a migration. */
import { BackupError } from '../backup/errors.js';
import { RestoreError } from '../backup/restoring/errors.js';

/**
 * - `REFUSED`: a precondition of the step does not hold
 * - `UNAPPLIED`: a server cannot apply a write
 * - `DIFFERENT`: the two sides have different data
 * - `CONFLICT`: another process has changed the state of the migration
 * - `INTERRUPTED`: a signal has ended the step before its commit
 * - `UNAVAILABLE`: a server is unreachable or failing over, so another attempt may succeed
 */
export type MigrationErrorCode =
  'REFUSED' | 'UNAPPLIED' | 'DIFFERENT' | 'CONFLICT' | 'INTERRUPTED' | 'UNAVAILABLE';

export class MigrationError extends Error {
  override readonly name = 'MigrationError';

  constructor(
    readonly code: MigrationErrorCode,
    message: string,
  ) {
    super(message);
  }
}

const DENIAL = /\b(NOPERM|NOAUTH|WRONGPASS|unknown command)\b/;
const TRANSIENT_REPLY = /\b(BUSY|OVERLOADED) /;

/** Translates the errors of the shared backup code. Any other error is a bug, and is rethrown. */
export function asMigrationError(error: unknown): MigrationError {
  if (error instanceof MigrationError) return error;
  if (!(error instanceof BackupError || error instanceof RestoreError)) throw error;
  const isTransient =
    error instanceof BackupError || error.code === 'UNAVAILABLE' || TRANSIENT_REPLY.test(error.message);
  return new MigrationError(
    isTransient && !DENIAL.test(error.message) ? 'UNAVAILABLE' : 'REFUSED',
    error.message,
  );
}

export function refuse(reason: string): never {
  throw new MigrationError('REFUSED', reason);
}

export function unavailable(reason: string): never {
  throw new MigrationError('UNAVAILABLE', reason);
}
