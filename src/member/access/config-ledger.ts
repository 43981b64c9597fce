/**
 * The ledger: a member's copy of the group's changes to users and settings, and the history of its client passwords.
 *
 * Each update advances the ledger's position. Its readers (the other members, the local server and the file) get only the changes after the
 * position that they have, so the cost of a change does not depend on the number of users.
 */
import { ConfigChangeLog, type Replacement } from '../../instance/administration/config-change-log.js';
import {
  NO_CHANGES,
  parseSubject,
  type Assignment,
  type Change,
  type Changes,
  type NewChange,
  type LedgerPosition,
  type Subject,
} from '../../instance/administration/config-changes.js';
import type { Logger } from '../../base/log/logger.js';
import type { Platform } from '../../base/platform/platform.js';
import type { MemberName } from '../model/member-list.js';
import type { MemberSettings } from '../model/settings.js';
import type { PasswordRecord, SharedLedger } from '../model/config-ledger-messages.js';
import { RETRY_MS } from '../timeouts.js';
import { ConfigLedgerFile } from './config-ledger-file.js';

/** The ledger remembers the final positions of this many process runs. A reader whose position is from an older run gets all changes. */
const MAX_RUNS = 32;
/** A cursor is saved with the next change, or when it has advanced by this many changes, which a restart would fetch again. */
const MAX_UNSAVED_CURSOR_STEPS = 16;

/** The content of the file, apart from the changes themselves. */
interface SavedState {
  readonly position: LedgerPosition;
  readonly passwords: readonly PasswordRecord[];
  readonly files: readonly Assignment[] | null;
  readonly cursors: ReadonlyMap<string, LedgerPosition>;
}

export class ConfigLedger {
  /** Sorted by hash. */
  passwords: readonly PasswordRecord[];
  /** The users and directives of `--config` at the last start of the server; null before the first one. */
  files: readonly Assignment[] | null;
  /** Whether this ledger has had all acknowledged changes at some point, unlike a new one on an empty disk. */
  isInformed: boolean;
  /** Equal at members that have the same changes and passwords. */
  digest = '';
  private readonly log: ConfigChangeLog;
  private readonly run: string;
  /** The last position of each process run that has changed this ledger. */
  private runs: readonly LedgerPosition[];
  /** For each other member: the position up to which its ledger has been merged into this one. */
  private readonly cursors: Map<string, LedgerPosition>;
  private readonly settingNames = new Set<string>();
  /** The exclusive or of the hashes of all changes. */
  private checksum = 0n;
  private readonly file: ConfigLedgerFile;
  private saved: SavedState;
  private syncedDigest = '';
  private writer: 'idle' | 'writing' | 'writing-again' = 'idle';

  constructor(
    private readonly platform: Platform,
    private readonly settings: Pick<MemberSettings, 'directory' | 'list' | 'self'>,
    logger: Logger,
    private readonly onChange: () => void,
  ) {
    this.file = new ConfigLedgerFile(platform.disk, settings.directory, logger);
    const stored = this.file.read(settings.list.names.length === 1);
    const { lines = [], runs = [] } = stored ?? {};
    this.log = stored?.changes ?? new ConfigChangeLog(NO_CHANGES);
    this.isInformed = stored?.isInformed ?? false;
    this.passwords = lines.findLast(({ passwords }) => passwords !== undefined)?.passwords ?? [];
    this.files = lines.findLast(({ files }) => files !== undefined)?.files ?? null;
    this.cursors = new Map(lines.flatMap(({ cursors = [] }) => cursors));
    this.run = platform.random.hex(16);
    this.runs = runs.length > 0 ? runs : [{ run: this.run, sequence: 0 }];
    this.updateDigest(this.log.all().list.map((after) => ({ subject: after.subject, after })));
    this.saved = this.state;
    // A process that was killed may not have synced its last line.
    if (this.file.hasAppendedLines) this.save();
    else this.syncedDigest = this.digest;
  }

  get changes(): Pick<ConfigChangeLog, 'get' | 'all'> {
    return this.log;
  }

  get position(): LedgerPosition {
    return this.runs[this.runs.length - 1];
  }

  get isSaved(): boolean {
    return this.syncedDigest === this.digest;
  }

  /** The directives that have a value for the whole group. */
  get changedSettings(): string[] {
    return [...this.settingNames].sort();
  }

  /** The reader's position may be beyond the end of its run, because a crash or a restored disk can lose changes. */
  changesAfter(position: LedgerPosition | undefined): Changes {
    const end = this.runs.find(({ run }) => run === position?.run);
    return end && position ? this.log.after(Math.min(position.sequence, end.sequence)) : this.log.all();
  }

  cursorAt(name: MemberName): LedgerPosition | undefined {
    return this.cursors.get(name);
  }

  moveCursor(name: MemberName, position: LedgerPosition): void {
    this.cursors.set(name, position);
    const saved = this.saved.cursors.get(name);
    if (saved?.run !== position.run || position.sequence - saved.sequence > MAX_UNSAVED_CURSOR_STEPS)
      this.save();
  }

