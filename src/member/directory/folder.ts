/** The folder of a member: its own state in `member/`, and the files of its server. */
import * as v from 'valibot';
import { count, hex, parseJson, type Shape } from '../../base/platform/json-shapes.js';
import { basename, dirname, join } from 'node:path';
import { parseState } from '../../failover/durable/persistent-state.js';
import type { Logger } from '../../base/log/logger.js';
import { textOfReplacedFile } from '../../base/platform/in-place-replacement.js';
import type { Disk, Platform } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import { GroupFile } from '../../replication/group/group-file.js';
import { splitWords } from '../../base/resp/ascii.js';
import { firstKeyring, keyringShape, type Keyring } from '../model/keyring.js';
import { ServeError } from '../model/errors.js';
import { memberName, type MemberName } from '../model/member-list.js';
import { failsAsWhole } from './disk-check.js';
import { groupShape, type Group } from '../model/report.js';
import type { MemberSettings, PartKind } from '../model/settings.js';
import { savedMaster } from './saved-configuration.js';
import { RETRY_MS } from '../times.js';

const FORMAT = 1;
const PRIVATE = 0o600;
const GROUP_FILE = 'durable-group.json';
const LOG_FILE = /\.(\d+)\.(base|incr)\.(?:rdb|aof)$/;

/** The content of `member/member.json`. */
export interface MemberState {
  readonly format: number;
  readonly id: string;
  /** The name under which the group knows this member. */
  readonly name: MemberName;
  /** The group's secret. Before the formation it is this member's proposal. */
  readonly secret: string;
  /** Absent until the members have noted their names. Its secret is the one above, which earlier releases read. */
  readonly keyring?: Keyring;
  readonly group: Group | null;
  /** This member has founded the group, and its server has not led yet. */
  readonly isFounding: boolean;
  /** The move of `--replicate-from` has ended, so the flag is ignored. */
  readonly hasMovedIn: boolean;
  /** All members of the list have listed this one. Only then does a list without it mean that it has to leave. */
  readonly wasListed: boolean;
  /** The member has left the group, and starts no part until another one lists it again. */
  readonly hasLeft?: boolean;
  /** In a cluster: the node has had slots, or has followed a master. */
  readonly wasPlaced: boolean;
  /** The last list with which the member has worked, and the addresses of its machine. Absent in 0.2.0. */
  readonly names?: readonly MemberName[];
  readonly machineAddresses?: readonly string[];
  /** The name before the last renaming or separation. */
  readonly formerName?: MemberName;
}

const stateShape: Shape<MemberState> = v.object({
  format: count,
  id: hex,
  name: memberName,
  secret: hex,
  keyring: v.optional(keyringShape),
  hasLeft: v.optional(v.boolean()),
  group: v.nullable(groupShape),
  isFounding: v.boolean(),
  hasMovedIn: v.boolean(),
  wasListed: v.boolean(),
  wasPlaced: v.boolean(),
  names: v.optional(v.array(memberName)),
  machineAddresses: v.optional(v.array(v.string())),
  formerName: v.optional(memberName),
});

export class Folder {
  onSaved: (() => void) | null = null;
  /** The state that is on disk. */
  state: MemberState;
  /** The state that is being written; null if there is none. */
  pending: MemberState | null = null;
  /** Set if the file of the state is damaged, or has gone from a member's folder. The state is then a new one, which is not on disk. */
  stateProblem: string | null = null;
  readonly statePath: string;
  private readonly disk: Disk;
  /** The first write of each file is under way. Parts that start again may find one of their predecessors there. */
  private readonly configWrites: Record<PartKind, (() => void)[]> = { server: [], sentinel: [] };

  /** Reads the state, or makes a new one. @throws ServeError */
  constructor(
    private readonly platform: Platform,
    private readonly settings: MemberSettings,
    private readonly log: Logger,
  ) {
    this.disk = platform.disk;
    this.statePath = statePathIn(settings.directory);
    try {
      this.state = this.read() ?? this.create();
    } catch (error) {
      if (!isSystemError(error)) throw error;
      throw new ServeError(
        'BAD_FOLDER',
        `the folder ${settings.directory} cannot be used: ${systemErrorText(error)}`,
      );
    }
  }

