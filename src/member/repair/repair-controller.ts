/**
 * Applies decisions/corruption-repair.ts. It keeps the server from starting while its files are corrupt or its disk is failing, so that the member
 * itself keeps running.
 */
import { join } from 'node:path';
import type { Logger } from '../../base/log/logger.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import type { GroupView } from '../decisions/group-view.js';
import {
  mayDiscardCorruptFiles,
  otherDataMembers,
  successorOfFailingMaster,
} from '../decisions/corruption-repair.js';
import { DiskCheck } from '../directory/disk-check.js';
import type { MemberDirectory } from '../directory/member-directory.js';
import { serverAddress, shortName } from '../model/member-list.js';
import type { Blocker } from '../model/status-report.js';
import type { Machine, MemberSettings } from '../model/settings.js';
import type { ServerProcess } from '../components/server-process.js';
import type { LocalGroupView } from '../decisions/local-group-view.js';
import type { ServerFiles } from '../directory/server-files.js';
import { hostsOf } from '../model/shard-layout.js';
import {
  DISK_SWITCHOVER_RETRY_MS,
  ELECTION_MS,
  MAX_RETRY_DELAY_MS,
  READ_ERROR_MS,
  RETRY_MS,
} from '../timeouts.js';
import { describesNewerFormat } from '../../data/rdb/unsupported-formats.js';
import { CorruptFiles, type Corruption } from './corrupt-files.js';
import { StrayDataFiles } from './stray-data-files.js';

/** A volume that is briefly unavailable gives this error even for intact files. */
const TRANSIENT_ERROR = /Input\/output error/;
const PERMISSION_ERROR = /Permission denied/;

export interface RepairContext {
  readonly machine: Machine;
  readonly settings: MemberSettings;
  readonly memberDirectory: MemberDirectory;
  /** The member's data directory itself, or with `--shards` the directory of one shard. */
  readonly serverFiles: ServerFiles;
  readonly log: Logger;
  onChange(): void;
}

export class RepairController {
  isFsyncOverdue = false;
  private readonly files: CorruptFiles;
  private readonly foreignFiles: StrayDataFiles;
  readonly diskCheck: DiskCheck;
  private corruption: Corruption | null = null;
  private corruptSinceMs: number;
  /** When a read last confirmed the corruption. */
  private confirmedAtMs = -Infinity;
  private retryMs = RETRY_MS;
  private retryAtMs = 0;
  private nextSwitchoverMs = -Infinity;
  private isAofFailing = false;
  private hasOtherDataMembers: boolean;

  constructor(private readonly context: RepairContext) {
    const { machine, settings, memberDirectory } = context;
    this.hasOtherDataMembers = settings.list.names.length > 1;
    this.corruptSinceMs = this.nowMs;
    this.files = new CorruptFiles(
      machine.platform,
      settings,
      context.serverFiles,
      () => memberDirectory.state.isFounding,
      (problem) => this.diskCheck.recordFailure(problem),
    );
    this.foreignFiles = new StrayDataFiles(machine.platform, settings, context.serverFiles, () =>
      context.onChange(),
    );
    this.diskCheck = new DiskCheck(machine.platform, settings.directory, () => context.onChange());
    const { stateProblem: problem, statePath, voterPaths, nodesPath } = memberDirectory;
    if (problem !== null && context.serverFiles === memberDirectory)
      this.corruption = {
        problem,
        paths: [
          ...memberDirectory.shardDirectories,
          ...voterPaths,
          nodesPath,
          memberDirectory.configPath('server'),
          memberDirectory.configPath('sentinel'),
          statePath,
        ],
      };
  }

  get hasCorruption(): boolean {
    return this.corruption !== null;
  }

  get hasFailingDisk(): boolean {
    return this.diskCheck.problem !== null || this.isAofFailing;
  }

