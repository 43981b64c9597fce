/** Points the probes at the members of `vedette serve`. */
import type { Credentials } from '../../../client/credentials.js';
import type { MemberList } from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/report.js';
import { DEFAULT_TIMEOUT_MS, type Target } from '../../../operations/monitoring/reading/survey.js';
import { assessGroup, namerOf } from '../status/group/assess-group.js';
import { ReportedGroup } from '../status/group/reported-group.js';
import { PLAIN_ORDERS, type OrderWords } from './command-words.js';
import { layoutServersIn } from './layout-servers.js';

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
    group: () => {
      const group = new ReportedGroup(list, reports(), words);
      return {
        instances: group.instances,
        mayHaveSentinels: group.mayHaveSentinels,
        layoutServersIn: (address, answer) => layoutServersIn(address, answer, group.mayHaveSentinels),
        assess: (readings, cli) => assessGroup(group, readings, cli),
        namer: (readings) => namerOf(group, readings),
      };
    },
  };
}