  get keyring(): Keyring {
    const { secret, keyring } = this.state;
    // An earlier release keeps the keyring in the file when it changes the secret.
    return keyring?.secret === secret ? keyring : firstKeyring(this.platform.hash, secret);
  }

  /** Saves a change, and repeats that until it succeeds. Does nothing while another change is being saved. */
  save(change: Partial<MemberState>, then: () => void): void {
    if (this.pending !== null) return;
    const next = { ...this.state, ...change };
    this.pending = next;
    const write = (isFirst: boolean): void =>
      this.disk.replaceFile(this.statePath, encode(next), PRIVATE, (error) => {
        if (error === null) {
          this.state = next;
          this.pending = null;
          this.stateProblem = null;
          this.onSaved?.();
          return then();
        }
        if (isFirst)
          this.log.warning(`Cannot write ${this.statePath}: ${systemErrorText(error)}. Trying again.`);
        this.platform.timers.after(RETRY_MS, () => write(false));
      });
    write(true);
  }

  /** Takes the state of a file that was damaged, if it is sound now. @throws the system's error */
  readAgain(): boolean {
    const state = parseJson(this.textOf(this.statePath) ?? '', stateShape);
    if (state?.format !== FORMAT) return false;
    this.state = state;
    this.stateProblem = null;
    return true;
  }

  /** Saves the new state in place of a missing one, and tells whether it was missing. @throws the system's error */
  beginAnew(): boolean {
    if (this.stateProblem === null || this.disk.statusSync(this.statePath) !== null) return false;
    this.disk.replaceFileSync(this.statePath, encode(this.state), PRIVATE);
    this.stateProblem = null;
    return true;
  }

  configPath(kind: PartKind): string {
    return join(this.settings.directory, 'member', `${kind}.conf`);
  }

  writeConfig(kind: PartKind, lines: readonly string[], callback: (error: Error | null) => void): void {
    const text = [
      '# Written at each start. Put your own directives into the file of --config.',
      ...lines,
      '',
    ].join('\n');
    const writes = this.configWrites[kind];
    const write = (): void =>
      this.disk.replaceFile(this.configPath(kind), Buffer.from(text, 'latin1'), PRIVATE, (error) => {
        writes.shift();
        writes.at(0)?.();
        callback(error);
      });
    if (writes.push(write) === 1) write();
  }

  /** The words of each line that a part has left in its file; empty without a file. Damaged lines are left out. */
  savedConfig(kind: PartKind): string[][] {
    const lines = this.textOf(this.configPath(kind))?.split('\n') ?? [];
    return lines.map((line) => (line.startsWith('#') ? [] : (splitWords(line) ?? []))).filter(isSoundLine);
  }

  /** Changes a file, if it exists. @throws the system's error */
  rewrite(path: string, change: (text: string) => string): void {
    const text = this.textOf(path);
    if (text !== null) this.disk.replaceFileSync(path, Buffer.from(change(text), 'latin1'), PRIVATE);
  }

  /** As {@link rewrite}, for the files of {@link voterPaths}. */
  rewriteVotes(change: (text: string) => string): void {
    for (const path of this.voterPaths) new GroupFile(this.disk, path).editSync(change);
  }

  get groupFilePath(): string {
    return join(this.settings.directory, GROUP_FILE);
  }

  /** The files with the addresses of a durable group's voters. */
  get voterPaths(): string[] {
    return [this.groupFilePath, join(dirname(this.statePath), 'witness.json')];
  }

  get nodesPath(): string {
    return join(this.settings.directory, 'nodes.conf');
  }

  get hasLog(): boolean {
    const { manifestFile, oldLogFile } = this.settings.config;
    return this.has(manifestFile) || this.has(oldLogFile);
  }

