/**
 * The C library's texts for system errors, which Redis's messages quote: "No such file or directory" where Node's text
 * is "ENOENT: no such file or directory, open 'x'".
 */
import { isError } from './is-error.js';

const TEXTS: Readonly<Record<string, string>> = {
  EACCES: 'Permission denied',
  EADDRINUSE: 'Address already in use',
  EADDRNOTAVAIL: 'Cannot assign requested address',
  EAI_AGAIN: 'Temporary failure in name resolution',
  EAFNOSUPPORT: 'Address family not supported by protocol',
  ECONNREFUSED: 'Connection refused',
  ECONNRESET: 'Connection reset by peer',
  EDQUOT: 'Disk quota exceeded',
  EEXIST: 'File exists',
  EHOSTUNREACH: 'No route to host',
  EINVAL: 'Invalid argument',
  EIO: 'Input/output error',
  EISDIR: 'Is a directory',
  ELOOP: 'Too many levels of symbolic links',
  EMFILE: 'Too many open files',
  ENAMETOOLONG: 'File name too long',
  ENETUNREACH: 'Network is unreachable',
  ENOENT: 'No such file or directory',
  ENOSPC: 'No space left on device',
  ENOTFOUND: 'Name or service not known',
  ENOTDIR: 'Not a directory',
  ENOTEMPTY: 'Directory not empty',
  EPERM: 'Operation not permitted',
  EPIPE: 'Broken pipe',
  EROFS: 'Read-only file system',
  ETIMEDOUT: 'Connection timed out',
};

/** The C library's text for a system error, or the error's own message if it is another error. */
export function systemErrorText(error: unknown): string {
  const code = isError(error) && 'code' in error ? error.code : undefined;
  const text = typeof code === 'string' ? TEXTS[code] : undefined;
  if (text !== undefined) return text;
  return isError(error) ? error.message : String(error);
}

/** True also if a firewall responds as if nothing listened at the port. */
export function isConnectionRefused(error: Error | null): boolean {
  return error !== null && 'code' in error && error.code === 'ECONNREFUSED';
}

/** Whether the operating system reported this error. Other errors are faults in the code. */
export function isSystemError(error: unknown): error is Error {
  // Node's own errors have codes with underscores: ERR_OUT_OF_RANGE.
  return isError(error) && 'code' in error && /^E[A-Z0-9]+$/.test(String(error.code));
}

export function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? '';
}

/** A handler of rejections that turns the expected errors into null. */
export function ignoringErrors(...codes: readonly string[]): (error: unknown) => null {
  return (error) => {
    if (codes.includes(codeOf(error))) return null;
    throw error;
  };
}

export function isConnectionReset(error: Error | null): boolean {
  return error !== null && 'code' in error && error.code === 'ECONNRESET';
}

export function isDiskFull(error: unknown): boolean {
  return isSystemError(error) && ['ENOSPC', 'EDQUOT'].includes(codeOf(error));
}
