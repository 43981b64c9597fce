/** Findings about members of `vedette serve` whose containers share a machine. Their addresses do not show that. */
import { listed } from '../../format.js';
import type { Rule } from './rule.js';

const sharedMachine: Rule = function* ({ readings }) {
  for (const { size, members, silentCount } of readings.placements ?? []) {
    for (const machine of new Set(members.map((member) => member.machine))) {
      const names = members.filter((member) => member.machine === machine).map(({ name }) => name);
      if (names.length < 2) continue;
      const takesMajority = 2 * (names.length + silentCount) >= size;
      const step =
        2 * names.length < size
          ? 'Bring back the members that do not answer.'
          : 'Move members to other machines.';
      yield {
        code: takesMajority ? 'majority-on-one-machine' : 'shared-machine',
        // All members on one machine are a trial, as for `one-host`.
        severity: takesMajority && names.length < size ? 'at-risk' : 'advice',
        title: `${names.length} of ${size} members share the machine ${machine}`,
        members: [],
        reason: `If it fails, ${listed(names, names.length)} fail together, and ${
          takesMajority ? `no writes are possible. ${step}` : 'the others keep the majority.'
        }`,
        commands: [],
      };
    }
  }
};

export const MACHINE_RULES: readonly Rule[] = [sharedMachine];