  /** A first start leaves the first base and an empty increment. */
  get hasLoggedWrites(): boolean {
    return this.logPaths().some((path) => {
      const [, sequence, kind] = LOG_FILE.exec(path) ?? [];
      return kind === 'base'
        ? sequence !== '1'
        : kind === 'incr' && this.disk.statusSync(path)?.sizeBytes !== 0;
    });
  }

  /** The files of the log with this manifest, also if the manifest is missing. */
  logPaths(manifestFile = this.settings.config.manifestFile): string[] {
    const logDirectory = join(this.settings.directory, dirname(manifestFile));
    if (this.disk.statusSync(logDirectory)?.isDirectory !== true) return [];
    return this.disk
      .listDirectorySync(logDirectory)
      .filter((name) => name.startsWith(basename(manifestFile, '.manifest')))
      .map((name) => join(logDirectory, name));
  }

  get hasSnapshot(): boolean {
    return this.has(this.settings.config.snapshotFile);
  }

  get hasNodesFile(): boolean {
    return this.has('nodes.conf');
  }

  /** Whether the server has been a member of a durable group. */
  get hasGroupRecord(): boolean {
    const text = this.textOf(join(this.settings.directory, GROUP_FILE));
    return text !== null && (parseState(text)?.record ?? null) !== null;
  }

  /** Imported data may come from another durable group. With its file the server would wait for that group's members. */
  setGroupFileAside(): void {
    const path = join(this.settings.directory, GROUP_FILE);
    if (this.has(GROUP_FILE)) this.disk.renameSync(path, `${path}.former`);
  }

  private has(name: string): boolean {
    return this.disk.statusSync(join(this.settings.directory, name)) !== null;
  }

  private textOf(path: string): string | null {
    return textIn(this.disk, path);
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
        `${this.statePath} has format ${format}, of a later release. With an empty folder the member joins anew.`,
      );
    if (failsAsWhole(this.disk, this.settings.directory))
      throw new ServeError('BAD_FOLDER', `the disk of ${this.settings.directory} gives I/O errors`);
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
    this.disk.replaceFileSync(this.statePath, encode(state), PRIVATE);
    return state;
  }
}

/** The name under which a folder has been used; null for a new or unreadable one. */
export function savedName(disk: Disk, directory: string): MemberName | null {
  const path = statePathIn(directory);
  if (!disk.isWritableSync(path)) return null;
  return parseJson(textIn(disk, path) ?? '', stateShape)?.name ?? null;
}

/** Null without a file. A file on a bad sector is as good as an empty one. */
function textIn(disk: Disk, path: string): string | null {
  if (disk.statusSync(path) === null) return null;
  try {
    return textOfReplacedFile(disk.readFileSync(path)).latin1Slice();
  } catch (error) {
    if (isSystemError(error) && 'code' in error && error.code === 'EIO') return '';
    throw error;
  }
}

/** The lines that a part's next start takes over. With a damaged one it would not start. */
const KEPT_LINES: Readonly<Record<string, RegExp>> = {
  replicaof: /^\S+ [\w.:%-]+ \d{1,5}$/,
  'sentinel myid': /^\S+ \S+ [0-9a-f]{40}$/,
  'sentinel config-epoch': /^\S+ \S+ mymaster \d{1,15}$/,
  'sentinel term': /^\S+ \S+ mymaster \d{1,15}$/,
  'sentinel monitor': /^\S+ \S+ mymaster [\w.:%-]+ \d{5} \d+$/,
  'sentinel known-sentinel': /^\S+ \S+ mymaster [\w.:%-]+ \d{5}( [0-9a-f]{40})?$/,
};

function isSoundLine(words: readonly string[]): boolean {
  const key = words[0] === 'sentinel' ? `sentinel ${words[1]}` : words[0];
  return words.length > 1 && (!Object.hasOwn(KEPT_LINES, key) || KEPT_LINES[key].test(words.join(' ')));
}

function statePathIn(directory: string): string {
  return join(directory, 'member', 'member.json');
}

function encode(state: MemberState): Buffer {
  return Buffer.from(`${JSON.stringify(state, null, 2)}\n`);
}
