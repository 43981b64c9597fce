/**
 * Resolves conflicts between commands and the members' `--config` files: the later change wins, and an edited line takes effect when a
 * member restarts with it. A line that the last command overrode is not treated as an edit while another member's file still has it,
 * because the rollout of that line began before the command.
 *
 * The ledger stores the fingerprints of each member's file, so the rule also holds while members are down, and on a new disk.
 */
import {
  isSameValue,
  parseSubject,
  subjectOf,
  type Assignment,
  type Change,
  type NewChange,
  type Subject,
} from '../../instance/administration/config-changes.js';
import type { Logger } from '../../base/log/logger.js';
import type { Hashing } from '../../base/platform/platform.js';
import type { GroupView } from '../decisions/group-view.js';
import { dataMembers, type MemberName } from '../model/member-list.js';
import type { MachineMemory } from '../model/memory-budget.js';
import type { AccessReport } from '../model/status-report.js';
import type { MemberSettings } from '../model/settings.js';
import type { ConfigLedger } from './config-ledger.js';

type Fingerprints = NonNullable<AccessReport['files']>;
type Members = Pick<GroupView, 'list' | 'others'>;

const FINGERPRINT_LENGTH = 12;
/**
 * The ledger stores a file's fingerprints as a change with empty `words`, which no server applies. This first entry of its `overrides`
 * distinguishes it from a tombstone.
 */
const HEADING = 'lines';

const recordedFiles = new WeakMap<Change, Fingerprints>();
const indexes = new WeakMap<Fingerprints, ReadonlyMap<Subject, string>>();

export class ConfigFilePrecedence {
  /** The fingerprints of this member's `--config`; null if no server has read that file. */
  localFile: Fingerprints | null;
  /** The files that were last searched for removed `user` lines. */
  private lastSearchedFiles: readonly (Fingerprints | null)[] = [];

  constructor(
    private readonly hash: Hashing,
    private readonly self: MemberName,
    private readonly ledger: ConfigLedger,
    private readonly log: Logger,
  ) {
    this.localFile = ledger.files && this.fingerprintsOf(ledger.files);
  }

  linesIn(members: Members | null): (subject: Subject) => string[] {
    const files = [this.localFile, ...(members === null ? [] : this.otherFiles(members))];
    return (subject) => [...new Set(files.flatMap((file) => lineIn(file, subject) ?? []))];
  }

  /** Records the results of commands in the ledger, with the `--config` lines that they override. */
  recordCommands(members: Members | null, assignments: readonly Assignment[]): void {
    const linesAbout = this.linesIn(members);
    this.ledger.record(
      assignments.map(([subject, words]) => ({ subject, words, overrides: linesAbout(subject) })),
    );
  }

  /**
   * Records the `--config` file with which the server has started, and its edits. The ledger must already have all acknowledged changes.
   * @param harmful the users and directives whose lines would stop the group
   */
  recordFile(members: Members, lines: readonly Assignment[], harmful: readonly Subject[]): void {
    const { ledger, log, self } = this;
    const file = this.fingerprintsOf(lines);
    if (
      [this.localFile, recordedFile(ledger, self)].every((known) => isSameValue(known?.flat(), file.flat()))
    )
      return;
    const edits = this.editsIn(members, lines, file).filter(({ subject }) => {
      const isHarmful = harmful.includes(subject);
      if (isHarmful)
        log.warning(`The group keeps its ${subject}, because the value in --config would harm it.`);
      else log.notice(`This member's configuration has changed the ${subject} for the group.`);
      return !isHarmful;
    });
    const overrides = [HEADING, ...file.map(([subject, fingerprint]) => `${fingerprint} ${subject}`)];
    this.localFile = file;
    ledger.recordFile(lines, [...edits, { subject: subjectOf('file', self), words: [], overrides }]);
  }

  /**
   * Deletes the users that a command has changed and that no member's `--config` defines any more. This is needed because a member with a
   * new data directory cannot recognize a removed line as an edit.
   */
  deleteUsersOfRemovedLines(members: Members): void {
    const files = [this.localFile, ...this.otherFiles(members)];
    const isSearched =
      files.length === this.lastSearchedFiles.length &&
      files.every((file, at) => file === this.lastSearchedFiles[at]);
    if (isSearched || files.includes(null)) return;
    this.lastSearchedFiles = files;
    const linesAbout = this.linesIn(members);
    const lost = this.ledger.changes
      .all()
      .list.filter(
        ({ subject, words, overrides }) =>
          overrides.length > 0 &&
          (words?.length ?? 0) > 0 &&
          parseSubject(subject).kind === 'user' &&
          linesAbout(subject).length === 0,
      );
    for (const { subject } of lost)
      this.log.notice(`Deleting the ${subject}, because no member's --config defines it any more.`);
    this.ledger.record(lost.map(({ subject }) => ({ subject, words: [], overrides: [] })));
  }

