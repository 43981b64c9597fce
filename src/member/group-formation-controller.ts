/** Founds or joins a group while this member has none, by applying the decisions of decisions/group-formation.ts. */
import type { Logger } from '../base/log/logger.js';
import type { Timer } from '../base/platform/platform.js';
import { foundingBlockers, foundingFacts } from './decisions/empty-start-guard.js';
import { decideFormation, type Formation } from './decisions/group-formation.js';
import { sizeOf } from './decisions/durable-mode-switch.js';
import { firstLayout } from './decisions/cluster-shard-layout.js';
import { GroupView } from './decisions/group-view.js';
import { withVoters } from './decisions/shard-layout-consensus.js';
import { firstShardedLayout } from './decisions/shard-layout-requests.js';
import type { MarkerFile } from './directory/marker-file.js';
import type { MemberDirectory } from './directory/member-directory.js';
import type { DataEvidence } from './model/dataset-identity.js';
import { ServeError } from './model/errors.js';
import { shardCountOf, shardedLayoutOf } from './model/shard-layout.js';
import { isSharded } from './model/member-list.js';
import type { MemberCondition } from './model/status-conditions.js';
import { hasData, type Report } from './model/status-report.js';
import type { Machine, MemberSettings } from './model/settings.js';
import type { Peers } from './peers/peers.js';
import type { UnlistedMembers } from './peers/unlisted-members.js';
import type { RepairController } from './repair/repair-controller.js';
import { PEER_TIMEOUT_MS } from './timeouts.js';

interface FormationContext {
  readonly machine: Machine;
  readonly settings: MemberSettings;
  readonly memberDirectory: MemberDirectory;
  readonly log: Logger;
  readonly peers: Peers;
  readonly unlistedMembers: UnlistedMembers;
  readonly repair: RepairController;
  readonly markerFile: MarkerFile | null;
  readonly onChange: () => void;
}

interface FormationOwner {
  onConflict(error: ServeError): void;
}

export class GroupFormationController {
  /** The digest of the members' run ids with which this member agrees to found a group. */
  roster: string | null = null;
  /** Evidence of existing data in the backup location. Set by the component that reads that location. */
  backupEvidence: DataEvidence | null = null;
  /** An operator has sent `start-empty` before the formation. */
  ignoresFiles = false;
  private fileEvidence: DataEvidence | null = null;
  private conflictExitTimer: Timer | null = null;

  constructor(
    private readonly context: FormationContext,
    private readonly owner: FormationOwner,
  ) {}

  /** Whether the last formation step is still being saved, or has found a conflict. */
  get isBusy(): boolean {
    return this.context.memberDirectory.pending !== null || this.conflictExitTimer !== null;
  }

  /** Whether evidence of existing data still matters: the member has no group, or its group is withheld from clients. */
  get isUndecided(): boolean {
    const { memberDirectory } = this.context;
    return memberDirectory.state.group === null || memberDirectory.isWithheld;
  }

  get signs(): DataEvidence[] {
    if (!this.isUndecided) return [];
    const { memberDirectory, markerFile } = this.context;
    const beforeFounding =
      memberDirectory.state.group === null ? [this.fileEvidence, markerFile?.evidence] : [];
    return [...beforeFounding, this.backupEvidence].flatMap((evidence) => evidence ?? []);
  }

  /** Searches for data files that the server would not load. Runs before the report of each formation step is built. */
  searchFiles(): void {
    const { memberDirectory, settings } = this.context;
    const [first, ...others] = memberDirectory.unknownDataFiles;
    const more = others.length === 0 ? '' : `, and ${others.length} more`;
    const text = `${settings.self} has a data file that its server would not load: ${first} in ${settings.directory}${more}.`;
    this.fileEvidence = first === undefined ? null : { kind: 'file', text };
  }

