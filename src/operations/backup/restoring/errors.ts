/** The errors of a restore. */

/**
 * - `SOURCE`: the backup cannot be read, or is corrupt
 * - `UNFIT`: the target cannot hold the data
 * - `NOT_EMPTY`: the target has data, and the restore was not told to replace them
 * - `REFUSED`: a server has refused a command
 * - `UNCONFIRMED`: the masters have the data, and a replica has not confirmed them
 * - `UNAVAILABLE`: a master is unreachable, or has changed. Another attempt may succeed.
 */
export type RestoreErrorCode = 'SOURCE' | 'UNFIT' | 'NOT_EMPTY' | 'REFUSED' | 'UNCONFIRMED' | 'UNAVAILABLE';

export class RestoreError extends Error {
  override readonly name = 'RestoreError';

  constructor(
    readonly code: RestoreErrorCode,
    message: string,
  ) {
    super(message);
  }
}

export function unfit(reason: string): never {
  throw new RestoreError('UNFIT', reason);
}
