/**
 * Decides whether a member that has a group may run its servers and proxy. Pure.
 *
 * A copy of a data directory has the group's secret and addresses, so its components would join the original group. They therefore start
 * only after the member has probed the addresses at which its original would run.
 */
import { majorityOf } from '../../failover/voting/vote-count.js';
import type { Contacts } from '../model/peer-contact.js';
import type { Keyring } from '../model/keyring.js';
import { shardedLayoutOf } from '../model/shard-layout.js';
import { describeList, type MemberList, type MemberName } from '../model/member-list.js';
import { waiting, type MemberCondition } from '../model/status-conditions.js';
import { hasData, serverIn, type Group, type Report, type Blocker } from '../model/status-report.js';
import type { ShardView } from './shard-view.js';

export interface AdmissionFacts {
  readonly localMember: Report;
  readonly group: Group;
  /** The roles in the group; null in a cluster. */
  readonly shard: ShardView | null;
  readonly secret: string;
  /** The member name that is stored in the data directory. */
  readonly savedName: MemberName;
  /** The names of the last list with which the member has worked. */
  readonly formerNames: readonly MemberName[];
  /** The listed members, and those of the former list. */
  readonly contacts: Contacts;
  /** The results of probing the member's own name, and the addresses that its machine had before. */
  readonly selfProbes: Contacts;
  /**
   * The member's address has changed, or it was suspected of being a clone. Another member must then reach it under its name before it is
   * admitted.
   */
  readonly mustBeReached: boolean;
}

export interface AdmissionBlocker extends Blocker {
  /**
   * A `copy` blocker stays even when the original stops. A `clone` blocker may come from an outdated report about a member that has just
   * restarted.
   */
  readonly kind: 'copy' | 'twin' | 'clone' | 'list' | 'removed';
}

export type Admission =
  | { readonly kind: 'admit' }
  | { readonly kind: 'wait'; readonly condition: MemberCondition | null }
  /** The member keeps its place in the group under a new name. */
  | { readonly kind: 'rename' }
  /** All members have new names. The group separates from the old machines, because they may return. */
  | { readonly kind: 'separate' };

export interface SeparatedGroup {
  readonly group: Group;
  readonly secret: string;
  readonly keyring?: Keyring;
}

export function admissionBlocker(facts: AdmissionFacts): AdmissionBlocker | null {
  return (
    copiedDirectoryBlocker(facts) ??
    clonedNameBlocker(facts) ??
    singleNameListBlocker(facts) ??
    foreignGroupBlocker(facts) ??
    outdatedSecretBlocker(facts)
  );
}

/** Decides how to admit a member for which {@link admissionBlocker} has found nothing. */
export function decideAdmission(facts: AdmissionFacts): Admission {
  const { localMember, savedName, formerNames, contacts, selfProbes } = facts;
  const { names } = localMember.list;
  const isTried = (name: MemberName): boolean =>
    name === localMember.name || (contacts.get(name)?.kind ?? 'untried') !== 'untried';
  const untriedAddresses = [...selfProbes].flatMap(([name, { kind }]) => (kind === 'untried' ? [name] : []));
  const hasProbedAll = names.every(isTried) && untriedAddresses.length === 0;
  const listed = reportsIn(contacts).filter(
    ({ name, group }) => names.includes(name) && (group === null || group.id === facts.group.id),
  );
  const isReached = listed.some((other) => reachedRun(other, localMember) === localMember.runId);
  if (savedName === localMember.name && isReached && runningListedPeers(facts).length > 0)
    return { kind: 'admit' };
  if (
    !formerNames.every((name) => names.includes(name) || isTried(name)) ||
    untriedAddresses.some((name) => name !== localMember.name)
  )
    return { kind: 'wait', condition: null };
  if (savedName === localMember.name) {
    if (isReached) return { kind: 'admit' };
    if (!hasProbedAll) return { kind: 'wait', condition: null };
    // A new member cannot be reached yet, because the other members do not contact it before they have the new list.
    const isUnlisted =
      listed.length > 0 && listed.every(({ list }) => !list.names.includes(localMember.name));
    if (!facts.mustBeReached || names.length === 1 || isUnlisted) return { kind: 'admit' };
    const condition = waiting(
      `${localMember.name} has a new address, or is a clone.`,
      'It waits until another member reaches it under its name.',
    );
    return { kind: 'wait', condition };
  }
  if (!isTried(savedName)) return { kind: 'wait', condition: null };
  // The original member keeps its place while it is listed, even if it is stopped. The directory was moved, and not copied, only if another
  // directory runs under the original's name.
  if (
    names.includes(savedName) &&
    !listed.some(({ name, id }) => name === savedName && id !== localMember.id)
  ) {
    const condition = waiting(
      `The data directory of ${localMember.name} belongs to ${savedName}, which is still in the member list.`,
      `If it is a copy, stop ${localMember.name}, empty its data directory, and start it again. If it was moved, start ${savedName} with another directory, or remove it from the list.`,
    );
    return { kind: 'wait', condition };
  }
  if (runningListedPeers(facts).length > 0) return { kind: 'rename' };
  if (!hasProbedAll) return { kind: 'wait', condition: null };
  if (formerNames.some((name) => names.includes(name))) {
    if (listed.length > 0) return { kind: 'rename' };
  } else if (hasNewListAgreed(localMember, listed)) return { kind: 'separate' };
  return {
    kind: 'wait',
    condition: waiting(`The data directory belonged to ${savedName}.`, 'Waiting for the other members.'),
  };
}