  /** The ledger changes for edited lines that replace a group-wide value. The server has read all other edits from the file itself. */
  private editsIn(members: Members, lines: readonly Assignment[], file: Fingerprints): NewChange[] {
    const before = this.localFile ?? recordedFile(this.ledger, this.self);
    if (before === null) return [];
    const others = this.otherFiles(members);
    const values = new Map(lines);
    const subjects = new Set([...file, ...(this.localFile ?? [])].map(([subject]) => subject));
    return [...subjects].flatMap((subject) => {
      const { words = null, overrides = [] } = this.ledger.changes.get(subject) ?? {};
      const line = lineIn(file, subject);
      if (words === null || line === lineIn(before, subject)) return [];
      const mayBeElsewhere = others.some((other) => other === null || lineIn(other, subject) === line);
      if (line !== undefined && overrides.includes(line) && mayBeElsewhere) return [];
      // A user whose line was removed is deleted, so that another member's file does not bring it back.
      const edited = values.get(subject) ?? (parseSubject(subject).kind === 'user' ? [] : null);
      return isSameValue(edited, words) ? [] : [{ subject, words: edited, overrides: [] }];
    });
  }

  /** The `--config` fingerprints of the other data members; null for a member whose file is unknown. */
  private otherFiles({ list, others }: Members): (Fingerprints | null)[] {
    const unlisted = others.filter(
      ({ name, servers }) => servers.some(({ view }) => view !== null) && !list.names.includes(name),
    );
    return [...dataMembers(list), ...unlisted.map(({ name }) => name)]
      .filter((name) => name !== this.self)
      .map(
        (name) =>
          others.find((other) => other.name === name)?.access?.files ?? recordedFile(this.ledger, name),
      );
  }

  /** Fingerprints distinguish lines without revealing password hashes. */
  private fingerprintsOf(lines: readonly Assignment[]): Fingerprints {
    return lines.map(([subject, words]) => [
      subject,
      this.hash.sha256Hex([subject, ...words].join(' ')).slice(0, FINGERPRINT_LENGTH),
    ]);
  }
}

/** A flag that sets a directive is treated as a line of `--config`, so that changing the flag also replaces an earlier CONFIG SET. */
export function flagLinesOf({ hasMaxmemoryFlag, memoryBudgetBytes }: MemberSettings): Assignment[] {
  return hasMaxmemoryFlag === true ? [[subjectOf('setting', 'maxmemory'), [String(memoryBudgetBytes)]]] : [];
}

export function machineMemoryOf(settings: MemberSettings, { changes }: ConfigLedger): MachineMemory {
  const { totalMemoryBytes: totalBytes, memoryBudgetBytes, hasMaxmemoryFlag, config } = settings;
  const sharedBytes = Number(changes.get(subjectOf('setting', 'maxmemory'))?.words?.[0]);
  // CONFIG SET accepts more than a number can hold exactly.
  const exact = (bytes: number): number => Math.min(bytes, Number.MAX_SAFE_INTEGER);
  if (sharedBytes >= 0) return { totalBytes, budgetBytes: exact(sharedBytes), source: 'group' };
  const source = hasMaxmemoryFlag === true || config.memoryBudgetBytes !== undefined ? 'member' : 'default';
  return { totalBytes, budgetBytes: exact(config.memoryBudgetBytes ?? memoryBudgetBytes), source };
}

/** The value that a command or this member's file has given a directive. */
export function configuredValue({ changes, files }: ConfigLedger, directive: string): string | undefined {
  const subject = subjectOf('setting', directive);
  return (changes.get(subject)?.words ?? files?.find(([each]) => each === subject)?.[1])?.[0];
}

/** Returns the same object until the member's `--config` changes. */
export function recordedFile({ changes }: ConfigLedger, name: MemberName): Fingerprints | null {
  const change = changes.get(subjectOf('file', name));
  if (change?.overrides[0] !== HEADING) return null;
  return recordedFiles.getOrInsertComputed(change, () =>
    change.overrides
      .slice(1)
      .map((line) => [line.slice(FINGERPRINT_LENGTH + 1), line.slice(0, FINGERPRINT_LENGTH)]),
  );
}

function lineIn(file: Fingerprints | null, subject: Subject): string | undefined {
  if (file === null) return undefined;
  return indexes.getOrInsertComputed(file, () => new Map(file)).get(subject);
}
