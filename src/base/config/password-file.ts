/** The one reader of password files. Each line is a password, and the first one is the preferred one. */
import type { Logger } from '../log/logger.js';
import { decodeEscaping } from '../platform/surrogate-escape.js';
import type { Disk } from '../platform/platform.js';
import { systemErrorText } from '../platform/system-errors.js';
import { textOfFile } from './config-file-decoding.js';

export class PasswordFileError extends Error {
  override readonly name = 'PasswordFileError';
}

const COMMENT = /^\s*(#|\/\/|;)/;

/**
 * Reads the passwords. Blank lines and byte order marks are ignored. Warnings give line numbers, and never quote a line.
 * @throws PasswordFileError
 */
export function readPasswordFile(
  disk: Pick<Disk, 'readFileSync'>,
  path: string,
  log: Pick<Logger, 'warning'>,
): string[] {
  let bytes: Buffer;
  try {
    bytes = disk.readFileSync(path);
  } catch (error) {
    throw new PasswordFileError(`${path}: ${systemErrorText(error)}`);
  }
  const text = textOfFile(bytes);
  if ('refusal' in text) throw new PasswordFileError(`${path} ${text.refusal}`);
  const lines = decodeEscaping(text.value)
    .split('\n')
    // Concatenated files can have a byte order mark in a later line.
    .map((line, index) => ({ password: line.replace(/^\ufeff/, ''), place: `${path}, line ${index + 1}` }))
    .filter(({ password }) => /[^\s\p{Cf}\p{Cc}]/u.test(password));
  for (const { password, place } of lines) {
    if (lines.length > 1 && COMMENT.test(password))
      log.warning(`${place} looks like a comment, but each line of this file is a password.`);
    else if (password !== password.trim())
      log.warning(`${place} begins or ends with whitespace, which is part of the password.`);
  }
  return lines.map(({ password }) => password);
}
