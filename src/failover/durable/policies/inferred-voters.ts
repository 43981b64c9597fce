/**
 * The voters of a group whose record has no list, such as one of manually configured servers. Each replica that connects gets a vote. An
 * absent voter raises the number of votes that a candidate needs, so the master guesses from addresses and absence times whether it is
 * gone.
 */
import { shareBestAddress, countSameAddresses, hasAddress, isSameLocation } from '../addresses.js';
import { hasMember, type GroupMember, type Membership } from '../membership-record.js';
import type { MembershipFacts } from '../membership-change.js';
import type { MemberId } from '../term.js';
import { LONG_ABSENCE_MS, SHORT_ABSENCE_MS } from '../timeouts.js';

/** The hints of `durable-peers` and `durable-witness`. */
export interface PeerHints {
  /** The number of voters in the master's settings; Infinity if the settings list none. */
  readonly listedCount: number;
  /** The voters that the master's settings do not list. */
  readonly unlisted: readonly MemberId[];
  /** The voters in the settings of the master and of all its replicas. */
  readonly wanted: readonly MemberId[];
}

export const NO_HINTS: PeerHints = { listedCount: Infinity, unlisted: [], wanted: [] };

export function guessedVoters(before: Membership, facts: MembershipFacts, hints = NO_HINTS): Membership {
  const { self, replicas, witness, retired, acknowledgements } = facts;
  const connected = [self, ...replicas, ...(witness === null ? [] : [witness])];
  const hasNewcomer = connected.some(({ id }) => !hasMember(before, id));
  const isVacated = (voter: GroupMember): boolean =>
    connected.some((server) => isSameLocation(server, voter));

  const allowedAbsenceMs = (voter: GroupMember, all: readonly GroupMember[]): number => {
    if (connected.length <= acknowledgements) return Infinity;
    if (hints.wanted.includes(voter.id) && !hasAddress(connected, voter)) return Infinity;
    // The group survives as many failures without this voter.
    if (all.length > 2 * acknowledgements + 1)
      return hasNewcomer || isVacated(voter) || hints.unlisted.includes(voter.id) ? 0 : SHORT_ABSENCE_MS;
    const sharesAddress = all.some((other) => other !== voter && shareBestAddress(all, voter, other));
    return all.length > hints.listedCount || sharesAddress ? LONG_ABSENCE_MS : Infinity;
  };
  // A retired id stays while the group is too small without it. A raised setting is no such reason, because the group has not shrunk.
  const minSize = Math.min(acknowledgements + 1, before.members.length);
  const isGone = (voter: GroupMember, all: readonly GroupMember[]): boolean =>
    retired.has(voter.id)
      ? all.length > minSize || isVacated(voter)
      : (facts.absentMs.get(voter.id) ?? 0) >= allowedAbsenceMs(voter, all);

  const absent = absentVotersByLikelihood(before, connected, facts);
  let members = [...connected, ...absent];
  for (const voter of absent) if (isGone(voter, members)) members = members.filter((each) => each !== voter);
  // A group has more voters than its hints only while these change, and a majority must be enough for an election then too.
  const minAcknowledgements =
    hints.listedCount === Infinity ? 0 : Math.min(Math.floor((members.length - 1) / 2), replicas.length);
  return { acknowledgements: Math.max(acknowledgements, minAcknowledgements), members };
}

/**
 * The absent voters, those most likely gone first. A retired id whose successor gets a vote must not be the one that stays, because a later
 * master can learn only from a newcomer at its address that the id is retired.
 */
function absentVotersByLikelihood(
  { members }: Membership,
  connected: readonly GroupMember[],
  { retired, absentMs }: MembershipFacts,
): GroupMember[] {
  const rank = (voter: GroupMember): number =>
    (retired.has(voter.id) ? 3 : 0) +
    connected.reduce((max, server) => Math.max(max, countSameAddresses(server, voter)), 0);
  return members
    .filter(({ id }) => !connected.some((server) => server.id === id))
    .sort((a, b) => rank(b) - rank(a) || (absentMs.get(b.id) ?? 0) - (absentMs.get(a.id) ?? 0));
}
