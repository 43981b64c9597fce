/** Executes the admin commands that arrive at a member's peer port, from `vedette group` or from another member. */
import type { Logger } from '../base/log/logger.js';
import { count, parseJson } from '../base/platform/json-schemas.js';
import { parseSlots } from '../cluster/view/slot-ranges.js';
import type { AccessCoordinator } from './access/access-coordinator.js';
import type { ConfigLedger } from './access/config-ledger.js';
import { listChanges } from './access/config-change-listing.js';
import type { SecretRotationController } from './access/secret-rotation-controller.js';
import type { ServerLink } from './access/server-link.js';
import type { AdmissionController } from './admission/admission-controller.js';
import type { DatasetIdentityController } from './controllers/dataset-identity-controller.js';
import { acceptLossRefusal } from './decisions/accept-loss-preconditions.js';
import { decideForcing } from './decisions/forced-shard-layout.js';
import { GroupView } from './decisions/group-view.js';
import { LocalGroupView } from './decisions/local-group-view.js';
import type { MemberDirectory } from './directory/member-directory.js';
import type { GroupFormationController } from './group-formation-controller.js';
import { decideChange, decideEmptying, decideFinish } from './decisions/shard-layout-requests.js';
import {
  isShardedLayout,
  layoutRequestShape,
  shardIdShape,
  type ShardedLayout,
} from './model/shard-layout.js';
import { serverName } from './model/member-list.js';
import { describeBlocker, type Report } from './model/status-report.js';
import type { Peers } from './peers/peers.js';
import type { AdminCommand, AdminCallback, AdminRequest } from './peers/protocol.js';
import type { Servers } from './supervision/servers.js';
import type { Supervisor } from './supervision/supervisor.js';

/** The member's state and components at the time when an admin command arrives. */
export interface AdminContext {
  readonly report: Report;
  readonly isRunning: boolean;
  readonly servers: Servers;
  readonly log: Logger;
  readonly memberDirectory: MemberDirectory;
  readonly ledger: ConfigLedger;
  readonly peers: Peers;
  readonly accessCoordinator: AccessCoordinator;
  readonly secretController: SecretRotationController;
  readonly admissionController: AdmissionController;
  readonly formationController: GroupFormationController;
  readonly datasets: DatasetIdentityController;
  readonly onChange: () => void;
}

/** These admin commands discard data, so the member decides on them only with reports that are newer than the request. */
const LOSSY_COMMANDS: readonly AdminCommand[] = ['accept-loss', 'force-layout', 'empty-shard', 'adopt-slots'];

const NOT_SHARDED = 'this group was set up without --shards';

export function handleAdminCommand(
  contextNow: () => AdminContext,
  request: AdminRequest,
  done: AdminCallback,
): void {
  const context = contextNow();
  if (!LOSSY_COMMANDS.includes(request.order)) return executeAdminCommand(context, request, done);
  // Refreshes the reports first, because a member with more of the data may have returned since the last ones.
  context.peers.afterRound(() =>
    executeAdminCommand(contextNow(), request, (refusal, results) =>
      refusal === null ? context.datasets.recordLoss(() => done(null, results)) : done(refusal),
    ),
  );
}

function executeAdminCommand(context: AdminContext, request: AdminRequest, done: AdminCallback): void {
  const { order, subject } = request;
  const { report, servers, memberDirectory, peers, accessCoordinator } = context;
  if (order === 'prove-lead') return proveLead(supervisorOf(servers, subject)?.access.link ?? null, done);
  if (order === 'list-changes') {
    const { changes, files } = context.ledger;
    return done(null, { changes: listChanges(changes.all(), files ?? [], [report, ...peers.reports]) });
  }
  context.log.notice(`Received the admin command ${order}.`);
  if (
    order === 'change-layout' ||
    order === 'finish-layout' ||
    order === 'force-layout' ||
    order === 'empty-shard'
  )
    return changeLayout(context, order, subject, done);
  if (!context.isRunning || memberDirectory.pending !== null)
    return done('this member is busy or has stopped; try again');
  const groupView = report.group && new GroupView(report, report.group, peers.contacts);
  switch (order) {
    case 'revert':
    case 'rotate-secret':
      if (!servers.haveStarted || groupView === null) return done('this member has not joined a group');
      return order === 'revert'
        ? accessCoordinator.revert(groupView, subject, done)
        : context.secretController.rotate(groupView, done);
    case 'separate':
      if (servers.haveStarted || groupView === null)
        return done('this member was not started from a copied data directory');
      return done(context.admissionController.separateOnCommand(groupView));
    case 'start-empty':
      return startEmpty(context, groupView, done);
    case 'adopt-sidecars':
      if (!servers.haveStarted || groupView === null) return done('this member has not joined a group');
      if (!context.datasets.adoptSidecars(groupView, () => done(null))) done('no sidecar refuses this group');
      return;
    case 'accept-loss':
    case 'adopt-slots': {
      if (report.trouble !== undefined) return done(describeBlocker(report.trouble));
      if (!servers.haveStarted || groupView === null) return done('this member has no group yet');
      if (!groupView.hasProbedAll)
        return done('this member has not contacted all other members yet; try again');
      return acceptLoss(context, groupView, request, done);
    }
  }
}