  get blocker(): Blocker | null {
    const { self, directory } = this.context.settings;
    if (this.diskCheck.isDirectoryGone) {
      const step = this.hasOtherDataMembers
        ? 'Restart this member while the others are healthy. It then resynchronizes from them.'
        : 'Its data may be only in memory now. Save them with `vedette-cli --rdb FILE`, then restart it with that file as dump.rdb.';
      const text = `The files of ${self} in ${directory} were deleted or moved while it ran. ${step}`;
      return { title: 'A member has lost its files', text, command: null };
    }
    if (this.hasFailingDisk) {
      const cause = this.diskCheck.problem ?? 'its server cannot write the AOF';
      const text = `${shortName(self)} cannot write to ${directory}: ${cause}. Free up space or repair the disk. The member then resumes automatically.`;
      return { title: 'A member has a full or failing disk', text, command: null };
    }
    // A stuck fsync leaves the member ready, because one busy volume under all members must not remove them all from a load balancer.
    if (this.isFsyncOverdue) {
      const text = `An fsync of ${self} in ${directory} is stuck. Until it completes, this member cannot take part in a failover. Repair that disk, and do not stop any other member.`;
      return { title: 'A member has a hanging disk', text, command: null };
    }
    const { found } = this.foreignFiles;
    if (found !== null) {
      const text = `${self} does not start its server, because it has not written ${found}, and would load its AOF instead. Move that file away, and the member resumes automatically. To use its data, start a new group with only that file in one member's directory.`;
      return { title: 'A member has a data file that it has not written', text, command: null };
    }
    if (this.corruption === null) return null;
    if (this.corruption.lacksDatabases === true) {
      const text = `The files of ${self} use a database that its server lacks. Raise \`databases\` in its --config, and restart it. If that setting is right, the files are corrupt: move its data directory away while the others are healthy, and restart it.`;
      return { title: 'A member has too few databases', text, command: null };
    }
    const problem = this.corruption.problem.replace(/\.$/, '');
    if (PERMISSION_ERROR.test(problem)) {
      const text = `${self} cannot read its files: ${problem}. Give the member's system user read and write access to all files in ${directory}. The member then resumes automatically.`;
      return {
        title: 'A member cannot read its files',
        text,
        command: null,
        isRepairable: this.hasOtherDataMembers,
      };
    }
    if (describesNewerFormat(problem)) {
      const text = `${self} cannot load the files of a newer server: ${problem}. Then stop this member, put the new files into ${directory}, and start it again.`;
      return {
        title: 'A member has files of a newer server',
        text,
        command: null,
        isRepairable: this.hasOtherDataMembers,
      };
    }
    const cause = `${self} has corrupt files: ${problem}.`;
    const waiting =
      'It keeps them until the group is available, because they may be the last copy of some writes. Start each member that is stopped.';
    const text = this.hasOtherDataMembers
      ? `${cause} ${waiting} If no other copy is left, ${this.lastResort(this.corruption)}`
      : `${cause} They are the only copy, so ${this.lastResort(this.corruption)}`;
    return {
      title: 'A member has corrupt files',
      text,
      command: null,
      isRepairable: this.hasOtherDataMembers,
    };
  }

  /** Reads a corrupt `member.json` again, and returns whether it has become valid. */
  tryRecoverState(): boolean {
    const { memberDirectory } = this.context;
    if (this.corruption?.paths.includes(memberDirectory.statePath) !== true) return false;
    if (!memberDirectory.reloadState()) {
      this.confirmedAtMs = this.nowMs;
      return false;
    }
    this.corruption = null;
    return true;
  }

  /** Checks the disk and the files before each start of the server. */
  mayStart(): boolean {
    if (this.diskCheck.problem !== null) return false;
    if (this.corruption !== null && this.nowMs < this.retryAtMs) return false;
    const found = this.files.find();
    if (found === null)
      return (
        this.diskCheck.problem === null &&
        this.foreignFiles.allowsStart(this.context.memberDirectory.state.id)
      );
    if (this.corruption === null) this.corruptSinceMs = this.nowMs;
    this.retryMs = this.corruption === null ? RETRY_MS : Math.min(2 * this.retryMs, MAX_RETRY_DELAY_MS);
    this.retryAtMs = this.nowMs + this.retryMs;
    this.confirmedAtMs = this.nowMs;
    this.corruption = found;
    return false;
  }

  reconcile(local: LocalGroupView, server: ServerProcess | null, hasAllComponents: boolean): void {
    const { groupView } = local;
    const view = server?.view ?? null;
    this.isAofFailing = view?.info.get('aof_last_write_status') === 'err';
    this.isFsyncOverdue = view?.info.get('durable_fsync_overdue') === '1';
    this.diskCheck.reconcile(!hasAllComponents || this.isAofFailing);
    if (server === null) this.setAside(groupView);
    else if (view !== null) {
      this.corruption = null;
      this.switchOver(local, server);
    } else if (this.nowMs < this.retryAtMs) this.setAside(groupView);
  }

