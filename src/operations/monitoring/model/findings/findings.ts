/** Applies all rules, joins findings that differ only in their members, and sorts them. Pure. */
import { failedMigration } from '../migration.js';
import { FINDING_CODES, SEVERITIES, type Finding } from '../status.js';
import { BACKUP_RULES } from './backup-rules.js';
import { CERTIFICATE_RULES } from './certificate-rules.js';
import { CLIENT_RULES } from './client-rules.js';
import { differentData } from './different-data.js';
import { differentFiles } from './different-files.js';
import { EVIDENCE_RULES } from './evidence-rules.js';
import { FAILOVER_RULES } from './failover-rules.js';
import { MACHINE_RULES } from './machine-rules.js';
import { MEMBER_RULES } from './member-rules.js';
import { withMemberTroubles } from './member-troubles.js';
import { openClients } from './open-clients.js';
import type { Observation, Scene } from './rule.js';
import { SENTINEL_FILE_RULES } from './sentinel-file-rules.js';
import { SETTING_RULES } from './setting-rules.js';
import { smallDisks } from './small-disks.js';
import { VOTER_RULES } from './voter-rules.js';

const RULES = [
  ...FAILOVER_RULES,
  ...EVIDENCE_RULES,
  ...VOTER_RULES,
  ...SENTINEL_FILE_RULES,
  ...CLIENT_RULES,
  ...MACHINE_RULES,
  ...MEMBER_RULES,
  ...CERTIFICATE_RULES,
  ...SETTING_RULES,
  differentData,
  differentFiles,
  openClients,
  smallDisks,
  failedMigration,
  ...BACKUP_RULES,
];

export function observationsIn(scene: Scene): Observation[] {
  return withMemberTroubles(
    RULES.flatMap((rule) => [...rule(scene)]),
    scene,
  );
}

export function findingsFrom(observations: readonly Observation[]): Finding[] {
  return joined(observations).map(({ code, severity, title, members, reason, commands }) => ({
    code,
    severity,
    title,
    members,
    reason,
    commands: [...new Set(commands.flatMap(({ line }) => line ?? []))],
  }));
}

/** The gravest first. */
export function joined<Item extends Observation>(observations: readonly Item[]): Item[] {
  const alike = new Map<string, Item[]>();
  for (const each of observations) {
    const key = `${each.severity} ${each.title} ${each.reason}`;
    if (!alike.get(key)?.push(each)) alike.set(key, [each]);
  }
  return [...alike.values()]
    .map((items) => ({
      ...items[0],
      members: [...new Set(items.flatMap(({ members }) => members))],
      commands: items.flatMap(({ commands }) => commands),
    }))
    .sort(
      (a, b) =>
        SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity) ||
        FINDING_CODES.indexOf(a.code) - FINDING_CODES.indexOf(b.code),
    );
}