/** The new group of a member with the same list that has already separated these copied directories from their original. */
export function separatedMember({
  localMember,
  group,
  contacts,
  secret: localSecret,
}: AdmissionFacts): SeparatedGroup | null {
  for (const contact of contacts.values()) {
    if (contact.kind !== 'answered' || contact.secret === null || contact.secret === localSecret) continue;
    const { report, secret, keyring } = contact;
    if (
      report.group?.id === group.id &&
      report.id !== localMember.id &&
      describeList(report.list) === describeList(localMember.list)
    )
      return { group: report.group, secret, keyring };
  }
  return null;
}

export function separationRefusal(facts: AdmissionFacts): string | null {
  const { localMember, contacts } = facts;
  const [working] = runningListedPeers(facts);
  if (working !== undefined) return `${working.name} is on its list, and works in the original group`;
  const twin = peersIn(facts).find(
    ({ id, name }) => id === localMember.id && localMember.list.names.includes(name),
  );
  if (twin !== undefined) return `${twin.name} has a copy of the same data directory. Empty one of them.`;
  if (clonedNameBlocker(facts) !== null) return `the name ${localMember.name} leads to another machine`;
  const silent = localMember.list.names.filter(
    (name) => name !== localMember.name && contacts.get(name)?.kind !== 'answered',
  );
  return localMember.list.isCluster && silent.length > 0
    ? `a cluster needs all members; start ${silent.join(', ')}`
    : null;
}

function copiedDirectoryBlocker(facts: AdmissionFacts): AdmissionBlocker | null {
  const { localMember, savedName, selfProbes } = facts;
  const peers = peersIn(facts);
  const twins = peers.filter(({ id, phase }) => id === localMember.id && phase !== 'stopping');
  const listedTwin = twins.find(({ name }) => localMember.list.names.includes(name));
  const countListing = ({ name }: Report): number =>
    peers.filter(
      ({ id, phase, list }) => id !== localMember.id && phase === 'running' && list.names.includes(name),
    ).length;
  const originality = (twin: Report): number =>
    Number(localMember.formerName === twin.name) - Number(twin.formerName === localMember.name);
  // A copy that has obtained the member's vote keeps running until the other members can give the vote back to the original without it.
  const others = runningListedPeers(facts).filter(({ id }) => id !== localMember.id);
  const isNeeded =
    others.length < majorityOf(localMember.list.names.length) &&
    others.some((other) => serverIn(other)?.view?.recorded?.includes(localMember.name));
  const isPreferred = (twin: Report): boolean =>
    twin.phase === 'running' &&
    !isNeeded &&
    (countListing(twin) - countListing(localMember) ||
      originality(twin) ||
      (twin.name < localMember.name ? 1 : -1)) > 0;
  const original = savedName === localMember.name ? twins.find(isPreferred) : (listedTwin ?? twins.at(0));
  if (original !== undefined && (original === listedTwin || runningListedPeers(facts).length > 0)) {
    const cause = `The data directory of ${localMember.name} was copied from ${original.name}.`;
    return {
      kind: 'twin',
      title: COPIED_DIRECTORY_TITLE,
      text: `${cause} Stop this member, empty its data directory, and start it again.`,
      command: null,
    };
  }
  if (original !== undefined) return copyBlocker(localMember, `${original.name}, which is running`);
  const [address] = [...selfProbes].flatMap(([name, contact]) =>
    name !== localMember.name &&
    'found' in contact &&
    contact.found?.id === localMember.id &&
    contact.found.runId !== localMember.runId
      ? [name]
      : [],
  );
  return address === undefined
    ? null
    : copyBlocker(localMember, `the member that is still running at ${address}`);
}

const COPIED_DIRECTORY_TITLE = 'A member has a copied data directory';
const WRONG_LIST_TITLE = 'A member has the wrong member list';

function copyBlocker(localMember: Report, original: string): AdmissionBlocker {
  const text = `The data directory of ${localMember.name} was copied from ${original}. It serves no clients, because their writes would reach the original group. To make the copies a separate group:`;
  return {
    kind: 'copy',
    title: COPIED_DIRECTORY_TITLE,
    text,
    command: `vedette group separate ${localMember.name}`,
  };
}

