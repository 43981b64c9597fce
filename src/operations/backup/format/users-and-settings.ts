/**
 * Stores the users and settings of a group. A manifest has those of its time, so a backup needs only its own directory. A follower also
 * stores each new version as an object. Its checkpoints name the version, so a lost object never brings back an older one.
 */
import { parseJson } from '../../../base/platform/json-schemas.js';
import { joined, type BackupLocation } from '../backup-location.js';
import type { Catalog } from './catalog.js';
import { corrupt, readDocument } from './documents.js';
import { decrypted } from './encryption.js';
import { accessName } from './object-names.js';
import { accessShape, type Access, type AccessRecord } from './types.js';

export function isHash(rule: string): boolean {
  return rule.startsWith('#');
}

/** Only an encrypted location gets the password hashes. */
export async function encodeAccess(
  { encryptor }: BackupLocation,
  id: string,
  { users, settings, overriddenUsers }: Access,
): Promise<AccessRecord> {
  const access: Access = {
    users:
      encryptor !== undefined
        ? users
        : users.map(({ rules, ...user }) => ({
            ...user,
            rules: rules.filter((rule) => !isHash(rule)),
            lacksPasswords: rules.some(isHash),
          })),
    settings: settings.map(({ name, value, isFromFile }) => ({ name, value, isFromFile })),
    overriddenUsers,
  };
  const content = JSON.stringify(access);
  if (encryptor === undefined) return { id, content };
  const bytes = await joined(encryptor.apply([Buffer.from(content)]));
  return { id, recipients: encryptor.publicKeys, content: bytes.toString('base64') };
}

export async function findAccess(
  location: BackupLocation,
  { archive, manifests }: Catalog,
  id: string,
): Promise<AccessRecord> {
  return (
    manifests.find(({ access }) => access?.id === id)?.access ??
    (await readDocument(location, 'access', archive, accessName(id)))
  );
}

export async function decodeAccess(location: BackupLocation, record: AccessRecord): Promise<Access> {
  const name = `The record ${record.id} of the users and settings`;
  const stored = Buffer.from(record.content, record.recipients === undefined ? 'utf8' : 'base64');
  const access = parseJson(String(await joined(decrypted(location, name, record, [stored]))), accessShape);
  if (access === null) throw corrupt(name, 'a field is missing or invalid');
  return access;
}
