/** The errors of persistence, besides the RdbError of a bad snapshot. */
import { RdbError } from '../../data/rdb/errors.js';

export class DatasetLoadError extends Error {
  override readonly name = 'DatasetProblem';

  constructor(
    readonly path: string,
    override readonly cause: Error,
  ) {
    super(`Fatal error loading the DB from ${path}: ${cause.message}. Exiting.`);
  }

  /** The log text of a server that exits because of this error. It has several lines for a corrupt file, as in Redis. */
  get logText(): string {
    const { cause, message } = this;
    if (!(cause instanceof RdbError)) return message;
    return [
      `Internal error in RDB reading offset ${cause.offset} -> ${cause.reason}`,
      message,
      'Terminating server after rdb file reading failure.',
    ].join('\n');
  }
}