function startEmpty(context: AdminContext, groupView: GroupView | null, done: AdminCallback): void {
  const { report, peers, formationController, datasets, memberDirectory, servers } = context;
  if (groupView === null) {
    if (![report, ...peers.reports].some(({ signs }) => signs?.some(({ kind }) => kind === 'file')))
      return done('the group is not formed yet, and no data file prevents that');
    formationController.ignoresFiles = true;
    context.onChange();
    return done(null);
  }
  if (!memberDirectory.isWithheld) return done('the group does not wait for that');
  if (!servers.haveStarted) return done('this member has not joined its group yet; try again');
  datasets.startEmpty(groupView, () => done(null));
}

function changeLayout(
  { servers, isRunning }: AdminContext,
  order: AdminCommand,
  subject: string,
  done: AdminCallback,
): void {
  const { layouts } = servers;
  if (layouts === null) return done(NOT_SHARDED);
  if (!isRunning || !servers.haveStarted) return done('this member has not joined a group; try again');
  const request = (decide: (groupView: GroupView, layout: ShardedLayout) => ShardedLayout | string): void =>
    layouts.request(
      (groupView, layout) => (isShardedLayout(layout) ? decide(groupView, layout) : NOT_SHARDED),
      done,
    );
  if (order === 'finish-layout') return request(decideFinish);
  if (order === 'force-layout') {
    const version = parseJson(subject, count);
    if (version === null) return done('the requested version is not valid');
    return layouts.request((groupView, layout) => decideForcing(groupView, layout, version), done, true);
  }
  if (order === 'empty-shard') {
    const id = parseJson(subject, shardIdShape);
    if (id === null) return done('the requested shard is not valid');
    return request((groupView, layout) => decideEmptying(groupView, layout, id));
  }
  const goal = parseJson(subject, layoutRequestShape);
  if (goal === null) return done('the requested layout is not valid');
  request((groupView, layout) => decideChange(groupView, layout, goal));
}

/** @param subject a `serverName`; it may be empty if the member has only one server */
function supervisorOf({ supervisors }: Servers, subject: string): Supervisor | undefined {
  return supervisors.find(
    ({ shard, context }) =>
      shard === undefined || serverName(context.settings.self, shard.number) === subject,
  );
}

function acceptLoss(
  { servers }: AdminContext,
  groupView: GroupView,
  { order, subject, lostSlots }: AdminRequest,
  done: AdminCallback,
): void {
  const supervisor = supervisorOf(servers, subject);
  const local = supervisor && LocalGroupView.of(groupView, supervisor.shard);
  if (!local || !supervisor.controller) return done('this member has no server of that shard');
  const { trouble } = local.localServer;
  const { controller } = supervisor;
  if (order === 'adopt-slots') {
    if (controller.recovery === null) return done('this group has no slots');
    return controller.recovery.adopt(local, parseSlots(lostSlots), done);
  }
  const refusalReason = trouble === undefined ? acceptLossRefusal(local) : describeBlocker(trouble);
  if (refusalReason === null) controller.acceptLoss(local, lostSlots, done);
  else done(refusalReason);
}

function proveLead(link: ServerLink | null, done: AdminCallback): void {
  if (link === null) return done('this member has no server');
  link.checkLeadership((leads) => done(leads ? null : 'its server is not the master'));
}
