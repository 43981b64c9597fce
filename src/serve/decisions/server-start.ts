/**
 * Decides whether and in which role the server of a Sentinel group starts. Pure.
 *
 * The elections of the servers decide who leads. These rules only keep a server without the group's data from
 * ever being a master, and keep too many such servers from standing in for the members that they replace.
 */
import { compareHistories, type HistoryPosition } from '../../failover/durable/history.js';
import { NO_MEMBER, type MemberId } from '../../failover/durable/term.js';
import { dataMembers, votingWitness, type MemberName } from '../model/member-list.js';
import { waiting, type Note } from '../model/note-kinds.js';
import type { Report, ServerView } from '../model/report.js';
import type { Outlook } from './outlook.js';

/**
 * A former master waits this long for its successor, because it would only delay the election. The others may need its vote after
 * all, so it waits no longer than half of the timeout.
 */
const SUCCESSOR_MS = 1500;
/** An empty server waits this long for a master. Then it starts, because the election may need an answer from its address. */
const MASTER_MS = 3000;

export type ServerStart =
  | { readonly kind: 'start'; readonly master: MemberName | null }
  | { readonly kind: 'wait'; readonly note: Note | null };

export interface StartFacts {
  readonly isFounding: boolean;
  /** The folder has the files of the group's data. They may be damaged; then the member reports that it has no data. */
  readonly hasFiles: boolean;
  /** The role in the server's file: null for a master, and undefined if no server has run with this folder's log. */
  readonly savedMaster: MemberName | null | undefined;
  /** The server has ended by itself, while this member ran. */
  readonly hasCrashed: boolean;
  readonly waitedMs: number;
  readonly downAfterMs: number;
  /** The operator has given up the writes of a master that is away. */
  readonly isLossAccepted: boolean;
}

export function decideServerStart(outlook: Outlook, facts: StartFacts): ServerStart {
  const { own, group, list } = outlook;
  const leader = leaderOf(outlook);
  if (leader !== null && leader.name !== own.name) return { kind: 'start', master: leader.name };
  if (facts.isFounding || (dataMembers(list).length === 1 && group.size.acknowledgements === 0))
    return { kind: 'start', master: null };
  const isSuccessorLikely = facts.hasCrashed && facts.savedMaster === null;
  if (isSuccessorLikely && facts.waitedMs < Math.min(SUCCESSOR_MS, facts.downAfterMs / 2))
    return { kind: 'wait', note: null };
  const isDurable = group.size.acknowledgements > 0;
  // A server with data finds its master by itself.
  if (isDurable && facts.hasFiles && facts.savedMaster !== undefined)
    return { kind: 'start', master: facts.savedMaster };
  if (!outlook.hasAskedAll) return { kind: 'wait', note: null };
  return isDurable ? emptyStart(outlook, facts) : plainStart(outlook, facts);
}

function emptyStart(outlook: Outlook, { hasFiles, waitedMs }: StartFacts): ServerStart {
  const { own, group, list } = outlook;
  const holders = outlook.others.filter(({ hasData }) => hasData);
  const unknownCount = dataMembers(list).length - holders.length - Number(hasFiles);
  if (!hasFiles && waitedMs < MASTER_MS) return { kind: 'wait', note: null };
  if (hasFiles || (holders.length > 0 && unknownCount <= group.size.acknowledgements))
    return {
      kind: 'start',
      master: holders.at(0)?.name ?? dataMembers(list).find((name) => name !== own.name) ?? null,
    };
  return { kind: 'wait', note: waiting(`${own.name} has no data, and waits for a master.`) };
}

/** A server without durable mode takes writes at once, so only the sentinels' newest configuration may make it a master. */
function plainStart(outlook: Outlook, { hasFiles, isLossAccepted }: StartFacts): ServerStart {
  const { own } = outlook;
  const named = namedMaster(outlook);
  if (named === null || own.sentinel === null) return { kind: 'wait', note: null };
  if (named !== own.name && hasFiles) {
    // The sentinels of this member and of the witness would promote this copy, although the master has written without it.
    const master = outlook.reportOf(named);
    const mayBeStale = votingWitness(outlook.list) !== null && (master === undefined || master.hasData);
    return mayBeStale && !isLossAccepted
      ? { kind: 'wait', note: master === undefined ? staleCopyNote(own.name, named) : null }
      : { kind: 'start', master: named };
  }
  if (!hasFiles) return { kind: 'wait', note: waiting(`${own.name} has no data, and waits for a master.`) };
  const isConfirmed = outlook.hasMajority && outlook.others.every(({ sentinel }) => sentinel !== null);
  if (isConfirmed) return { kind: 'start', master: null };
  return {
    kind: 'wait',
    note: waiting(`${own.name} was the master, and waits for most members to confirm that.`),
  };
}

function staleCopyNote(name: MemberName, master: MemberName): Note {
  return {
    kind: 'lost-copies',
    text: `No answer from ${master}.`,
    detail: `${name} may lack the last writes, and waits for ${master}. Start that member. If it is lost for ever, to go on without its writes:`,
    command: `vedette group accept-loss ${name}`,
    loss: { empty: [], newcomers: [], silent: [master], best: name },
  };
}

/** The member whose server is the group's master, as far as the reports show. */
export function leaderOf(outlook: Outlook): Report | null {
  const leading = outlook.all.filter(({ server }) => server?.isLeading === true);
  const durable = leading.filter(({ server }) => server?.acknowledgements !== 0);
  if (durable.length > 0) return longestHistory(durable);
  const named = namedMaster(outlook) ?? outlook.group.founder;
  return leading.find(({ name }) => name === named) ?? null;
}

/** The master in the sentinels' newest configuration. */
export function namedMaster(outlook: Outlook): MemberName | null {
  return newestConfiguration(outlook)?.master ?? null;
}

export function newestConfiguration({ all }: Outlook): Report['sentinel'] {
  const views = all.flatMap(({ sentinel }) => sentinel ?? []);
  return views.length === 0 ? null : views.reduce((a, b) => (b.epoch > a.epoch ? b : a));
}

/** Null if none of these members has a running server. */
export function longestHistory(reports: readonly Report[]): Report | null {
  // A member of 0.2.0 tells only the number of its term. With the owner, any upgraded one would seem to have more data.
  const hasOwners = reports.every(
    ({ server }) => server === null || server.term === 0 || server.termOwner !== undefined,
  );
  const servers = reports.flatMap((report) =>
    report.server === null ? [] : [{ report, history: historyOf(report.server, hasOwners) }],
  );
  servers.sort((a, b) => compareHistories(b.history, a.history) || (a.report.name < b.report.name ? -1 : 1));
  return servers.at(0)?.report ?? null;
}

function historyOf({ term, termOwner = NO_MEMBER, offset }: ServerView, hasOwners: boolean): HistoryPosition {
  return { term: { number: term, owner: hasOwners ? (termOwner as MemberId) : NO_MEMBER }, offset };
}
