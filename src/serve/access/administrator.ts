/**
 * A member's share in the users and settings of its group. It brings the ledger to its server, ends the server's doubts
 * (administration/doubt.ts), and takes the server's changes to the group.
 */
import {
  bySubject,
  isSameWords,
  withChanges,
  withoutTraceless,
  type Assignment,
  type Change,
  type Subject,
} from '../../administration/changes.js';
import type { Instruction, ServerStatus } from '../../administration/protocol.js';
import type { Logger } from '../../log/logger.js';
import type { Platform, Timer } from '../../platform/platform.js';
import type { Outlook } from '../decisions/outlook.js';
import { ConditionTimer } from '../model/condition-timer.js';
import { dataMembers, majorityOf, type MemberName } from '../model/member-list.js';
import type { AccessReport } from '../model/report.js';
import type { Part } from '../parts/part.js';
import type { OwnServer } from '../parts/views.js';
import type { Peers } from '../peers/peers.js';
import { Commit } from './commit.js';
import { changesByEdits, changesByLostLines, fingerprintOf, linesAbout } from './files.js';
import type { Ledger } from './ledger.js';
import {
  hasAllChanges,
  hasSilentReplica,
  hasSureMaster,
  hasTried,
  heardIn,
  ownQuorum,
  type Quorum,
} from './quorums.js';
import { ServerLink } from './server-link.js';
import { Turns } from './turns.js';

/** While clients wait, the member looks this often. */
const HURRY_MS = 25;
/** A server that has worked for this time without most members, as after `accept-loss`, goes on with what the others have. */
const ALONE_MS = 3000;
const TURN_LIMIT_MS = 4500;
/** A deleted user is remembered for this time at least, which covers the differences between clocks. */
const REMEMBERED_MS = 3_600_000;
const FORGET_EVERY_MS = 600_000;

export interface AdministratorContext {
  readonly platform: Platform;
  readonly self: MemberName;
  readonly log: Logger;
  readonly ledger: Ledger;
  readonly peers: Peers;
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
  readonly turns: Turns;
  /** Null while the member has no server. */
  link: ServerLink | null = null;
  private readonly conditions: ConditionTimer<'alone' | 'forget'>;
  private readonly commits = new Map<Commit, (problem: string | null) => void>();
  private runId = '';
  private hasTakenEdits = false;
  private work: Work | null = null;
  /** The round of questions that began after a doubt. Before its first doubt a member asks in order to be informed. */
  private inquiry: { readonly doubt: number; readonly round: number } | null = null;
  private keptReplicas: readonly string[] | undefined;
  private fingerprints: { readonly of: unknown; readonly list: AccessReport['files'] } = {
    of: null,
    list: null,
  };
  private hurry: Timer | null = null;

  constructor(private readonly context: AdministratorContext) {
    this.conditions = new ConditionTimer(context.platform.clock);
    this.turns = new Turns(context.platform.clock, context.self, context.peers);
  }

  get isInDoubt(): boolean {
    return this.link !== null && this.link.status?.doubt !== 0;
  }

  get report(): Pick<AccessReport, 'appliedLedger' | 'isInformed' | 'isInDoubt' | 'files'> {
    const { ledger, platform } = this.context;
    const { link } = this;
    const { files, isInformed } = ledger.content;
    if (files !== this.fingerprints.of)
      this.fingerprints = {
        of: files,
        list: files?.map((line) => [line[0], fingerprintOf(platform.hash, line)] as const) ?? null,
      };
    // A server that starts is in doubt.
    const isApplied = link === null || link.server.run === 0 || link.status?.digest === ledger.digest;
    return {
      appliedLedger: ledger.isSaved && isApplied ? ledger.digest : null,
      isInformed,
      isInDoubt: this.isInDoubt,
      files: this.fingerprints.list,
    };
  }

  /** Follows the member's server. Called before the member's report is used. */
  attach(server: Part<OwnServer> | null): void {
    if (server !== (this.link?.server ?? null)) {
      this.link?.close();
      this.link =
        server && new ServerLink(server, this.context.platform.timers, () => this.context.onChange());
    }
    this.link?.refresh();
    const runId = this.link?.status?.runId ?? '';
    if (runId === this.runId) return;
    this.runId = runId;
    this.hasTakenEdits = false;
    this.work = this.inquiry = null;
    this.turns.release();
  }

