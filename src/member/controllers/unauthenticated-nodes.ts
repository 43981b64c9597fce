/**
 * Nodes of protocol version 6 cannot authenticate on the cluster bus, so authentication is optional while a member of that version runs.
 */
import { isVersion6 } from '../../failover/protocol-version.js';
import type { Contacts } from '../model/peer-contact.js';
import type { MemberName } from '../model/member-list.js';
import { hasReached, type Deadlines } from '../model/reconcile-scheduler.js';
import { UNAUTHENTICATED_NODE_GRACE_MS } from '../timeouts.js';

export class UnauthenticatedNodes {
  /** The members of protocol version 6, each with the time since which it has been unreachable. */
  private readonly members = new Map<MemberName, number | null>();

  constructor(private readonly deadlines: Deadlines) {}

  /** Returns whether the cluster bus must admit unauthenticated nodes. */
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
      if (hasReached(deadlines, sinceMs + UNAUTHENTICATED_NODE_GRACE_MS)) members.delete(name);
      else members.set(name, sinceMs);
    }
    return members.size > 0;
  }
}
