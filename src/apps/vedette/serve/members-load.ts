/** Queries the members of `vedette serve` for the latencies at their proxies, and for the slow log of their group. */
import { ClientConnection, type ClientPlatform } from '../../../client/connection.js';
import { enumerated } from '../../../base/text/format.js';
import type { MembersLoad } from '../../../operations/monitoring/load/sample.js';
import { isError } from '../../../base/platform/is-error.js';
import type { Platform } from '../../../base/platform/platform.js';
import { addressOf, type MemberName } from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/report.js';
import { joinedSlowLogs } from '../../../member/model/slow-log.js';
import { passwordLogin } from '../../../member/model/users.js';
import { askMember, type PeerAnswer } from '../../../member/peers/protocol.js';
import { PEER_TIMEOUT_MS } from '../../../member/times.js';
import { partsOf } from '../../../client/reply-text.js';
import { ReportedGroup } from '../../../operations/monitoring/model/served/reported-group.js';
import { PLAIN_ORDERS } from '../../../operations/monitoring/model/served/command-words.js';

/** A few members are enough, because each member with data has the complete slow log, unless it has just started or is cut off. */
const ASKED_SLOW_LOGS = 3;

export async function askMembersLoad(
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
  const keepers = reports
    .filter(({ name, list }) => !list.witnesses.includes(name))
    .slice(0, ASKED_SLOW_LOGS);
  const missing: MemberName[] = [];
  const ask = async (report: Report): Promise<PeerAnswer[]> => {
    const connection = new ClientConnection(platform, { address: addressOf(report.name, 'peers') });
    const slowLogCursor = keepers.includes(report) ? '' : undefined;
    const answer = await new Promise<PeerAnswer | Error>((resolve) =>
      askMember(connection, { slowLogCursor, ...request }, PEER_TIMEOUT_MS, resolve),
    );
    connection.close();
    if (!isError(answer) && answer.waits !== undefined) return [answer];
    missing.push(report.name);
    return [];
  };
  const answers = (await Promise.all(reports.map(ask))).flat();
  const { entries } = joinedSlowLogs(answers.flatMap(({ slowLog }) => slowLog ?? []));
  const hasSlowLog = keepers.some(({ name }) => answers.some(({ report }) => report.name === name));
  const group = new ReportedGroup(
    reports.at(0)?.list ?? { names: [], witnesses: [], isCluster: false },
    reports,
    PLAIN_ORDERS,
  );
  const labelOf = (server: string): string =>
    group.layout === null ? group.nameOf(server as MemberName) : group.nameAt(partsOf(server), 'server');
  return {
    waits: [...new Map(answers.flatMap(({ waits = [] }) => waits.map((each) => [each.id, each]))).values()],
    slowLog: hasSlowLog ? entries.map((entry) => ({ ...entry, server: labelOf(entry.member) })) : null,
    notes:
      missing.length === 0
        ? []
        : [
            `Latency and new slow log entries are missing from ${enumerated(missing.map((name) => group.nameOf(name)))}.`,
          ],
  };
}
