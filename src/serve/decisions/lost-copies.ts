/** Recognises a group or a shard that has lost more copies than it can spare, and names the way on. Pure. */
import { OUTDATED_ADVICE, outdatedTitle } from '../../monitoring/model/only-copy.js';
import type { MemberName } from '../model/member-list.js';
import type { Loss, Note } from '../model/note-kinds.js';
import type { Report } from '../model/report.js';
import { shardOf } from './layout.js';
import type { Outlook } from './outlook.js';
import { longestHistory } from './server-start.js';

/** A server that has restarted may have lost writes, so an election can need all copies. After this time none counts as spare. */
export const STALL_MS = 10_000;

/** The copy to go on with. A replica can seem to be ahead of its master, because their reports are from different moments. */
function bestCopy(holders: readonly Report[]): Report | null {
  const longest = longestHistory(holders);
  const itsMaster = holders.find(({ name, server }) => name === longest?.server?.master && server?.isLeading);
  return itsMaster?.server?.term === longest?.server?.term ? (itsMaster ?? longest) : longest;
}

/**
 * Why accept-loss at a member would give up more than is lost; null if nothing shows that.
 * @param others also those that take no part yet, because a member that has just started answers before that
 */
export function objectionToLoss(own: Report, others: readonly Report[]): string | null {
  const shard = shardOf(own.group?.layout ?? null, own.name)?.members;
  const isCopy = ({ name, group, server }: Report): boolean =>
    group?.id === own.group?.id &&
    (shard?.includes(name) ?? (own.list.names.includes(name) || server !== null));
  const copies = [own, ...others.filter(isCopy)];
  const master = copies.find(({ server }) => server?.isLeading === true && server.counts);
  if (master !== undefined)
    return `the ${own.list.isCluster ? 'shard' : 'group'} works, and ${master.name} is its master`;
  for (const { name, sentinel } of copies) {
    const isUnheard = !copies.some((each) => each.name === sentinel?.master);
    if (isUnheard && sentinel?.servers.includes(sentinel.master) === true)
      return `${name} still reaches the master ${sentinel.master}`;
  }
  const holders = copies.filter(({ hasData }) => hasData);
  const starting = holders.find((each) => each !== own && each.server === null && each.trouble === undefined);
  if (starting !== undefined)
    return `${starting.name} is starting, and may have more of the data; wait for it, or stop it`;
  const best = bestCopy(holders) ?? own;
  return best === own ? null : `${best.name} has more of the data; name that member`;
}

/** The note of a group that does not serve; null if it can still recover by itself. */
export function lostCopiesNote(
  outlook: Outlook,
  copies: readonly MemberName[],
  spareCount: number,
  lacksMasters = false,
): Note | null {
  const reports = copies.flatMap((name) => outlook.reportOf(name) ?? []);
  const holders = reports.filter(({ hasData }) => hasData);
  const empty = reports.filter(({ hasData }) => !hasData).map(({ name }) => name);
  const newcomers = holders.filter(({ server }) => server?.isNewcomer === true).map(({ name }) => name);
  const outdated = holders.filter(({ server }) => server?.isOutdated === true).map(({ name }) => name);
  const silent = copies.filter((name) => outlook.reportOf(name) === undefined);
  // A server that is still starting may turn out to be the master.
  const isStarting = holders.some(({ server }) => server === null);
  const isCopying =
    holders.some(({ server }) => server?.isLeading === true) &&
    reports.some(({ hasData, server }) => !hasData && (server?.offset ?? 0) === 0);
  if (holders.length > 0 && holders.every(({ server }) => server?.mustNotLead === true && !server.isLeading))
    return withoutCandidate(holders);
  if ([empty, newcomers, outdated, silent].flat().length <= spareCount || isStarting || isCopying)
    return null;
  const best = bestCopy(holders)?.name ?? null;
  const loss = { empty, newcomers, outdated, silent, best, lacksMasters };
  const note = { kind: 'lost-copies', text: factsOf(loss), loss } as const;
  if (best === null && silent.length > 0)
    return { ...note, detail: 'The group waits for a member with its data.' };
  // A member with damaged files or a full disk may have later writes, and tells how to get them back.
  if (reports.some(({ trouble }) => trouble !== undefined)) return note;
  const command = `vedette group accept-loss ${best ?? copies.toSorted()[0]}`;
  if (best === null) return { ...note, detail: 'To go on without data:', command };
  const condition = silent.length === 0 ? 'To' : 'Start the silent members. If they are lost for ever, to';
  const reason = lacksMasters
    ? `Too few masters are left to elect ${best}.`
    : `The group waits, because ${best} may lack the last writes.`;
  const detail = `${reason} ${condition} go on with its data:`;
  return { ...note, detail, command };
}

function withoutCandidate(holders: readonly Report[]): Note {
  const names = holders.map(({ name }) => name).sort();
  return {
    kind: 'problem',
    text: `No member may take over, because \`replica-priority\` is 0 at ${names.join(', ')}.`,
    detail: 'Raise it at one of them.',
  };
}

function factsOf({ empty, newcomers, outdated = [], silent }: Loss): string {
  return [
    ...outdated.map((name) => `${outdatedTitle(name)}. ${OUTDATED_ADVICE}`),
    ...(empty.length === 0 ? [] : [`No data at ${empty.join(', ')}.`]),
    ...(newcomers.length === 0
      ? []
      : [`No vote at ${newcomers.join(', ')}, after the loss of a disk or of durable-group.json.`]),
    ...(silent.length === 0 ? [] : [`No answer from ${silent.join(', ')}.`]),
  ].join(' ');
}
