/** Changes of the member list that add a witness, remove it, or happen in a group that has one. */
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { oneOf } from '../../plan/draw.js';
import type { MemberRoster } from '../member-roster.js';

export function drawWitnessChange(
  random: SeededRandom,
  roster: MemberRoster,
): Pick<MemberRoster, 'members' | 'witnesses'> {
  const { members, witnesses } = roster;
  const [added] = roster.newMachines(1);
  const first = random.integer(members.length - 1);
  if (witnesses.length === 0) {
    const kept = members.slice(first, first + 2);
    const others = members.filter((host) => !kept.includes(host));
    return { members: kept, witnesses: [oneOf(random, [added, others[0]])] };
  }
  return oneOf(random, [
    { members, witnesses: [added] },
    { members: [...members, added], witnesses: [] },
    { members: [...members, ...witnesses], witnesses: [] },
    { members: members.with(random.integer(members.length), added), witnesses },
  ]);
}
