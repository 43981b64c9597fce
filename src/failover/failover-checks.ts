/** The results of SENTINEL CKFAILOVER and CONFIG CKFAILOVER, which dry-run the steps of a failover. */

export const CHECK_CODES = [
  'ok',
  /** The replica or the disk has not answered in time, or the connection has failed. */
  'no-answer',
  /** The replica refuses the sentinel's user or password. */
  'login-refused',
  /** The sentinel's user may not change the replica's role. */
  'denied',
  /** The replica has no command of that name. */
  'unknown-command',
  /** The replica rejects the role change for another reason, or has recently rejected a real one. */
  'refused',
  /** The member cannot save its file, and so it can neither vote nor change its role. */
  'unwritable',
] as const;

export type CheckCode = (typeof CHECK_CODES)[number];

export interface CheckResult {
  readonly code: CheckCode;
  /** A human-readable explanation. Programs use `code` instead. */
  readonly reason: string;
}

export interface Check extends CheckResult {
  readonly subject: 'file' | 'replica';
  /** The path of the file. A sentinel names a replica by its address, and a server by its id in the durable group. */
  readonly name: string;
}

export interface DryRun extends Pick<Check, 'subject' | 'name'> {
  /** Starts the check, and calls `done` once, synchronously or later. May return a function that cancels the check. */
  begin(done: (result: CheckResult) => void): (() => void) | void;
}

export const PASSED: CheckResult = { code: 'ok', reason: '' };
