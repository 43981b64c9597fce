/**
 * Decides whether a member that has a group may run its servers and proxy. Pure.
 *
 * A copy of a data directory has the group's secret and addresses, so its components would join the original group. They therefore start
 * only after the member has probed the addresses at which its original would run.
 */
import { majorityOf } from '../../failover/vote-count.js';
import type { Contacts } from '../model/contact.js';
import type { Keyring } from '../model/keyring.js';
import { shardedLayoutOf } from '../model/layout.js';
import { describeList, type MemberList, type MemberName } from '../model/member-list.js';
import { waiting, type Note } from '../model/note-kinds.js';
import { hasData, serverIn, type Group, type Report, type Trouble } from '../model/report.js';
import type { ShardView } from './shard-view.js';

export interface AdmissionFacts {
  readonly own: Report;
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
  readonly ownPlaces: Contacts;
  /**
   * The member's address has changed, or it was suspected of being a clone. Another member must then reach it under its name before it is
   * admitted.
   */
  readonly mustBeReached: boolean;
}

export interface Objection extends Trouble {
  /**
   * A `copy` blocker stays even when the original stops. A `clone` blocker may come from an outdated report about a member that has just
   * restarted.
   */
  readonly kind: 'copy' | 'twin' | 'clone' | 'list' | 'removed';
}

export type Admission =
  | { readonly kind: 'admit' }
  | { readonly kind: 'wait'; readonly note: Note | null }
  /** The member keeps its place in the group under a new name. */
  | { readonly kind: 'rename' }
  /** All members have new names. The group separates from the old machines, because they may return. */
  | { readonly kind: 'separate' };

export interface SeparatedGroup {
  readonly group: Group;
  readonly secret: string;
  readonly keyring?: Keyring;
}

/** Why the member's components must not run; null if no reason is known. */
export function objectionTo(facts: AdmissionFacts): Objection | null {
  return (
    copiedFolder(facts) ?? takenName(facts) ?? loneList(facts) ?? foreignGroup(facts) ?? formerSecret(facts)
  );
}

/** Decides how to admit a member for which {@link admissionBlocker} has found nothing. */
export function decideAdmission(facts: AdmissionFacts): Admission {
  const { own, savedName, formerNames, contacts, ownPlaces } = facts;
  const { names } = own.list;
  const isTried = (name: MemberName): boolean =>
    name === own.name || (contacts.get(name)?.kind ?? 'untried') !== 'untried';
  const untriedPlaces = [...ownPlaces].flatMap(([name, { kind }]) => (kind === 'untried' ? [name] : []));
  const hasAskedAll = names.every(isTried) && untriedPlaces.length === 0;
  const listed = answersIn(contacts).filter(
    ({ name, group }) => names.includes(name) && (group === null || group.id === facts.group.id),
  );
  const isReached = listed.some((other) => reachedRun(other, own) === own.runId);
  if (savedName === own.name && isReached && workingListed(facts).length > 0) return { kind: 'admit' };
  if (
    !formerNames.every((name) => names.includes(name) || isTried(name)) ||
    untriedPlaces.some((name) => name !== own.name)
  )
    return { kind: 'wait', note: null };
  if (savedName === own.name) {
    if (isReached) return { kind: 'admit' };
    if (!hasAskedAll) return { kind: 'wait', note: null };
    // A new member cannot be reached yet, because the other members do not contact it before they have the new list.
    const isUnlisted = listed.length > 0 && listed.every(({ list }) => !list.names.includes(own.name));
    if (!facts.mustBeReached || names.length === 1 || isUnlisted) return { kind: 'admit' };
    const note = waiting(
      `${own.name} has a new address, or is a clone.`,
      'It waits until another member reaches it under its name.',
    );
    return { kind: 'wait', note };
  }
  if (!isTried(savedName)) return { kind: 'wait', note: null };
  // The original member keeps its place while it is listed, even if it is stopped. The directory was moved, and not copied, only if another
  // directory runs under the original's name.
  if (names.includes(savedName) && !listed.some(({ name, id }) => name === savedName && id !== own.id)) {
    const note = waiting(
      `The data directory of ${own.name} belongs to ${savedName}, which is still in the member list.`,
      `If it is a copy, stop ${own.name}, empty its data directory, and start it again. If it was moved, start ${savedName} with another directory, or remove it from the list.`,
    );
    return { kind: 'wait', note };
  }
  if (workingListed(facts).length > 0) return { kind: 'rename' };
  if (!hasAskedAll) return { kind: 'wait', note: null };
  if (formerNames.some((name) => names.includes(name))) {
    if (listed.length > 0) return { kind: 'rename' };
  } else if (hasNewListAgreed(own, listed)) return { kind: 'separate' };
  return {
    kind: 'wait',
    note: waiting(`The data directory belonged to ${savedName}.`, 'Waiting for the other members.'),
  };
}

