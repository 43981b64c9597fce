/** `vedette group accept-loss`: states what is lost, and then lets the group continue without it. */
import { delay } from '../../../base/platform/delay.js';
import { SlotSet } from '../../../cluster/view/slots.js';
import { GroupView } from '../../../member/decisions/group-view.js';
import type { LocalGroupView } from '../../../member/decisions/local-group-view.js';
import { ServeError } from '../../../member/model/errors.js';
import { serverName, shortName, type MemberName } from '../../../member/model/member-list.js';
import { serverIn, type Report } from '../../../member/model/status-report.js';
import { PEER_ROUND_MS } from '../../../member/timeouts.js';
import { majorityOf } from '../../../failover/voting/vote-count.js';
import { formatSlots } from '../../../cluster/view/slot-ranges.js';
import type { OutputPrinter } from '../output-printer.js';
import type { MemberClient } from '../serve/member-client.js';
import { untilReport } from '../serve/admin-commands.js';
import { describeExtent, planLoss, prefixOf, refusalOf, type LossPlan } from './loss-plan.js';
import { reopenLostSlots } from './reassign-lost-slots.js';

const MAX_ATTEMPTS = 5;

export interface LossOptions {
  readonly isDryRun?: boolean;
  /** Prompts the operator before entire slots are abandoned. */
  readonly confirm?: () => Promise<boolean>;
}

/** @throws ServeError */
export async function acceptLoss(
  access: MemberClient,
  screen: Pick<OutputPrinter, 'line'>,
  member: MemberName,
  { isDryRun, confirm }: LossOptions = {},
): Promise<void> {
  const plan = await checkedPlan(access, member);
  const { forcedVersion, abandoned, promotions, emptied, lostSlots } = plan;
  const lostCount = lostSlots.size;
  const refusals = [...plan.refusals];
  if (abandoned.length + promotions.length + lostCount === 0)
    throw new ServeError('REFUSED', refusals.join('\n') || `${member} has no shard`);
  for (const line of describeExtent(
    plan,
    (ms) => `${new Date(ms).toISOString().slice(0, 19).replace('T', ' ')} UTC`,
  ))
    screen.line(line);
  if (isDryRun === true) return screen.line('Nothing was changed.');
  if (lostCount > 0 && (await confirm?.()) === false) throw new ServeError('REFUSED', 'Nothing was changed.');

  if (forcedVersion !== null) await sendWhenIdle(access, member, 'force-layout', String(forcedVersion));
  const ranges = formatSlots(lostSlots);
  const failures: string[] = [];
  for (const local of promotions) {
    try {
      await promote(access, screen, member, local, ranges);
    } catch (error) {
      if (!(error instanceof ServeError && error.code === 'REFUSED')) throw error;
      failures.push(prefixOf(local.localServer.shard) + error.message);
    }
  }
  if (failures.length > 0 && (lostCount > 0 || failures.length === promotions.length))
    throw new ServeError('REFUSED', failures.join('\n'));
  for (const refusal of [...failures, ...refusals]) screen.line(refusal);
  if (lostCount === 0) return;
  await reopenLostSlots(
    access,
    { platform: access.machine, print: (line) => screen.line(line) },
    member,
    emptied,
    lostSlots,
  );
  screen.line('The lost slots are empty now, and take writes. To get their keys back from a backup:');
  screen.line(`  vedette restore --from LOCATION ${shortName(member)} --slots ${ranges}`);
}

async function checkedPlan(access: MemberClient, member: MemberName): Promise<LossPlan> {
  for (let former = new SlotSet(); ; await delay(access.machine.timers, PEER_ROUND_MS)) {
    // This machine may reach members that the named member cannot reach.
    const reports = await access.fetchAllReports(member);
    const groupView = reports[0].group && GroupView.of(reports);
    if (groupView === null)
      throw new ServeError(
        'REFUSED',
        `${member} refuses: ${reports[0].trouble?.text ?? 'this member has no group yet'}`,
      );
    const plan = planLoss(groupView);
    // The source and the target of a slot migration report at different times, so its slots can seem lost in a single check.
    if (plan.lostSlots.isSubsetOf(former)) {
      for (const local of plan.promotions) await expectNoMaster(access, local);
      return plan;
    }
    former = plan.lostSlots;
  }
}

/** Checks that no master is running, because a server can be a working master while its member hangs. @throws ServeError */
async function expectNoMaster(access: MemberClient, local: LocalGroupView): Promise<void> {
  const scope = { list: local.groupView.list, shard: local.localServer.shard };
  const silent = silentIn(local);
  const leads = await Promise.all(silent.map((name) => access.isMaster(name, scope)));
  if (leads.includes(true))
    throw new ServeError(
      'REFUSED',
      refusalOf(local, `the server of ${silent[leads.indexOf(true)]} is running as master`),
    );
}

async function promote(
  access: MemberClient,
  screen: Pick<OutputPrinter, 'line'>,
  member: MemberName,
  local: LocalGroupView,
  lostSlots: string,
): Promise<void> {
  const { localServer, shard } = local;
  const prefix = prefixOf(localServer.shard);
  const formerTerm = localServer.view?.term ?? 0;
  await sendWhenIdle(
    access,
    member,
    'accept-loss',
    serverName(localServer.name, localServer.shard?.number),
    lostSlots,
  );
  // A member that has replicated the data can become the master before the next report.
  const hasMaster = (report: Report): boolean => {
    const view = serverIn(report, localServer.shard)?.view ?? null;
    return view !== null && (view.isLeading || (view.isInSync && view.term > formerTerm));
  };
  const master =
    serverIn(await untilReport(access, member, hasMaster), localServer.shard)?.view?.master ?? member;
  screen.line(`${prefix}${master} is the master. Members without data will resynchronize from it.`);
  const silent = silentIn(local);
  if (silent.length < majorityOf(shard.members.length)) return;
  screen.line(
    `${prefix}Warning: ${silent.join(', ')} did not answer. If they are only partitioned, they may still accept writes, which are lost when they reconnect to ${member}. In that case stop ${member} now, and start it with an empty data directory.`,
  );
}

/** Retries the request, because a member refuses it while saving a layout, which the previous step may have changed. @throws ServeError */
async function sendWhenIdle(
  access: MemberClient,
  ...request: Parameters<MemberClient['request']>
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await access.request(...request);
      return;
    } catch (error) {
      const isTemporary = error instanceof ServeError && error.message.endsWith('try again');
      if (!isTemporary || attempt === MAX_ATTEMPTS) throw error;
      await delay(access.machine.timers, PEER_ROUND_MS);
    }
  }
}

function silentIn({ groupView, shard }: LocalGroupView): MemberName[] {
  return shard.members.filter((name) => groupView.contacts.get(name)?.kind !== 'answered');
}
