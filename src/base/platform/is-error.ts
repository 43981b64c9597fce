/** Recognizes errors. */
import { types } from 'node:util';

/**
 * Replaces `instanceof Error`. Jest runs this package in a context whose `Error` differs from that of Node's modules, so `instanceof` is
 * false there for the errors of sockets and files.
 */
export function isError(value: unknown): value is Error {
  return value instanceof Error || types.isNativeError(value);
}

export function isAllocationFailure(error: unknown): boolean {
  return isError(error) && /allocation failed|^Failed to allocate/.test(error.message);
}
