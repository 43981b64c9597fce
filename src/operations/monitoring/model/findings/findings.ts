/** Lists the rules, merges findings that differ only in their instances, and sorts them. Pure. */
import { failedMigration } from '../migration-status.js';
import { incompleteRestore } from '../restore-status.js';
import { FINDING_CODES, SEVERITIES, type Finding } from '../status.js';
import { CERTIFICATE_RULES } from './certificate-rules.js';
import { CLIENT_RULES } from './client-overload-rules.js';
import { differentClocks } from './clock-skew.js';
import { differentData } from './data-inconsistency.js';
import { EVIDENCE_RULES } from './failover-dry-run-rules.js';
import { FAILOVER_RULES, OUTAGE_RULES } from './failover-rules.js';
import { INSTANCE_RULES } from './instance-rules.js';
import { oldReleases } from './incompatible-releases.js';
import type { Observation, Rule } from './rule.js';
import { SETTING_RULES } from './setting-rules.js';
import { smallDisks } from './low-disk-space.js';
import { withoutSentinels } from './standalone-rules.js';
import { VOTER_RULES } from './voter-rules.js';

/** The rules that hold for any instances. */
export const COMMON_RULES: readonly Rule[] = [
  ...FAILOVER_RULES,
  ...EVIDENCE_RULES,
  ...VOTER_RULES,
  ...CLIENT_RULES,
  differentClocks,
  ...INSTANCE_RULES,
  ...CERTIFICATE_RULES,
  ...SETTING_RULES,
  smallDisks,
  failedMigration,
  incompleteRestore,
];

/** The members of `vedette serve` have their own rules for these findings. */
export const MANUAL_RULES: readonly Rule[] = [differentData, oldReleases];

export const STANDALONE_RULES: readonly Rule[] = [
  withoutSentinels,
  ...OUTAGE_RULES,
  ...CLIENT_RULES,
  ...INSTANCE_RULES,
  ...CERTIFICATE_RULES,
  smallDisks,
  failedMigration,
  incompleteRestore,
  differentData,
];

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

/** Merges similar findings, the most severe first. */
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
      evidence: items.flatMap(({ evidence }) => evidence ?? []),
    }))
    .sort(
      (a, b) =>
        SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity) ||
        FINDING_CODES.indexOf(a.code) - FINDING_CODES.indexOf(b.code),
    );
}
