/** `vedette group accept-loss`. */
import { objectionToLoss } from '../../../member/decisions/accept-loss.js';
import { GroupView } from '../../../member/decisions/group-view.js';
import { LocalView } from '../../../member/decisions/local-view.js';
import { ServeError } from '../../../member/model/errors.js';
import { shardName } from '../../../member/model/layout.js';
import { majorityOf, serverName, type MemberName } from '../../../member/model/member-list.js';
import { serverIn, type Report } from '../../../member/model/report.js';
import type { Screen } from '../screen.js';
import type { MemberAccess } from './member-access.js';
import { untilReport } from './orders.js';

/** @throws ServeError */
export async function acceptLoss(access: MemberAccess, screen: Screen, member: MemberName): Promise<void> {
  // This machine may reach members from which that one is cut off.
  const reports = await access.askAll(member);
  const groupView = reports[0].group && GroupView.of(reports);
  // The member names the reason against it.
  if (groupView === null) return void (await access.request(member, 'accept-loss'));
  const locals = groupView.own.servers.flatMap(({ shard }) => LocalView.of(groupView, shard) ?? []);
  const refusals: string[] = [];
  for (const local of locals) {
    const prefix = local.own.shard === undefined ? '' : `${shardName(local.own.shard)}: `;
    try {
      await promote(access, { line: (text) => screen.line(prefix + text) }, member, local);
    } catch (error) {
      if (!(error instanceof ServeError && error.code === 'REFUSED')) throw error;
      refusals.push(prefix + error.message);
    }
  }
  if (refusals.length === locals.length)
    throw new ServeError('REFUSED', refusals.join('\n') || `${member} has no shard`);
  for (const refusal of refusals) screen.line(refusal);
}

/** @throws ServeError */
async function promote(
  access: MemberAccess,
  screen: Pick<Screen, 'line'>,
  member: MemberName,
  local: LocalView,
): Promise<void> {
  const { groupView, own, shard } = local;
  const refusal = (reason: string): ServeError =>
    new ServeError('REFUSED', `${member} cannot be promoted: ${reason}`);
  const objection = own.trouble === undefined ? objectionToLoss(local) : null;
  if (objection !== null) throw refusal(objection);
  const silent = shard.members.filter((name) => groupView.contacts.get(name)?.kind !== 'answered');
  const leads = await Promise.all(
    silent.map((name) => access.leads(name, { list: groupView.list, shard: own.shard })),
  );
  if (leads.includes(true))
    throw refusal(`the server of ${silent[leads.indexOf(true)]} is running as master`);
  const formerTerm = own.view?.term ?? 0;
  await access.request(member, 'accept-loss', serverName(own.name, own.shard?.number));
  // A member that has copied the data can take over before the next report.
  const hasMaster = (report: Report): boolean => {
    const view = serverIn(report, own.shard)?.view ?? null;
    return view !== null && (view.isLeading || (view.isInSync && view.term > formerTerm));
  };
  const master = serverIn(await untilReport(access, member, hasMaster), own.shard)?.view?.master ?? member;
  screen.line(`${master} is the master. Members without data will resynchronize from it.`);
  if (silent.length < majorityOf(shard.members.length)) return;
  screen.line(
    `Warning: ${silent.join(', ')} did not answer. If they are only partitioned, they may still accept writes, which are lost when they reconnect to ${member}. In that case stop ${member} now, and start it with an empty data directory.`,
  );
}
