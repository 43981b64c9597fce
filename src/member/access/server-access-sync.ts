/**
 * Sends the ledger to one local server, opens its access gate (instance/administration/acl-sync-gate.ts), and commits its changes to the
 * group.
 */
import type { Platform } from '../../base/platform/platform.js';
import type { Assignment, Subject } from '../../instance/administration/config-changes.js';
import type { Instruction, ServerStatus } from '../../instance/administration/member-protocol.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import type { ServerProcess } from '../components/server-process.js';
import type { LocalGroupView } from '../decisions/local-group-view.js';
import { StatusConditionTimer } from '../model/status-condition-timer.js';
import type { ShardId } from '../model/shard-layout.js';
import type { AccessReport, ServerReport } from '../model/status-report.js';
import type { ReconcileScheduler } from '../model/reconcile-scheduler.js';
import type { Peers } from '../peers/peers.js';
import { CHANGE_TIMEOUT_MS, PROPAGATION_MS } from '../timeouts.js';
import type { ConfigLedger } from './config-ledger.js';
import {
  hasAllChanges,
  hasSilentReplica,
  hasTried,
  respondersIn,
  mastersWithOpenGate,
  localQuorum,
} from './config-change-quorums.js';
import { ServerLink } from './server-link.js';

type BatchState =
  | { readonly kind: 'asking'; readonly batch: number; readonly round: number; readonly sinceMs: number }
  | { readonly kind: 'deciding'; readonly batch: number; readonly refusal: string | null }
  | { readonly kind: 'committing'; readonly batch: number }
  | { readonly kind: 'done'; readonly batch: number; readonly problem: string | null };

export interface ServerAccessContext {
  readonly platform: Platform;
  readonly ledger: ConfigLedger;
  readonly peers: Peers;
  readonly schedule: ReconcileScheduler;
  readonly flagLines: readonly Assignment[];
  onChange(): void;
}

/** The coordination of changes that all servers of one member share. */
export interface ChangeCoordinator {
  requestTurn(access: ServerAccessSync): void;
  releaseTurn(access: ServerAccessSync): void;
  /** Why the server may not make changes yet; null if it has the turn. */
  turnBlocker(access: ServerAccessSync, round: number): string | null;
  recordConfigFile(lines: readonly Assignment[], harmful: readonly Subject[]): void;
  commitCommands(assignments: readonly Assignment[], done: (problem: string | null) => void): void;
}

export class ServerAccessSync {
  link: ServerLink | null = null;

  private readonly conditionTimer: StatusConditionTimer<'alone'>;
  private confirms: number | undefined;
  private runId = '';
  private hasRecordedEdits = false;
  private batchState: BatchState | null = null;
  /**
   * The round of requests to peers that started after the server closed its access gate. With `closureId` 0 the member queries only to
   * bring its own ledger up to date.
   */
  private gateQuery: { readonly closureId: number; readonly round: number } | null = null;
  private keptReplicas: readonly string[] | undefined;

  constructor(
    /** The server's shard; undefined without `--shards`. */
    readonly shard: ShardId | undefined,
    private readonly context: ServerAccessContext,
    private readonly coordinator: ChangeCoordinator,
  ) {
    this.conditionTimer = new StatusConditionTimer(context.schedule);
  }

  get hasWork(): boolean {
    return this.batchState !== null || this.isGateClosed;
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

  /** Must be called before the member's report is used. */
  attach(server: ServerProcess | null): void {
    if (server !== (this.link?.server ?? null)) {
      this.link?.close();
      this.link = server && new ServerLink(server, this.context.flagLines, () => this.context.onChange());
    }
    this.link?.refresh();
    const runId = this.link?.status?.runId ?? '';
    if (runId === this.runId) return;
    this.runId = runId;
    this.hasRecordedEdits = false;
    this.batchState = this.gateQuery = null;
    this.coordinator.releaseTurn(this);
  }

  /** @param local null before the member has a group */
  reconcile(local: LocalGroupView | null): void {
    const status = this.link?.status ?? null;
    this.confirms = local === null ? status?.doubt : this.queryForGate(local, status);
    if (status !== null) this.advance(local, status);
  }

  /** Sends the server the results of {@link reconcile}, with the changes that other servers have made in the meantime. */
  sendInstruction(local: LocalGroupView | null): void {
    const { ledger } = this.context;
    const status = this.link?.status ?? null;
    const { link, batchState, confirms, keptReplicas } = this;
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
      turn: batchState?.kind === 'deciding' ? batchState : undefined,
      outcome: batchState?.kind === 'done' ? batchState : undefined,
      keptReplicas,
    };
    link?.sendInstruction(instruction, () => {
      if (this.keptReplicas === keptReplicas) this.keptReplicas = undefined;
      if (this.batchState === batchState && (batchState?.kind === 'deciding' || batchState?.kind === 'done'))
        this.batchState = null;
    });
  }

