/**
 * Encodes and decodes the JSON documents of an archive. Each has `format`, `version` and `archive`, and ends with `checksum`:
 * the SHA-256 of the compact JSON of all other fields. Pure.
 */
import * as v from 'valibot';
import { count, type Shape } from '../../platform/json-shapes.js';
import { Sha256 } from '../../platform/node/hashing.js';
import { BackupError } from '../errors.js';
import { FORMAT_VERSION } from './types.js';

export type DocumentKind = 'archive' | 'manifest' | 'segment' | 'index';

const versioned = v.object({ format: v.string(), version: count });
const sealed = v.object({ archive: v.string(), checksum: v.string() });

export function sha256Of(bytes: Buffer): string {
  return new Sha256().add(bytes).hex();
}

/** The documents that people read are indented. The others are one line. */
export function encodeDocument(kind: DocumentKind, archive: string, content: object): Buffer {
  const fields = { format: `vedette-backup-${kind}`, version: FORMAT_VERSION, archive, ...content };
  const indent = kind === 'archive' || kind === 'manifest' ? 2 : 0;
  return Buffer.from(`${JSON.stringify({ ...fields, checksum: checksumOf(fields) }, null, indent)}\n`);
}

/**
 * @param archive the id that the document must have; null for any
 * @param name for errors
 * @throws BackupError
 */
export function decodeDocument<Content>(
  kind: DocumentKind,
  shape: Shape<Content>,
  archive: string | null,
  name: string,
  bytes: Buffer,
): Content {
  let parsed: unknown;
  try {
    parsed = JSON.parse(bytes.toString());
  } catch {
    throw damaged(name, 'it is not JSON');
  }
  if (!v.is(versioned, parsed) || parsed.format !== `vedette-backup-${kind}`)
    throw new BackupError('FOREIGN', `${name} is no ${kind} of a backup of Vedette.`);
  if (parsed.version > FORMAT_VERSION)
    throw new BackupError(
      'VERSION',
      `${name} has version ${parsed.version} of the format, and needs a later release.`,
    );
  if (!v.is(sealed, parsed)) throw damaged(name, 'it has no checksum');
  const { checksum, ...fields } = parsed;
  if (checksum !== checksumOf(fields)) throw damaged(name, 'its checksum is wrong');
  if (archive !== null && parsed.archive !== archive)
    throw new BackupError('FOREIGN', `${name} belongs to another archive.`);
  if (!v.is(shape, parsed)) throw damaged(name, 'a field is missing or invalid');
  return parsed;
}

export function damaged(name: string, reason: string): BackupError {
  return new BackupError('DAMAGED', `${name} is damaged: ${reason}.`);
}

function checksumOf(fields: object): string {
  return sha256Of(Buffer.from(JSON.stringify(fields)));
}
