/**
 * A member's data directory: its own state in `member/`, and the files of its server.
 *
 * The files in `member/`:
 *
 * - `member.json`: the {@link MemberState}.
 * - `addresses.txt`: the cached addresses of all names, which the servers read too.
 * - `changes.json`: the ledger of users and settings, as an append-only file.
 * - `sentinel.conf`: the announced master, its epoch, and the external replicas.
 * - `witness.json`: a witness's vote.
 * - `generations.txt`: the volume generations of this member and its peers, to detect a rollback.
 * - `known-files.txt`: the data files beside the AOF that do not prevent the server from starting.
 * - `load-failure.txt`: why the server could not load its data.
 */
import * as v from 'valibot';
import { count, hex, parseJson, type Shaped } from '../../base/platform/json-schemas.js';
import { dirname, join } from 'node:path';
import type { Logger } from '../../base/log/logger.js';
import type { Disk, Platform } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import { SHARD_DIRECTORY } from '../../instance/administration/member-paths.js';
import type { DatasetDirective } from '../../instance/administration/managed-dataset-identity.js';
import { foundingLabel } from '../../replication/dataset/identity.js';
import { PRIVATE_FILE_MODE } from '../../base/platform/backup-storage.js';
import {
  datasetIdOf,
  groupIdentityShape,
  isWithheld,
  type GroupIdentity,
} from '../model/dataset-identity.js';
import { firstKeyring, keyringShape, type Keyring } from '../model/keyring.js';
import { ServeError } from '../model/errors.js';
import { layoutVoteShape, shardIdFields, shardName, type ShardId } from '../model/shard-layout.js';
import { isSharded, memberName, type MemberName } from '../model/member-list.js';
import { isEntireDiskFailing } from './disk-check.js';
import { groupShape } from '../model/status-report.js';
import type { MemberSettings } from '../model/settings.js';
import { savedMaster } from './saved-configuration.js';
import { RETRY_MS } from '../timeouts.js';
import { ServerFiles, textIn } from './server-files.js';

const FORMAT = 1;

/** The content of `member/member.json`. */
const stateShape = v.object({
  format: count,
  id: hex,
  /** The name under which the group knows this member. */
  name: memberName,
  /** The group's secret. Before the group is formed it is this member's proposal. */
  secret: hex,
  /** Absent until the members have recorded their names in a keyring. Its secret equals `secret`, which earlier releases read. */
  keyring: v.optional(keyringShape),
  /** The member has left the group, and starts no component until another member lists it again. */
  hasLeft: v.optional(v.boolean()),
  group: v.nullable(groupShape),
  /** The dataset's identity. Absent while the dataset is still on the branch that its founding started. */
  identity: v.optional(groupIdentityShape),
  /** This member has founded the group, and its server has not been the master yet. */
  isFounding: v.boolean(),
  /** An earlier release has completed a migration from another server into this directory. */
  hasMovedIn: v.boolean(),
  /** All listed members have had this member in their lists. Only after that does a list without this member mean that it must leave. */
  wasListed: v.boolean(),
  /** In a cluster: the node has owned slots, or has replicated from a master. */
  wasPlaced: v.boolean(),
  /** The last list with which the member has worked, and the addresses of its machine. Absent in 0.2.0. */
  names: v.optional(v.array(memberName)),
  machineAddresses: v.optional(v.array(v.string())),
  /** The name before the last renaming or separation. */
  formerName: v.optional(memberName),
  /** With `--shards`: the shards whose directories this member has created. */
  shards: v.optional(v.array(v.object({ wasPlaced: v.boolean(), ...shardIdFields }))),
  layoutVote: v.optional(layoutVoteShape),
});
export type MemberState = Shaped<typeof stateShape>;

export class MemberDirectory extends ServerFiles {
  /** The state that is on disk. */
  state: MemberState;
  /** The state that is being written; null if there is none. */
  pending: MemberState | null = null;
  /**
   * Set if the state file is corrupt, or missing from a directory that a member has used. `state` is then a new state that is not on disk.
   */
  stateProblem: string | null = null;
  readonly statePath: string;
  /** Cached, because each report includes the identity, and computing its id takes a hash. */
  private cachedIdentity: { readonly state: MemberState; readonly identity: GroupIdentity } | null = null;

  /**
   * Reads the member's state, or creates a new one.
   * @throws ServeError
   */
  constructor(
    private readonly platform: Platform,
    private readonly settings: MemberSettings,
    private readonly log: Logger,
    private readonly onSaved: () => void,
  ) {
    super(platform.disk, settings);
    this.statePath = statePathIn(settings.directory);
    try {
      this.state = this.read() ?? this.create();
    } catch (error) {
      if (!isSystemError(error)) throw error;
      throw new ServeError(
        'BAD_FOLDER',
        `the directory ${settings.directory} cannot be used: ${systemErrorText(error)}`,
      );
    }
  }

  /** Whether the directory holds the data of a replica of a server outside the group, which may have later writes. */
  get hasUnfinishedMigration(): boolean {
    if (this.state.group !== null || this.state.hasMovedIn || !this.hasAof) return false;
    return this.savedConfig('server').some(([first]) => first === 'replicaof');
  }

