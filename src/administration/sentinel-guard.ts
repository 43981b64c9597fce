/** Guards the sentinel of a member. It has no user or setting of the group, so a harmless change holds there until it restarts. */
import { isWord, toLowerAscii } from '../resp/ascii.js';
import type { Request } from '../resp/request.js';
import type { Administration } from '../server/administration.js';
import type { Command } from '../server/dispatch/command.js';
import { isOwnPart, pairsIn, refusalOf, refusalWith } from './guards.js';

const OWN_SENTINEL = 'The member configures its sentinel. See --members and --down-after.';
const OWN_LOGIN = 'The members have logins of their own. To change them, use `vedette group rotate-secret`.';
/** With less time a sentinel takes a busy master for dead, or gives up a failover that works. */
const LEAST_TIMEOUT_MS = 500;

/** The present quorum of a master; undefined for an unknown name. */
type QuorumOf = (master: string) => number | undefined;

export function sentinelGuard(quorumOf: QuorumOf): Administration {
  return {
    intercept(client, command, request) {
      if (!command.isAdmin || isOwnPart(client)) return false;
      const way = wayFor(command, request, quorumOf);
      return way === null ? (refusalOf(client, command, request) ?? false) : refusalWith(command, way);
    },
    hides: () => false,
    acknowledge: (_client, _kind, _names, writeReply) => writeReply(),
  };
}

function wayFor({ fullName }: Command, request: Request, quorumOf: QuorumOf): string | null {
  switch (fullName) {
    case 'sentinel|monitor':
    case 'sentinel|remove':
    case 'sentinel|simulate-failure':
      return OWN_SENTINEL;
    case 'sentinel|debug':
      return request.count > 2 ? OWN_SENTINEL : null;
    case 'sentinel|set':
      return wayForSettings(request, quorumOf(request.text(2)));
    case 'sentinel|config':
      return request.isWord(2, 'set') ? wayForSettings(request, undefined) : null;
    default:
      return null;
  }
}

/** Only `rename-command` has two values, and it is refused before the later words count. */
function wayForSettings(request: Request, quorum: number | undefined): string | null {
  const ways = pairsIn(request.texts(3)).map(([name, value]) =>
    wayForSetting(toLowerAscii(name), value, quorum),
  );
  return ways.find((way) => way !== null) ?? null;
}

function wayForSetting(name: string, value: string, quorum: number | undefined): string | null {
  switch (name) {
    case 'quorum':
      return quorum === undefined || Number(value) === quorum
        ? null
        : 'The quorum is the majority of --members.';
    case 'down-after-milliseconds':
    case 'failover-timeout':
      return Number(value) < LEAST_TIMEOUT_MS
        ? `Give ${name} at least ${LEAST_TIMEOUT_MS}, or change --down-after.`
        : null;
    case 'auth-user':
    case 'auth-pass':
    case 'sentinel-user':
    case 'sentinel-pass':
      return OWN_LOGIN;
    case 'resolve-hostnames':
    case 'announce-hostnames':
      return isWord(value, 'no') ? OWN_SENTINEL : null;
    case 'announce-ip':
    case 'announce-port':
    case 'rename-command':
      return OWN_SENTINEL;
    default:
      return null;
  }
}
