/**
 * Decides how a member without a group founds or joins one. Pure.
 *
 * A group is founded only when every listed member reports that it has none, and all report the same *roster*: a digest of each other's run
 * ids. A member that has seen a run id never gets an older report of that peer. So a response from before a restart or the loss of a disk
 * cannot help to found a second group.
 */
import { majorityOf } from '../../failover/voting/vote-count.js';
import type { Contacts } from '../model/peer-contact.js';
import type { Keyring } from '../model/keyring.js';
import { shardedLayoutOf } from '../model/shard-layout.js';
import { dataMembers, describeList, isSharded, type MemberName } from '../model/member-list.js';
import { waiting, waitingFor, type MemberCondition } from '../model/status-conditions.js';
import { hasData, type Group, type Report } from '../model/status-report.js';

export type Formation =
  | { readonly kind: 'wait'; readonly conditions: readonly MemberCondition[] }
  /** All members are ready to found the group, and each must report this roster. The founder waits until they do. */
  | { readonly kind: 'agree'; readonly roster: string }
  | { readonly kind: 'found'; readonly roster: string; readonly reports: readonly Report[] }
  | { readonly kind: 'join'; readonly group: Group; readonly secret: string; readonly keyring?: Keyring }
  | { readonly kind: 'conflict'; readonly reason: string };

export function decideFormation(
  localMember: Report,
  contacts: Contacts,
  digest: (text: string) => string,
): Formation {
  const { list } = localMember;
  const joining = findGroup(localMember, contacts);
  if (joining !== null) return joining;
  const conditions = list.names.flatMap((name) =>
    name === localMember.name ? [] : blockersAt(name, localMember, contacts),
  );
  if (conditions.length > 0) return { kind: 'wait', conditions };

  const reports = list.names.map((name) => reportOf(contacts, name) ?? localMember);
  const sorted = dataMembers(list)
    .sort()
    .map((name) => reportOf(contacts, name) ?? localMember);
  const withData = sorted.filter(hasData);
  if (withData.length > 1) {
    const names = withData.map(({ name }) => name).join(' and ');
    const reason = `${names} all have existing data. Keep the data of one member, and empty the other data directories.`;
    return hasData(localMember)
      ? { kind: 'conflict', reason }
      : { kind: 'wait', conditions: [{ kind: 'problem', text: reason }] };
  }
  const founder = withData.at(0) ?? sorted.find(({ hasSource }) => hasSource) ?? sorted[0];
  if (founder.hasSource) return { kind: 'wait', conditions: [unfinishedMigrationCondition(founder.name)] };
  const runs = reports.map(({ name, runId }) => `${name} ${runId}`).sort();
  const roster = digest([founder.name, ...runs].join());
  const isAgreed = reports.every((report) => report === localMember || report.roster === roster);
  return founder === localMember && isAgreed ? { kind: 'found', roster, reports } : { kind: 'agree', roster };
}

function unfinishedMigrationCondition(name: MemberName): MemberCondition {
  return {
    kind: 'problem',
    text: `${name} has a replica's copy of a server that may have later writes.`,
    detail:
      'If that server runs, restart this member with an empty directory, and use `vedette migrate`. If it is lost, remove member/server.conf from the directory, and the group forms from this copy.',
  };
}

/** Decides about joining the group of another member; null if no other member has a group. */
function findGroup(localMember: Report, contacts: Contacts): Formation | null {
  const offers = [...contacts.values()].flatMap((contact) => {
    if (contact.kind !== 'answered' || contact.report.group === null || contact.secret === null) return [];
    return [
      {
        group: contact.report.group,
        secret: contact.secret,
        keyring: contact.keyring,
        report: contact.report,
      },
    ];
  });
  if (offers.length === 0) return null;
  // Waits until all members were tried, because one of them may reveal that the first offer comes from the data directory of another group.
  if ([...contacts.values()].some(({ kind }) => kind === 'untried')) return { kind: 'wait', conditions: [] };
  const countOf = ({ id }: Group): number => offers.filter(({ group }) => group.id === id).length;
  const best = offers.reduce((a, b) => (countOf(b.group) > countOf(a.group) ? b : a));
  if (countOf(best.group) < majorityOf(offers.length)) {
    const names = offers.map(({ report }) => report.name).join(' and ');
    return { kind: 'wait', conditions: [{ kind: 'problem', text: `${names} belong to different groups.` }] };
  }
  const { name, list } = best.report;
  if (
    list.isCluster !== localMember.list.isCluster ||
    (shardedLayoutOf(best.group) !== null) !== isSharded(localMember.list)
  )
    return { kind: 'wait', conditions: [differentListsCondition(localMember, best.report)] };
  if (!hasData(localMember))
    return { kind: 'join', group: best.group, secret: best.secret, keyring: best.keyring };
  const reason = `${name} already belongs to a group, whose data would replace this member's. To join it, empty this member's data directory. If this member has only lost its member/ subdirectory, restore that instead, because it may have the group's last writes.`;
  return { kind: 'conflict', reason };
}

function blockersAt(name: MemberName, localMember: Report, contacts: Contacts): MemberCondition[] {
  const contact = contacts.get(name);
  if (contact === undefined || contact.kind === 'untried') return [waiting(`Waiting for ${name}.`)];
  if (contact.kind !== 'answered') return [waitingFor(name, contact)];
  const { report } = contact;
  if (describeList(report.list) !== describeList(localMember.list))
    return [differentListsCondition(localMember, report)];
  if (report.group !== null) return [waiting(`Waiting for ${name} to admit this member.`)];
  if (report.list.shardCount !== localMember.list.shardCount) {
    const text = `The numbers of shards differ: ${name} has --shards ${report.list.shardCount}, and ${localMember.name} has --shards ${localMember.list.shardCount}.`;
    return [{ kind: 'lists-differ', text }];
  }
  return report.phase === 'running' ? [] : [waiting(`Waiting for ${name}: it is stopping.`)];
}

export function differentListsCondition(localMember: Report, other: Report): MemberCondition {
  const text = `The lists of members differ: ${other.name} has ${describeList(other.list)}, and ${localMember.name} has ${describeList(localMember.list)}.`;
  return { kind: 'lists-differ', text };
}

function reportOf(contacts: Contacts, name: MemberName): Report | null {
  const contact = contacts.get(name);
  return contact?.kind === 'answered' ? contact.report : null;
}