  /** Performs the next formation step, and returns the conditions to report. Returns null if corrupt files prevent the step. */
  reconcile(report: Report): readonly MemberCondition[] | null {
    const { machine, peers, repair } = this.context;
    const formation = decideFormation(report, peers.contacts, (text) =>
      machine.platform.hash.sha256Hex(text),
    );
    // A member with a corrupt state file has belonged to a group, so it must not help to found a new one unless an operator removes that
    // file.
    if (repair.hasCorruption) {
      const noMemberHasGroup = formation.kind !== 'wait' && formation.kind !== 'join';
      if (noMemberHasGroup && this.context.memberDirectory.replaceMissingState()) return null;
      const groupView =
        formation.kind === 'join' ? new GroupView(report, formation.group, peers.contacts) : null;
      if (groupView === null || !repair.setAside(groupView)) return null;
    }
    const blockers = 'roster' in formation ? this.foundingBlockersIn([report, ...peers.reports]) : null;
    this.roster = 'roster' in formation && blockers === null ? formation.roster : null;
    return blockers ?? this.applyDecision(formation);
  }

  close(): void {
    this.conflictExitTimer?.cancel();
  }

  /** @param reports the reports of all members, the local one first */
  private foundingBlockersIn(reports: readonly Report[]): readonly MemberCondition[] | null {
    const [{ list, name }] = reports;
    const claims = reports.some(hasData) ? null : this.context.unlistedMembers.foundingBlockers(list, name);
    const evidenceBlockers = foundingBlockers(reports);
    return claims ?? (evidenceBlockers.length === 0 ? null : evidenceBlockers);
  }

  private applyDecision(formation: Formation): readonly MemberCondition[] {
    const { machine, settings, memberDirectory, log, onChange } = this.context;
    const { self, list } = settings;
    const announce = (text: string) => (): void => {
      log.notice(text);
      onChange();
    };
    switch (formation.kind) {
      case 'wait':
        return formation.conditions;
      case 'found': {
        const layout =
          list.shardCount !== undefined
            ? firstShardedLayout(formation.reports, list.shardCount)
            : list.isCluster
              ? firstLayout(formation.reports)
              : null;
        const group = {
          id: machine.platform.random.hex(40),
          founder: self,
          size: sizeOf(list),
          layout: layout && withVoters(layout, formation.reports),
          ...foundingFacts(formation.reports, machine.platform.clock.nowMs()),
        };
        memberDirectory.setGroupFileAside();
        memberDirectory.setOrphanedAofAside(machine.platform.clock.nowMs());
        memberDirectory.save(
          { group, name: self, isFounding: true },
          announce(`Formed the group ${group.id}.`),
        );
        return [];
      }
      case 'join': {
        const { group, secret, keyring } = formation;
        memberDirectory.setOrphanedAofAside(machine.platform.clock.nowMs());
        memberDirectory.save(
          { group, secret, keyring, name: self },
          announce(`Joined the group ${group.id}.`),
        );
        return [];
      }
      case 'conflict':
        // The member keeps responding for a moment before it exits, so that the other members see the conflict too.
        this.conflictExitTimer ??= machine.platform.timers.after(PEER_TIMEOUT_MS, () =>
          this.owner.onConflict(new ServeError('FOREIGN_DATA', formation.reason)),
        );
        return [];
      case 'agree':
        return [];
    }
  }
}

/** @throws ServeError if the data directory does not match the settings */
export function checkMemberDirectory(
  memberDirectory: MemberDirectory,
  { list, directory }: MemberSettings,
): void {
  const { group } = memberDirectory.state;
  const refuse = (problem: string): never => {
    throw new ServeError('BAD_FOLDER', `the directory ${directory} ${problem}`);
  };
  const sharded = shardedLayoutOf(group);
  if (sharded !== null && !isSharded(list))
    refuse(`belongs to a sharded group; give --shards ${shardCountOf(sharded)}`);
  if (group !== null && sharded === null && isSharded(list))
    refuse(
      'was set up without --shards. Start a sharded group in other directories, and copy the data with `vedette migrate`.',
    );
  if (group === null && memberDirectory.shardDirectories.length > 0)
    refuse(
      `has the data of shards, but not their member's state. Restore ${memberDirectory.statePath}. Or move the directory away, and keep it until the group is healthy, because it may have the last copy of some writes.`,
    );
  if (group !== null && (group.layout !== null) !== list.isCluster)
    refuse(
      list.isCluster ? 'belongs to a group that is not a cluster' : 'belongs to a cluster; give --cluster',
    );
  if (
    group === null &&
    (memberDirectory.hasNodesFile ||
      (list.isCluster && (memberDirectory.hasAof || memberDirectory.hasSnapshot)))
  )
    refuse(
      "has data. A new cluster needs empty directories, and a cluster node's directory cannot start a group.",
    );
}
