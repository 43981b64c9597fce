/** Reports the servers that the last consistency check has found to differ. */
import { advice } from '../advice/step.js';
import { consistencyOf } from '../consistency-check-results.js';
import type { ConsistencyStatus } from '../status.js';
import type { Observation, Rule } from './rule.js';

export function differenceIn({ differing, hasMajority }: ConsistencyStatus): Omit<Observation, 'commands'> {
  return {
    code: 'data-differ',
    severity: 'at-risk',
    title: 'The data of the members differ',
    members: differing,
    reason: hasMajority
      ? 'The majority has other data, so a failover can change what clients read.'
      : 'No majority shows which data are right. List the keys, then choose the data to replace.',
  };
}

export const differentData: Rule = function* ({ groups, readings }) {
  for (const group of groups) {
    const result = consistencyOf(group, readings.timeMs);
    if (result?.outcome !== 'inconsistent') continue;
    const step = advice(
      'REPLCONF VERIFY STATUS at the master lists the keys. REPLCONF VERIFY RESYNC replaces the data of a replica.',
    );
    yield { ...differenceIn(result), commands: [step] };
  }
};
