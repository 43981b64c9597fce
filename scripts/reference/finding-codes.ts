/** Lists the codes of findings for docs/reference/metrics.md, by the severities in the registry of rules. */
import { RISK_CODES } from '#built/operations/monitoring/model/failover-risks.js';
import {
  FINDING_CODES,
  SEVERITIES,
  type Finding,
  type FindingCode,
} from '#built/operations/monitoring/model/status.js';
import { code, definitions } from './markdown.ts';
import { sourceTexts } from './names.ts';

type Severity = Finding['severity'];

const TITLES: Readonly<Record<Severity, string>> = {
  down: 'Down (2)',
  'at-risk': 'At risk (1)',
  advice: 'Advice (0)',
};

const MEANINGS: Readonly<Record<FindingCode, string>> = {
  'member-trouble': 'a member hangs, or has a problem with its list, files or disk',
  'no-answer': 'the given addresses do not answer; advice if others do',
  'incomplete-restore': 'a restore has not finished; at risk if only some keys are affected',
  'master-down': 'a master accepts no writes',
  'uncovered-slots': 'slots have no master',
  'stuck-failover': 'no replica takes over',
  'split-brain': 'two masters accept writes',
  'data-differ': 'servers hold different data',
  'blocked-by-guard': 'a data-loss guard blocks a step; down or advice by what is at stake',
  'wrong-master': 'sentinels monitor the wrong server',
  'copied-sentinel-file': 'sentinels share an id',
  'copied-node-file': 'nodes share an id',
  'split-sentinels': 'sentinels monitor a master under different names',
  'no-sentinels': 'nothing would replace this master',
  'no-quorum': 'too few voters would vote',
  'no-replica': 'a master has no replica',
  'no-successor': 'no replica could take over',
  'shared-host': "the master's host has instances that its failover needs",
  'majority-on-one-machine': 'one machine has most members',
  'majority-in-one-zone': 'one zone has most members',
  unchecked: 'the verdict lacks a login, a permission or an answer',
  overloaded: 'a server cannot keep up',
  'stalled-command': 'a command blocks a server',
  'too-many-clients': 'an instance refuses connections',
  'member-down': 'an instance is down',
  'unreachable-address': 'an announced address is unreachable; at risk if no Sentinel port answers',
  'no-access': "this command's login is refused",
  'loopback-address': 'a sentinel knows the master by a loopback address; at risk if that leads to a replica',
  disagreement:
    'instances disagree on a role or a failure; advice unless most sentinels consider a running master down',
  'broken-replication': 'a replica cannot follow its master; advice unless it is the successor',
  'order-refused': "a sentinel's command would be refused",
  'unwritable-file': 'a voter cannot save its file',
  'left-over-sentinels': 'absent sentinels still count',
  'passwords-differ': 'instances have different logins; advice unless a failover would lock clients out',
  'no-client-password': 'clients need no password',
  certificate:
    'a certificate expires, or is unusable; advice until that of the master or successor has expired',
  'failed-migration': 'a migration has stopped',
  'old-backup': 'the archive has no recent restore point; advice at first',
  'split-backup': 'the members do not share their backup directory',
  'other-dataset': 'an empty group or a sidecar waits for consent; down if the group waits',
  'open-slot': 'a slot move is unfinished',
  'no-persistence': 'a master would restart empty',
  'unsynced-writes': 'members have a weaker fsync policy',
  'small-disk': 'a disk lacks room',
  'small-backlog': 'the replication backlog is too small',
  'settings-differ': 'settings or member lists differ; advice for settings',
  'low-quorum': 'the quorum is only 1',
  'even-voters': 'the number of voters is even',
  'one-host': 'all voters are on one host',
  'shared-machine': 'members share a machine',
  'machine-fault': 'a bad link, a wrong clock or a blocked path',
  'clocks-differ': 'the clocks of instances differ',
};

/** It reads the source, because the rows of the registry are functions. */
function gravestSeverityOf(finding: FindingCode, registry: string): Severity {
  const isRisk = RISK_CODES.some((risk) => risk === finding);
  const gravest = SEVERITIES.find(
    (severity) => registry.includes(`('${finding}', '${severity}'`) || (isRisk && severity === 'at-risk'),
  );
  if (gravest === undefined) throw new Error(`The registry has no rule for ${finding}`);
  return gravest;
}

export function findingCodes(): string {
  const [registry] = sourceTexts((file) => file === 'operations/monitoring/model/rules/registry.ts');
  return SEVERITIES.map((severity) => {
    const codes = FINDING_CODES.filter((finding) => gravestSeverityOf(finding, registry) === severity).sort();
    return `### ${TITLES[severity]}\n\n${definitions(codes.map((finding) => [code(finding), MEANINGS[finding]]))}`;
  }).join('\n\n');
}
