/** The files of one server, in its member's data directory or in its shard's directory. */
import { basename, dirname, join } from 'node:path';
import { maxOf } from '../../base/platform/arrays.js';
import { textOfReplacedFile } from '../../base/platform/in-place-file-replacement.js';
import type { Disk } from '../../base/platform/platform.js';
import { isSystemError } from '../../base/platform/system-errors.js';
import { splitArgs } from '../../base/resp/ascii.js';
import { parseState } from '../../failover/durable/persistent-state.js';
import { MEMBER_DIRECTORY } from '../../instance/launch/member-files.js';
import { GroupStateFile } from '../../replication/group/group-state-file.js';
import { PRIVATE_FILE_MODE } from '../../base/platform/backup-storage.js';
import type { MemberSettings, ComponentKind } from '../model/settings.js';
import { dataFilesIn } from './data-files.js';

const GROUP_FILE = 'durable-group.json';
const AOF_FILE_PATTERN = /\.(\d+)\.(base|incr)\.(?:rdb|aof)$/;

export class ServerFiles {
  /** The queued writes of each configuration file. The first is in progress, and may be from before the component's restart. */
  private readonly configWrites: Record<ComponentKind, (() => void)[]> = { server: [], sentinel: [] };

  constructor(
    protected readonly disk: Disk,
    private readonly location: Pick<MemberSettings, 'directory' | 'config'>,
  ) {}

  configPath(kind: ComponentKind): string {
    return join(this.location.directory, 'member', `${kind}.conf`);
  }

  writeConfig(kind: ComponentKind, lines: readonly string[], callback: (error: Error | null) => void): void {
    const text = [
      '# Written at each start. Put your own directives into the file of --config.',
      ...lines,
      '',
    ].join('\n');
    const writes = this.configWrites[kind];
    const write = (): void =>
      this.disk.replaceFile(
        this.configPath(kind),
        Buffer.from(text, 'latin1'),
        PRIVATE_FILE_MODE,
        (error) => {
          writes.shift();
          writes.at(0)?.();
          callback(error);
        },
      );
    if (writes.push(write) === 1) write();
  }

  /** The arguments of each line in a component's saved configuration; empty without a file. Corrupt lines are skipped. */
  savedConfig(kind: ComponentKind): string[][] {
    const lines = this.textOf(this.configPath(kind))?.split('\n') ?? [];
    return lines.map((line) => (line.startsWith('#') ? [] : (splitArgs(line) ?? []))).filter(isValidLine);
  }

  /** Does nothing if the file does not exist. */
  rewrite(path: string, change: (text: string) => string): void {
    const text = this.textOf(path);
    if (text !== null)
      this.disk.replaceFileSync(path, Buffer.from(change(text), 'latin1'), PRIVATE_FILE_MODE);
  }

  rewriteVotes(change: (text: string) => string): void {
    for (const path of this.voterPaths) new GroupStateFile(this.disk, path).editSync(change);
  }

  markVotesAsCopied(): void {
    for (const path of this.voterPaths) new GroupStateFile(this.disk, path).markAsCopiedSync();
  }

  get groupFilePath(): string {
    return join(this.location.directory, GROUP_FILE);
  }

  /** The files with the addresses of a durable group's voters. */
  get voterPaths(): string[] {
    return [this.groupFilePath, join(this.location.directory, MEMBER_DIRECTORY, 'witness.json')];
  }

  get nodesPath(): string {
    return join(this.location.directory, 'nodes.conf');
  }

  get hasAof(): boolean {
    const { manifestFile, legacyAofFile } = this.location.config;
    return this.has(manifestFile) || this.has(legacyAofFile);
  }

  /** Whether the AOF holds any data. A first start leaves only base number 1 and an empty increment. */
  get hasAofWrites(): boolean {
    return this.aofPaths().some((path) => {
      const [, sequence, kind] = AOF_FILE_PATTERN.exec(path) ?? [];
      return kind === 'base'
        ? sequence !== '1'
        : kind === 'incr' && this.disk.statusSync(path)?.sizeBytes !== 0;
    });
  }

  /** The files of the AOF with this manifest name, even if the manifest is missing. */
  aofPaths(manifestFile = this.location.config.manifestFile): string[] {
    const aofDirectory = join(this.location.directory, dirname(manifestFile));
    if (this.disk.statusSync(aofDirectory)?.isDirectory !== true) return [];
    return this.disk
      .listDirectorySync(aofDirectory)
      .filter((name) => name.startsWith(basename(manifestFile, '.manifest')))
      .map((name) => join(aofDirectory, name));
  }

