/**
 * Sends the ledger to one local server, opens its access gate (instance/administration/access-gate.ts), and commits its changes to the
 * group.
 */
import type { Platform } from '../../base/platform/platform.js';
import type { Assignment, Subject } from '../../instance/administration/changes.js';
import type { Instruction, ServerStatus } from '../../instance/administration/protocol.js';
import { majorityOf } from '../../failover/vote-count.js';
import type { ServerProcess } from '../components/server-process.js';
import type { LocalView } from '../decisions/local-view.js';
import { ConditionTimer } from '../model/condition-timer.js';
import type { ShardId } from '../model/layout.js';
import type { AccessReport, ServerReport } from '../model/report.js';
import type { Schedule } from '../model/schedule.js';
import type { Peers } from '../peers/peers.js';
import { CHANGE_TIMEOUT_MS, PROPAGATION_MS } from '../times.js';
import type { Ledger } from './ledger.js';
import { hasAllChanges, hasSilentReplica, hasTried, heardIn, openMasters, ownQuorum } from './quorums.js';
import { ServerLink } from './server-link.js';

/** The stages of one batch of the server's changes. */
type Work =
  | { readonly kind: 'asking'; readonly batch: number; readonly round: number; readonly sinceMs: number }
  | { readonly kind: 'deciding'; readonly batch: number; readonly refusal: string | null }
  | { readonly kind: 'committing'; readonly batch: number }
  | { readonly kind: 'done'; readonly batch: number; readonly problem: string | null };

export interface ServerAccessContext {
  readonly platform: Platform;
  readonly ledger: Ledger;
  readonly peers: Peers;
  readonly schedule: Schedule;
  readonly flagLines: readonly Assignment[];
  onChange(): void;
}

/** The coordination of changes that all servers of one member share. */
export interface ChangeCoordinator {
  requestTurn(access: ServerAccess): void;
  releaseTurn(access: ServerAccess): void;
  /** Why the server may not make changes yet; null if it has the turn. */
  obstacleToTurn(access: ServerAccess, round: number): string | null;
  takeFile(lines: readonly Assignment[], harmful: readonly Subject[]): void;
  takeCommands(assignments: readonly Assignment[], done: (problem: string | null) => void): void;
}

export class ServerAccess {
  /** The link to the local server; null while there is no server. */
  link: ServerLink | null = null;

  private readonly conditions: ConditionTimer<'alone'>;
  private confirms: number | undefined;
  private runId = '';
  private hasTakenEdits = false;
  private work: Work | null = null;
  /**
   * The round of requests to peers that started after the server closed its access gate. With `closureId` 0 the member queries only to
   * bring its own ledger up to date.
   */
  private inquiry: { readonly closing: number; readonly round: number } | null = null;
  private keptReplicas: readonly string[] | undefined;

  constructor(
    /** The server's shard; undefined without `--shards`. */
    readonly shard: ShardId | undefined,
    private readonly context: ServerAccessContext,
    private readonly coordinator: ChangeCoordinator,
  ) {
    this.conditions = new ConditionTimer(context.schedule);
  }

  get hasWork(): boolean {
    return this.work !== null || this.isGateClosed;
  }

  get isGateClosed(): boolean {
    return this.link !== null && this.link.status?.doubt !== 0;
  }

  get report(): Pick<AccessReport, 'appliedLedger' | 'isInDoubt'> {
    const { ledger } = this.context;
    const { link } = this;
    // A server that has not started yet needs no ledger, because it starts with a closed access gate.
    const isApplied = link === null || link.server.run === 0 || link.status?.digest === ledger.digest;
    return {
      appliedLedger: ledger.isSaved && isApplied ? ledger.digest : null,
      isInDoubt: this.isGateClosed,
    };
  }

