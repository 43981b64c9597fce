/** Finds corrupt files in a member's data directory, and moves them aside. No file is deleted. */
import { basename, dirname, join } from 'node:path';
import { CorruptNodesFile, parseNodesFile } from '../../cluster/nodes-file/codec.js';
import { parseState } from '../../failover/durable/persistent-state.js';
import { describesNewerFormat } from '../../data/rdb/unsupported-formats.js';
import { LOAD_FAILURE_FILE, MEMBER_DIRECTORY } from '../../instance/launch/member-files.js';
import { ManifestError, parseManifest, type Manifest } from '../../engine/persistence/aof/manifest.js';
import { textOfReplacedFile } from '../../base/platform/in-place-file-replacement.js';
import type { Platform } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import { textFromBytes } from '../../base/resp/ascii.js';
import { savedManifestFile } from '../directory/saved-configuration.js';
import { moveTree, timestampOf, type ServerFiles } from '../directory/server-files.js';
import type { MemberSettings } from '../model/settings.js';

const UNWRITABLE_DISK =
  /No space left on device|Disk quota exceeded|Read-only file system|(?<=^Can't (?:fsync|repair) the AOF[^:]*: ).+/;
/** With these errors a server does not start either, but its files are intact. */
const FAILING_DISK = new RegExp(`${UNWRITABLE_DISK.source}|Too many open files`);
const TOO_FEW_DATABASES = /DB index is out of range|to handle more than \d+ databases/;
const MANIFEST_REPAIR =
  'write that file again, with the line `file NAME seq NUMBER type b` for the newest base, and a line with `type i` for each increment after it';

const MAX_LINE_LENGTH = 160;

export interface Corruption {
  /** The files to move aside together with the data. An intact vote file stays, because a voter must not forget its promises. */
  readonly paths: readonly string[];
  readonly problem: string;
  /** The server has too few `databases`. The files may be intact, and a full resynchronization would not load either. */
  readonly lacksDatabases?: boolean;
  /** How an operator can repair these files, if the usual tools cannot. */
  readonly repair?: string;
}

export class CorruptFiles {
  constructor(
    private readonly platform: Platform,
    private readonly settings: MemberSettings,
    private readonly files: ServerFiles,
    private readonly isFounding: () => boolean,
    private readonly onDiskError: (problem: string) => void,
  ) {}

  /** The last term that the server has promised; null if its vote file is corrupt. */
  get promisedTerm(): number | null {
    const read = this.read(this.files.groupFilePath);
    if (read === null) return 0;
    return 'text' in read ? (parseState(read.text)?.promised.number ?? null) : null;
  }

  /** Validates the small state files, and picks up the reason why the last server process could not load its data. */
  find(): Corruption | null {
    const { groupFilePath, nodesPath } = this.files;
    const loadProblem = this.consumeLoadFailure();
    const diskError = UNWRITABLE_DISK.exec(loadProblem ?? '');
    if (diskError !== null) this.onDiskError(diskError[0]);
    const voteProblem = this.problemOf(groupFilePath, (text) => parseState(text) !== null);
    const nodesProblem =
      voteProblem === null && this.lacksNodesFile
        ? `${nodesPath} is missing`
        : this.problemOf(nodesPath, (text) => this.isNodesFile(text));
    const problem = nodesProblem ?? voteProblem;
    if (problem !== null)
      return { paths: [groupFilePath, ...(nodesProblem === null ? [] : [nodesPath])], problem };
    const aofCorruption =
      this.findAofByFormerName() ?? this.findAofWithoutManifest() ?? this.findTruncatedManifest();
    if (aofCorruption !== null) return aofCorruption;
    const isCorrupt = loadProblem !== null && !FAILING_DISK.test(loadProblem) && this.dataPaths().length > 0;
    return isCorrupt
      ? { paths: [], problem: loadProblem, lacksDatabases: TOO_FEW_DATABASES.test(loadProblem) }
      : null;
  }

  /**
   * Moves the data and the corrupt files into a new directory, and returns its path. The corrupt files go last, so that a member which dies
   * in between detects the corruption again.
   */
  setAside({ paths }: Corruption): string {
    const { disk, clock } = this.platform;
    const { directory } = this.settings;
    const target = join(directory, `damaged-${timestampOf(clock.nowMs())}`);
    disk.makeDirectorySync(target);
    for (const path of [...this.dataPaths(), ...paths.filter((each) => disk.statusSync(each) !== null)])
      moveTree(disk, path, join(target, basename(path)));
    return target;
  }

  /**
   * The data files, in the order in which they are moved. The manifest comes before the files that it names, because without it there is no
   * AOF.
   */
  private dataPaths(): string[] {
    const { disk } = this.platform;
    const { directory, config } = this.settings;
    const paths = [
      ...[config.snapshotFile, `${config.snapshotFile}.origin`, config.legacyAofFile].map((name) =>
        join(directory, name),
      ),
      this.manifestPath,
      ...this.files.aofPaths(),
      dirname(this.manifestPath),
    ];
    return [...new Set(paths)].filter((path) => disk.statusSync(path)?.isFile === true);
  }

  private get manifestPath(): string {
    return join(this.settings.directory, this.settings.config.manifestFile);
  }

  /** A server would ignore an AOF under the name of an earlier `--config`, and start empty. */
  private findAofByFormerName(): Corruption | null {
    const { files, settings, manifestPath } = this;
    const former = files.hasAof ? null : savedManifestFile(files.savedConfig('server'));
    if (former === null) return null;
    const formerPath = join(settings.directory, former);
    const paths = files.aofPaths(former);
    if (!paths.includes(formerPath)) return null;
    return {
      paths: [...paths.filter((path) => path !== formerPath), formerPath],
      problem: `its log is ${formerPath}, but --config now names ${manifestPath}`,
      repair:
        'restore the previous `appenddirname` and `appendfilename`, and then change them on one member at a time',
    };
  }

  /** Without the manifest a server would start empty, and overwrite the AOF's files. */
  private findAofWithoutManifest(): Corruption | null {
    const { files, manifestPath } = this;
    const { disk } = this.platform;
    // A founder creates its first AOF from its snapshot, and may have exited before it wrote the manifest.
    if (files.hasAof || (this.isFounding() && files.hasSnapshot)) return null;
    const logDirectory = dirname(manifestPath);
    if (disk.statusSync(logDirectory)?.isFile === true)
      return { paths: [], problem: `${logDirectory} is not a directory`, repair: 'restore that directory' };
    if (!files.hasAofWrites) return null;
    return { paths: [], problem: `${manifestPath} is missing`, repair: MANIFEST_REPAIR };
  }

  /** A manifest that is truncated after its base file is still valid, so a server would start without the later writes. */
  private findTruncatedManifest(): Corruption | null {
    const { manifestPath } = this;
    const read = this.read(manifestPath);
    const manifest = read !== null && 'text' in read ? validManifest(read.text) : null;
    if (manifest === null || manifest.increments.length > 0) return null;
    const unnamed = this.files
      .aofPaths()
      .find(
        (path) =>
          path.endsWith('.incr.aof') &&
          !manifest.history.some(({ name }) => name === basename(path)) &&
          this.platform.disk.statusSync(path)?.sizeBytes !== 0,
      );
    if (unnamed === undefined) return null;
    return { paths: [], problem: `${manifestPath} lacks ${basename(unnamed)}`, repair: MANIFEST_REPAIR };
  }

  /**
   * Whether a cluster node has a vote, but no nodes.conf. It would start as a new node with the old node's vote, and could win its shard's
   * elections without ever getting the slots.
   */
  private get lacksNodesFile(): boolean {
    const { files, settings } = this;
    return settings.list.isCluster && !files.hasNodesFile && files.hasGroupRecord;
  }

  private consumeLoadFailure(): string | null {
    const path = join(this.settings.directory, MEMBER_DIRECTORY, LOAD_FAILURE_FILE);
    const read = this.read(path);
    if (read === null) return null;
    try {
      this.platform.disk.unlinkSync(path);
    } catch (error) {
      // If the file cannot be deleted, the disk is failing: the file may be an old one, and nothing could be moved aside.
      if (isSystemError(error)) return null;
      throw error;
    }
    return 'text' in read && read.text !== '' ? summaryOf(textFromBytes(read.text)) : null;
  }

  private problemOf(path: string, isValid: (text: string) => boolean): string | null {
    const read = this.read(path);
    if (read === null || ('text' in read && isValid(read.text))) return null;
    if ('text' in read) return `${path} is not valid`;
    return FAILING_DISK.test(read.problem) ? null : `${path} cannot be read: ${read.problem}`;
  }

  private isNodesFile(text: string): boolean {
    const isBusTls = this.settings.tlsFiles !== null;
    try {
      parseNodesFile(text, { nowMs: 0, isBusTls, newShardId: () => '0'.repeat(40) });
      return true;
    } catch (error) {
      if (error instanceof CorruptNodesFile) return false;
      throw error;
    }
  }

  /** Null if the file does not exist. */
  private read(path: string): { readonly text: string } | { readonly problem: string } | null {
    const { disk } = this.platform;
    try {
      return disk.statusSync(path) === null
        ? null
        : { text: textOfReplacedFile(disk.readFileSync(path)).latin1Slice() };
    } catch (error) {
      if (isSystemError(error)) return { problem: systemErrorText(error) };
      throw error;
    }
  }
}

/** Null for an invalid manifest, which the server reports at its start. */
function validManifest(text: string): Manifest | null {
  try {
    return parseManifest(text);
  } catch (error) {
    if (error instanceof ManifestError) return null;
    throw error;
  }
}

/** Shortens the server's load error to one line, because it may quote corrupt bytes, and the member gives its own advice. */
function summaryOf(problem: string): string {
  // Redis's lines for a snapshot repeat the cause, and call a newer format an internal error.
  const newerSnapshot = describesNewerFormat(problem)
    ? /^Fatal error loading the DB from (.*)\. Exiting\.$/m.exec(problem)
    : null;
  return (newerSnapshot?.[1] ?? problem)
    .replace(/(: m|\. You can: 1\) M)ake a backup of your AOF file.*/, '')
    .replaceAll(/(\\x[0-9a-f]{2}){5,}/g, (bytes) => `${bytes.slice(0, 16)}...`)
    .split('\n')
    .map((line) =>
      line.length > MAX_LINE_LENGTH && !FAILING_DISK.test(line) && !describesNewerFormat(line)
        ? `${line.slice(0, MAX_LINE_LENGTH)}...`
        : line,
    )
    .join('; ');
}
