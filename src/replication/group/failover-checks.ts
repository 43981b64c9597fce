/**
 * The checks of CONFIG CKFAILOVER in a durable group: whether this server can save its group file, and whether the other replicas would
 * respond to it in an election. Replicas have no links to each other before an election, so it sends a pre-vote request, which has no effect.
 */
import { PASSED, type CheckResult, type DryRun } from '../../failover/failover-checks.js';
import { addressesOf, localAddressesOf } from '../../failover/durable/addresses.js';
import { hasOrHadId } from '../../failover/durable/voter-status.js';
import { allMembers, type GroupMember, type GroupRecord } from '../../failover/durable/membership-record.js';
import { NO_TERM } from '../../failover/durable/term.js';
import { stateFileTrial } from '../../engine/commands/failover-checks.js';
import type { Server } from '../../engine/server/server.js';
import type { DurableGroup } from './durable-group.js';
import type { GroupStatus } from './group-status.js';
import { MemberLinks } from './member-links.js';

export function groupChecks(server: Server, group: DurableGroup): DryRun[] {
  if (!group.isEnabled) return [];
  const fileCheck = stateFileTrial(server.platform, server.config.values['durable-group-file']);
  return [fileCheck, ...peerChecks(server, group.status())];
}

/** Cluster nodes need no such checks, because their bus shows which of them reach each other. */
function peerChecks(server: Server, { record, memberId }: GroupStatus): DryRun[] {
  if (record === null || server.mode !== 'standalone' || server.role === 'master') return [];
  return allMembers(record)
    .filter(({ id }) => id !== memberId && id !== record.master && !record.witnesses.includes(id))
    .map((member) => ({
      subject: 'replica',
      name: member.id,
      begin: (done) => probe(server, record, member, done),
    }));
}

/** Tries all addresses of the member, as a candidate does. */
function probe(
  server: Server,
  record: GroupRecord,
  member: GroupMember,
  done: (result: CheckResult) => void,
): () => void {
  const links = new MemberLinks(server);
  const addresses = [...addressesOf(record, [member], null), ...localAddressesOf([member])];
  let awaited = addresses.length;
  let failure: CheckResult = { code: 'no-answer', reason: 'it cannot be reached' };
  for (const address of addresses) {
    links.poll(address, NO_TERM, null, (result) => {
      if (awaited === 0) return;
      const hasResponded = typeof result !== 'string' && hasOrHadId(result, member.id);
      if (result === 'refused') failure = { code: 'refused', reason: 'it refuses the probe' };
      awaited = hasResponded ? 0 : awaited - 1;
      if (awaited === 0) done(hasResponded ? PASSED : failure);
    });
  }
  return () => links.close();
}
