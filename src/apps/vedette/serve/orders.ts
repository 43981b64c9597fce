/** Gives an order to a member, and waits until the group serves. */
import { delay } from '../../../base/platform/delay.js';
import { shardOf } from '../../../member/decisions/layout.js';
import { objectionToLoss } from '../../../member/decisions/accept-loss.js';
import { ServeError } from '../../../member/model/errors.js';
import { shardName } from '../../../member/model/layout.js';
import { majorityOf, type MemberName } from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/report.js';
import { projectionOf } from '../../../member/model/server-reports.js';
import type { Screen } from '../screen.js';
import type { MemberAccess } from './member-access.js';

const CHECK_MS = 200;
/** The other members have to copy the data first. */
const LIMIT_MS = 600_000;

/** @throws ServeError */
export async function takeOver(
  access: MemberAccess,
  screen: Screen,
  member: MemberName,
  { areWritersStopped, isDryRun }: { readonly areWritersStopped: boolean; readonly isDryRun: boolean },
): Promise<void> {
  const reports = await access.askAll(member);
  const follower = reports.find(({ hasSource, hasData }) => hasSource && hasData)?.name ?? member;
  const isEarlierRelease = reports.find(({ name }) => name === follower)?.access === undefined;
  const { remarks = [] } = isEarlierRelease
    ? { remarks: [`${follower} runs an earlier release, which does not copy users or settings.`] }
    : await access.request(follower, 'inspect-source');
  for (const remark of remarks) screen.line(remark);
  if (isDryRun) return screen.line('Nothing has changed.');
  const outcome = await access.request(follower, areWritersStopped ? 'take-over-unfenced' : 'take-over');
  screen.line(
    `${follower} has all writes of the source${areWritersStopped ? '' : ', which refuses further ones'}.`,
  );
  for (const remark of outcome.remarks ?? []) screen.line(remark);
  await untilReport(access, follower, ({ isReady }) => isReady);
  screen.line('The group is ready for clients.');
}

/** @throws ServeError */
export async function acceptLoss(access: MemberAccess, screen: Screen, member: MemberName): Promise<void> {
  // This machine may reach members from which that one is cut off.
  const reports = await access.askAll(member);
  const projection = projectionOf(reports);
  if (projection === null) return acceptLossAt(access, screen, member, reports, (report) => report);
  const servers = reports.flatMap((report) => projection.reportsOf(report));
  const refusals: string[] = [];
  const local = projection.reportsOf(reports[0]);
  for (const [index, own] of local.entries()) {
    const prefix = `${shardName(projection.servers.get(own.name)!.shard)}: `;
    const shardScreen = { line: (text: string) => screen.line(prefix + projection.withMemberNames(text)) };
    const others = servers.filter((each) => each !== own);
    try {
      await acceptLossAt(
        access,
        shardScreen,
        member,
        [own, ...others],
        (report) => projection.reportsOf(report)[index],
      );
    } catch (error) {
      if (!(error instanceof ServeError && error.code === 'REFUSED')) throw error;
      refusals.push(prefix + projection.withMemberNames(error.message));
    }
  }
  if (refusals.length === local.length)
    throw new ServeError('REFUSED', refusals.join('\n') || `${member} has no shard`);
  for (const refusal of refusals) screen.line(refusal);
}

/** Promotes the first of these servers. @param serverIn finds it in a report of its member. @throws ServeError */
async function acceptLossAt(
  access: MemberAccess,
  screen: Pick<Screen, 'line'>,
  member: MemberName,
  [own, ...others]: readonly Report[],
  serverIn: (report: Report) => Report,
): Promise<void> {
  const refusal = (reason: string): ServeError =>
    new ServeError('REFUSED', `${member} cannot be promoted: ${reason}`);
  const objection = own.trouble === undefined ? objectionToLoss(own, others) : null;
  if (objection !== null) throw refusal(objection);
  const mates = shardOf(own.group?.layout ?? null, own.name)?.members ?? own.list.names;
  const silent = mates.filter((name) => ![own, ...others].some((report) => report.name === name));
  const leads = await Promise.all(silent.map((name) => access.leads(name, own.list)));
  if (leads.includes(true))
    throw refusal(`the server of ${silent[leads.indexOf(true)]} is running as master`);
  const formerTerm = own.server?.term ?? 0;
  await access.request(member, 'accept-loss', own.name);
  // A member that has copied the data can take over before the next report.
  const hasMaster = ({ server }: Report): boolean =>
    server !== null && (server.isLeading || (server.counts && server.term > formerTerm));
  const { server } = serverIn(await untilReport(access, member, (report) => hasMaster(serverIn(report))));
  screen.line(`${server?.master ?? member} is the master. Members without data will resynchronize from it.`);
  if (silent.length < majorityOf(mates.length)) return;
  screen.line(
    `Warning: ${silent.join(', ')} did not answer. If they are only partitioned, they may still accept writes, which are lost when they reconnect to ${member}. In that case stop ${member} now, and start it with an empty data directory.`,
  );
}

/** @throws ServeError */
export async function separate(access: MemberAccess, screen: Screen, member: MemberName): Promise<void> {
  await access.ask(member, 'separate');
  const { list } = await untilReport(access, member, ({ phase }) => phase === 'running');
  screen.line(
    `${list.names.join(', ')} ${list.names.length === 1 ? 'is' : 'are'} a separate group now. \`vedette status ${member}\` shows whether it is available, or what it is waiting for.`,
  );
}

/** @throws ServeError */
export async function untilReport(
  access: MemberAccess,
  member: MemberName,
  holds: (report: Report) => boolean,
): Promise<Report> {
  const { clock, timers } = access.machine;
  const endMs = clock.monotonicMs() + LIMIT_MS;
  for (;;) {
    const report = await access.ask(member);
    if (holds(report)) return report;
    if (clock.monotonicMs() > endMs)
      throw new ServeError(
        'NO_ANSWER',
        `${member} did not finish within ${LIMIT_MS} ms. ${report.notes.join(' ')}`,
      );
    await delay(timers, CHECK_MS);
  }
}
