/**
 * Finds a data file that somebody has put beside a server's AOF, as in an attempt to restore it. The server would load the AOF and ignore
 * that file, so it is not started.
 *
 * A snapshot that the server has saved contains its member's id. Any other file is recognized by its fingerprint in
 * `member/known-files.txt`, if a start has loaded it, or if it is older than that list.
 */
import { dirname, join } from 'node:path';
import type { Platform } from '../../base/platform/platform.js';
import { BY_MEMBER_FIELD } from '../../instance/administration/member-protocol.js';
import { DATASET_DIRECTIVE } from '../../instance/administration/managed-dataset-identity.js';
import { PRIVATE_FILE_MODE } from '../../base/platform/backup-storage.js';
import { textIn, type ServerFiles } from '../directory/server-files.js';
import type { MemberSettings } from '../model/settings.js';
import { RETRY_MS } from '../timeouts.js';

const KNOWN_FILE = 'known-files.txt';
/** This many leading bytes identify a snapshot, because it begins with its creation time and other metadata. */
const HEAD_BYTES = 4096;

interface FileHead {
  readonly version: string | null;
  /** The file's first bytes. Undefined while they are being read, and empty for a while if the read has failed. */
  text?: string;
}

export class StrayDataFiles {
  /** The path of a data file that the server has not written; null if there is none. */
  found: string | null = null;
  private readonly heads = new Map<string, FileHead>();

  constructor(
    private readonly platform: Platform,
    private readonly settings: MemberSettings,
    private readonly files: ServerFiles,
    private readonly onChange: () => void,
  ) {}

  /** Whether no foreign data file prevents the server's start. Also false while a file is being read. */
  allowsStart(memberId: string): boolean {
    const { disk, hash } = this.platform;
    const { directory, config } = this.settings;
    const present = [config.snapshotFile, config.legacyAofFile].flatMap((name) => {
      const path = join(directory, name);
      const status = disk.statusSync(path);
      return status?.isFile === true ? { path, sizeBytes: status.sizeBytes, head: this.headOf(path) } : [];
    });
    if (present.some(({ head }) => head === undefined)) return false;
    const others = present
      .filter(({ head = '' }) => !(head.includes(BY_MEMBER_FIELD) && head.includes(memberId)))
      .map(({ path, sizeBytes, head }) => ({ path, fingerprint: hash.sha256Hex(`${sizeBytes} ${head}`) }));
    const listPath = join(dirname(this.files.configPath('server')), KNOWN_FILE);
    const saved = this.files.savedConfig('server');
    // An earlier release does not put the member's id into snapshots, also after a downgrade to it.
    const isFromEarlierRelease = saved.length > 0 && !saved.some(([name]) => name === DATASET_DIRECTIVE);
    const list = isFromEarlierRelease ? null : textIn(disk, listPath);
    const unknown = others.find(({ fingerprint }) => list?.includes(fingerprint) !== true);
    const isIgnored = list !== null && disk.statusSync(join(directory, config.manifestFile)) !== null;
    this.found = isIgnored ? (unknown?.path ?? null) : null;
    if (this.found !== null) return false;
    if (list === null || unknown !== undefined)
      disk.replaceFileSync(
        listPath,
        Buffer.from(others.map(({ fingerprint }) => `${fingerprint}\n`).join('')),
        PRIVATE_FILE_MODE,
      );
    return true;
  }

  private headOf(path: string): string | undefined {
    const { disk } = this.platform;
    const version = disk.versionSync(path);
    const known = this.heads.get(path);
    if (known?.version === version) return known.text;
    const head: FileHead = { version };
    const finish = (text: string): void => {
      head.text = text;
      if (text === '') this.platform.timers.after(RETRY_MS, () => this.heads.delete(path));
      this.onChange();
    };
    this.heads.set(path, head);
    disk.open(path, 'read', (_error, file) => {
      if (file === null) return finish('');
      file.read(HEAD_BYTES, (error, bytes) => {
        const text = error === null ? bytes.latin1Slice() : '';
        file.close(() => finish(text));
      });
    });
    return undefined;
  }
}