/**
 * The new group of a member with the same list that has already separated these copied directories from their original; null if there is
 * none.
 */
export function separatedMember({
  own,
  group,
  contacts,
  secret: ownSecret,
}: AdmissionFacts): SeparatedGroup | null {
  for (const contact of contacts.values()) {
    if (contact.kind !== 'answered' || contact.secret === null || contact.secret === ownSecret) continue;
    const { report, secret, keyring } = contact;
    if (
      report.group?.id === group.id &&
      report.id !== own.id &&
      describeList(report.list) === describeList(own.list)
    )
      return { group: report.group, secret, keyring };
  }
  return null;
}

/** Why `vedette group separate` is refused; null if it may proceed. */
export function refusalOfSeparation(facts: AdmissionFacts): string | null {
  const { own, contacts } = facts;
  const [working] = workingListed(facts);
  if (working !== undefined) return `${working.name} is on its list, and works in the original group`;
  const twin = fellowsIn(facts).find(({ id, name }) => id === own.id && own.list.names.includes(name));
  if (twin !== undefined) return `${twin.name} has a copy of the same data directory. Empty one of them.`;
  if (takenName(facts) !== null) return `the name ${own.name} leads to another machine`;
  const silent = own.list.names.filter(
    (name) => name !== own.name && contacts.get(name)?.kind !== 'answered',
  );
  return own.list.isCluster && silent.length > 0
    ? `a cluster needs all members; start ${silent.join(', ')}`
    : null;
}

function copiedFolder(facts: AdmissionFacts): Objection | null {
  const { own, savedName, ownPlaces } = facts;
  const fellows = fellowsIn(facts);
  const twins = fellows.filter(({ id, phase }) => id === own.id && phase !== 'stopping');
  const listedTwin = twins.find(({ name }) => own.list.names.includes(name));
  const countListing = ({ name }: Report): number =>
    fellows.filter(({ id, phase, list }) => id !== own.id && phase === 'running' && list.names.includes(name))
      .length;
  const originality = (twin: Report): number =>
    Number(own.formerName === twin.name) - Number(twin.formerName === own.name);
  // A copy that has obtained the member's vote keeps running until the other members can give the vote back to the original without it.
  const others = workingListed(facts).filter(({ id }) => id !== own.id);
  const isNeeded =
    others.length < majorityOf(own.list.names.length) &&
    others.some((other) => serverIn(other)?.view?.recorded?.includes(own.name));
  const isPreferred = (twin: Report): boolean =>
    twin.phase === 'running' &&
    !isNeeded &&
    (countListing(twin) - countListing(own) || originality(twin) || (twin.name < own.name ? 1 : -1)) > 0;
  const original = savedName === own.name ? twins.find(isPreferred) : (listedTwin ?? twins.at(0));
  if (original !== undefined && (original === listedTwin || workingListed(facts).length > 0)) {
    const cause = `The data directory of ${own.name} was copied from ${original.name}.`;
    return {
      kind: 'twin',
      title: COPY,
      text: `${cause} Stop this member, empty its data directory, and start it again.`,
      command: null,
    };
  }
  if (original !== undefined) return copyOf(own, `${original.name}, which is running`);
  const [place] = [...ownPlaces].flatMap(([name, contact]) =>
    name !== own.name &&
    'found' in contact &&
    contact.found?.id === own.id &&
    contact.found.runId !== own.runId
      ? [name]
      : [],
  );
  return place === undefined ? null : copyOf(own, `the member that is still running at ${place}`);
}

const COPY = 'A member has a copied data directory';
const WRONG_LIST = 'A member has the wrong member list';

function copyOf(own: Report, original: string): Objection {
  const text = `The data directory of ${own.name} was copied from ${original}. It serves no clients, because their writes would reach the original group. To make the copies a separate group:`;
  return { kind: 'copy', title: COPY, text, command: `vedette group separate ${own.name}` };
}