  /** The Unix time of the last change of the AOF; undefined if the disk does not report it. */
  get lastWriteMs(): number | undefined {
    try {
      const timesMs = this.aofPaths()
        .filter((path) => AOF_FILE_PATTERN.test(path))
        .flatMap((path) => this.disk.timesSync?.(path)?.modifiedMs ?? []);
      return timesMs.length === 0 ? undefined : Math.max(0, Math.ceil(maxOf(timesMs)));
    } catch (error) {
      // The member's disk check reports the failure.
      if (isSystemError(error)) return undefined;
      throw error;
    }
  }

  get hasSnapshot(): boolean {
    return this.has(this.location.config.snapshotFile);
  }

  /** The data files that the server would neither load nor write. */
  get unknownDataFiles(): string[] {
    const { directory, config } = this.location;
    if (this.disk.statusSync(directory) === null) return [];
    const known = [
      join(directory, config.snapshotFile),
      join(directory, config.legacyAofFile),
      ...this.aofPaths(),
    ];
    // If the server has data to load, another snapshot is most likely a copy of those data, and is ignored.
    const hasData = this.hasAof || this.hasSnapshot;
    const { orphanedAofPaths } = this;
    return dataFilesIn(this.disk, directory).filter((name) => {
      const path = join(directory, name);
      if (known.includes(path)) return orphanedAofPaths.includes(path);
      return !hasData || /^(?!.*(damaged|lost|rewound)-).*\.aof$/.test(name);
    });
  }

  /** Moves the files of an AOF without a manifest away, so that the server's first AOF does not overwrite them. */
  setOrphanedAofAside(nowMs: number): void {
    const target = join(this.location.directory, `damaged-${timestampOf(nowMs)}`);
    for (const path of this.orphanedAofPaths) {
      this.disk.makeDirectorySync(target);
      moveTree(this.disk, path, join(target, basename(path)));
    }
  }

  /**
   * Before the first start: the files of an AOF that has no manifest, and so looks like the result of an interrupted start. Files that the
   * repair would treat as corrupt are excluded.
   */
  private get orphanedAofPaths(): string[] {
    return this.hasAof || (this.hasAofWrites && !this.hasSnapshot) ? [] : this.aofPaths();
  }

  get hasNodesFile(): boolean {
    return this.has('nodes.conf');
  }

  /** Whether the server has been a member of a durable group. */
  get hasGroupRecord(): boolean {
    const text = this.textOf(join(this.location.directory, GROUP_FILE));
    return text !== null && (parseState(text)?.record ?? null) !== null;
  }

  /** Renames `durable-group.json`, because imported data may come from another durable group, whose members the server would wait for. */
  setGroupFileAside(): void {
    const path = join(this.location.directory, GROUP_FILE);
    if (this.has(GROUP_FILE)) this.disk.renameSync(path, `${path}.former`);
  }

  private has(name: string): boolean {
    return this.disk.statusSync(join(this.location.directory, name)) !== null;
  }

  protected textOf(path: string): string | null {
    return textIn(this.disk, path);
  }
}

export function moveTree(disk: Disk, from: string, to: string): void {
  if (disk.statusSync(from)?.isDirectory !== true) return disk.renameSync(from, to);
  disk.makeDirectorySync(to);
  for (const name of disk.listDirectorySync(from)) moveTree(disk, join(from, name), join(to, name));
  disk.removeTreeSync(from);
}

export function timestampOf(nowMs: number): string {
  return new Date(nowMs).toISOString().replace(/[-:]/g, '');
}

/** Null if the file does not exist. A file on a bad sector is treated as empty. */
export function textIn(disk: Disk, path: string): string | null {
  if (disk.statusSync(path) === null) return null;
  try {
    return textOfReplacedFile(disk.readFileSync(path)).latin1Slice();
  } catch (error) {
    if (isSystemError(error) && 'code' in error && error.code === 'EIO') return '';
    throw error;
  }
}

/** The saved lines that a component's next start reuses. They are validated, because a corrupt line would prevent that start. */
const KEPT_LINES: Readonly<Record<string, RegExp>> = {
  replicaof: /^\S+ [\w.:%-]+ \d{1,5}$/,
  'sentinel myid': /^\S+ \S+ [0-9a-f]{40}$/,
  'sentinel config-epoch': /^\S+ \S+ mymaster \d{1,15}$/,
  'sentinel term': /^\S+ \S+ mymaster \d{1,15}$/,
  'sentinel monitor': /^\S+ \S+ mymaster [\w.:%-]+ \d{5} \d+$/,
  'sentinel known-sentinel': /^\S+ \S+ mymaster [\w.:%-]+ \d{5}( [0-9a-f]{40})?$/,
};

function isValidLine(args: readonly string[]): boolean {
  const key = args[0] === 'sentinel' ? `sentinel ${args[1]}` : args[0];
  return args.length > 1 && (!Object.hasOwn(KEPT_LINES, key) || KEPT_LINES[key].test(args.join(' ')));
}
