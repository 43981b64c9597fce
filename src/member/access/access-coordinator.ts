/**
 * Replicates the group's ACL users and settings between members. This class serializes and commits the changes that the member's servers
 * make.
 *
 * ACL SETUSER, ACL DELUSER and CONFIG SET must apply to the whole group and survive a failover. They cannot use the replication stream,
 * because backups and stock replicas read that stream, witnesses do not, and each shard has its own. So members have a second protocol,
 * whose invariant is that every later master has each acknowledged change.
 *
 * Each member stores a *ledger* with the latest change of each user and directive (config-ledger.ts). Members merge each other's ledgers, and the
 * higher version wins (config-ledger-sync.ts). A change goes through these steps:
 *
 * 1. The server postpones the command, and its member requests a *turn* from the leader's member (config-change-queue.ts) and fetches the ledgers
 *    of a majority. So only one server makes changes at a time, and it starts from the latest rules.
 * 2. The server runs the command, and the member records the resulting values in its ledger (server-access-sync.ts).
 * 3. The client gets its reply when all members of each shard have stored and applied the change, or a majority that includes a proven
 *    master (config-change-commit.ts).
 *
 * After a start, a promotion or an absence, a server holds the commands that depend on users and settings until its member has fetched the
 * ledgers of a majority, which overlaps the majority of step 3 (config-change-quorums.ts). instance/administration/managed-server.ts has the server's
 * side.
 */
import type { Assignment, Subject } from '../../instance/administration/config-changes.js';
import type { Logger } from '../../base/log/logger.js';
import type { GroupView } from '../decisions/group-view.js';
import { LocalGroupView } from '../decisions/local-group-view.js';
import type { ShardView } from '../decisions/shard-view.js';
import { StatusConditionTimer } from '../model/status-condition-timer.js';
import type { MemberName } from '../model/member-list.js';
import type { AccessReport } from '../model/status-report.js';
import { shardName, type ShardId } from '../model/shard-layout.js';
import { TOMBSTONE_MS } from '../timeouts.js';
import { ConfigChangeQueue, coordinatingMember } from './config-change-queue.js';
import { ConfigChangeCommit, type LeadershipCheck } from './config-change-commit.js';
import { ConfigFilePrecedence } from './config-file-precedence.js';
import { ConfigLedgerSync } from './config-ledger-sync.js';
import { ServerAccessSync, type ChangeCoordinator, type ServerAccessContext } from './server-access-sync.js';
import type { ServerLink } from './server-link.js';

export interface AccessCoordinatorContext extends ServerAccessContext {
  readonly self: MemberName;
  readonly log: Logger;
  readonly checkLeadership: LeadershipCheck;
}

export class AccessCoordinator implements ChangeCoordinator {
  readonly queue: ConfigChangeQueue;
  readonly ledgerExchange: ConfigLedgerSync;

  /** The member's servers, by shard number. */
  private readonly servers = new Map<number | undefined, ServerAccessSync>();
  /** The local servers that have a batch of changes waiting or unconfirmed. The first of them gets the member's turn. */
  private readonly waiting = new Set<ServerAccessSync>();
  private groupView: GroupView | null = null;
  private readonly conditionTimer: StatusConditionTimer<'forget'>;
  private readonly commits = new Map<ConfigChangeCommit, (problem: string | null) => void>();
  private readonly files: ConfigFilePrecedence;

  constructor(private readonly context: AccessCoordinatorContext) {
    const { platform, self, ledger, log } = context;
    this.conditionTimer = new StatusConditionTimer(context.schedule);
    this.queue = new ConfigChangeQueue(platform.clock, () => context.onChange());
    this.ledgerExchange = new ConfigLedgerSync(ledger);
    this.files = new ConfigFilePrecedence(platform.hash, self, ledger, log);
  }

  /** Whether a change or a closed access gate is waiting for requests that may have to be retried. */
  get hasWork(): boolean {
    return this.commits.size > 0 || [...this.servers.values()].some(({ hasWork }) => hasWork);
  }

  get wantsTurn(): boolean {
    return this.waiting.size > 0;
  }

  get report(): Pick<AccessReport, 'appliedLedger' | 'isInformed' | 'isInDoubt' | 'files'> {
    const { ledger } = this.context;
    const reports = [...this.servers.values()].map(({ report }) => report);
    const isApplied = ledger.isSaved && reports.every(({ appliedLedger }) => appliedLedger !== null);
    return {
      appliedLedger: isApplied ? ledger.digest : null,
      isInformed: ledger.isInformed,
      isInDoubt: reports.some(({ isInDoubt }) => isInDoubt),
      files: this.files.localFile,
    };
  }

  addServer(shard: ShardId | undefined): ServerAccessSync {
    const access = new ServerAccessSync(shard, this.context, this);
    this.servers.set(shard?.number, access);
    return access;
  }

  removeServer(access: ServerAccessSync): void {
    access.attach(null);
    this.servers.delete(access.shard?.number);
  }

  private linkTo(shard: ShardId | undefined): ServerLink | null {
    return this.servers.get(shard?.number)?.link ?? null;
  }

