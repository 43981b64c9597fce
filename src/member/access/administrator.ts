/**
 * A member's share in the users and settings of its group. It brings the ledger to its server, opens the server's gate
 * (instance/administration/access-gate.ts), and takes the server's changes to the group.
 */
import type { Assignment, Subject } from '../../instance/administration/changes.js';
import type { Instruction, ServerStatus } from '../../instance/administration/protocol.js';
import type { Logger } from '../../base/log/logger.js';
import type { Platform } from '../../base/platform/platform.js';
import type { GroupView } from '../decisions/group-view.js';
import { ConditionTimer } from '../model/condition-timer.js';
import { majorityOf, type MemberName } from '../model/member-list.js';
import type { AccessReport } from '../model/report.js';
import type { ServerProcess } from '../components/server-process.js';
import type { Schedule } from '../model/schedule.js';
import type { Peers } from '../peers/peers.js';
import { CHANGE_TIMEOUT_MS, PROPAGATION_MS, TOMBSTONE_MS } from '../times.js';
import { ChangeQueue, orderingMember } from './change-queue.js';
import { Commit } from './commit.js';
import { ConfigFiles } from './config-files.js';
import { LedgerExchange } from './ledger-exchange.js';
import type { Ledger } from './ledger.js';
import {
  hasAllChanges,
  hasSilentReplica,
  hasOpenMaster,
  hasTried,
  heardIn,
  ownQuorum,
  type Quorum,
} from './quorums.js';
import { ServerLink } from './server-link.js';

export interface AdministratorContext {
  readonly platform: Platform;
  readonly self: MemberName;
  readonly log: Logger;
  readonly ledger: Ledger;
  readonly peers: Peers;
  readonly schedule: Schedule;
  readonly flagLines: readonly Assignment[];
  /** Asks another member whether its server is the master at this moment. */
  askLeads(name: MemberName, callback: (leads: boolean) => void): void;
  onChange(): void;
}

/** The way of one batch of the server. */
type Work =
  | { readonly kind: 'asking'; readonly batch: number; readonly round: number; readonly sinceMs: number }
  | { readonly kind: 'deciding'; readonly batch: number; readonly refusal: string | null }
  | { readonly kind: 'committing'; readonly batch: number }
  | { readonly kind: 'done'; readonly batch: number; readonly problem: string | null };

export class Administrator {
  readonly queue: ChangeQueue;
  readonly ledgerExchange: LedgerExchange;
  /** From the first waiting command of a batch until its confirmation. */
  wantsTurn = false;
  /** Null while the member has no server. */
  link: ServerLink | null = null;
  private readonly conditions: ConditionTimer<'alone' | 'forget'>;
  private readonly commits = new Map<Commit, (problem: string | null) => void>();
  private readonly files: ConfigFiles;
  private runId = '';
  private hasTakenEdits = false;
  private work: Work | null = null;
  /** The round of questions that began after a closing of the gate. Before the first one a member asks in order to be informed. */
  private inquiry: { readonly closing: number; readonly round: number } | null = null;
  private keptReplicas: readonly string[] | undefined;

  constructor(private readonly context: AdministratorContext) {
    const { platform, self, ledger, log } = context;
    this.conditions = new ConditionTimer(context.schedule);
    this.queue = new ChangeQueue(platform.clock, () => context.onChange());
    this.ledgerExchange = new LedgerExchange(ledger);
    this.files = new ConfigFiles(platform.hash, self, ledger, log);
  }

  /** A change or a closed gate waits for requests that may have to be retried. */
  get hasWork(): boolean {
    return this.work !== null || this.commits.size > 0 || this.isGateClosed;
  }

  get isGateClosed(): boolean {
    return this.link !== null && this.link.status?.doubt !== 0;
  }

  get report(): Pick<AccessReport, 'appliedLedger' | 'isInformed' | 'isInDoubt' | 'files'> {
    const { ledger } = this.context;
    const { link } = this;
    // A server starts with a closed gate.
    const isApplied = link === null || link.server.run === 0 || link.status?.digest === ledger.digest;
    return {
      appliedLedger: ledger.isSaved && isApplied ? ledger.digest : null,
      isInformed: ledger.isInformed,
      isInDoubt: this.isGateClosed,
      files: this.files.own,
    };
  }

