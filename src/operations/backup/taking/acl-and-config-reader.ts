/** Reads the users and settings of a group of `vedette serve`. The members' logins and the group's password are left out here. */
import {
  fingerprintOf,
  ORIGINS_SECTION,
  originsShape,
  REVISION_SECTION,
  type AccessOrigins,
} from '../../../instance/administration/acl-and-config-origins.js';
import type { HostAndPort } from '../../../client/address.js';
import { infoFields } from '../../../client/info.js';
import { ReplyError } from '../../../client/reply.js';
import { parseJson } from '../../../base/platform/json-schemas.js';
import type { Hashing } from '../../../base/platform/platform.js';
import { INTERNAL_USER_PREFIX } from '../../../base/resp/well-known-names.js';
import { isHash } from '../format/users-and-settings.js';
import type { Access } from '../format/types.js';
import type { ServerState } from './server-state.js';
import { sourceError, type SourceConnections } from './source-connections.js';

export type GroupAccess = AccessOrigins & Pick<Access, 'users'>;

export const NOT_BACKED_UP = 'The users and settings are not backed up';

/** The revision of a group's users and settings, which all shards share; undefined for a server that no member manages. */
export function accessRevisionOf({ info }: Pick<ServerState, 'info'>): string | undefined {
  return info.get(REVISION_SECTION);
}

/**
 * Reads the users and settings, or resolves to the reason if this user may not.
 * @throws BackupError if another attempt may succeed
 */
export async function readGroupAccess(
  servers: SourceConnections,
  hash: Hashing,
  address: HostAndPort,
): Promise<GroupAccess | string> {
  // ACL LIST comes first, because it waits until the server has the group's latest changes.
  const [lines, info] = await servers.pipeline(address, [
    ['ACL', 'LIST'],
    ['INFO', ORIGINS_SECTION],
  ]);
  for (const reply of [lines, info]) {
    if (!(reply instanceof ReplyError)) continue;
    const error = sourceError(address, reply.message);
    if (reply.code === 'NOPERM' || reply.code === 'ERR') return error.message;
    throw error;
  }
  const origins = parseJson(
    Buffer.from(infoFields(info).get(ORIGINS_SECTION) ?? '', 'base64').toString(),
    originsShape,
  );
  if (origins === null || !Array.isArray(lines))
    return sourceError(address, 'it does not answer like the server of a member').message;
  const fileUsers = new Set(origins.fileUsers);
  const users = lines.flatMap((line) => {
    const [, name = '', ...all] = String(line).split(' ');
    if (name.startsWith(INTERNAL_USER_PREFIX)) return [];
    const rules = name === 'default' ? all.filter((rule) => !isHash(rule) && rule !== 'nopass') : all;
    return { name, rules, isFromFile: fileUsers.has(fingerprintOf(hash, name)), lacksPasswords: false };
  });
  return { ...origins, users };
}
