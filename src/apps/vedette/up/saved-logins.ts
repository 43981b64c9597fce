/** Keeps the logins of an imported configuration in the directory of `vedette up --dir`. The members' own files may have only hashes. */
import * as v from 'valibot';
import type { Disk } from '../../../base/platform/platform.js';
import { PRIVATE_FILE_MODE } from '../../../base/platform/backup-storage.js';
import { LabError } from '../../topologies/errors.js';
import type { Access } from '../../topologies/imported/imported-logins.js';
import type { ImportedConfiguration } from '../../topologies/imported/imported-configuration.js';

const FILE = 'imported.json';
const optionalText = v.optional(v.string());
const SAVED_SCHEMA = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    digest: v.string(),
    access: v.object({
      control: v.object({ username: optionalText, password: optionalText }),
      passwords: v.object({ server: optionalText, sentinel: optionalText }),
    }),
  }),
);

/** @param name distinguishes the topologies in one directory */
export function saveImportedLogins(
  disk: Disk,
  directory: string,
  name: string,
  imported: ImportedConfiguration | null,
): void {
  const path = `${directory}/${name}-${FILE}`;
  if (imported !== null) {
    const { digest, access } = imported;
    disk.replaceFileSync(path, Buffer.from(JSON.stringify({ digest, access })), PRIVATE_FILE_MODE);
  } else if (disk.statusSync(path) !== null) disk.unlinkSync(path);
}

/**
 * The logins of a topology that an earlier run left.
 * @throws LabError OTHER_TOPOLOGY if it was started with other settings than the given ones; BAD_DIRECTORY
 */
export function readSavedLogins(
  disk: Disk,
  directory: string,
  name: string,
  given: ImportedConfiguration | null,
): { readonly access?: Access } {
  const path = `${directory}/${name}-${FILE}`;
  const saved =
    disk.statusSync(path) === null
      ? null
      : v.safeParse(SAVED_SCHEMA, disk.readFileSync(path).toString('utf8'));
  if (saved?.success === false) throw new LabError('BAD_DIRECTORY', `${path} is corrupt`);
  if (given !== null && given.digest !== saved?.output.digest) {
    throw new LabError(
      'OTHER_TOPOLOGY',
      `${directory}\nholds a topology that was started with another configuration.\n` +
        'Omit the configuration files to reuse it, or choose another directory.',
    );
  }
  return saved === null ? {} : { access: saved.output.access };
}
