/**
 * - `CANNOT_LISTEN`: a port cannot be opened.
 * - `STOPPED`: the proxy was stopped during its start.
 */
export type ProxyErrorCode = 'CANNOT_LISTEN' | 'STOPPED';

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