  /** Disconnects the replicas that have logged in with the members' credentials and are not at one of these addresses. */
  keepOnlyReplicas(addresses: readonly string[]): void {
    this.keptReplicas = addresses;
  }

  /** Queries the peers while the server's access gate is closed. Returns the id of the closure once the gate may open. */
  private queryForGate(local: LocalGroupView, status: ServerStatus | null): number | undefined {
    const { ledger, peers } = this.context;
    const closureId = status?.doubt ?? 0;
    // A server that has opened its gate by itself still needs a query, because its `--config` has not been compared with the ledger.
    if (closureId === 0 && ledger.isInformed && (status === null || this.hasRecordedEdits)) return undefined;
    if (this.gateQuery?.closureId !== closureId) {
      this.gateQuery = { closureId, round: peers.beginRound() };
      this.conditionTimer.hasHeld('alone', false, 0);
    }
    const quorum = localQuorum(local);
    const responders = respondersIn(local.groupView, this.gateQuery.round);
    const isServing =
      local.localServer.view?.isInSync === true && hasTried(local.groupView, quorum, this.gateQuery.round);
    const isAlone = !hasSilentReplica(quorum, responders, this.link?.server.view?.replicas ?? []);
    const hasResponded = ({ name }: ServerReport): boolean =>
      responders.some((report) => report.name === name);
    const hasAllAcknowledged =
      hasAllChanges(quorum, responders) ||
      (status?.isMaster !== true && otherOpenMasters(local).some(hasResponded)) ||
      // A master that works without a majority of the members, as after `accept-loss`, continues with the changes that the reachable
      // members have.
      this.conditionTimer.hasHeld('alone', isServing && isAlone && status?.isMaster === true, PROPAGATION_MS);
    if (!hasAllAcknowledged) return undefined;
    ledger.markInformed();
    const lines = this.link?.files;
    if (status !== null && lines && !this.hasRecordedEdits)
      this.coordinator.recordConfigFile(lines, status.harmful);
    this.hasRecordedEdits = status !== null;
    return closureId;
  }

  private advance(local: LocalGroupView | null, status: ServerStatus): void {
    const { wantedBatch, batch, isOpen } = status;
    const { batchState, context } = this;
    const nowMs = context.platform.clock.monotonicMs();
    if (batch !== null && (batchState === null || batchState.batch < batch.number)) {
      this.commitBatch(batch.number, batch.assignments);
    } else if (batchState === null && wantedBatch !== null) {
      this.coordinator.requestTurn(this);
      this.batchState = {
        kind: 'asking',
        batch: wantedBatch,
        round: context.peers.beginRound(),
        sinceMs: nowMs,
      };
      this.advance(local, status);
    } else if (batchState?.kind === 'asking') {
      const blocker = this.turnBlocker(local, batchState.round);
      if (blocker?.isFinal === false && nowMs - batchState.sinceMs < CHANGE_TIMEOUT_MS) return;
      const refusal = blocker && `TRYAGAIN The change was not made, because ${blocker.reason}`;
      this.batchState = { kind: 'deciding', batch: batchState.batch, refusal };
      if (refusal !== null) this.coordinator.releaseTurn(this);
    } else if (batchState === null && !isOpen) {
      this.coordinator.releaseTurn(this);
    }
  }

  private turnBlocker(
    local: LocalGroupView | null,
    round: number,
  ): { reason: string; isFinal: boolean } | null {
    if (local === null) return { reason: 'the group is not formed yet', isFinal: true };
    const quorum = localQuorum(local);
    const responders = respondersIn(local.groupView, round);
    if (!hasAllChanges(quorum, responders)) {
      const silent = quorum.filter((name) => !responders.some((report) => report.name === name));
      return { reason: `too few members answer; missing are ${silent.join(', ')}`, isFinal: false };
    }
    const reason = this.coordinator.turnBlocker(this, round);
    return reason === null ? null : { reason, isFinal: false };
  }

  private commitBatch(batch: number, assignments: readonly Assignment[]): void {
    const batchState = { kind: 'committing', batch } as const;
    this.batchState = batchState;
    this.coordinator.commitCommands(assignments, (problem) => {
      if (this.batchState !== batchState) return;
      this.coordinator.releaseTurn(this);
      this.batchState = { kind: 'done', batch, problem: problem && `INCOMPLETE ${problem}` };
    });
  }
}

function isCutOffIn(local: LocalGroupView): boolean {
  const quorum = localQuorum(local);
  const count = quorum.filter((name) => local.groupView.reportOf(name) !== undefined).length;
  return count < majorityOf(quorum.length) && otherOpenMasters(local).length === 0;
}

function otherOpenMasters({ groupView, localServer }: LocalGroupView): ServerReport[] {
  return mastersWithOpenGate(groupView).filter((master) => master !== localServer);
}
