/** A member's share in the users and settings of its group. It orders and commits the changes of its servers (server-access.ts). */
import type { Assignment, Subject } from '../../instance/administration/changes.js';
import type { Logger } from '../../base/log/logger.js';
import type { GroupView } from '../decisions/group-view.js';
import { ConditionTimer } from '../model/condition-timer.js';
import type { MemberName } from '../model/member-list.js';
import type { AccessReport } from '../model/report.js';
import type { ServerViews } from '../decisions/server-views.js';
import { shardedLayoutOf, shardName } from '../model/layout.js';
import { TOMBSTONE_MS } from '../times.js';
import { ChangeQueue, orderingMember } from './change-queue.js';
import { Commit } from './commit.js';
import { ConfigFiles } from './config-files.js';
import { LedgerExchange } from './ledger-exchange.js';
import type { Quorum } from './quorums.js';
import { ServerAccess, type ChangeCoordinator, type ServerAccessContext } from './server-access.js';
import type { ServerLink } from './server-link.js';

export interface AdministratorContext extends ServerAccessContext {
  readonly self: MemberName;
  readonly log: Logger;
  /** Asks another member whether this server is the master at this moment. */
  askLeads(server: MemberName, callback: (leads: boolean) => void): void;
}

export class Administrator implements ChangeCoordinator {
  readonly queue: ChangeQueue;
  readonly ledgerExchange: LedgerExchange;

  private readonly servers = new Map<MemberName, ServerAccess>();
  /** Each server from the first waiting command of a batch until its confirmation. The member's turn goes to the first. */
  private readonly waiting = new Set<ServerAccess>();
  private groupView: GroupView | null = null;
  private readonly conditions: ConditionTimer<'forget'>;
  private readonly commits = new Map<Commit, (problem: string | null) => void>();
  private readonly files: ConfigFiles;

  constructor(private readonly context: AdministratorContext) {
    const { platform, self, ledger, log } = context;
    this.conditions = new ConditionTimer(context.schedule);
    this.queue = new ChangeQueue(platform.clock, () => context.onChange());
    this.ledgerExchange = new LedgerExchange(ledger);
    this.files = new ConfigFiles(platform.hash, self, ledger, log);
  }

