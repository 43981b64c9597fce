/** Recognises a group or a shard that has lost more copies than it can spare, and names the way on. Pure. */
import type { MemberName } from '../member-list.js';
import type { Loss, Note } from '../note-kinds.js';
import type { Report } from '../report.js';
import type { Outlook } from './outlook.js';
import { longestHistory } from './server-start.js';

/** A server that has restarted may have lost writes, so an election can need all copies. After this time none counts as spare. */
export const STALL_MS = 10_000;

/** The copy to go on with. A replica can seem to be ahead of its master, because their reports are from different moments. */
export function bestCopy(holders: readonly Report[]): Report | null {
  const longest = longestHistory(holders);
  const itsMaster = holders.find(({ name, server }) => name === longest?.server?.master && server?.isLeading);
  return itsMaster?.server?.term === longest?.server?.term ? (itsMaster ?? longest) : longest;
}

/** Why it is too early to choose the copy to go on with; null if all that can tell their histories have done so. */
export function awaitedCopy(
  { group, contacts, hasAskedAll }: Outlook,
  copies: readonly MemberName[],
): string | null {
  if (!hasAskedAll) return 'this member has not asked all others yet; try again';
  // A member that has just started answers before it takes part.
  const starting = [...contacts.values()]
    .flatMap((contact) => (contact.kind === 'answered' ? [contact.report] : []))
    .filter((report) => report.group?.id === group.id && copies.includes(report.name))
    .find(({ hasData, server, trouble }) => hasData && server === null && trouble === undefined);
  if (starting === undefined) return null;
  return `${starting.name} is starting, and may have more of the data; wait for it, or stop it`;
}

/** The note of a group that does not serve; null if it can still recover by itself. */
export function lostCopiesNote(
  outlook: Outlook,
  copies: readonly MemberName[],
  spareCount: number,
): Note | null {
  const reports = copies.flatMap((name) => outlook.reportOf(name) ?? []);
  const holders = reports.filter(({ hasData }) => hasData);
  const empty = reports.filter(({ hasData }) => !hasData).map(({ name }) => name);
  const newcomers = holders.filter(({ server }) => server?.isNewcomer === true).map(({ name }) => name);
  const silent = copies.filter((name) => outlook.reportOf(name) === undefined);
  // A server that is still starting may turn out to be the master.
  const isStarting = holders.some(({ server }) => server === null);
  const isCopying =
    holders.some(({ server }) => server?.isLeading === true) &&
    reports.some(({ hasData, server }) => !hasData && (server?.offset ?? 0) === 0);
  if (empty.length + newcomers.length + silent.length <= spareCount || isStarting || isCopying) return null;
  const best = bestCopy(holders)?.name ?? null;
  const loss = { empty, newcomers, silent, best };
  const note = { kind: 'lost-copies', text: factsOf(loss), loss } as const;
  if (best === null && silent.length > 0)
    return { ...note, detail: 'The group waits for a member with its data.' };
  // A member with damaged files or a full disk may have later writes, and tells how to get them back.
  if (reports.some(({ trouble }) => trouble !== undefined)) return note;
  const command = `vedette group accept-loss ${best ?? copies.toSorted()[0]}`;
  if (best === null) return { ...note, detail: 'To go on without data:', command };
  const condition = silent.length === 0 ? 'To' : 'Start the silent members. If they are lost for ever, to';
  const detail = `The group waits, because ${best} may lack the last writes. ${condition} go on with its data:`;
  return { ...note, detail, command };
}

function factsOf({ empty, newcomers, silent }: Loss): string {
  return [
    ...(empty.length === 0 ? [] : [`No data at ${empty.join(', ')}.`]),
    ...(newcomers.length === 0 ? [] : [`No vote at ${newcomers.join(', ')}, after the loss of a disk.`]),
    ...(silent.length === 0 ? [] : [`No answer from ${silent.join(', ')}.`]),
  ].join(' ');
}