function clonedNameBlocker(facts: AdmissionFacts): AdmissionBlocker | null {
  const { localMember, selfProbes } = facts;
  const atLocalName = selfProbes.get(localMember.name);
  const runs = peersIn(facts).flatMap((other) => reachedRun(other, localMember) ?? []);
  const isElsewhere = atLocalName?.kind === 'answered' && atLocalName.report.runId !== localMember.runId;
  if (runs.includes(localMember.runId) || (runs.length === 0 && !isElsewhere)) return null;
  const text = `The name ${localMember.name} resolves to another running member, so this one is a clone, and serves no clients. To make clones a separate group, give them a list of their own names, and run \`vedette group separate\` on one of them.`;
  return { kind: 'clone', title: 'A member is a clone', text, command: null };
}

/** Blocks a member of a larger group that lists only itself. That may be a mistake, because no other member can confirm such a list. */
function singleNameListBlocker(facts: AdmissionFacts): AdmissionBlocker | null {
  const { localMember, savedName, formerNames } = facts;
  if (localMember.list.names.length > 1 || formerNames.length === 1) return null;
  const others = peersIn(facts).find(({ list }) => list.names.length > 2 && list.names.includes(savedName));
  if (savedName === localMember.name && (others === undefined || formerNames.length === 2)) return null;
  const list = others === undefined ? `--members ${formerNames.join(',')}` : describeList(others.list);
  const text = `${localMember.name} lists only itself, but its data directory belongs to ${savedName} in a larger group. Restart it with ${list}. To shrink a group to one member, shrink it to two first. To make this directory a separate group:`;
  return {
    kind: 'list',
    title: WRONG_LIST_TITLE,
    text,
    command: `vedette group separate ${localMember.name}`,
  };
}

/** Blocks a member unless its list overlaps that of the running group, or the group's layout includes it. */
function foreignGroupBlocker(facts: AdmissionFacts): AdmissionBlocker | null {
  const { localMember, savedName } = facts;
  const isInLayout = ({ group }: Report): boolean =>
    savedName === localMember.name && shardedLayoutOf(group)?.machines.includes(localMember.name) === true;
  const foreignMembers = peersIn(facts).filter(
    (other) => other.phase === 'running' && !overlap(other.list, localMember.list) && !isInLayout(other),
  );
  const foreignMember =
    localMember.phase === 'running' || runningListedPeers(facts).length > 0
      ? foreignMembers.find(
          ({ name }) => name === localMember.sentinel?.master && facts.shard?.isLeader(name) === true,
        )
      : foreignMembers.at(0);
  if (foreignMember === undefined) return null;
  if (savedName !== localMember.name || hasData(localMember))
    return copyBlocker(localMember, `the running group of ${describeList(foreignMember.list)}`);
  const text = `${localMember.name} has no data and serves no clients, because its list has none of the members that run the group. If it was removed, stop it. To move the group to it, keep those members running, and first give all members the list ${[...foreignMember.list.names, ...localMember.list.names].join(',')}.`;
  return { kind: 'list', title: WRONG_LIST_TITLE, text, command: null };
}

/** Blocks a member if the other members have rotated the secret, and refuse to give it the new one. */
function outdatedSecretBlocker({ localMember, contacts }: AdmissionFacts): AdmissionBlocker | null {
  const [reason] = localMember.list.names.flatMap((name) => {
    const contact = contacts.get(name);
    return contact?.kind === 'removed' ? [contact.reason] : [];
  });
  if (reason === undefined) return null;
  return {
    kind: 'removed',
    title: 'A member is out of its group',
    text: `${localMember.name} is out of the group. ${reason}`,
    command: null,
  };
}

function hasNewListAgreed({ list }: Report, listed: readonly Report[]): boolean {
  const count = 1 + listed.filter((other) => describeList(other.list) === describeList(list)).length;
  // Each member of a cluster must know the new names of all.
  return count >= (list.isCluster ? list.names.length : majorityOf(list.names.length));
}

function runningListedPeers(facts: AdmissionFacts): Report[] {
  return peersIn(facts).filter(
    ({ name, phase }) => phase === 'running' && facts.localMember.list.names.includes(name),
  );
}

/** The reachable members with the same group id and secret. */
function peersIn({ contacts, group, secret }: AdmissionFacts): Report[] {
  return [...contacts.values()].flatMap((contact) =>
    contact.kind === 'answered' &&
    (contact.secret ?? secret) === secret &&
    contact.report.group?.id === group.id
      ? [contact.report]
      : [],
  );
}

function reportsIn(contacts: Contacts): Report[] {
  return [...contacts.values()].flatMap((contact) => (contact.kind === 'answered' ? [contact.report] : []));
}

function reachedRun(other: Report, localMember: Report): string | undefined {
  return other.reachedRuns.find(({ name }) => name === localMember.name)?.runId;
}

function overlap(a: MemberList, b: MemberList): boolean {
  return a.names.some((name) => b.names.includes(name));
}
