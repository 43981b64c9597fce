/**
 * The passwords that clients may use. Members get a new password at different times, and a client of any member reaches the master, so each
 * member accepts the passwords of all members.
 *
 * When no reachable member has a password any more, the group retires it, and an outdated file does not bring it back. A retired password
 * is reinstated when it is written into the file of a running member, or when a majority has it.
 */
import type { Platform } from '../../base/platform/platform.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import type { GroupView } from '../decisions/group-view.js';
import { StatusConditionTimer } from '../model/status-condition-timer.js';
import type { MemberName } from '../model/member-list.js';
import type { Report } from '../model/status-report.js';
import { hasReached, type Deadlines } from '../model/reconcile-scheduler.js';
import type { AccessSettings } from '../model/settings.js';
import type { PasswordRecord } from '../model/config-ledger-messages.js';
import { passwordHash, passwordLogin, passwordToken, type PasswordLogin } from '../model/internal-users.js';
import { PASSWORD_GRACE_MS, PROPAGATION_MS, ROTATION_MS } from '../timeouts.js';
import type { ConfigLedger } from './config-ledger.js';

/** A hash that matches no password. It replaces an empty list of hashes, which would let everybody in. */
const UNMATCHABLE_HASH = '0'.repeat(64);

/** The digests of the passwords in this member's settings, in the same order. */
interface LocalDigests {
  readonly passwords: readonly string[];
  readonly hashes: readonly string[];
  readonly verifiers: readonly string[];
  readonly login: PasswordLogin;
}

export class Passwords {
  /** Whether the group has accepted a password that only some members have for longer than a rotation takes. */
  areDisputed = false;
  private readonly conditionTimer: StatusConditionTimer<'disputed'>;
  private readonly others = new Map<
    MemberName,
    { readonly hashes: readonly string[]; readonly verifiers: readonly string[]; silentSinceMs?: number }
  >();
  private digests: LocalDigests | null = null;
  private previousLocalHashes: readonly string[];
  /** The passwords that were in this member's settings while the group used them, by hash and version. */
  private readonly formerlyLocal = new Set<string>();
  /** Since when no member has had a password, by its hash and version. */
  private readonly unusedSinceMs = new Map<string, number>();

  /** @param ledger null for a sidecar proxy */
  constructor(
    private readonly platform: Pick<Platform, 'hash' | 'clock'>,
    private readonly settings: Pick<AccessSettings, 'passwords'>,
    private readonly ledger: ConfigLedger | null,
    private readonly deadlines: Deadlines = platform.clock,
  ) {
    this.previousLocalHashes = this.localHashes;
    this.conditionTimer = new StatusConditionTimer(deadlines);
  }

  get localHashes(): readonly string[] {
    return this.localDigests.hashes;
  }

  get localVerifiers(): readonly string[] {
    return this.localDigests.verifiers;
  }

  get acceptedHashes(): string[] {
    const configured = this.configuredHashes;
    const accepted = configured.filter((hash) => !this.isRetired(hash));
    if (accepted.length > 0 || configured.length === 0) return accepted;
    const inUse = this.records.filter(({ hash }) => !this.isRetired(hash)).map(({ hash }) => hash);
    return inUse.length > 0 ? inUse : [UNMATCHABLE_HASH];
  }

  get hasRetiredPassword(): boolean {
    return this.localHashes.some((hash) => this.isRetired(hash));
  }

  get localLogin(): PasswordLogin {
    return this.localDigests.login;
  }

  /** How often the group has retired a password. */
  get retirements(): number {
    return this.records.reduce((sum, { version }) => sum + Math.floor(version / 2), 0);
  }

  /** @param needsProof see `needsPasswordProof` in keyring.ts */
  accepts({ passwordTokens, passwordProofs = [] }: PasswordLogin, needsProof: boolean): boolean {
    const { hash } = this.platform;
    const { acceptedHashes } = this;
    // Comparing digests is safe against timing attacks on the proof or the token.
    const proofHashes = passwordProofs.map((proof) => hash.sha256Hex(proof));
    const isProved = [this.localDigests, ...this.others.values()].some(({ hashes, verifiers }) =>
      verifiers.some((verifier, at) => proofHashes.includes(verifier) && acceptedHashes.includes(hashes[at])),
    );
    if (isProved || (needsProof && acceptedHashes.length > 0)) return isProved;
    const accepted = this.tokensOf(acceptedHashes).map((token) => hash.sha256Hex(token));
    return passwordTokens.some((token) => accepted.includes(hash.sha256Hex(token)));
  }

