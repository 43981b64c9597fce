/** Points the probes at the members of `vedette serve`. */
import type { Credentials } from '../../../client/credentials.js';
import type { MemberList } from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/status-report.js';
import { DEFAULT_TIMEOUT_MS, type Target } from './topology-survey.js';
import { ReportedGroup } from '../model/managed/reported-group.js';
import { PLAIN_COMMANDS, type AdminCommandArgs } from '../model/managed/admin-command-advice.js';

export function targetOfMembers(
  list: MemberList,
  credentials: Credentials,
  reports: () => readonly Report[] = () => [],
  commandArgs: AdminCommandArgs = PLAIN_COMMANDS,
): Target {
  const first = new ReportedGroup(list, reports(), commandArgs);
  return {
    mode: first.list.isCluster ? 'cluster' : 'sentinel',
    seeds: first.seeds,
    name: null,
    serverCredentials: credentials,
    sentinelCredentials: credentials,
    timeoutMs: DEFAULT_TIMEOUT_MS,
    group: () => new ReportedGroup(list, reports(), commandArgs),
  };
}
