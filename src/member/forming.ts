/** Founds or joins a group while this member has none, by applying the decisions of decisions/formation.ts. */
import type { Logger } from '../base/log/logger.js';
import type { Timer } from '../base/platform/platform.js';
import { foundingObstacles, signsAtFounding } from './decisions/empty-start.js';
import { decideFormation, type Formation } from './decisions/formation.js';
import { sizeOf } from './decisions/group-size.js';
import { firstLayout } from './decisions/layout.js';
import { GroupView } from './decisions/group-view.js';
import { withVoters } from './decisions/layout-consensus.js';
import { firstShardedLayout } from './decisions/layout-requests.js';
import type { Folder } from './directory/folder.js';
import type { Sign } from './model/dataset.js';
import { ServeError } from './model/errors.js';
import { shardCountOf, shardedLayoutOf } from './model/layout.js';
import { isSharded } from './model/member-list.js';
import type { Note } from './model/note-kinds.js';
import { hasData, type Report } from './model/report.js';
import type { Machine, MemberSettings } from './model/settings.js';
import type { Peers } from './peers/peers.js';
import type { Visitors } from './peers/visitors.js';
import type { Repair } from './repair/repair.js';
import { PEER_TIMEOUT_MS } from './times.js';

interface FormingContext {
  readonly machine: Machine;
  readonly settings: MemberSettings;
  readonly folder: Folder;
  readonly log: Logger;
  readonly peers: Peers;
  readonly visitors: Visitors;
  readonly repair: Repair;
  readonly onChange: () => void;
}

interface FormingOwner {
  onConflict(error: ServeError): void;
}

export class Forming {
  /** The digest of the members' run ids with which this member agrees to found a group. */
  roster: string | null = null;
  /** Evidence of existing data in the backup location. Set by the component that reads that location. */
  backupSign: Sign | null = null;
  /** An operator has sent `start-empty` before the formation. */
  ignoresFiles = false;
  private fileSign: Sign | null = null;
  private ending: Timer | null = null;

  constructor(
    private readonly context: FormingContext,
    private readonly owner: FormingOwner,
  ) {}

  /** Whether the last formation step is still being saved, or has found a conflict. */
  get isBusy(): boolean {
    return this.context.folder.pending !== null || this.ending !== null;
  }

  /** Whether evidence of existing data still matters: the member has no group, or its group is withheld from clients. */
  get isUndecided(): boolean {
    const { folder } = this.context;
    return folder.state.group === null || folder.isWithheld;
  }

  get signs(): Sign[] {
    if (!this.isUndecided) return [];
    return [this.context.folder.state.group === null ? this.fileSign : null, this.backupSign].flatMap(
      (sign) => sign ?? [],
    );
  }

  /**
   * Searches for data files that the server would not load. Called before the report of each formation step is built.
   * @throws the system's error
   */
  searchFiles(): void {
    const { folder, settings } = this.context;
    const [first, ...others] = folder.unknownDataFiles;
    const more = others.length === 0 ? '' : `, and ${others.length} more`;
    const text = `${settings.self} has a data file that its server would not load: ${first} in ${settings.directory}${more}.`;
    this.fileSign = first === undefined ? null : { kind: 'file', text };
  }

  /** Performs the next formation step, and returns the conditions to report. Returns null if corrupt files prevent the step. */
  reconcile(report: Report): readonly Note[] | null {
    const { machine, peers, repair } = this.context;
    const formation = decideFormation(report, peers.contacts, (text) =>
      machine.platform.hash.sha256Hex(text),
    );
    // A member with a corrupt state file has belonged to a group, so it must not help to found a new one unless an operator removes that
    // file.
    if (repair.isDamaged) {
      const hasNobodyGroup = formation.kind !== 'wait' && formation.kind !== 'join';
      if (hasNobodyGroup && this.context.folder.beginAnew()) return null;
      const groupView =
        formation.kind === 'join' ? new GroupView(report, formation.group, peers.contacts) : null;
      if (groupView === null || !repair.setAside(groupView)) return null;
    }
    const objections = 'roster' in formation ? this.objectionsTo([report, ...peers.reports]) : null;
    this.roster = 'roster' in formation && objections === null ? formation.roster : null;
    return objections ?? this.follow(formation);
  }

  close(): void {
    this.ending?.cancel();
  }

  /** @param reports the reports of all members, the local one first */
  private objectionsTo(reports: readonly Report[]): readonly Note[] | null {
    const [{ list, name }] = reports;
    const claims = reports.some(hasData) ? null : this.context.visitors.objections(list, name);
    const obstacles = foundingObstacles(reports);
    return claims ?? (obstacles.length === 0 ? null : obstacles);
  }

  private follow(formation: Formation): readonly Note[] {
    const { machine, settings, folder, log, onChange } = this.context;
    const { self, list } = settings;
    const announce = (text: string) => (): void => {
      log.notice(text);
      onChange();
    };
    switch (formation.kind) {
      case 'wait':
        return formation.notes;
      case 'found': {
        const layout =
          list.shardCount !== undefined
            ? firstShardedLayout(formation.reports, list.shardCount)
            : list.isCluster
              ? firstLayout(formation.reports)
              : null;
        const signs = signsAtFounding(formation.reports);
        const group = {
          id: machine.platform.random.hex(40),
          founder: self,
          size: sizeOf(list),
          layout: layout && withVoters(layout, formation.reports),
          signs,
        };
        folder.setGroupFileAside();
        folder.setOrphanedLogAside(machine.platform.clock.nowMs());
        folder.save({ group, name: self, isFounding: true }, announce(`Formed the group ${group.id}.`));
        return [];
      }
      case 'join': {
        const { group, secret, keyring } = formation;
        folder.setOrphanedLogAside(machine.platform.clock.nowMs());
        folder.save({ group, secret, keyring, name: self }, announce(`Joined the group ${group.id}.`));
        return [];
      }
      case 'conflict':
        // The member keeps responding for a moment before it exits, so that the other members see the conflict too.
        this.ending ??= machine.platform.timers.after(PEER_TIMEOUT_MS, () =>
          this.owner.onConflict(new ServeError('FOREIGN_DATA', formation.reason)),
        );
        return [];
      case 'agree':
        return [];
    }
  }
}

/** @throws ServeError if the data directory does not match the settings */
export function checkFolder(folder: Folder, { list, directory }: MemberSettings): void {
  const { group } = folder.state;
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
  if (group === null && folder.shardDirectories.length > 0)
    refuse(
      `has the data of shards, but not their member's state. Restore ${folder.statePath}. Or move the directory away, and keep it until the group is healthy, because it may have the last copy of some writes.`,
    );
  if (group !== null && (group.layout !== null) !== list.isCluster)
    refuse(
      list.isCluster ? 'belongs to a group that is not a cluster' : 'belongs to a cluster; give --cluster',
    );
  if (group === null && (folder.hasNodesFile || (list.isCluster && (folder.hasLog || folder.hasSnapshot))))
    refuse(
      "has data. A new cluster needs empty directories, and a cluster node's directory cannot start a group.",
    );
}