  /** @param groupView null before the member has a group */
  reconcile(groupView: GroupView | null): void {
    this.groupView = groupView;
    const servers = [...this.servers.values()].flatMap((access) => {
      const view = groupView && LocalGroupView.of(groupView, access.shard);
      return view === undefined ? [] : { access, view };
    });
    this.queue.update(this.context.self, this.wantsTurn);
    for (const { access, view } of servers) access.reconcile(view);
    if (groupView !== null) {
      this.checkCommits(groupView);
      this.purgeTombstones(groupView);
      if (servers.some(({ access }) => access.link?.status?.doubt === 0))
        this.deleteRemovedFileUsers(groupView);
    }
    for (const { access, view } of servers) access.sendInstruction(view);
  }

  requestTurn(access: ServerAccessSync): void {
    this.waiting.add(access);
  }

  releaseTurn(access: ServerAccessSync): void {
    if (!this.waiting.delete(access)) return;
    if (this.wantsTurn) this.context.onChange();
    else this.queue.update(this.context.self, false);
  }

  turnBlocker(access: ServerAccessSync, round: number): string | null {
    const { groupView } = this;
    const leader = groupView === null ? undefined : coordinatingMember(groupView);
    if (groupView === null || leader === undefined) return 'no member with a master answers';
    const [first] = this.waiting;
    return first === access && this.hasTurnFrom(leader, groupView, round)
      ? null
      : 'other members are making changes';
  }

  recordConfigFile(lines: readonly Assignment[], harmful: readonly Subject[]): void {
    if (this.groupView !== null) this.files.recordFile(this.groupView, lines, harmful);
  }

  commitCommands(assignments: readonly Assignment[], done: (problem: string | null) => void): void {
    this.files.recordCommands(this.groupView, assignments);
    this.commit(done);
  }

  /** Reverts a change, even while the servers refuse all logins. The callback gets the error, or null. */
  revert(groupView: GroupView, subject: Subject, done: (problem: string | null) => void): void {
    if (!groupView.hasMajority) return done('most members do not answer, so nothing was changed');
    if ((this.context.ledger.changes.get(subject)?.words ?? null) === null)
      return done(`the group has no change of the ${subject}`);
    this.context.log.notice(`Reverting the change to the ${subject}.`);
    this.context.ledger.record([{ subject, words: null, overrides: [] }]);
    this.commit(done);
  }

  private deleteRemovedFileUsers(groupView: GroupView): void {
    if (
      groupView.shards[0].master?.name === groupView.localMember.name &&
      this.isLedgerAppliedEverywhere(groupView)
    )
      this.files.deleteUsersOfRemovedLines(groupView);
  }

  private isLedgerAppliedEverywhere(groupView: GroupView): boolean {
    const { digest } = this.context.ledger;
    return (
      groupView.agreementOn(groupView.list)?.every(({ access }) => access?.appliedLedger === digest) === true
    );
  }

  private hasTurnFrom(leader: MemberName, { contacts }: GroupView, round: number): boolean {
    const { context } = this;
    const contact = contacts.get(leader);
    return leader === context.self
      ? this.queue.update(leader, true)
      : contact?.kind === 'answered' && contact.round >= round && contact.grantsTurn === true;
  }

  private commit(done: (problem: string | null) => void): void {
    const { context } = this;
    const checkLeadership: LeadershipCheck = (member, shard, callback) => {
      const onResponse = (leads: boolean): void => {
        callback(leads);
        if (leads) context.onChange();
      };
      const link = member === context.self ? this.linkTo(shard) : null;
      if (link !== null) link.checkLeadership(onResponse);
      else context.checkLeadership(member, shard, onResponse);
    };
    this.commits.set(new ConfigChangeCommit(context.platform.clock.monotonicMs(), checkLeadership), done);
    context.onChange();
  }

  private checkCommits(groupView: GroupView): void {
    const { ledger, platform } = this.context;
    for (const [commit, done] of this.commits) {
      const unconfirmed = commit.reconcile(groupView, ledger.digest, platform.clock.monotonicMs());
      if (unconfirmed === null) continue;
      this.commits.delete(commit);
      done(unconfirmed.length === 0 ? null : describeUnconfirmed(unconfirmed, groupView));
    }
  }

  private purgeTombstones(groupView: GroupView): void {
    const { ledger, platform } = this.context;
    if (
      !this.conditionTimer.hasHeld('forget', true, TOMBSTONE_MS) ||
      !this.isLedgerAppliedEverywhere(groupView)
    )
      return;
    this.conditionTimer.hasHeld('forget', false, 0);
    const linesAbout = this.files.linesIn(groupView);
    ledger.purgeTombstones(
      Math.floor(platform.clock.nowMs() - TOMBSTONE_MS),
      (subject) => linesAbout(subject).length > 0,
    );
  }
}

function describeUnconfirmed(unconfirmed: readonly ShardView[], { list }: GroupView): string {
  const nameOf = ({ layoutEntry, members }: ShardView): string =>
    layoutEntry === undefined ? `the shard of ${members.join(', ')}` : shardName(layoutEntry);
  const shards = unconfirmed.map(nameOf).join(' and ');
  const start = list.isCluster
    ? `The change is missing at ${shards}`
    : 'The master and most members have not confirmed the change';
  return `${start}. It is in force at some members, and spreads when the members can be reached.`;
}
