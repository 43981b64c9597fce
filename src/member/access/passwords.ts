/**
 * The passwords that clients may use. Members get a new one at different times, and a client of any member reaches the master.
 * So each member accepts its own passwords and those of the others.
 *
 * When no member that answers has a password any more, the group gives it up, and an old file does not bring it back. It returns when
 * it is written into the file of a running member, or when most members have it.
 */
import type { Platform } from '../../base/platform/platform.js';
import type { GroupView } from '../decisions/group-view.js';
import { ConditionTimer } from '../model/condition-timer.js';
import { majorityOf, type MemberName } from '../model/member-list.js';
import type { Report } from '../model/report.js';
import { hasReached, type Deadlines } from '../model/schedule.js';
import type { AccessSettings } from '../model/settings.js';
import type { PasswordRecord } from '../model/shared-ledger.js';
import { passwordHash, passwordToken } from '../model/users.js';
import { PASSWORD_GRACE_MS, PROPAGATION_MS, ROTATION_MS } from '../times.js';
import type { Ledger } from './ledger.js';

/** The hash of no password. An empty list would let everybody in. */
const NOBODY = '0'.repeat(64);

export class Passwords {
  /** For longer than a rotation takes, the group has accepted a password that only some members have. */
  areDisputed = false;
  private readonly conditions: ConditionTimer<'disputed'>;
  private readonly others = new Map<
    MemberName,
    { readonly hashes: readonly string[]; silentSinceMs?: number }
  >();
  private hashByPassword: ReadonlyMap<string, string> = new Map();
  private formerOwnHashes: readonly string[];
  /** The passwords that this member has had while they were in use, by their hash and version. */
  private readonly onceOwn = new Set<string>();
  /** Since when no member has had a password, by its hash and version. */
  private readonly missedSinceMs = new Map<string, number>();

  /** @param ledger null for a proxy that is no member */
  constructor(
    private readonly platform: Pick<Platform, 'hash' | 'clock'>,
    private readonly settings: Pick<AccessSettings, 'passwords'>,
    private readonly ledger: Ledger | null,
    private readonly deadlines: Deadlines = platform.clock,
  ) {
    this.formerOwnHashes = this.ownHashes;
    this.conditions = new ConditionTimer(deadlines);
  }

  /** A member needs them several times at each reconciliation, so they are computed only for new passwords. */
  get ownHashes(): string[] {
    const known = this.hashByPassword;
    const passwords = this.settings.passwords();
    const hashes = passwords.map((each) => known.get(each) ?? passwordHash(this.platform.hash, each));
    if (known.size !== passwords.length || passwords.some((each) => !known.has(each)))
      this.hashByPassword = new Map(passwords.map((each, index) => [each, hashes[index]]));
    return hashes;
  }

  get acceptedHashes(): string[] {
    const held = this.heldHashes;
    const accepted = held.filter((hash) => !this.isGivenUp(hash));
    if (accepted.length > 0 || held.length === 0) return accepted;
    const inUse = this.records.filter(({ hash }) => !this.isGivenUp(hash)).map(({ hash }) => hash);
    return inUse.length > 0 ? inUse : [NOBODY];
  }

  get hasGivenUpPassword(): boolean {
    return this.ownHashes.some((hash) => this.isGivenUp(hash));
  }

  get ownTokens(): string[] {
    return this.tokensOf(this.ownHashes);
  }

  accepts(tokens: readonly string[]): boolean {
    const { hash } = this.platform;
    // The time to compare two digests tells nothing about a token.
    const accepted = this.tokensOf(this.acceptedHashes).map((token) => hash.sha256Hex(token));
    return tokens.some((token) => accepted.includes(hash.sha256Hex(token)));
  }

  learn(groupView: GroupView): void {
    const nowMs = this.platform.clock.monotonicMs();
    for (const { name, passwordHashes } of groupView.others)
      this.others.set(name, { hashes: passwordHashes });
    for (const [name, other] of this.others) {
      if (groupView.reportOf(name) !== undefined) continue;
      // The passwords of a silent member stay during its restart, unless the others have removed them.
      if (hasReached(this.deadlines, (other.silentSinceMs ??= nowMs) + PASSWORD_GRACE_MS))
        this.others.delete(name);
    }
    this.ledger?.notePasswords(this.newRecords(groupView, nowMs));
    const { all } = groupView;
    const inUse = all.flatMap(({ passwordHashes }) => passwordHashes).filter((hash) => !this.isGivenUp(hash));
    // A member with an old file is reported as such.
    const differ = all.some(
      ({ passwordHashes, access }) =>
        access?.hasOldPassword !== true && inUse.some((hash) => !passwordHashes.includes(hash)),
    );
    this.areDisputed = this.conditions.hasHeld('disputed', differ, ROTATION_MS);
  }

  private newRecords(groupView: GroupView, nowMs: number): PasswordRecord[] {
    const { records, heldHashes, ownHashes, formerOwnHashes } = this;
    const { names } = groupView.list;
    this.formerOwnHashes = ownHashes;
    const listed = names.flatMap((name): Report | [] => groupView.reportOf(name) ?? []);
    const returns = (hash: string): boolean =>
      (ownHashes.includes(hash) && !formerOwnHashes.includes(hash)) ||
      listed.filter(({ passwordHashes }) => passwordHashes.includes(hash)).length >= majorityOf(names.length);
    const isDropped = ({ hash, version }: PasswordRecord): boolean => {
      const key = `${hash} ${version}`;
      if (ownHashes.includes(hash)) this.onceOwn.add(key);
      const wasOwn = this.onceOwn.has(key);
      const isHeld = wasOwn
        ? ownHashes.includes(hash) ||
          groupView.others.some(({ passwordHashes }) => passwordHashes.includes(hash))
        : heldHashes.includes(hash);
      if (isHeld || !groupView.hasMajority || !groupView.hasAskedAll) {
        this.missedSinceMs.delete(key);
        return false;
      }
      if (!this.missedSinceMs.has(key)) this.missedSinceMs.set(key, nowMs);
      // The news of a new or returned password can arrive before the report of the member that has it.
      return wasOwn || hasReached(this.deadlines, (this.missedSinceMs.get(key) ?? nowMs) + PROPAGATION_MS);
    };
    return [
      ...ownHashes
        .filter((hash) => !records.some((each) => each.hash === hash))
        .map((hash) => ({ hash, version: 1 })),
      ...records
        .filter((record) => (this.isGivenUp(record.hash) ? returns(record.hash) : isDropped(record)))
        .map(({ hash, version }) => ({ hash, version: version + 1 })),
    ];
  }

  private get records(): readonly PasswordRecord[] {
    return this.ledger?.passwords ?? [];
  }

  /** The passwords in the settings of the members. */
  private get heldHashes(): string[] {
    return [
      ...new Set([...this.ownHashes, ...[...this.others.values()].flatMap(({ hashes }) => hashes)]),
    ].sort();
  }

  private isGivenUp(hash: string): boolean {
    return this.records.some((record) => record.hash === hash && record.version % 2 === 0);
  }

  private tokensOf(hashes: readonly string[]): string[] {
    return (hashes.length === 0 ? [''] : hashes).map((each) => passwordToken(this.platform.hash, each));
  }
}
