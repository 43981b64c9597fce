/**
 * The passwords that clients may use. Members get a new one at different times, and a client of any member reaches the master.
 * So each member accepts its own passwords and those of the others.
 */
import type { Platform } from '../platform/platform.js';
import type { MemberName } from './member-list.js';
import type { Report } from './report.js';
import type { AccessSettings } from './settings.js';
import { passwordHash, passwordToken } from './users.js';

/** The passwords of a silent member stay for this time, which covers its restart. */
const KEPT_MS = 10_000;

export class Passwords {
  private readonly others = new Map<
    MemberName,
    { readonly hashes: readonly string[]; readonly heardAtMs: number }
  >();

  constructor(
    private readonly platform: Pick<Platform, 'hash' | 'clock'>,
    private readonly settings: Pick<AccessSettings, 'passwords'>,
  ) {}

  get ownHashes(): string[] {
    return this.settings.passwords().map((password) => passwordHash(this.platform.hash, password));
  }

  get acceptedHashes(): string[] {
    return [
      ...new Set([...this.ownHashes, ...[...this.others.values()].flatMap(({ hashes }) => hashes)]),
    ].sort();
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

  /** @param reports those of the other members of the group */
  learn(reports: readonly Report[]): void {
    const nowMs = this.platform.clock.monotonicMs();
    for (const { name, passwordHashes } of reports)
      this.others.set(name, { hashes: passwordHashes, heardAtMs: nowMs });
    for (const [name, { heardAtMs }] of this.others)
      if (nowMs - heardAtMs > KEPT_MS) this.others.delete(name);
  }

  private tokensOf(hashes: readonly string[]): string[] {
    return (hashes.length === 0 ? [''] : hashes).map((each) => passwordToken(this.platform.hash, each));
  }
}
