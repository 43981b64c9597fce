/** Reports the members that the last consistency check has found to differ. */
import { consistencyOf } from '../consistency.js';
import { serversOf, type Rule } from './rule.js';
import { advice, type Step } from './shell.js';

export const differentData: Rule = function* ({ groups, readings, served }) {
  for (const group of groups) {
    const result = consistencyOf(group, readings.timeMs);
    if (result?.outcome !== 'inconsistent') continue;
    const { differing, hasMajority } = result;
    const addressOf = (name: string): string =>
      serversOf(group).find(
        ({ address }) => served?.nameOf(address) === served?.roster.nameAt(name, 'clients'),
      )?.address ?? name;
    const commands = [
      `vedette verify ${differing[0]}`,
      ...(hasMajority ? differing.map((name) => `vedette group resync ${name}`) : []),
    ];
    yield {
      code: 'data-differ',
      severity: 'at-risk',
      title: 'The data of the members differ',
      members: served === null ? differing : differing.map(addressOf),
      reason: hasMajority
        ? 'The majority has other data, so a failover can change what clients read. List the keys, then replace the data that differ.'
        : 'No majority shows which data are right. List the keys, then choose the data to replace.',
      commands:
        served === null
          ? [
              advice(
                'REPLCONF VERIFY STATUS at the master lists the keys. REPLCONF VERIFY RESYNC replaces the data of a replica.',
              ),
            ]
          : commands.map((command): Step => ({ kind: 'command', line: served.roster.commandLine(command) })),
    };
  }
};