  /** A change or a closed gate waits for requests that may have to be retried. */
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
      files: this.files.own,
    };
  }

  addServer(name: MemberName): ServerAccess {
    const access = new ServerAccess(name, this.context, this);
    this.servers.set(name, access);
    return access;
  }

  removeServer(access: ServerAccess): void {
    access.attach(null);
    this.servers.delete(access.name);
  }

  linkTo(server: MemberName): ServerLink | null {
    return this.servers.get(server)?.link ?? null;
  }

  /** @param views null before the member has a group */
  reconcile(views: ServerViews | null): void {
    this.groupView = views?.member ?? null;
    const servers = [...this.servers.values()].flatMap((access) => {
      const view = views && views.of(access.name);
      return view === undefined ? [] : { access, view };
    });
    this.queue.ask(this.context.self, this.wantsTurn);
    for (const { access, view } of servers) access.reconcile(view);
    if (views !== null) {
      this.checkCommits(views.whole);
      this.forgetOld(views.member);
      if (servers.some(({ access }) => access.link?.status?.doubt === 0)) this.takeLostLines(views.member);
    }
    for (const { access, view } of servers) access.instruct(view);
  }

  requestTurn(access: ServerAccess): void {
    this.waiting.add(access);
  }

  releaseTurn(access: ServerAccess): void {
    if (!this.waiting.delete(access)) return;
    if (this.wantsTurn) this.context.onChange();
    else this.queue.ask(this.context.self, false);
  }

  obstacleToTurn(access: ServerAccess, round: number): string | null {
    const { groupView } = this;
    const leader = groupView === null ? undefined : orderingMember(groupView);
    if (groupView === null || leader === undefined) return 'no member with a master answers';
    const [first] = this.waiting;
    return first === access && this.hasTurnFrom(leader, groupView, round)
      ? null
      : 'other members are making changes';
  }

  takeFile(lines: readonly Assignment[], harmful: readonly Subject[]): void {
    if (this.groupView !== null) this.files.takeFile(this.groupView, lines, harmful);
  }

  takeCommands(assignments: readonly Assignment[], done: (problem: string | null) => void): void {
    this.files.takeCommands(this.groupView, assignments);
    this.commit(done);
  }

  /** Takes a change back, also while the servers let nobody in. The callback gets the problem, or null. */
  revert(groupView: GroupView, subject: Subject, done: (problem: string | null) => void): void {
    if (!groupView.hasMajority) return done('most members do not answer, so nothing was changed');
    if ((this.context.ledger.changes.get(subject)?.words ?? null) === null)
      return done(`the group has no change of the ${subject}`);
    this.context.log.notice(`Reverting the change to the ${subject}.`);
    this.context.ledger.record([{ subject, words: null, overrides: [] }]);
    this.commit(done);
  }

  private takeLostLines(groupView: GroupView): void {
    if (groupView.shards[0].master?.name === groupView.own.name && this.isLedgerShared(groupView))
      this.files.deleteUsersOfLostLines(groupView);
  }

  private isLedgerShared(groupView: GroupView): boolean {
    const { digest } = this.context.ledger;
    return (
      groupView.agreementOn(groupView.list)?.every(({ access }) => access?.appliedLedger === digest) === true
    );
  }

  private hasTurnFrom(leader: MemberName, { contacts }: GroupView, round: number): boolean {
    const { context } = this;
    const contact = contacts.get(leader);
    return leader === context.self
      ? this.queue.ask(leader, true)
      : contact?.kind === 'answered' && contact.round >= round && contact.grantsTurn === true;
  }

  private commit(done: (problem: string | null) => void): void {
    const { context } = this;
    const askLeads: AdministratorContext['askLeads'] = (name, callback) => {
      const onAnswer = (leads: boolean): void => {
        callback(leads);
        if (leads) context.onChange();
      };
      const link = this.linkTo(name);
      if (link !== null) link.askLeads(onAnswer);
      else context.askLeads(name, onAnswer);
    };
    this.commits.set(new Commit(context.platform.clock.monotonicMs(), askLeads), done);
    context.onChange();
  }

  private checkCommits(groupView: GroupView): void {
    const { ledger, platform } = this.context;
    for (const [commit, done] of this.commits) {
      const lacking = commit.reconcile(groupView, ledger.digest, platform.clock.monotonicMs());
      if (lacking === null) continue;
      this.commits.delete(commit);
      done(lacking.length === 0 ? null : describeLack(lacking, groupView));
    }
  }

  private forgetOld(groupView: GroupView): void {
    const { ledger, platform } = this.context;
    if (!this.conditions.hasHeld('forget', true, TOMBSTONE_MS) || !this.isLedgerShared(groupView)) return;
    this.conditions.hasHeld('forget', false, 0);
    const linesAbout = this.files.linesIn(groupView);
    ledger.forget(
      Math.floor(platform.clock.nowMs() - TOMBSTONE_MS),
      (subject) => linesAbout(subject).length > 0,
    );
  }
}

function describeLack(lacking: readonly Quorum[], { list, group }: GroupView): string {
  const nameOf = (names: Quorum): string => {
    const shard = shardedLayoutOf(group)?.shards.find(({ members }) => members === names);
    return shard === undefined ? `the shard of ${names.join(', ')}` : shardName(shard);
  };
  const shards = lacking.map(nameOf).join(' and ');
  const start = list.isCluster
    ? `The change is missing at ${shards}`
    : 'The master and most members have not confirmed the change';
  return `${start}. It is in force at some members, and spreads when the members can be reached.`;
}