  /** @param outlook null before the member has a group */
  look(outlook: Outlook | null): void {
    const { link, context } = this;
    const { ledger } = context;
    const status = link?.status ?? null;
    const confirms = outlook === null ? status?.doubt : this.inquire(outlook, status);
    if (status !== null) this.advance(outlook, status);
    if (outlook !== null) {
      this.lookAtCommits(outlook);
      this.forgetOld(outlook);
      if (status?.doubt === 0) this.takeLostLines(outlook);
    }
    const { work, keptReplicas } = this;
    const isCutOff = outlook !== null && status?.doubt === 0 && !status.isMaster && isCutOffIn(outlook);
    const instruction: Omit<Instruction, 'runId'> = {
      ledger:
        status?.digest === ledger.digest
          ? undefined
          : { digest: ledger.digest, changes: ledger.content.changes },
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
    if (this.work?.kind === 'asking' || this.commits.size > 0) this.lookAgainSoon();
  }

  /** Disconnects the replicas that have logged in as members and are at other addresses. */
  keepOnlyReplicas(addresses: readonly string[]): void {
    this.keptReplicas = addresses;
  }

  /** Adds changes to the ledger, from where they spread. */
  record(added: readonly Pick<Change, 'subject' | 'words' | 'overrides'>[]): void {
    const { ledger, self, platform } = this.context;
    ledger.update({ changes: withChanges(ledger.content.changes, added, self, platform.clock.nowMs()) });
  }

  /** Takes a change back, also while the servers let nobody in. The callback gets the problem, or null. */
  revert(outlook: Outlook, subject: Subject, done: (problem: string | null) => void): void {
    if (!outlook.hasMajority) return done('most members do not answer, so nothing was changed');
    if ((bySubject(this.context.ledger.content.changes).get(subject)?.words ?? null) === null)
      return done(`the group has no change of the ${subject}`);
    this.context.log.notice(`Taking back the change of the ${subject}.`);
    this.record([{ subject, words: null, overrides: [] }]);
    this.commit(done);
  }

  close(): void {
    this.attach(null);
    this.hurry?.cancel();
  }

  /** Returns the doubt that can be confirmed now. */
  private inquire(outlook: Outlook, status: ServerStatus | null): number | undefined {
    const { ledger, peers } = this.context;
    const doubt = status?.doubt ?? 0;
    // A server that has ended its doubt by itself has not compared its file with the changes.
    if (doubt === 0 && ledger.content.isInformed && (status === null || this.hasTakenEdits)) return undefined;
    if (this.inquiry?.doubt !== doubt) {
      this.inquiry = { doubt, round: peers.beginRound() };
      this.conditions.hasHeld('alone', false, 0);
    }
    const quorum = ownQuorum(outlook);
    const heard = heardIn(outlook, this.inquiry.round);
    const works = outlook.own.server?.counts === true && hasTried(outlook, quorum, this.inquiry.round);
    const isAlone = !hasSilentReplica(quorum, heard, this.link?.server.view?.replicas ?? []);
    const isSure =
      hasAllChanges(quorum, heard) ||
      (status?.isMaster !== true && hasSureMaster(heard.slice(1))) ||
      this.conditions.hasHeld('alone', works && isAlone && status?.isMaster === true, ALONE_MS);
    if (!isSure) return undefined;
    if (!ledger.content.isInformed) ledger.update({ isInformed: true });
    if (status !== null) this.takeEdits();
    this.hasTakenEdits = status !== null;
    return doubt;
  }

  private takeEdits(): void {
    const { ledger, platform, log } = this.context;
    const { changes, files: before } = ledger.content;
    const files = this.link?.files ?? null;
    if (files === null || isSameWords(files.flat(2), before?.flat(2))) return;
    const all = before === null ? [] : changesByEdits(platform.hash, changes, before, files);
    const edits = all.filter(({ subject }) => this.link?.status?.harmful.includes(subject) !== true);
    for (const edit of all) {
      if (edits.includes(edit))
        log.notice(`The file of --config has changed the ${edit.subject} for the group.`);
      else log.warning(`The group keeps its ${edit.subject}, because the value in --config would harm it.`);
    }
    // One write has both, so an edit is neither lost nor repeated.
    ledger.update({ files, changes: withChanges(changes, edits, this.context.self, platform.clock.nowMs()) });
  }

  private takeLostLines(outlook: Outlook): void {
    const { ledger, platform, log, self } = this.context;
    const names = dataMembers(outlook.list);
    if (names.toSorted()[0] !== self) return;
    const { changes } = ledger.content;
    const deletions = changesByLostLines(
      changes,
      names.map((name) => outlook.reportOf(name)),
    );
    if (deletions.length === 0) return;
    for (const { subject } of deletions)
      log.notice(`No file of --config has the ${subject} any more, so it is deleted.`);
    ledger.update({ changes: withChanges(changes, deletions, self, platform.clock.nowMs()) });
  }

  private advance(outlook: Outlook | null, status: ServerStatus): void {
    const { wantedBatch, batch, isOpen } = status;
    const { work, context } = this;
    const nowMs = context.platform.clock.monotonicMs();
    if (batch !== null && (work === null || work.batch < batch.number)) {
      this.commitBatch(outlook, batch.number, batch.assignments);
    } else if (work === null && wantedBatch !== null) {
      this.turns.want();
      this.work = { kind: 'asking', batch: wantedBatch, round: context.peers.beginRound(), sinceMs: nowMs };
      this.advance(outlook, status);
    } else if (work?.kind === 'asking') {
      const obstacle = this.obstacleToTurn(outlook, work.round);
      if (obstacle?.isFinal === false && nowMs - work.sinceMs < TURN_LIMIT_MS) return;
      const refusal = obstacle && `TRYAGAIN The change was not made, because ${obstacle.reason}`;
      this.work = { kind: 'deciding', batch: work.batch, refusal };
      if (refusal !== null) this.turns.release();
    } else if (work === null && !isOpen) {
      this.turns.release();
    }
  }

  private obstacleToTurn(
    outlook: Outlook | null,
    round: number,
  ): { reason: string; isFinal: boolean } | null {
    if (outlook === null) return { reason: 'the group is not formed yet', isFinal: true };
    const older = outlook.others.find(({ access }) => access === undefined);
    if (older !== undefined)
      return {
        reason: `${older.name} runs an earlier release, and would lose it. Finish the upgrade first`,
        isFinal: true,
      };
    const quorum = ownQuorum(outlook);
    const heard = heardIn(outlook, round);
    if (!hasAllChanges(quorum, heard)) {
      const silent = quorum.filter((name) => !heard.some((report) => report.name === name));
      return { reason: `too few members answer; missing are ${silent.join(', ')}`, isFinal: false };
    }
    return this.turns.isGranted(outlook, round)
      ? null
      : { reason: 'other members are making changes', isFinal: false };
  }

  private commitBatch(outlook: Outlook | null, batch: number, assignments: readonly Assignment[]): void {
    const known = bySubject(this.context.ledger.content.changes);
    const reports = outlook?.all ?? [];
    this.record(
      assignments.map(([subject, words]) => {
        const overrides = [
          ...new Set([...(known.get(subject)?.overrides ?? []), ...linesAbout(subject, reports)]),
        ];
        return { subject, words, overrides };
      }),
    );
    const work = { kind: 'committing', batch } as const;
    this.work = work;
    this.commit((problem) => {
      if (this.work !== work) return;
      this.turns.release();
      this.work = { kind: 'done', batch, problem: problem && `INCOMPLETE ${problem}` };
    });
  }

  private commit(done: (problem: string | null) => void): void {
    const { context } = this;
    const askLeads: AdministratorContext['askLeads'] = (name, callback) =>
      name === context.self && this.link !== null
        ? this.link.askLeads(callback)
        : context.askLeads(name, callback);
    this.commits.set(
      new Commit(context.platform.clock.monotonicMs(), context.peers.beginRound(), askLeads),
      done,
    );
    context.onChange();
  }

  private lookAtCommits(outlook: Outlook): void {
    const { ledger, platform } = this.context;
    for (const [commit, done] of this.commits) {
      const lacking = commit.look(outlook, ledger.digest, platform.clock.monotonicMs());
      if (lacking === null) continue;
      this.commits.delete(commit);
      done(lacking.length === 0 ? null : describeLack(lacking, outlook.list.isCluster));
    }
  }

  private forgetOld(outlook: Outlook): void {
    const { ledger, platform } = this.context;
    if (!this.conditions.isDue('forget', true, FORGET_EVERY_MS)) return;
    const isShared = outlook
      .agreementOn(outlook.list)
      ?.every(({ access }) => access?.appliedLedger === ledger.digest);
    if (isShared !== true) return;
    const horizon = Math.floor(platform.clock.nowMs() - REMEMBERED_MS);
    const isInFile = (subject: Subject): boolean => linesAbout(subject, outlook.all).length > 0;
    ledger.update({ changes: withoutTraceless(ledger.content.changes, horizon, isInFile) });
  }

  private lookAgainSoon(): void {
    this.hurry ??= this.context.platform.timers.after(HURRY_MS, () => {
      this.hurry = null;
      this.turns.askAgain();
      this.context.onChange();
    });
  }
}

function isCutOffIn(outlook: Outlook): boolean {
  const quorum = ownQuorum(outlook);
  const count = quorum.filter((name) => outlook.reportOf(name) !== undefined).length;
  return count < majorityOf(quorum.length) && !hasSureMaster(outlook.others);
}

function describeLack(lacking: readonly Quorum[], isCluster: boolean): string {
  const shards = lacking.map((names) => `the shard of ${names.join(', ')}`).join(' and ');
  const start = isCluster
    ? `The change is missing at ${shards}`
    : 'The master and most members have not confirmed the change';
  return `${start}. It is in force at some members, and spreads when the members can be reached.`;
}
