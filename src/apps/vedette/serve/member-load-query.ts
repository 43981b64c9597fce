/** Queries the members of `vedette serve` for the latencies at their proxies, and for the slow log of their group. */
import { ClientConnection, type ClientPlatform } from '../../../client/connection.js';
import { enumerated } from '../../../base/text/format.js';
import type { MembersLoad } from '../../../operations/monitoring/load/members-load.js';
import { isError } from '../../../base/platform/is-error.js';
import type { Platform } from '../../../base/platform/platform.js';
import { addressOf, type MemberName } from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/status-report.js';
import { joinedSlowLogs } from '../../../member/model/slow-log.js';
import { passwordLogin } from '../../../member/model/internal-users.js';
import { queryMember, type PeerResponse } from '../../../member/peers/protocol.js';
import { PEER_TIMEOUT_MS } from '../../../member/timeouts.js';
import { splitAddress } from '../../../client/printable-text.js';
import { ReportedGroup } from '../../../operations/monitoring/model/managed/reported-group.js';
import { PLAIN_COMMANDS } from '../../../operations/monitoring/model/managed/admin-command-advice.js';

/** A few members are enough, because each member with data has the complete slow log, unless it has just started or is cut off. */
const SLOW_LOGS_TO_FETCH = 3;

export async function fetchMembersLoad(
  platform: ClientPlatform & Pick<Platform, 'hash'>,
  passwords: readonly string[],
  reports: readonly Report[],
): Promise<MembersLoad> {
  const request = {
    groupToken: null,
    ...passwordLogin(platform.hash, passwords),
    wantsSecret: false,
    sender: null,
    order: null,
    wantsWaits: true,
  };
  const slowLogSources = reports
    .filter(({ name, list }) => !list.witnesses.includes(name))
    .slice(0, SLOW_LOGS_TO_FETCH);
  const missing: MemberName[] = [];
  const query = async (report: Report): Promise<PeerResponse[]> => {
    const connection = new ClientConnection(platform, { address: addressOf(report.name, 'peers') });
    const slowLogCursor = slowLogSources.includes(report) ? '' : undefined;
    const response = await new Promise<PeerResponse | Error>((resolve) =>
      queryMember(connection, { slowLogCursor, ...request }, PEER_TIMEOUT_MS, resolve),
    );
    connection.close();
    if (!isError(response) && response.waits !== undefined) return [response];
    missing.push(report.name);
    return [];
  };
  const responses = (await Promise.all(reports.map(query))).flat();
  const { entries } = joinedSlowLogs(responses.flatMap(({ slowLog }) => slowLog ?? []));
  const hasSlowLog = slowLogSources.some(({ name }) => responses.some(({ report }) => report.name === name));
  const group = new ReportedGroup(
    reports.at(0)?.list ?? { names: [], witnesses: [], isCluster: false },
    reports,
    PLAIN_COMMANDS,
  );
  const labelOf = (server: string): string =>
    group.layout === null ? group.nameOf(server as MemberName) : group.nameAt(splitAddress(server), 'server');
  return {
    waits: [...new Map(responses.flatMap(({ waits = [] }) => waits.map((each) => [each.id, each]))).values()],
    slowLog: hasSlowLog ? entries.map((entry) => ({ ...entry, server: labelOf(entry.member) })) : null,
    notes:
      missing.length === 0
        ? []
        : [
            `Latency and new slow log entries are missing from ${enumerated(missing.map((name) => group.nameOf(name)))}.`,
          ],
  };
}
