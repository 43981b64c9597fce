/**
 * Encodes and decodes the JSON documents of an archive. Each has `format`, `version` and `archive`, and ends with `checksum`:
 * the SHA-256 of the compact JSON of all other fields.
 */
import * as v from 'valibot';
import { count, type Shaped } from '../../../base/platform/json-schemas.js';
import type { Hashing } from '../../../base/platform/platform.js';
import { BackupError } from '../errors.js';
import { readAll, type BackupLocation } from '../backup-location.js';
import { DOCUMENTS, ENCRYPTED_VERSION, PLAIN_VERSION } from './types.js';

type DocumentKind = keyof typeof DOCUMENTS;
type Document<Kind extends DocumentKind> = Shaped<(typeof DOCUMENTS)[Kind]> & { readonly archive: string };

const versioned = v.object({ format: v.string(), version: count });
const sealed = v.object({ archive: v.string(), checksum: v.string() });

export function sha256Of(hash: Hashing, bytes: Buffer): string {
  return hash.sha256().add(bytes).hex();
}

/** The documents that people read are indented. The others are one line. */
export function encodeDocument(
  hash: Hashing,
  kind: DocumentKind,
  archive: string,
  content: object,
  isEncrypted = false,
): Buffer {
  const version = isEncrypted ? ENCRYPTED_VERSION : PLAIN_VERSION;
  const fields = { format: `vedette-backup-${kind}`, version, archive, ...content };
  const indent = kind === 'archive' || kind === 'manifest' ? 2 : 0;
  return Buffer.from(`${JSON.stringify({ ...fields, checksum: checksumOf(hash, fields) }, null, indent)}\n`);
}

/**
 * @param archive the id that the document must have; null for any
 * @param head the document's bytes, if it is only the start of its object
 * @throws BackupError
 */
export async function readDocument<Kind extends DocumentKind>(
  location: BackupLocation,
  kind: Kind,
  archive: string | null,
  name: string,
  head?: Buffer,
): Promise<Document<Kind>> {
  const bytes = head ?? (await readAll(location, name));
  let parsed: unknown;
  try {
    parsed = JSON.parse(bytes.toString());
  } catch {
    throw corrupt(name, 'it is not JSON');
  }
  if (!v.is(versioned, parsed) || parsed.format !== `vedette-backup-${kind}`)
    throw new BackupError('FOREIGN', `${name} is not a Vedette backup ${kind}.`);
  if (parsed.version > ENCRYPTED_VERSION)
    throw new BackupError(
      'VERSION',
      `${name} has version ${parsed.version} of the format, and needs a later release.`,
    );
  if (!v.is(sealed, parsed)) throw corrupt(name, 'it has no checksum');
  const { checksum, ...fields } = parsed;
  if (checksum !== checksumOf(location.hash, fields)) throw corrupt(name, 'its checksum is wrong');
  if (archive !== null && parsed.archive !== archive)
    throw new BackupError('FOREIGN', `${name} belongs to another archive.`);
  if (!v.is(DOCUMENTS[kind], parsed)) throw corrupt(name, 'a field is missing or invalid');
  return parsed as Document<Kind>;
}

export function corrupt(name: string, reason: string): BackupError {
  return new BackupError('DAMAGED', `${name} is corrupt: ${reason}.`);
}

function checksumOf(hash: Hashing, fields: object): string {
  return sha256Of(hash, Buffer.from(JSON.stringify(fields)));
}
