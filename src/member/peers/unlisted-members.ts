/**
 * Detects a member that participates in the group although no other member lists it. Nobody contacts such a member, so only its own
 * requests reveal it. A new member starts like that, and so does a removed one that restarts with an empty data directory.
 *
 * In the same way, a member without a group detects a member of an existing group that lists it.
 */
import type { Clock } from '../../base/platform/platform.js';
import type { GroupView } from '../decisions/group-view.js';
import type { MemberList, MemberName } from '../model/member-list.js';
import type { MemberCondition } from '../model/status-conditions.js';
import { REPORT_EXPIRY_MS, WARNING_DELAY_MS, PEER_ROUND_MS } from '../timeouts.js';

export class UnlistedMembers {
  private listeningSinceMs: number | null = null;
  private claim: { readonly name: MemberName; readonly atMs: number } | null = null;
  private readonly requestTimes = new Map<
    MemberName,
    { readonly firstMs: number; readonly lastMs: number }
  >();

  constructor(private readonly clock: Clock) {}

  /** The unlisted members that have recently sent requests. Listed members are included too, until the next call of {@link conditions}. */
  get names(): MemberName[] {
    return [...this.requestTimes.keys()];
  }

  onRequest(name: MemberName): void {
    const nowMs = this.clock.monotonicMs();
    this.requestTimes.set(name, { firstMs: this.requestTimes.get(name)?.firstMs ?? nowMs, lastMs: nowMs });
  }

  /** Records that a member of an existing group has sent a request to this member, which has no group. */
  onClaim(name: MemberName): void {
    this.claim = { name, atMs: this.clock.monotonicMs() };
  }

  /**
   * Why this member must not help to found an empty group yet; null if it may. Clients of the existing group that lists this member would
   * use the empty one.
   */
  foundingBlockers({ names }: MemberList, self: MemberName): MemberCondition[] | null {
    const nowMs = this.clock.monotonicMs();
    const { claim } = this;
    const isAlone = names.length === 1;
    // A claim from a listed member is ignored here, because that member is queried, and its response decides.
    if (claim === null || nowMs - claim.atMs > REPORT_EXPIRY_MS || names.includes(claim.name))
      return isAlone && nowMs - (this.listeningSinceMs ??= nowMs) < PEER_ROUND_MS ? [] : null;
    if (isAlone) {
      const text = `${claim.name} has this member in its list, but this member lists only itself.`;
      return [{ kind: 'lists-differ', text, detail: 'Give it the same --members, or another port.' }];
    }
    const text = `${self} forms no new group, because ${claim.name} has it in the list of an existing one.`;
    const detail = `To begin without its data, stop ${claim.name}. To keep them, first give all members the list ${[claim.name, ...names].join(',')}.`;
    return [{ kind: 'problem', text, detail }];
  }

  conditions({ all }: GroupView): MemberCondition[] {
    const nowMs = this.clock.monotonicMs();
    for (const [name, { lastMs }] of this.requestTimes) {
      const isListed = all.some((other) => other.name !== name && other.list.names.includes(name));
      if (isListed || nowMs - lastMs > REPORT_EXPIRY_MS) this.requestTimes.delete(name);
    }
    return [...this.requestTimes]
      .filter(([, { firstMs }]) => nowMs - firstMs >= WARNING_DELAY_MS)
      .map(([name]) => ({
        kind: 'problem',
        text: `${name} takes part in the group, but no other member lists it.`,
        detail:
          'If it is new, restart the others with its list. If it was removed, stop it and change the password.',
      }));
  }
}