function takenName(facts: AdmissionFacts): Objection | null {
  const { own, ownPlaces } = facts;
  const atOwnName = ownPlaces.get(own.name);
  const runs = fellowsIn(facts).flatMap((other) => reachedRun(other, own) ?? []);
  const isElsewhere = atOwnName?.kind === 'answered' && atOwnName.report.runId !== own.runId;
  if (runs.includes(own.runId) || (runs.length === 0 && !isElsewhere)) return null;
  const text = `The name ${own.name} resolves to another running member, so this one is a clone, and serves no clients. To make clones a separate group, give them a list of their own names, and run \`vedette group separate\` on one of them.`;
  return { kind: 'clone', title: 'A member is a clone', text, command: null };
}

/** Blocks a member of a larger group that lists only itself. That may be a mistake, because no other member can confirm such a list. */
function loneList(facts: AdmissionFacts): Objection | null {
  const { own, savedName, formerNames } = facts;
  if (own.list.names.length > 1 || formerNames.length === 1) return null;
  const others = fellowsIn(facts).find(({ list }) => list.names.length > 2 && list.names.includes(savedName));
  if (savedName === own.name && (others === undefined || formerNames.length === 2)) return null;
  const list = others === undefined ? `--members ${formerNames.join(',')}` : describeList(others.list);
  const text = `${own.name} lists only itself, but its data directory belongs to ${savedName} in a larger group. Restart it with ${list}. To shrink a group to one member, shrink it to two first. To make this directory a separate group:`;
  return {
    kind: 'list',
    title: WRONG_LIST,
    text,
    command: `vedette group separate ${own.name}`,
  };
}

/** Blocks a member unless its list overlaps that of the running group, or the group's layout includes it. */
function foreignGroup(facts: AdmissionFacts): Objection | null {
  const { own, savedName } = facts;
  const isInLayout = ({ group }: Report): boolean =>
    savedName === own.name && shardedLayoutOf(group)?.machines.includes(own.name) === true;
  const strangers = fellowsIn(facts).filter(
    (other) => other.phase === 'running' && !overlap(other.list, own.list) && !isInLayout(other),
  );
  const stranger =
    own.phase === 'running' || workingListed(facts).length > 0
      ? strangers.find(({ name }) => name === own.sentinel?.master && facts.shard?.isLeader(name) === true)
      : strangers.at(0);
  if (stranger === undefined) return null;
  if (savedName !== own.name || hasData(own))
    return copyOf(own, `the running group of ${describeList(stranger.list)}`);
  const text = `${own.name} has no data and serves no clients, because its list has none of the members that run the group. If it was removed, stop it. To move the group to it, keep those members running, and first give all members the list ${[...stranger.list.names, ...own.list.names].join(',')}.`;
  return { kind: 'list', title: WRONG_LIST, text, command: null };
}

/** Blocks a member if the other members have rotated the secret, and refuse to give it the new one. */
function formerSecret({ own, contacts }: AdmissionFacts): Objection | null {
  const [reason] = own.list.names.flatMap((name) => {
    const contact = contacts.get(name);
    return contact?.kind === 'removed' ? [contact.reason] : [];
  });
  if (reason === undefined) return null;
  return {
    kind: 'removed',
    title: 'A member is out of its group',
    text: `${own.name} is out of the group. ${reason}`,
    command: null,
  };
}

function hasNewListAgreed({ list }: Report, listed: readonly Report[]): boolean {
  const count = 1 + listed.filter((other) => describeList(other.list) === describeList(list)).length;
  // Each member of a cluster must know the new names of all.
  return count >= (list.isCluster ? list.names.length : majorityOf(list.names.length));
}

function workingListed(facts: AdmissionFacts): Report[] {
  return fellowsIn(facts).filter(
    ({ name, phase }) => phase === 'running' && facts.own.list.names.includes(name),
  );
}

/** The reachable members with the same group id and secret. */
function fellowsIn({ contacts, group, secret }: AdmissionFacts): Report[] {
  return [...contacts.values()].flatMap((contact) =>
    contact.kind === 'answered' &&
    (contact.secret ?? secret) === secret &&
    contact.report.group?.id === group.id
      ? [contact.report]
      : [],
  );
}

function answersIn(contacts: Contacts): Report[] {
  return [...contacts.values()].flatMap((contact) => (contact.kind === 'answered' ? [contact.report] : []));
}

function reachedRun(other: Report, own: Report): string | undefined {
  return other.reachedRuns.find(({ name }) => name === own.name)?.runId;
}

function overlap(a: MemberList, b: MemberList): boolean {
  return a.names.some((name) => b.names.includes(name));
}
