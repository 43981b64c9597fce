/**
 * - `BAD_LIST`: the member list cannot be used, or this machine is not in it.
 * - `BAD_SETTING`: another flag, or a line of `--config`, cannot be used.
 * - `BAD_FOLDER`: the data directory cannot be used, or belongs to another group or member.
 * - `FOREIGN_DATA`: the data directory has data that the group would replace.
 * - `PORT_IN_USE`: a port cannot be opened.
 * - `PART_FAILED`: the server keeps exiting.
 * - `NO_ANSWER`, `REFUSED`: an admin command has not reached a member, or the member cannot carry it out.
 */
export type ServeErrorCode =
  | 'BAD_LIST'
  | 'BAD_SETTING'
  | 'BAD_FOLDER'
  | 'FOREIGN_DATA'
  | 'PORT_IN_USE'
  | 'PART_FAILED'
  | 'NO_ANSWER'
  | 'REFUSED';

/** A member cannot start, continue, or carry out an admin command. Callers test `code`, never the text. */
export class ServeError extends Error {
  override readonly name = 'ServeError';

  constructor(
    readonly code: ServeErrorCode,
    message: string,
  ) {
    super(message);
  }
}
