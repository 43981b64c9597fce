/**
 * Maintains this member's copy of the dataset's identity: starts branches, adopts those of other members, and passes the label to the
 * servers.
 */
import type { Logger } from '../../base/log/logger.js';
import { parseJson } from '../../base/platform/json-schemas.js';
import type { Platform } from '../../base/platform/platform.js';
import { MEMBER_COMMAND } from '../../instance/administration/member-protocol.js';
import {
  DATASET_DIRECTIVE,
  restoreRequestShape,
} from '../../instance/administration/managed-dataset-identity.js';
import {
  labelAfterEmptyStart,
  labelAfterLoss,
  labelAfterRestore,
  originOf,
  shortId,
} from '../../replication/dataset/identity.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import type { ServerProcess } from '../components/server-process.js';
import {
  awaitedIn,
  isConfirmedEmpty,
  isNewAndEmpty,
  currentEvidence,
  sidecarConditions,
  unreplacedDatasets,
  withheldConditions,
} from '../decisions/empty-start-guard.js';
import type { GroupView } from '../decisions/group-view.js';
import type { MarkerFile } from '../directory/marker-file.js';
import type { MemberDirectory } from '../directory/member-directory.js';
import {
  MAX_AWAITED_DATASETS,
  mergedIdentity,
  withAwaited,
  withReplaced,
  type GroupIdentity,
} from '../model/dataset-identity.js';
import type { MemberCondition } from '../model/status-conditions.js';
import { hasReached, type ReconcileScheduler } from '../model/reconcile-scheduler.js';
import { NEW_GROUP_MS, SIDECAR_EXPIRY_MS, UNVERIFIED_SIDECAR_MS } from '../timeouts.js';

interface IdentityChange {
  readonly apply: (identity: GroupIdentity) => GroupIdentity;
  readonly onSaved: () => void;
}

export class DatasetIdentityController {
  private changes: IdentityChange[] = [];
  /** The datasets that sidecars expect instead of this group's, each with the time when a sidecar last reported it. */
  private readonly expectations = new Map<string, number>();

  constructor(
    private readonly platform: Pick<Platform, 'clock' | 'random'>,
    private readonly memberDirectory: MemberDirectory,
    private readonly markerFile: MarkerFile | null,
    private readonly log: Logger,
    private readonly schedule: ReconcileScheduler,
  ) {}

  /** The datasets of the sidecars that refuse this group. */
  get awaitedDatasets(): string[] {
    return [...this.expectations.keys()].filter((id) => !this.isOrReplaces(id)).sort();
  }

  /** The sidecar repeats its expectation with each heartbeat. */
  recordExpectedDataset(id: string): void {
    const { expectations, schedule } = this;
    const isNew = !expectations.has(id);
    if (isNew && (expectations.size >= MAX_AWAITED_DATASETS || this.isOrReplaces(id))) return;
    expectations.set(id, schedule.monotonicMs());
    if (isNew) schedule.onEvent();
  }

  /**
   * A sidecar names its dataset in each request, so that it is heard before the founding. It needs no login for that, because a group that
   * has lost its volumes has lost the sidecar's user too.
   */
  recordServedDataset(id: string): void {
    if (this.memberDirectory.state.group === null || this.isNewerThan(UNVERIFIED_SIDECAR_MS))
      this.recordExpectedDataset(id);
  }

  /** Starts a new branch, because an operator has accepted a loss of data. */
  recordLoss(onSaved: () => void): void {
    const id = this.newId();
    this.change((identity) => ({ ...identity, label: labelAfterLoss(identity.label, id) }), onSaved);
  }

  /** `vedette group start-empty`, for a withheld group. Sidecars that have served the abandoned dataset may then serve this group. */
  startEmpty(groupView: GroupView, onSaved: () => void): void {
    const origins = currentEvidence(groupView).flatMap(({ origin }) => origin ?? []);
    const id = this.newId();
    const replaced = [...origins.map(({ dataset }) => dataset), ...unreplacedDatasets(groupView.all)];
    this.change((identity) => {
      const label = labelAfterEmptyStart(identity.label, id, origins.at(0) ?? null);
      return withReplaced({ ...identity, label }, replaced);
    }, onSaved);
  }