  learn(groupView: GroupView): void {
    const nowMs = this.platform.clock.monotonicMs();
    for (const { name, passwordHashes, passwordVerifiers = [] } of groupView.others)
      this.others.set(name, { hashes: passwordHashes, verifiers: passwordVerifiers });
    for (const [name, other] of this.others) {
      if (groupView.reportOf(name) !== undefined) continue;
      // The passwords of an unreachable member stay valid while it restarts, unless the other members have retired them.
      if (hasReached(this.deadlines, (other.silentSinceMs ??= nowMs) + PASSWORD_GRACE_MS))
        this.others.delete(name);
    }
    this.ledger?.recordPasswords(this.newRecords(groupView, nowMs));
    const { all } = groupView;
    const inUse = all.flatMap(({ passwordHashes }) => passwordHashes).filter((hash) => !this.isRetired(hash));
    // A member that still has a retired password is reported separately, so it is ignored here.
    const differ = all.some(
      ({ passwordHashes, access }) =>
        access?.hasOldPassword !== true && inUse.some((hash) => !passwordHashes.includes(hash)),
    );
    this.areDisputed = this.conditionTimer.hasHeld('disputed', differ, ROTATION_MS);
  }

  private newRecords(groupView: GroupView, nowMs: number): PasswordRecord[] {
    const { records, configuredHashes, localHashes, previousLocalHashes } = this;
    const { names } = groupView.list;
    this.previousLocalHashes = localHashes;
    const listed = names.flatMap((name): Report | [] => groupView.reportOf(name) ?? []);
    const isReinstated = (hash: string): boolean =>
      (localHashes.includes(hash) && !previousLocalHashes.includes(hash)) ||
      listed.filter(({ passwordHashes }) => passwordHashes.includes(hash)).length >= majorityOf(names.length);
    const isDropped = ({ hash, version }: PasswordRecord): boolean => {
      const key = `${hash} ${version}`;
      if (localHashes.includes(hash)) this.formerlyLocal.add(key);
      const wasLocal = this.formerlyLocal.has(key);
      const isConfigured = wasLocal
        ? localHashes.includes(hash) ||
          groupView.others.some(({ passwordHashes }) => passwordHashes.includes(hash))
        : configuredHashes.includes(hash);
      if (isConfigured || !groupView.hasMajority || !groupView.hasProbedAll) {
        this.unusedSinceMs.delete(key);
        return false;
      }
      const unusedSinceMs = this.unusedSinceMs.getOrInsert(key, nowMs);
      // The ledger entry of a new or reinstated password can arrive before the report of the member that has it.
      return wasLocal || hasReached(this.deadlines, unusedSinceMs + PROPAGATION_MS);
    };
    return [
      ...localHashes
        .filter((hash) => !records.some((each) => each.hash === hash))
        .map((hash) => ({ hash, version: 1 })),
      ...records
        .filter((record) => (this.isRetired(record.hash) ? isReinstated(record.hash) : isDropped(record)))
        .map(({ hash, version }) => ({ hash, version: version + 1 })),
    ];
  }

  /** Cached, because each reconciliation needs the digests several times. */
  private get localDigests(): LocalDigests {
    const { digests } = this;
    const passwords = this.settings.passwords();
    if (
      digests?.passwords.length === passwords.length &&
      passwords.every((each, at) => each === digests.passwords[at])
    )
      return digests;
    const { hash } = this.platform;
    const login = passwordLogin(hash, passwords);
    return (this.digests = {
      passwords: [...passwords],
      hashes: passwords.map((each) => passwordHash(hash, each)),
      verifiers: login.passwordProofs.map((each) => hash.sha256Hex(each)),
      login,
    });
  }

  private get records(): readonly PasswordRecord[] {
    return this.ledger?.passwords ?? [];
  }

  private get configuredHashes(): string[] {
    return [
      ...new Set([...this.localHashes, ...[...this.others.values()].flatMap(({ hashes }) => hashes)]),
    ].sort();
  }

  private isRetired(hash: string): boolean {
    return this.records.some((record) => record.hash === hash && record.version % 2 === 0);
  }

  private tokensOf(hashes: readonly string[]): string[] {
    return (hashes.length === 0 ? [''] : hashes).map((each) => passwordToken(this.platform.hash, each));
  }
}
