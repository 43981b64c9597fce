/**
 * Decides how a member without a group founds or joins one. Pure.
 *
 * A group is founded only when every listed member reports that it has none, and all report the same *roster*: a digest of each other's run
 * ids. A member that has seen a run id never gets an older report of that peer. So a response from before a restart or the loss of a disk
 * cannot help to found a second group.
 */
import { majorityOf } from '../../failover/vote-count.js';
import type { Contacts } from '../model/contact.js';
import type { Keyring } from '../model/keyring.js';
import { shardedLayoutOf } from '../model/layout.js';
import { dataMembers, describeList, isSharded, type MemberName } from '../model/member-list.js';
import { waiting, waitingFor, type Note } from '../model/note-kinds.js';
import { hasData, type Group, type Report } from '../model/report.js';

export type Formation =
  | { readonly kind: 'wait'; readonly notes: readonly Note[] }
  /** All members are ready to found the group, and each must report this roster. The founder waits until they do. */
  | { readonly kind: 'agree'; readonly roster: string }
  | { readonly kind: 'found'; readonly roster: string; readonly reports: readonly Report[] }
  | { readonly kind: 'join'; readonly group: Group; readonly secret: string; readonly keyring?: Keyring }
  | { readonly kind: 'conflict'; readonly reason: string };

export function decideFormation(
  own: Report,
  contacts: Contacts,
  digest: (text: string) => string,
): Formation {
  const { list } = own;
  const joining = findGroup(own, contacts);
  if (joining !== null) return joining;
  const notes = list.names.flatMap((name) => (name === own.name ? [] : obstacleAt(name, own, contacts)));
  if (notes.length > 0) return { kind: 'wait', notes };

  const reports = list.names.map((name) => reportOf(contacts, name) ?? own);
  const sorted = dataMembers(list)
    .sort()
    .map((name) => reportOf(contacts, name) ?? own);
  const withData = sorted.filter(hasData);
  if (withData.length > 1) {
    const names = withData.map(({ name }) => name).join(' and ');
    const reason = `${names} all have existing data. Keep the data of one member, and empty the other data directories.`;
    return hasData(own)
      ? { kind: 'conflict', reason }
      : { kind: 'wait', notes: [{ kind: 'problem', text: reason }] };
  }
  const founder = withData.at(0) ?? sorted.find(({ hasSource }) => hasSource) ?? sorted[0];
  if (founder.hasSource) return { kind: 'wait', notes: [unfinishedCopy(founder.name)] };
  const runs = reports.map(({ name, runId }) => `${name} ${runId}`).sort();
  const roster = digest([founder.name, ...runs].join());
  const isAgreed = reports.every((report) => report === own || report.roster === roster);
  return founder === own && isAgreed ? { kind: 'found', roster, reports } : { kind: 'agree', roster };
}

function unfinishedCopy(name: MemberName): Note {
  return {
    kind: 'problem',
    text: `${name} has a replica's copy of a server that may have later writes.`,
    detail:
      'If that server runs, restart this member with an empty directory, and use `vedette migrate`. If it is lost, remove member/server.conf from the directory, and the group forms from this copy.',
  };
}

/** Decides about joining the group of another member; null if no other member has a group. */
function findGroup(own: Report, contacts: Contacts): Formation | null {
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
  if ([...contacts.values()].some(({ kind }) => kind === 'untried')) return { kind: 'wait', notes: [] };
  const countOf = ({ id }: Group): number => offers.filter(({ group }) => group.id === id).length;
  const best = offers.reduce((a, b) => (countOf(b.group) > countOf(a.group) ? b : a));
  if (countOf(best.group) < majorityOf(offers.length)) {
    const names = offers.map(({ report }) => report.name).join(' and ');
    return { kind: 'wait', notes: [{ kind: 'problem', text: `${names} belong to different groups.` }] };
  }
  const { name, list } = best.report;
  if (list.isCluster !== own.list.isCluster || (shardedLayoutOf(best.group) !== null) !== isSharded(own.list))
    return { kind: 'wait', notes: [differentLists(own, best.report)] };
  if (!hasData(own)) return { kind: 'join', group: best.group, secret: best.secret, keyring: best.keyring };
  const reason = `${name} already belongs to a group, whose data would replace this member's. To join it, empty this member's data directory. If this member has only lost its member/ subdirectory, restore that instead, because it may have the group's last writes.`;
  return { kind: 'conflict', reason };
}

function obstacleAt(name: MemberName, own: Report, contacts: Contacts): Note[] {
  const contact = contacts.get(name);
  if (contact === undefined || contact.kind === 'untried') return [waiting(`Waiting for ${name}.`)];
  if (contact.kind !== 'answered') return [waitingFor(name, contact)];
  const { report } = contact;
  if (describeList(report.list) !== describeList(own.list)) return [differentLists(own, report)];
  if (report.group !== null) return [waiting(`Waiting for ${name} to admit this member.`)];
  if (report.list.shardCount !== own.list.shardCount) {
    const text = `The numbers of shards differ: ${name} has --shards ${report.list.shardCount}, and ${own.name} has --shards ${own.list.shardCount}.`;
    return [{ kind: 'lists-differ', text }];
  }
  return report.phase === 'running' ? [] : [waiting(`Waiting for ${name}: it is stopping.`)];
}

export function differentLists(own: Report, other: Report): Note {
  const text = `The lists of members differ: ${other.name} has ${describeList(other.list)}, and ${own.name} has ${describeList(own.list)}.`;
  return { kind: 'lists-differ', text };
}

function reportOf(contacts: Contacts, name: MemberName): Report | null {
  const contact = contacts.get(name);
  return contact?.kind === 'answered' ? contact.report : null;
}