  /** `vedette group adopt-sidecars`. Returns false if no sidecar is refusing the group. */
  adoptSidecars(groupView: GroupView, onSaved: () => void): boolean {
    const ids = unreplacedDatasets(groupView.all);
    if (ids.length > 0) this.change((identity) => withReplaced(identity, ids), onSaved);
    return ids.length > 0;
  }

  reconcile(groupView: GroupView, servers: readonly ServerProcess[]): MemberCondition[] {
    const { memberDirectory, expectations, schedule } = this;
    if (memberDirectory.pending === null) {
      // An expectation expires only after the update, which may have to store it.
      this.update(groupView, servers);
      for (const [id, atMs] of expectations)
        if (this.isOrReplaces(id) || hasReached(schedule, atMs + SIDECAR_EXPIRY_MS)) expectations.delete(id);
    }
    if (!memberDirectory.isWithheld) this.markerFile?.remember(originOf(memberDirectory.identity.label));
    for (const server of servers)
      if (server.ensure('dataset', ['CONFIG', 'SET', DATASET_DIRECTIVE, memberDirectory.datasetDirective]))
        this.confirmRestore(groupView, server);
    return memberDirectory.isWithheld
      ? withheldConditions(groupView)
      : sidecarConditions(groupView.localMember.name, this.awaitedDatasets);
  }

  private update(groupView: GroupView, servers: readonly ServerProcess[]): void {
    const { memberDirectory, changes } = this;
    const former = memberDirectory.identity;
    const merged = groupView.others.reduce(
      (accumulated, { identity }) => mergedIdentity(accumulated, identity),
      former,
    );
    const awaited = this.isNewerThan(NEW_GROUP_MS) ? awaitedIn(groupView.all) : [];
    let next = changes.reduce((identity, { apply }) => apply(identity), withAwaited(merged, awaited));
    for (const { branch, origin } of servers.flatMap((server) => restoreRequestOf(server) ?? [])) {
      if (next.label.branch.base === branch) continue;
      const label = labelAfterRestore(next.label, branch, origin);
      next = withReplaced(
        { ...next, label },
        origin === null || origin.dataset === label.id ? [] : [origin.dataset],
      );
    }
    if (next === former && memberDirectory.isWithheld) {
      if (isConfirmedEmpty(groupView))
        next = { ...next, label: labelAfterEmptyStart(next.label, this.newId(), null) };
      else if (groupView.all.some(({ isEphemeral }) => isEphemeral === true))
        return this.startEmpty(groupView, () => undefined);
    }
    if (next === former && changes.length === 0) return;
    this.changes = [];
    memberDirectory.save({ identity: next }, () => {
      const { id, branch } = next.label;
      if (branch.id !== former.label.branch.id)
        this.log.notice(`Dataset ${shortId(id)} is on branch ${shortId(branch.id)}, after ${branch.cause}.`);
      for (const { onSaved } of changes) onSaved();
    });
  }

  /** Lets a restore continue when a majority has stored its branch. A member without an identity is not waited for. */
  private confirmRestore({ all, list }: GroupView, server: ServerProcess): void {
    const branch = restoreRequestOf(server)?.branch;
    if (branch === undefined || this.memberDirectory.identity.label.branch.base !== branch) return;
    const stored = all.filter(({ identity }) => (identity?.label.branch.base ?? branch) === branch);
    if (stored.length >= majorityOf(list.names.length))
      server.sendCommand([MEMBER_COMMAND, 'BRANCHED', branch]);
  }

  private change(apply: IdentityChange['apply'], onSaved: () => void): void {
    this.changes.push({ apply, onSaved });
    this.schedule.onEvent();
  }

  private isNewerThan(ageMs: number): boolean {
    const { state, identity } = this.memberDirectory;
    return state.group !== null && isNewAndEmpty(state.group, identity, this.platform.clock.nowMs() - ageMs);
  }

  private isOrReplaces(id: string): boolean {
    const { label, replaces } = this.memberDirectory.identity;
    return id === label.id || replaces.includes(id);
  }

  private newId(): string {
    return this.platform.random.hex(40);
  }
}

function restoreRequestOf({ view }: ServerProcess) {
  const json = view?.info.get('restore_request');
  return json === undefined ? null : parseJson(json, restoreRequestShape);
}
