/** The nodes of protocol version 6 cannot prove the secret on the cluster bus. So it demands no proof while such a member runs. */
import { isVersion6 } from '../../failover/protocol-version.js';
import type { Contacts } from '../model/contact.js';
import type { MemberName } from '../model/member-list.js';
import { hasReached, type Deadlines } from '../model/schedule.js';
import { UNPROVEN_NODE_GRACE_MS } from '../times.js';

export class UnprovenNodes {
  /** The members of version 6, each with the time since which it has not answered. */
  private readonly members = new Map<MemberName, number | null>();

  constructor(private readonly deadlines: Deadlines) {}

  /** Returns whether the bus must admit nodes without a proof. */
  update(contacts: Contacts, groupId: string): boolean {
    const { members, deadlines } = this;
    for (const [name, contact] of contacts) {
      if (contact.kind !== 'answered' || contact.report.group?.id !== groupId) continue;
      if (isVersion6(contact.report)) members.set(name, null);
      else members.delete(name);
    }
    for (const [name, silentSinceMs] of members) {
      if (contacts.get(name)?.kind === 'answered') continue;
      const sinceMs = silentSinceMs ?? deadlines.monotonicMs();
      if (hasReached(deadlines, sinceMs + UNPROVEN_NODE_GRACE_MS)) members.delete(name);
      else members.set(name, sinceMs);
    }
    return members.size > 0;
  }
}
