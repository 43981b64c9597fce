/** The members of `vedette serve` know why their parts do not work. Their word replaces the guesses from outside. Pure. */
import type { Readings } from '../../reading/reading.js';
import type { FindingCode } from '../status.js';
import type { Observation } from './rule.js';

const GUESSES: readonly FindingCode[] = [
  'no-answer',
  'member-down',
  'unreachable-address',
  'broken-replication',
  'unwritable-file',
];

export function withMemberTroubles(findings: readonly Observation[], { served }: Readings): Observation[] {
  const troubles = served?.troubles?.() ?? [];
  const addresses = troubles.flatMap((trouble) => trouble.addresses);
  const isTroubled = (address: string): boolean => addresses.includes(address);
  const isReplaced = ({ code, members }: Observation): boolean =>
    GUESSES.includes(code) && members.some(isTroubled);
  const isDown = findings.some(({ severity }) => severity === 'down');
  const isAtRisk = findings.some(({ severity }) => severity === 'at-risk');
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
