/** The errors of local topologies. Callers distinguish them by `code`. */

/**
 * - `PORT_IN_USE`: a port that the topology needs is in use. Nothing was started.
 * - `NOT_STARTED`: a process could not be started, or exited immediately. The message has its output.
 * - `NOT_READY`: the instances run, but did not form a working topology in time. The message says what is missing.
 * - `WRONG_STATE`: an instance cannot be paused, resumed or restarted in its current state.
 * - `UNKNOWN_MEMBER`: the topology has no instance of that name.
 * - `NOT_SUPPORTED`: this system does not support the operation.
 * - `BAD_RESULTS`: a file does not contain results of a comparison, or has another version.
 * - `DIRECTORY_IN_USE`: another run of `vedette up` uses the directory.
 * - `OTHER_TOPOLOGY`: the directory has a topology other than the requested one.
 * - `BAD_DIRECTORY`: a part of the topology is missing in its directory.
 * - `BAD_CONFIGURATION`: a configuration file of the user cannot be used. Nothing was started.
 * - `BAD_REQUEST`: a request to the control of a topology is malformed, or has failed.
 * - `NOT_WRITABLE`: a requested file cannot be written. Nothing was started.
 */
export type LabErrorCode =
  | 'PORT_IN_USE'
  | 'NOT_STARTED'
  | 'NOT_READY'
  | 'WRONG_STATE'
  | 'UNKNOWN_MEMBER'
  | 'NOT_SUPPORTED'
  | 'BAD_RESULTS'
  | 'DIRECTORY_IN_USE'
  | 'OTHER_TOPOLOGY'
  | 'BAD_DIRECTORY'
  | 'BAD_CONFIGURATION'
  | 'BAD_REQUEST'
  | 'NOT_WRITABLE';

export class LabError extends Error {
  override readonly name = 'LabError';

  constructor(
    readonly code: LabErrorCode,
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}
