/** Points the probes at the members of `vedette serve`. */
import type { Credentials } from '../../../client/credentials.js';
import type { MemberList } from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/report.js';
import { DEFAULT_TIMEOUT_MS, type Target } from './survey.js';
import { ReportedGroup } from '../model/served/reported-group.js';
import { PLAIN_ORDERS, type OrderWords } from '../model/served/command-words.js';

export function targetOfMembers(
  list: MemberList,
  credentials: Credentials,
  reports: () => readonly Report[] = () => [],
  words: OrderWords = PLAIN_ORDERS,
): Target {
  const first = new ReportedGroup(list, reports(), words);
  return {
    mode: first.list.isCluster ? 'cluster' : 'sentinel',
    seeds: first.seeds,
    name: null,
    serverCredentials: credentials,
    sentinelCredentials: credentials,
    timeoutMs: DEFAULT_TIMEOUT_MS,
    group: () => new ReportedGroup(list, reports(), words),
  };
}