  /** Moves the corrupt files aside if the group does not need them, and returns whether it has. */
  setAside(groupView: GroupView): boolean {
    const { corruption, files } = this;
    const { log, settings, serverFiles } = this.context;
    if (corruption === null || corruption.lacksDatabases === true) return false;
    const isWitness = settings.list.witnesses.includes(settings.self);
    // A corrupt `member.json` makes the member discard the data of all its shards.
    const isOfAllShards = settings.shard === undefined && settings.list.shardCount !== undefined;
    const shards = groupView.shards.filter((shard) =>
      isOfAllShards && shard.layoutEntry !== undefined
        ? hostsOf(shard.layoutEntry).includes(settings.self)
        : shard === groupView.shardOf({ name: settings.self, shard: settings.shard }),
    );
    this.hasOtherDataMembers = shards.some((shard) => otherDataMembers(groupView, shard).length > 0);
    const isSpareNode = settings.list.isCluster && !this.hasOtherDataMembers;
    const copy = {
      promisedTerm: isOfAllShards ? null : files.promisedTerm,
      keepsVote: !corruption.paths.includes(serverFiles.groupFilePath),
      isPersistent: this.confirmedAtMs - this.corruptSinceMs >= READ_ERROR_MS,
    };
    if (TRANSIENT_ERROR.test(corruption.problem) && !copy.isPersistent) return false;
    if (
      !isWitness &&
      !isSpareNode &&
      !shards.every((shard) => mayDiscardCorruptFiles(groupView, shard, copy))
    )
      return false;
    try {
      const target = files.setAside(corruption);
      log.warning(
        `This member has corrupt files: ${corruption.problem}. It has moved them to ${target}, which can be deleted, and is resynchronizing.`,
      );
    } catch (error) {
      if (!isSystemError(error)) throw error;
      this.diskCheck.problem = systemErrorText(error);
      return false;
    }
    this.corruption = null;
    this.context.onChange();
    return true;
  }

  private switchOver({ groupView, shard, localServer }: LocalGroupView, server: ServerProcess): void {
    const { list } = groupView;
    const successor = successorOfFailingMaster(groupView, shard);
    // In a cluster the successor sends the command.
    const sender = list.isCluster ? successor : shard.master;
    if (successor === null || sender?.name !== localServer.name || this.nowMs < this.nextSwitchoverMs) return;
    this.nextSwitchoverMs = this.nowMs + DISK_SWITCHOVER_RETRY_MS;
    this.context.log.warning(`The master cannot write to its disk. Switching over to ${successor.name}.`);
    const { host, port } = serverAddress(successor.name, this.context.settings);
    server.sendCommand(
      list.isCluster
        ? ['CLUSTER', 'FAILOVER']
        : ['FAILOVER', 'TO', host, String(port), 'TIMEOUT', String(ELECTION_MS)],
    );
  }

  private lastResort({ paths, repair }: Corruption): string {
    const { settings, memberDirectory, serverFiles } = this.context;
    const giveUp = this.hasOtherDataMembers
      ? 'Or discard these data by starting with an empty data directory. `vedette status` then shows the next step.'
      : 'Or empty the data directory, and restore a backup.';
    if (paths.includes(memberDirectory.statePath) && !settings.list.isCluster)
      return `restore that file. Or remove ${memberDirectory.statePath}, empty the other members' data directories, and restart all. The group then forms from these data. ${giveUp}`;
    if (paths.includes(serverFiles.nodesPath)) return `restore that file. ${giveUp}`;
    if (paths.includes(serverFiles.groupFilePath)) return 'restore that file, or remove it.';
    return `${repair ?? this.usualRepair}. ${giveUp}`;
  }

  private get usualRepair(): string {
    const { directory, config } = this.context.settings;
    return this.context.serverFiles.hasAof
      ? `back up the directory, and truncate the corrupt part with \`vedette-check-aof --fix ${join(directory, config.manifestFile)}\``
      : `replace ${join(directory, config.snapshotFile)}`;
  }

  private get nowMs(): number {
    return this.context.machine.platform.clock.monotonicMs();
  }
}