  /** Follows the member's server. Called before the member's report is used. */
  attach(server: ServerProcess | null): void {
    if (server !== (this.link?.server ?? null)) {
      this.link?.close();
      this.link = server && new ServerLink(server, this.context.flagLines, () => this.context.onChange());
    }
    this.link?.refresh();
    const runId = this.link?.status?.runId ?? '';
    if (runId === this.runId) return;
    this.runId = runId;
    this.hasTakenEdits = false;
    this.work = this.inquiry = null;
    this.releaseTurn();
  }

  /** @param groupView null before the member has a group */
  reconcile(groupView: GroupView | null): void {
    const { link, context } = this;
    const { ledger } = context;
    const status = link?.status ?? null;
    const confirms = groupView === null ? status?.doubt : this.inquire(groupView, status);
    this.queue.ask(context.self, this.wantsTurn);
    if (status !== null) this.advance(groupView, status);
    if (groupView !== null) {
      this.checkCommits(groupView);
      this.forgetOld(groupView);
      if (status?.doubt === 0) this.takeLostLines(groupView);
    }
    const { work, keptReplicas } = this;
    const isCutOff = groupView !== null && status?.doubt === 0 && !status.isMaster && isCutOffIn(groupView);
    const instruction: Omit<Instruction, 'runId'> = {
      ledger:
        status === null || status.digest === ledger.digest
          ? undefined
          : {
              digest: ledger.digest,
              position: ledger.position,
              changes: ledger.changesAfter(status.position),
            },
      confirms: confirms || undefined,
      isCutOff: isCutOff || undefined,
      turn: work?.kind === 'deciding' ? work : undefined,
      outcome: work?.kind === 'done' ? work : undefined,
      keptReplicas,
    };
    link?.tell(instruction, () => {
      if (this.keptReplicas === keptReplicas) this.keptReplicas = undefined;
      if (this.work === work && (work?.kind === 'deciding' || work?.kind === 'done')) this.work = null;
    });
  }

  /** Disconnects the replicas that have logged in as members and are at other addresses. */
  keepOnlyReplicas(addresses: readonly string[]): void {
    this.keptReplicas = addresses;
  }

  /** Takes a change back, also while the servers let nobody in. The callback gets the problem, or null. */
  revert(groupView: GroupView, subject: Subject, done: (problem: string | null) => void): void {
    if (!groupView.hasMajority) return done('most members do not answer, so nothing was changed');
    if ((this.context.ledger.changes.get(subject)?.words ?? null) === null)
      return done(`the group has no change of the ${subject}`);
    this.context.log.notice(`Taking back the change of the ${subject}.`);
    this.context.ledger.record([{ subject, words: null, overrides: [] }]);
    this.commit(done);
  }

  close(): void {
    this.attach(null);
  }

  /** Returns the closing of the gate that can end now. */
  private inquire(groupView: GroupView, status: ServerStatus | null): number | undefined {
    const { ledger, peers } = this.context;
    const closing = status?.doubt ?? 0;
    // A server that has opened its gate by itself has not compared its file with the changes.
    if (closing === 0 && ledger.isInformed && (status === null || this.hasTakenEdits)) return undefined;
    if (this.inquiry?.closing !== closing) {
      this.inquiry = { closing, round: peers.beginRound() };
      this.conditions.hasHeld('alone', false, 0);
    }
    const quorum = ownQuorum(groupView);
    const heard = heardIn(groupView, this.inquiry.round);
    const works = groupView.own.server?.counts === true && hasTried(groupView, quorum, this.inquiry.round);
    const isAlone = !hasSilentReplica(quorum, heard, this.link?.server.view?.replicas ?? []);
    const isSure =
      hasAllChanges(quorum, heard) ||
      (status?.isMaster !== true && hasOpenMaster(heard.slice(1))) ||
      // A master that works without most members, as after `accept-loss`, goes on with the changes that the others have.
      this.conditions.hasHeld('alone', works && isAlone && status?.isMaster === true, PROPAGATION_MS);
    if (!isSure) return undefined;
    ledger.noteInformed();
    const lines = this.link?.files;
    if (status !== null && lines && !this.hasTakenEdits)
      this.files.takeFile(groupView, lines, status.harmful);
    this.hasTakenEdits = status !== null;
    return closing;
  }

