/** A member's copy of the group's changes and of the passwords that the group has had, in `member/changes.json`. */
import { join } from 'node:path';
import * as v from 'valibot';
import {
  assignmentShape,
  CHANGES_FILE,
  mergeChanges,
  NO_CHANGES,
  type Assignment,
} from '../../administration/changes.js';
import { MEMBER_DIRECTORY } from '../../launch/member-files.js';
import type { Logger } from '../../log/logger.js';
import { textOfReplacedFile } from '../../platform/in-place-replacement.js';
import { parseJson, type Shape } from '../../platform/json-shapes.js';
import type { Platform } from '../../platform/platform.js';
import { isSystemError, systemErrorText } from '../../platform/system-errors.js';
import { ServeError } from '../model/errors.js';
import type { MemberSettings } from '../model/settings.js';
import { sharedLedgerFields, type PasswordRecord, type SharedLedger } from '../model/shared-ledger.js';
import { RETRY_MS } from '../times.js';

const PRIVATE = 0o600;

interface Content extends SharedLedger {
  /** This copy has once had all acknowledged changes. One on a new disk must not stand in for the lost one before that. */
  readonly isInformed: boolean;
  /** The users and directives of `--config` at the last start of the server; null before the first one. */
  readonly files: readonly Assignment[] | null;
}

const contentShape: Shape<Content> = v.object({
  ...sharedLedgerFields,
  isInformed: v.boolean(),
  files: v.nullable(v.array(assignmentShape)),
});

const EMPTY: Content = { changes: NO_CHANGES, passwords: [], isInformed: false, files: null };

export class Ledger {
  content: Content;
  /** Of the shared part. */
  digest: string;
  private saved: { readonly content: Content; readonly digest: string };
  private isWriting = false;
  private hasWarned = false;
  private readonly path: string;

  /** @throws ServeError */
  constructor(
    private readonly platform: Platform,
    settings: MemberSettings,
    private readonly log: Logger,
    private readonly onChange: () => void,
  ) {
    this.path = join(settings.directory, MEMBER_DIRECTORY, CHANGES_FILE);
    this.content = this.read(settings.list.names.length === 1);
    this.digest = this.digestOf(this.content);
    this.saved = { content: this.content, digest: this.digest };
  }

  get shared(): SharedLedger {
    return { changes: this.content.changes, passwords: this.content.passwords };
  }

  get isSaved(): boolean {
    return this.saved.digest === this.digest;
  }

  merge({ changes, passwords }: SharedLedger): void {
    this.update({
      changes: mergeChanges(this.content.changes, changes),
      passwords: this.passwordsWith(passwords),
    });
  }

  notePasswords(records: readonly PasswordRecord[]): void {
    if (records.length > 0) this.update({ passwords: this.passwordsWith(records) });
  }

  update(change: Partial<Content>): void {
    const content = { ...this.content, ...change };
    const digest = this.digestOf(content);
    const { isInformed, files } = this.content;
    if (digest === this.digest && content.isInformed === isInformed && content.files === files) return;
    this.content = content;
    this.digest = digest;
    if (!this.isWriting) this.write();
    this.onChange();
  }

  private passwordsWith(records: readonly PasswordRecord[]): PasswordRecord[] {
    const versions = new Map<string, number>();
    for (const { hash, version } of [...this.content.passwords, ...records])
      versions.set(hash, Math.max(version, versions.get(hash) ?? 0));
    return [...versions]
      .map(([hash, version]) => ({ hash, version }))
      .sort((a, b) => (a.hash < b.hash ? -1 : 1));
  }

  private digestOf({ changes, passwords }: SharedLedger): string {
    const rows = changes.list.map(({ subject, words, version, author }) => [subject, words, version, author]);
    const text = JSON.stringify([changes.horizon, rows, passwords]);
    return this.platform.hash.sha256Hex(Buffer.from(text).latin1Slice()).slice(0, 32);
  }

  private write(): void {
    const { content, digest, path } = this;
    this.isWriting = true;
    this.platform.disk.replaceFile(path, Buffer.from(`${JSON.stringify(content)}\n`), PRIVATE, (error) => {
      if (error !== null && !this.hasWarned)
        this.log.warning(`Cannot write ${path}: ${systemErrorText(error)}. Trying again.`);
      this.hasWarned = error !== null;
      if (error !== null) return void this.platform.timers.after(RETRY_MS, () => this.write());
      this.isWriting = false;
      this.saved = { content, digest };
      if (content !== this.content) this.write();
      this.onChange();
    });
  }

  /** @throws ServeError */
  private read(isOnlyCopy: boolean): Content {
    const { disk } = this.platform;
    let problem = 'is not valid';
    try {
      if (disk.statusSync(this.path) === null) return EMPTY;
      const content = parseJson(textOfReplacedFile(disk.readFileSync(this.path)).toString(), contentShape);
      if (content !== null) return content;
    } catch (error) {
      if (!isSystemError(error)) throw error;
      problem = `cannot be read: ${systemErrorText(error)}`;
    }
    if (isOnlyCopy)
      throw new ServeError(
        'BAD_FOLDER',
        `${this.path} ${problem}. Without that file the users and settings are those of --config again. Restore or remove it.`,
      );
    this.log.warning(`${this.path} ${problem}. This member gets the users and settings from the others.`);
    return EMPTY;
  }
}
