/**
 * - `CANNOT_LISTEN`: a port cannot be opened.
 * - `REFUSED`: the members have a different password, or the option `cluster` does not fit them.
 * - `STOPPED`: the proxy was stopped during its start.
 */
export type ProxyErrorCode = 'CANNOT_LISTEN' | 'REFUSED' | 'STOPPED';

/** A proxy cannot start. Callers test `code`, never the text. */
export class ProxyError extends Error {
  override readonly name = 'ProxyError';

  constructor(
    readonly code: ProxyErrorCode,
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}
