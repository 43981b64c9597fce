/** Authorizes a request at the peer port: decides what its sender may get from this member. Pure. */
import { UNNAMED_VERSION, versionRefusal } from '../../failover/protocol-version.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import type { Keyring } from '../model/keyring.js';
import type { MemberName } from '../model/member-list.js';
import type { Report } from '../model/status-report.js';
import type { PeerRequest } from './protocol.js';

export interface AuthorizationFacts {
  /** Null before this member has a group. */
  readonly groupId: string | null;
  readonly keyring: Keyring;
  /** The members that this member considers part of the group. */
  readonly names: readonly MemberName[];
  /** The reports of this member and of its reachable peers. */
  readonly reports: readonly Pick<Report, 'name' | 'list'>[];
  readonly hasComponents: boolean;
  /** Whether the sender has presented an accepted group secret, and an accepted client password. */
  readonly hasSecret: boolean;
  readonly hasPassword: boolean;
  readonly isGroupUser?: boolean;
  /** The sender's keyring is this member's. */
  readonly hasKeyring: boolean;
}

export interface Grant {
  /** The sender is a peer in this group: it gets the ledger, and may request a turn to change users and settings. */
  readonly isPeer: boolean;
  readonly getsKeyring: boolean;
  /** The sender gets the group's secret, because it is joining or separating. */
  readonly getsSecret: boolean;
  /** The sender is a proxy with the login of an ACL user. */
  readonly getsOnlyTopology?: true;
}

export type Authorization = Grant | { readonly refusal: string };

export function authorizeRequest(request: PeerRequest, facts: AuthorizationFacts): Authorization {
  const { keyring, hasSecret, hasComponents } = facts;
  const unsupported = versionRefusal(request.protocol ?? UNNAMED_VERSION);
  if (unsupported !== null)
    return { refusal: `OLDRELEASE ${request.sender?.name ?? 'this program'} ${unsupported}` };
  if (request.user !== undefined) return authorizeAclUser(request, facts);
  const getsSecret = request.wantsSecret && !hasSecret && hasComponents;
  if (facts.groupId === null || request.groupToken === null) {
    if (!facts.hasPassword)
      return {
        refusal:
          "WRONGPASS The password is missing or wrong. Use the group's password, not that of an ACL user.",
      };
    return { isPeer: false, getsKeyring: getsSecret, getsSecret };
  }
  // A new member with the password is accepted although it is not listed, because it could simply join again with that password.
  const isAdmissible =
    request.sender !== null &&
    (facts.names.includes(request.sender.name) || (request.isNew === true && facts.hasPassword));
  // The secret alone is not enough to get the next keyring, because whoever had a retired password may have fetched that secret.
  if (hasSecret)
    return { isPeer: true, getsKeyring: isAdmissible && !facts.hasKeyring && facts.hasPassword, getsSecret };

  const isSameGroup = request.groupId === facts.groupId;
  const isSameOrigin = request.keyring?.origin === keyring.origin;
  if (isSameGroup && isSameOrigin) {
    const isAhead = (request.keyring?.serial ?? 0) >= keyring.serial;
    const mayReturn =
      isAdmissible && (request.isNew === true || isListedByMajority(request.sender.name, facts));
    if (facts.hasPassword && (mayReturn || isAhead))
      return { isPeer: mayReturn, getsKeyring: mayReturn, getsSecret: getsSecret && mayReturn };
    if (isAhead) return { refusal: 'WRONGPASS The password is missing or wrong.' };
    return {
      refusal: mayReturn
        ? "REMOVED The members' secret and the password have changed without it. Give it the present password."
        : 'REMOVED The others do not list it, and have changed their secret. Stop it for good, or list it again at the others.',
    };
  }
  // The members of a separating group get their new secret one at a time, so their secrets may differ meanwhile.
  const isSeparating = facts.hasPassword && isSameGroup && (request.wantsSecret || !hasComponents);
  if (!isSeparating) return { refusal: 'OTHERGROUP This member belongs to another group.' };
  return { isPeer: false, getsKeyring: getsSecret, getsSecret };
}

function authorizeAclUser(
  { subscribes, sender, order }: PeerRequest,
  { isGroupUser }: AuthorizationFacts,
): Authorization {
  if (isGroupUser !== true)
    return { refusal: 'WRONGPASS The group has no enabled user with this name and password.' };
  if (subscribes !== 'routing' || sender !== null || order !== null)
    return { refusal: "WRONGPASS An ACL user may only run a proxy. Use the group's password." };
  return { isPeer: false, getsKeyring: false, getsSecret: false, getsOnlyTopology: true };
}

/** Whether a majority lists the member, because one member that restarts with an outdated list must not bring a removed machine back. */
function isListedByMajority(name: MemberName, { keyring, reports }: AuthorizationFacts): boolean {
  const { names } = keyring;
  if (names.length === 0 || names.includes(name)) return true;
  const listing = reports.filter((each) => names.includes(each.name) && each.list.names.includes(name));
  return listing.length >= majorityOf(names.length);
}
