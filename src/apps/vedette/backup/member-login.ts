/** A member passes a group login to the process of its continuous `--backup`, so that the servers hide that process's traffic. */
import type { Credentials } from '../../../client/credentials.js';
import type { Platform } from '../../../base/platform/platform.js';
import { INTERNAL_USER_PREFIX } from '../../../base/resp/well-known-names.js';

export const MEMBER_LOGIN_VARIABLE = 'VEDETTE_OBSERVER_PASSWORD';

export function memberLogin({ processes }: Platform): Credentials | null {
  const password = processes.environment[MEMBER_LOGIN_VARIABLE] ?? '';
  return password === '' ? null : { username: `${INTERNAL_USER_PREFIX}observer`, password };
}
