/** Rotates the members' shared secret (keyring.ts): when a member has left, when a client password is retired, and on an admin command. */
import type { Logger } from '../../base/log/logger.js';
import type { Platform } from '../../base/platform/platform.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import { mayHaveVote } from '../decisions/member-removal.js';
import type { GroupView } from '../decisions/group-view.js';
import type { MemberDirectory } from '../directory/member-directory.js';
import { StatusConditionTimer } from '../model/status-condition-timer.js';
import type { Contacts } from '../model/peer-contact.js';
import { isLater, nextStep, renewed, stampOf, type Keyring } from '../model/keyring.js';
import { hostsIn } from '../model/shard-layout.js';
import type { MemberName } from '../model/member-list.js';
import type { Deadlines } from '../model/reconcile-scheduler.js';
import { PROPAGATION_MS, SECRET_STEP_TIMEOUT_MS } from '../timeouts.js';

export class SecretRotationController {
  private readonly conditionTimer: StatusConditionTimer<'majority'>;

  constructor(
    private readonly platform: Platform,
    private readonly memberDirectory: MemberDirectory,
    private readonly log: Logger,
    deadlines: Deadlines,
  ) {
    this.conditionTimer = new StatusConditionTimer(deadlines);
  }

  /** Returns true if the local keyring was out of date. */
  adopt(contacts: Contacts): boolean {
    const localKeyring = this.memberDirectory.keyring;
    let latest = localKeyring;
    for (const contact of contacts.values()) {
      const offered = contact.kind === 'answered' ? contact.keyring : undefined;
      if (offered !== undefined && isLater(offered, latest)) latest = offered;
    }
    if (latest !== localKeyring) this.save(latest, () => undefined);
    return latest !== localKeyring;
  }

  /** @param retirements how often the group has retired a password */
  reconcile(groupView: GroupView, retirements: number): void {
    const { keyring } = this.memberDirectory;
    if (keyring.step !== 'settled') {
      if (this.isApplied(groupView, keyring)) this.save(nextStep(keyring), () => undefined);
    } else if (retirements > (keyring.retirements ?? -1) && handlesRetirements(groupView)) {
      this.followRetirements(groupView, keyring, retirements);
    } else this.followList(groupView, keyring);
  }

  /** `vedette group rotate-secret`. The callback gets the reason for a refusal, or null when the rotation has started. */
  rotate(groupView: GroupView, done: (refusal: string | null) => void): void {
    const { keyring } = this.memberDirectory;
    if (!groupView.hasMajority) return done('most members do not answer');
    if (keyring.step !== 'settled') return done('the secret is changing already; try again');
    this.log.notice("Rotating the members' secret.");
    this.save(renewed(keyring, membersIn(groupView), this.platform.random.hex(64)), () => done(null));
  }

  /**
   * Rotates the secret after a password was retired. Each member learns of the retirement no later than of the new keyring, so the retired
   * password cannot fetch that keyring anywhere.
   * After an upgrade, password tokens stay valid until the next retirement, because the proxies are upgraded last.
   */
  private followRetirements(groupView: GroupView, keyring: Keyring, retirements: number): void {
    const rotates = retirements > 0;
    const names = rotates && keyring.names.length === 0 ? membersIn(groupView) : keyring.names;
    const next = renewed(keyring, names, rotates ? this.platform.random.hex(64) : null);
    const needsPasswordProof = keyring.retirements !== undefined;
    this.save({ ...next, retirements, needsPasswordProof }, () => {
      if (rotates) this.log.notice("Rotating the members' secret, because a password was retired.");
    });
  }

  /**
   * The first listed member records a new member list in the keyring, once all members have that list, and the removed ones have no vote
   * and run no components.
   */
  private followList(groupView: GroupView, keyring: Keyring): void {
    const names = membersIn(groupView);
    if (names[0] !== groupView.localMember.name || names.join() === keyring.names.join()) return;
    const agreed = groupView.agreementOn(groupView.list);
    const left = keyring.names.filter((name) => !names.includes(name));
    const isDue =
      agreed?.every(({ isReady }) => isReady) === true &&
      left.every(
        (name) => groupView.reportOf(name) === undefined && !mayHaveVote(groupView, groupView.list, name),
      );
    if (!isDue) return;
    this.save(renewed(keyring, names, left.length === 0 ? null : this.platform.random.hex(64)), () => {
      if (left.length > 0)
        this.log.notice(`Rotating the members' secret, because ${left.join(' and ')} left.`);
    });
  }

  private isApplied(groupView: GroupView, keyring: Keyring): boolean {
    const stamp = stampOf(this.platform.hash, keyring);
    const responding = keyring.names.flatMap((name) => groupView.reportOf(name) ?? []);
    const count = responding.filter(({ access }) => access?.appliedKeyring === stamp).length;
    // The rotation continues without a member that does not apply a step, which catches up later. After the switch it waits until the
    // sidecars have learned the new secret.
    const waitMs =
      count < responding.length ? SECRET_STEP_TIMEOUT_MS : keyring.step === 'switched' ? PROPAGATION_MS : 0;
    return this.conditionTimer.isDue(
      'majority',
      groupView.hasProbedAll && count >= majorityOf(keyring.names.length),
      waitMs,
    );
  }

  private save(keyring: Keyring, then: () => void): void {
    const isLast = keyring.step === 'settled' && this.memberDirectory.keyring.step !== 'settled';
    this.memberDirectory.save({ secret: keyring.secret, keyring }, () => {
      if (isLast) this.log.notice("Rotated the members' secret. The previous one is no longer accepted.");
      then();
    });
  }
}

/** Whether this member rotates the secret after a retirement: the first listed running member does. */
function handlesRetirements(groupView: GroupView): boolean {
  const { localMember, hasMajority, hasProbedAll } = groupView;
  const first = membersIn(groupView).find((name) => groupView.reportOf(name)?.phase === 'running');
  return first === localMember.name && hasMajority && hasProbedAll;
}

/** The listed members, plus the members of a shard that is being removed, because they still have data to transfer. */
export function membersIn({ list, group }: Pick<GroupView, 'list' | 'group'>): MemberName[] {
  return [...new Set([...list.names, ...hostsIn(group.layout)])].sort();
}
