/** The folder of a member: its own state in `member/`, and the files of its server. */
import { dirname, join } from 'node:path';
import { parseState } from '../failover/durable/persistent-state.js';
import type { Logger } from '../log/logger.js';
import { textOfReplacedFile } from '../platform/in-place-replacement.js';
import type { Disk, Platform } from '../platform/platform.js';
import { isSystemError, systemErrorText } from '../platform/system-errors.js';
import { splitWords } from '../resp/ascii.js';
import { ServeError } from './errors.js';
import { isMemberName, type MemberName } from './member-list.js';
import { isGroup, type Group } from './report.js';
import type { MemberSettings, PartKind } from './settings.js';
import { isCount, isFlag, isHex, objectOf, orNull, parseJson } from './shape.js';

const FORMAT = 1;
const PRIVATE = 0o600;
const RETRY_MS = 1000;
const GROUP_FILE = 'durable-group.json';

/** The content of `member/member.json`. */
export interface MemberState {
  readonly format: number;
  readonly id: string;
  /** The name under which the group knows this member. */
  readonly name: MemberName;
  /** The group's secret. Before the formation it is this member's proposal. */
  readonly secret: string;
  readonly group: Group | null;
  /** This member has founded the group, and its server has not led yet. */
  readonly isFounding: boolean;
  /** The move of `--replicate-from` has ended, so the flag is ignored. */
  readonly hasMovedIn: boolean;
  /** All members of the list have listed this one. Only then does a list without it mean that it has to leave. */
  readonly wasListed: boolean;
  /** In a cluster: the node has had slots, or has followed a master. */
  readonly wasPlaced: boolean;
}

const isState = objectOf<MemberState>({
  format: isCount,
  id: isHex,
  name: isMemberName,
  secret: isHex,
  group: orNull(isGroup),
  isFounding: isFlag,
  hasMovedIn: isFlag,
  wasListed: isFlag,
  wasPlaced: isFlag,
});

export class Folder {
  /** The state that is on disk. */
  state: MemberState;
  /** The state that is being written; null if there is none. */
  pending: MemberState | null = null;
  private readonly disk: Disk;
  private readonly statePath: string;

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
          return then();
        }
        if (isFirst)
          this.log.warning(`Cannot write ${this.statePath}: ${systemErrorText(error)}. Trying again.`);
        this.platform.timers.after(RETRY_MS, () => write(false));
      });
    write(true);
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
    this.disk.replaceFile(this.configPath(kind), Buffer.from(text, 'latin1'), PRIVATE, callback);
  }

  /** The words of each line that a part has left in its file; empty without a file. */
  savedConfig(kind: PartKind): string[][] {
    const lines = this.textOf(this.configPath(kind))?.split('\n') ?? [];
    return lines.map((line) => splitWords(line) ?? []);
  }

  get hasLog(): boolean {
    const { manifestFile, oldLogFile } = this.settings.config;
    return this.has(manifestFile) || this.has(oldLogFile);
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
    if (this.disk.statusSync(path) === null) return null;
    return textOfReplacedFile(this.disk.readFileSync(path)).latin1Slice();
  }

  private read(): MemberState | null {
    const text = this.textOf(this.statePath);
    if (text === null) return null;
    const state = parseJson(text, isState);
    if (state?.format === FORMAT) return state;
    const why = state === null ? 'is damaged' : `has format ${state.format}, of a later release`;
    throw new ServeError(
      'BAD_FOLDER',
      `${this.statePath} ${why}. With an empty folder the member joins anew.`,
    );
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
    this.disk.makeDirectorySync(dirname(this.statePath));
    this.disk.replaceFileSync(this.statePath, encode(state), PRIVATE);
    return state;
  }
}

/** The name under which a folder has been used; null for a new or unreadable one. */
export function savedName(disk: Disk, directory: string): MemberName | null {
  const path = statePathIn(directory);
  if (!disk.isWritableSync(path)) return null;
  return parseJson(textOfReplacedFile(disk.readFileSync(path)).latin1Slice(), isState)?.name ?? null;
}

function statePathIn(directory: string): string {
  return join(directory, 'member', 'member.json');
}

function encode(state: MemberState): Buffer {
  return Buffer.from(`${JSON.stringify(state, null, 2)}\n`);
}