  /** Attaches to the member's current server process. Called before the member's report is used. */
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
    this.coordinator.releaseTurn(this);
  }

  /** @param local null before the member has a group */
  reconcile(local: LocalView | null): void {
    const status = this.link?.status ?? null;
    this.confirms = local === null ? status?.doubt : this.inquire(local, status);
    if (status !== null) this.advance(local, status);
  }

  /** Sends the server the results of {@link reconcile}, with the changes that other servers have made in the meantime. */
  instruct(local: LocalView | null): void {
    const { ledger } = this.context;
    const status = this.link?.status ?? null;
    const { link, work, confirms, keptReplicas } = this;
    const isCutOff = local !== null && status?.doubt === 0 && !status.isMaster && isCutOffIn(local);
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

  /** Disconnects the replicas that have logged in with the members' credentials and are not at one of these addresses. */
  keepOnlyReplicas(addresses: readonly string[]): void {
    this.keptReplicas = addresses;
  }

  /** Queries the peers while the server's access gate is closed. Returns the id of the closure once the gate may open. */
  private inquire(local: LocalView, status: ServerStatus | null): number | undefined {
    const { ledger, peers } = this.context;
    const closing = status?.doubt ?? 0;
    // A server that has opened its gate by itself still needs a query, because its `--config` has not been compared with the ledger.
    if (closing === 0 && ledger.isInformed && (status === null || this.hasTakenEdits)) return undefined;
    if (this.inquiry?.closing !== closing) {
      this.inquiry = { closing, round: peers.beginRound() };
      this.conditions.hasHeld('alone', false, 0);
    }
    const quorum = ownQuorum(local);
    const heard = heardIn(local.groupView, this.inquiry.round);
    const works = local.own.view?.isInSync === true && hasTried(local.groupView, quorum, this.inquiry.round);
    const isAlone = !hasSilentReplica(quorum, heard, this.link?.server.view?.replicas ?? []);
    const isHeard = ({ name }: ServerReport): boolean => heard.some((report) => report.name === name);
    const isSure =
      hasAllChanges(quorum, heard) ||
      (status?.isMaster !== true && otherOpenMasters(local).some(isHeard)) ||
      // A master that works without a majority of the members, as after `accept-loss`, continues with the changes that the reachable
      // members have.
      this.conditions.hasHeld('alone', works && isAlone && status?.isMaster === true, PROPAGATION_MS);
    if (!isSure) return undefined;
    ledger.noteInformed();
    const lines = this.link?.files;
    if (status !== null && lines && !this.hasTakenEdits) this.coordinator.takeFile(lines, status.harmful);
    this.hasTakenEdits = status !== null;
    return closing;
  }

  private advance(local: LocalView | null, status: ServerStatus): void {
    const { wantedBatch, batch, isOpen } = status;
    const { work, context } = this;
    const nowMs = context.platform.clock.monotonicMs();
    if (batch !== null && (work === null || work.batch < batch.number)) {
      this.commitBatch(batch.number, batch.assignments);
    } else if (work === null && wantedBatch !== null) {
      this.coordinator.requestTurn(this);
      this.work = { kind: 'asking', batch: wantedBatch, round: context.peers.beginRound(), sinceMs: nowMs };
      this.advance(local, status);
    } else if (work?.kind === 'asking') {
      const obstacle = this.obstacleToTurn(local, work.round);
      if (obstacle?.isFinal === false && nowMs - work.sinceMs < CHANGE_TIMEOUT_MS) return;
      const refusal = obstacle && `TRYAGAIN The change was not made, because ${obstacle.reason}`;
      this.work = { kind: 'deciding', batch: work.batch, refusal };
      if (refusal !== null) this.coordinator.releaseTurn(this);
    } else if (work === null && !isOpen) {
      this.coordinator.releaseTurn(this);
    }
  }

  private obstacleToTurn(
    local: LocalView | null,
    round: number,
  ): { reason: string; isFinal: boolean } | null {
    if (local === null) return { reason: 'the group is not formed yet', isFinal: true };
    const quorum = ownQuorum(local);
    const heard = heardIn(local.groupView, round);
    if (!hasAllChanges(quorum, heard)) {
      const silent = quorum.filter((name) => !heard.some((report) => report.name === name));
      return { reason: `too few members answer; missing are ${silent.join(', ')}`, isFinal: false };
    }
    const reason = this.coordinator.obstacleToTurn(this, round);
    return reason === null ? null : { reason, isFinal: false };
  }

  private commitBatch(batch: number, assignments: readonly Assignment[]): void {
    const work = { kind: 'committing', batch } as const;
    this.work = work;
    this.coordinator.takeCommands(assignments, (problem) => {
      if (this.work !== work) return;
      this.coordinator.releaseTurn(this);
      this.work = { kind: 'done', batch, problem: problem && `INCOMPLETE ${problem}` };
    });
  }
}

function isCutOffIn(local: LocalView): boolean {
  const quorum = ownQuorum(local);
  const count = quorum.filter((name) => local.groupView.reportOf(name) !== undefined).length;
  return count < majorityOf(quorum.length) && otherOpenMasters(local).length === 0;
}

function otherOpenMasters({ groupView, own }: LocalView): ServerReport[] {
  return openMasters(groupView).filter((master) => master !== own);
}