  get keyring(): Keyring {
    const { secret, keyring } = this.state;
    // The stored keyring is valid only if it matches the secret, because an earlier release changes the secret alone.
    return keyring?.secret === secret ? keyring : firstKeyring(this.platform.hash, secret);
  }

  /** Meaningful only when the member has a group. */
  get identity(): GroupIdentity {
    const { state } = this;
    if (this.cachedIdentity?.state !== state) {
      const id = datasetIdOf(this.platform.hash, this.keyring);
      // The stored identity is valid only if its id matches, because an earlier release does not update it when it separates the group.
      const identity =
        state.identity?.label.id === id ? state.identity : { label: foundingLabel(id), replaces: [] };
      this.cachedIdentity = { state, identity };
    }
    return this.cachedIdentity.identity;
  }

  get isWithheld(): boolean {
    return isWithheld(this.state.group, this.identity);
  }

  /** The value of the servers' `dataset-state`. */
  get datasetDirective(): string {
    const { identity, isWithheld, state } = this;
    return JSON.stringify({
      label: identity.label,
      isWithheld,
      memberId: state.id,
    } satisfies DatasetDirective);
  }

  /** Saves a change of the state, and retries until that succeeds. Does nothing while another change is being saved. */
  save(change: Partial<MemberState>, onDone: () => void): void {
    if (this.pending !== null) return;
    const next = { ...this.state, ...change };
    this.pending = next;
    const write = (isFirst: boolean): void =>
      this.disk.replaceFile(this.statePath, encode(next), PRIVATE_FILE_MODE, (error) => {
        if (error === null) {
          this.state = next;
          this.pending = null;
          this.stateProblem = null;
          this.onSaved();
          return onDone();
        }
        if (isFirst)
          this.log.warning(`Cannot write ${this.statePath}: ${systemErrorText(error)}. Trying again.`);
        this.platform.timers.after(RETRY_MS, () => write(false));
      });
    write(true);
  }

  /** Reads a corrupt state file again, and adopts it if it is valid now. */
  reloadState(): boolean {
    const state = parseJson(this.textOf(this.statePath) ?? '', stateShape);
    if (state?.format !== FORMAT) return false;
    this.state = state;
    this.stateProblem = null;
    return true;
  }

  /** Returns whether the state file was missing. */
  replaceMissingState(): boolean {
    if (this.stateProblem === null || this.disk.statusSync(this.statePath) !== null) return false;
    this.disk.replaceFileSync(this.statePath, encode(this.state), PRIVATE_FILE_MODE);
    this.stateProblem = null;
    return true;
  }

  directoryOf(shard: ShardId): string {
    return join(this.settings.directory, shardName(shard));
  }

  filesOf(shard: ShardId): ServerFiles {
    return new ServerFiles(this.disk, { directory: this.directoryOf(shard), config: this.settings.config });
  }

  /** The non-empty shard directories, including those that the state does not list. */
  get shardDirectories(): string[] {
    const { directory, list } = this.settings;
    if (!isSharded(list)) return [];
    return this.disk
      .listDirectorySync(directory)
      .filter((name) => SHARD_DIRECTORY.test(name))
      .map((name) => join(directory, name))
      .filter(
        (path) =>
          this.disk.statusSync(path)?.isDirectory === true && this.disk.listDirectorySync(path).length > 0,
      );
  }

  private read(): MemberState | null {
    const text = this.textOf(this.statePath);
    if (text === null) {
      if (savedMaster(this.savedConfig('server')) !== undefined)
        this.stateProblem = `${this.statePath} is missing`;
      return null;
    }
    const state = parseJson(text, stateShape);
    if (state?.format === FORMAT) return state;
    const format = parseJson(text, v.object({ format: count }))?.format ?? FORMAT;
    if (format > FORMAT)
      throw new ServeError(
        'BAD_FOLDER',
        `${this.statePath} has format ${format}, of a later release. Empty the data directory to rejoin as a new member.`,
      );
    if (isEntireDiskFailing(this.disk, this.settings.directory))
      throw new ServeError('BAD_FOLDER', `the disk of ${this.settings.directory} returns I/O errors`);
    this.stateProblem = `${this.statePath} is not valid`;
    return null;
  }

  private create(): MemberState {
    const { random } = this.platform;
    const state = {
      format: FORMAT,
      id: random.hex(40),
      name: this.settings.self,
      secret: random.hex(64),
      group: null,
      isFounding: false,
      hasMovedIn: false,
      wasListed: false,
      wasPlaced: false,
    };
    if (this.stateProblem !== null) return state;
    this.disk.makeDirectorySync(dirname(this.statePath));
    this.disk.replaceFileSync(this.statePath, encode(state), PRIVATE_FILE_MODE);
    return state;
  }
}

/** Null for a new or unreadable data directory. */
export function savedState(disk: Disk, directory: string): MemberState | null {
  const path = statePathIn(directory);
  return disk.isWritableSync(path) ? parseJson(textIn(disk, path) ?? '', stateShape) : null;
}

export function savedName(disk: Disk, directory: string): MemberName | null {
  return savedState(disk, directory)?.name ?? null;
}

function statePathIn(directory: string): string {
  return join(directory, 'member', 'member.json');
}

function encode(state: MemberState): Buffer {
  return Buffer.from(`${JSON.stringify(state, null, 2)}\n`);
}