  private takeLostLines(groupView: GroupView): void {
    if (groupView.shards[0].master === groupView.own && this.isLedgerShared(groupView))
      this.files.deleteUsersOfLostLines(groupView);
  }

  private isLedgerShared(groupView: GroupView): boolean {
    const { digest } = this.context.ledger;
    return (
      groupView.agreementOn(groupView.list)?.every(({ access }) => access?.appliedLedger === digest) === true
    );
  }

  private advance(groupView: GroupView | null, status: ServerStatus): void {
    const { wantedBatch, batch, isOpen } = status;
    const { work, context } = this;
    const nowMs = context.platform.clock.monotonicMs();
    if (batch !== null && (work === null || work.batch < batch.number)) {
      this.commitBatch(groupView, batch.number, batch.assignments);
    } else if (work === null && wantedBatch !== null) {
      this.wantsTurn = true;
      this.work = { kind: 'asking', batch: wantedBatch, round: context.peers.beginRound(), sinceMs: nowMs };
      this.advance(groupView, status);
    } else if (work?.kind === 'asking') {
      const obstacle = this.obstacleToTurn(groupView, work.round);
      if (obstacle?.isFinal === false && nowMs - work.sinceMs < CHANGE_TIMEOUT_MS) return;
      const refusal = obstacle && `TRYAGAIN The change was not made, because ${obstacle.reason}`;
      this.work = { kind: 'deciding', batch: work.batch, refusal };
      if (refusal !== null) this.releaseTurn();
    } else if (work === null && !isOpen) {
      this.releaseTurn();
    }
  }

  private obstacleToTurn(
    groupView: GroupView | null,
    round: number,
  ): { reason: string; isFinal: boolean } | null {
    if (groupView === null) return { reason: 'the group is not formed yet', isFinal: true };
    const quorum = ownQuorum(groupView);
    const heard = heardIn(groupView, round);
    if (!hasAllChanges(quorum, heard)) {
      const silent = quorum.filter((name) => !heard.some((report) => report.name === name));
      return { reason: `too few members answer; missing are ${silent.join(', ')}`, isFinal: false };
    }
    const leader = orderingMember(groupView);
    if (leader === undefined) return { reason: 'no member with a master answers', isFinal: false };
    return this.hasTurnFrom(leader, groupView, round)
      ? null
      : { reason: 'other members are making changes', isFinal: false };
  }

  private hasTurnFrom(leader: MemberName, { contacts }: GroupView, round: number): boolean {
    const { context } = this;
    const contact = contacts.get(leader);
    return leader === context.self
      ? this.queue.ask(leader, true)
      : contact?.kind === 'answered' && contact.round >= round && contact.grantsTurn === true;
  }

  private releaseTurn(): void {
    if (!this.wantsTurn) return;
    this.wantsTurn = false;
    this.queue.ask(this.context.self, false);
  }

  private commitBatch(groupView: GroupView | null, batch: number, assignments: readonly Assignment[]): void {
    this.files.takeCommands(groupView, assignments);
    const work = { kind: 'committing', batch } as const;
    this.work = work;
    this.commit((problem) => {
      if (this.work !== work) return;
      this.releaseTurn();
      this.work = { kind: 'done', batch, problem: problem && `INCOMPLETE ${problem}` };
    });
  }

  private commit(done: (problem: string | null) => void): void {
    const { context } = this;
    const askLeads: AdministratorContext['askLeads'] = (name, callback) => {
      const onAnswer = (leads: boolean): void => {
        callback(leads);
        if (leads) context.onChange();
      };
      if (name === context.self && this.link !== null) this.link.askLeads(onAnswer);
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
      done(lacking.length === 0 ? null : describeLack(lacking, groupView.list.isCluster));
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

function isCutOffIn(groupView: GroupView): boolean {
  const quorum = ownQuorum(groupView);
  const count = quorum.filter((name) => groupView.reportOf(name) !== undefined).length;
  return count < majorityOf(quorum.length) && !hasOpenMaster(groupView.others);
}

function describeLack(lacking: readonly Quorum[], isCluster: boolean): string {
  const shards = lacking.map((names) => `the shard of ${names.join(', ')}`).join(' and ');
  const start = isCluster
    ? `The change is missing at ${shards}`
    : 'The master and most members have not confirmed the change';
  return `${start}. It is in force at some members, and spreads when the members can be reached.`;
}
