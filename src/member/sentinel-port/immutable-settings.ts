/** The settings that Sentinel clients cannot change at a member. Each refusal says what to do instead. Pure. */
import { pairsIn } from '../../instance/administration/command-guards.js';
import { isWord, toLowerAscii } from '../../base/resp/ascii.js';
import { ELECTION_MS } from '../timeouts.js';

export const MANAGED_SENTINEL_ADVICE = 'The member configures its sentinel. See --members and --down-after.';
const MANAGED_LOGIN_ADVICE =
  'The members have logins of their own. To change them, use `vedette group rotate-secret`.';

/**
 * The advice for the first refused setting; null if all are allowed. The arguments can be read as pairs, because only `rename-command` has
 * two values, and it is refused anyway.
 */
export function adviceForSettings(args: readonly string[], quorum?: number): string | null {
  const adviceList = pairsIn(args).map(([name, value]) =>
    adviceForSetting(toLowerAscii(name), value, quorum),
  );
  return adviceList.find((advice) => advice !== null) ?? null;
}

function adviceForSetting(name: string, value: string, quorum: number | undefined): string | null {
  switch (name) {
    case 'quorum':
      return quorum === undefined || Number(value) === quorum
        ? null
        : 'The quorum is the majority of --members.';
    case 'down-after-milliseconds':
    case 'failover-timeout':
      // With a shorter timeout a busy master is considered dead, or a working switchover is aborted.
      return Number(value) < ELECTION_MS / 2
        ? `Set ${name} to at least ${ELECTION_MS / 2}, or change --down-after.`
        : null;
    case 'auth-user':
    case 'auth-pass':
    case 'sentinel-user':
    case 'sentinel-pass':
      return MANAGED_LOGIN_ADVICE;
    case 'resolve-hostnames':
    case 'announce-hostnames':
      return isWord(value, 'no') ? MANAGED_SENTINEL_ADVICE : null;
    case 'announce-ip':
    case 'announce-port':
    case 'tls-verify-hostnames':
    case 'rename-command':
      return MANAGED_SENTINEL_ADVICE;
    default:
      return null;
  }
}