  merge({ changes, passwords }: SharedLedger): void {
    const { log, run, position, passwords: former } = this;
    const { horizon } = log;
    const replacements = log.merge(changes, position.sequence + 1);
    this.passwords = mergePasswords(former, passwords);
    if (replacements.length === 0 && log.horizon === horizon && this.passwords === former) return;
    const sequence = position.sequence + Math.max(replacements.length, 1);
    this.runs = [...this.runs.filter((end) => end.run !== run), { run, sequence }].slice(-MAX_RUNS);
    this.updateDigest(replacements);
    this.save();
    this.onChange();
  }

  /** Adds changes that are later than all known ones. */
  record(added: readonly NewChange[]): void {
    const { horizon } = this.log;
    const minVersion = Math.max(Math.floor(this.platform.clock.nowMs()), horizon + 1);
    const list = added.map(({ subject, words, overrides }): Change => {
      const version = Math.max(minVersion, (this.log.get(subject)?.version ?? 0) + 1);
      return { subject, words, version, author: this.settings.self, overrides };
    });
    this.merge({ changes: { horizon, list, isPartial: true }, passwords: [] });
  }

  /** Stores `--config` and the changes that follow from it in one write, so that an edit is neither lost nor applied twice. */
  recordFile(files: readonly Assignment[], added: readonly NewChange[]): void {
    this.files = files;
    this.record(added);
  }

  recordPasswords(passwords: readonly PasswordRecord[]): void {
    this.merge({ changes: NO_CHANGES, passwords });
  }

  markInformed(): void {
    if (this.isInformed) return;
    this.isInformed = true;
    this.save();
    this.onChange();
  }

  /**
   * Purges the tombstones up to a version, which all members must already have. Without this a secret store that creates and deletes users
   * all day would make the ledger grow forever.
   */
  purgeTombstones(horizon: number, isNeeded: (subject: Subject) => boolean): void {
    const old = this.log.tombstonesUntil(horizon);
    const list = old.filter(({ subject, words }) => words !== null && isNeeded(subject));
    if (list.length < old.length) this.merge({ changes: { horizon, list, isPartial: true }, passwords: [] });
  }

  private get state(): SavedState {
    const { position, passwords, files } = this;
    return { position, passwords, files, cursors: new Map(this.cursors) };
  }

  private updateDigest(replacements: readonly Replacement[]): void {
    for (const { subject, before, after } of replacements) {
      this.checksum ^= this.hashOf(before) ^ this.hashOf(after);
      const { kind, name } = parseSubject(subject);
      if (kind !== 'setting') continue;
      if (after?.words) this.settingNames.add(name);
      else this.settingNames.delete(name);
    }
    this.digest = digestOf(this.platform, [this.log.horizon, this.checksum.toString(16), this.passwords]);
  }

  private hashOf(change: Change | undefined): bigint {
    return change === undefined ? 0n : BigInt(`0x${digestOf(this.platform, rowOf(change))}`);
  }

  /** Schedules a write. All updates of one event loop turn share it. */
  private save(): void {
    if (this.writer === 'idle') this.platform.timers.endOfTurn(() => this.write());
    this.writer = 'writing-again';
  }

  private write(): void {
    const { state, saved, digest, runs, isInformed, passwords, files, file } = this;
    this.writer = 'writing';
    const done = (isWritten: boolean): void => {
      if (!isWritten) return void this.platform.timers.after(RETRY_MS, () => this.write());
      this.saved = state;
      this.syncedDigest = digest;
      this.onChange();
      if (this.writer === 'writing-again') return this.write();
      this.writer = 'idle';
    };
    const cursors = [...state.cursors];
    const delta = file.mayAppend ? this.log.after(saved.position.sequence) : null;
    if (delta?.isPartial !== true)
      return file.rewrite(
        { changes: { runs, ...this.log.snapshot() }, isInformed, passwords, files, cursors },
        done,
      );
    const line = {
      changes: { runs: [state.position], ...delta },
      isInformed,
      passwords: passwords === saved.passwords ? undefined : passwords,
      files: files === saved.files ? undefined : files,
      cursors: cursors.filter(([name, cursor]) => cursor !== saved.cursors.get(name)),
    };
    file.append(line, done);
  }
}

/** The part of a change that digests cover. */
export function rowOf({ subject, words, version, author }: Change): unknown[] {
  return [subject, words, version, author];
}

export function digestOf({ hash }: Pick<Platform, 'hash'>, value: unknown): string {
  return hash.sha256Hex(Buffer.from(JSON.stringify(value)).latin1Slice()).slice(0, 32);
}

/** Returns `known` itself if `added` has nothing new. */
function mergePasswords(
  known: readonly PasswordRecord[],
  added: readonly PasswordRecord[],
): readonly PasswordRecord[] {
  let merged = known;
  for (const { hash, version } of added) {
    if (merged.some((record) => record.hash === hash && record.version >= version)) continue;
    merged = [...merged.filter((record) => record.hash !== hash), { hash, version }].sort((a, b) =>
      a.hash < b.hash ? -1 : 1,
    );
  }
  return merged;
}
