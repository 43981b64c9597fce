/** The members of `vedette serve` know why their parts do not work. Their word replaces the guesses from outside. Pure. */
import type { Readings } from '../../reading/reading.js';
import type { Finding, FindingCode } from '../status.js';

const GUESSES: readonly FindingCode[] = [
  'no-answer',
  'member-down',
  'unreachable-address',
  'broken-replication',
  'unwritable-file',
];

export function withMemberTroubles(findings: readonly Finding[], { served }: Readings): Finding[] {
  const troubles = served?.troubles?.() ?? [];
  const addresses = troubles.flatMap((trouble) => trouble.addresses);
  const isTroubled = (address: string): boolean => addresses.includes(address);
  const isReplaced = ({ code, members }: Finding): boolean =>
    GUESSES.includes(code) && members.some(isTroubled);
  const isDown = findings.some(({ severity }) => severity === 'down');
  const isAtRisk = findings.some(({ severity }) => severity === 'at-risk');
  const told = troubles.map(({ addresses: [address], title, text, command }): Finding => ({
    code: 'member-trouble',
    severity: isDown ? 'down' : isAtRisk ? 'at-risk' : 'advice',
    title,
    members: [address],
    reason: text,
    commands: command === null ? [] : [command],
  }));
  return [...told, ...findings.filter((finding) => !isReplaced(finding))];
}
