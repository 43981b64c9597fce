/** Whether a durable group has all that it needs to find a master without an operator. */
import { hasOrHadId } from '../../../src/failover/durable/voter-status.js';
import {
  allMembers,
  compareRecords,
  type GroupMember,
} from '../../../src/failover/durable/membership-record.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import type { Scene } from './scene.js';

/**
 * Each member of the group's latest record runs at its recorded address, and has kept its file. Its dataset may be old.
 * @param servers the servers of one group
 */
export function areAllMembersBack({ world, mode }: Scene, servers: readonly SimulatedMember[]): boolean {
  const running = servers.flatMap(({ name, dataService }) => {
    const group = dataService?.replication.group;
    return group?.isEnabled === true && group.hasStarted ? [{ name, answer: group.introduction }] : [];
  });
  const records = running.flatMap(({ answer }) => answer.record ?? []).sort((a, b) => compareRecords(b, a));
  const [latest] = records;
  if (!mode.wasAlwaysGuaranteed || latest === undefined) return false;
  if (records.some(({ group }) => group !== latest.group)) return false;
  const isBack = ({ id, host, local }: GroupMember): boolean =>
    running.some(
      ({ name, answer }) =>
        hasOrHadId(answer, id) && [host, local?.host].some((each) => world.nameOf(each ?? '') === name),
    );
  return allMembers(latest).every(isBack);
}
