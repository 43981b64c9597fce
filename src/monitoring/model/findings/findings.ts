/** Applies all rules, joins findings that differ only in their members, and sorts them. Pure. */
import { FINDING_CODES, type Finding } from '../status.js';
import { BACKUP_RULES } from './backup-rules.js';
import { CLIENT_RULES } from './client-rules.js';
import { EVIDENCE_RULES } from './evidence-rules.js';
import { FAILOVER_RULES } from './failover-rules.js';
import { MACHINE_RULES } from './machine-rules.js';
import { MEMBER_RULES } from './member-rules.js';
import { withMemberTroubles } from './member-troubles.js';
import type { Scene } from './rule.js';
import { SETTING_RULES } from './setting-rules.js';
import { VOTER_RULES } from './voter-rules.js';

const RULES = [
  ...FAILOVER_RULES,
  ...EVIDENCE_RULES,
  ...VOTER_RULES,
  ...CLIENT_RULES,
  ...MACHINE_RULES,
  ...MEMBER_RULES,
  ...SETTING_RULES,
  ...BACKUP_RULES,
];
const SEVERITIES: readonly Finding['severity'][] = ['down', 'at-risk', 'advice'];

export function findingsIn(scene: Scene): Finding[] {
  const alike = new Map<string, Finding[]>();
  for (const finding of withMemberTroubles(
    RULES.flatMap((rule) => [...rule(scene)]),
    scene.readings,
  )) {
    const key = `${finding.severity} ${finding.title} ${finding.reason}`;
    if (!alike.get(key)?.push(finding)) alike.set(key, [finding]);
  }
  const joined = [...alike.values()].map((findings) => ({
    ...findings[0],
    members: [...new Set(findings.flatMap(({ members }) => members))],
    commands: [...new Set(findings.flatMap(({ commands }) => commands))],
  }));
  return joined.sort(
    (a, b) =>
      SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity) ||
      FINDING_CODES.indexOf(a.code) - FINDING_CODES.indexOf(b.code),
  );
}
