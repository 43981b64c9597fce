/** Reads what the members of `vedette serve` have stored about their group. */
import type { MemberState } from '../../../src/member/directory/member-directory.js';
import { DIRECTORY, type ServedWorld } from './served-world.js';

/** The stored member states, by machine. Machines whose file is missing or corrupt are omitted. */
export function storedStates(world: ServedWorld): Map<string, MemberState> {
  const states = new Map<string, MemberState>();
  for (const host of world.machines.keys()) {
    const text = world.virtualWorld.host(host).disk.text(`${DIRECTORY}/member/member.json`);
    try {
      if (text !== null) states.set(host, JSON.parse(text) as MemberState);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
    }
  }
  return states;
}
