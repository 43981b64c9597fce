/** The members of `vedette serve` know why their parts do not work. Their word replaces the guesses from outside. Pure. */
import type { FindingCode } from '../status.js';
import type { Observation, Scene } from './rule.js';

const GUESSES: readonly FindingCode[] = [
  'no-answer',
  'member-down',
  'unreachable-address',
  'broken-replication',
  'unwritable-file',
];

export function withMemberTroubles(
  findings: readonly Observation[],
  { readings, served, groups }: Scene,
): Observation[] {
  const troubles = readings.served?.troubles?.() ?? [];
  // The nodes of a cluster know each other by numeric addresses.
  const nameOf = (address: string): string => served?.nameOf(address) ?? address;
  const names = troubles.flatMap(({ addresses }) => addresses.map(nameOf));
  const isTroubled = (address: string): boolean => names.includes(nameOf(address));
  const isReplaced = ({ code, members }: Observation): boolean =>
    GUESSES.includes(code) && members.some(isTroubled);
  const isDown = findings.some(({ severity }) => severity === 'down');
  // The verdict is about the end of a master. A troubled master may also be unable to go on without a replica.
  const isAtRisk =
    findings.some(({ severity }) => severity === 'at-risk') ||
    groups.some(({ master }) => isTroubled(master.address));
  const told = troubles.map(({ addresses: [address], title, text, command }): Observation => ({
    code: 'member-trouble',
    severity: isDown ? 'down' : isAtRisk ? 'at-risk' : 'advice',
    title,
    members: [address],
    reason: text,
    commands: command === null ? [] : [{ kind: 'command', line: command }],
  }));
  return [...told, ...findings.filter((finding) => !isReplaced(finding))];
}
