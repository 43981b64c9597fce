/** `vedette group resync`: replaces the data of one member by a full resynchronization, and verifies the result. */
import { delay } from '../../../base/platform/delay.js';
import { isError } from '../../../base/platform/is-error.js';
import { reasonOf } from '../../../client/errors.js';
import { infoFields, type InfoFields } from '../../../client/info.js';
import type { Reply } from '../../../client/reply.js';
import { ServeError } from '../../../member/model/errors.js';
import { addressOf, type MemberName } from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/status-report.js';
import { counted } from '../../../base/text/format.js';
import { namesIn } from '../../../replication/consistency/protocol.js';
import type { OutputPrinter } from '../output-printer.js';
import type { MemberClient } from '../serve/member-client.js';
import type { AdminCommandArgs } from '../../../operations/monitoring/model/managed/admin-command-advice.js';
import {
  POLL_MS,
  shardsOf,
  verificationOf,
  verifyShard,
  type ReplicaSet,
  type ShardResult,
} from './verification.js';
import { printVerification, progressPrinter } from './verify.js';

const SWITCHOVER_MS = 5000;
const SWITCHOVER_LIMIT_MS = 15_000;
/** A switchover times out if the successor is busy, and a slot move blocks it. */
const SWITCHOVER_ATTEMPTS = 3;
const RESYNC_LIMIT_MS = 3_600_000;

/** The server of a member in one replica set. */
interface Server extends Pick<Report, 'name' | 'list'> {
  readonly set: ReplicaSet;
}

/** Resolves to the exit status of the verification. @throws ServeError */
export async function resync(
  access: MemberClient,
  screen: OutputPrinter,
  member: MemberName,
  commandArgs: AdminCommandArgs,
): Promise<number> {
  const memberReport = await access.fetchReport(member);
  const { name } = memberReport;
  const sets = shardsOf([memberReport]).filter(({ names }) => names.includes(name) && names.length > 1);
  if (sets.length === 0) throw new ServeError('REFUSED', `no other member holds the data of ${name}`);
  const checked: (readonly [ReplicaSet, ShardResult])[] = [];
  for (const set of sets) checked.push([set, await verifyShard(access, set, progressPrinter(screen))]);
  // If only some of the member's shards differ, the others keep their data.
  const suspect = checked.filter(([, result]) => {
    const { differing } = namesIn(result);
    return result.hasMajority ? differing.includes(name) : differing.length > 0;
  });
  const results: ShardResult[] = [];
  for (const [set, before] of suspect.length > 0 ? suspect : checked) {
    if (before.name !== undefined) screen.line(before.name);
    await resyncServer(access, screen, { name, list: memberReport.list, set }, before);
    results.push(await verifyShard(access, set, progressPrinter(screen)));
  }
  return printVerification(screen, verificationOf(results), commandArgs);
}

async function resyncServer(
  access: MemberClient,
  screen: OutputPrinter,
  memberReport: Server,
  before: ShardResult,
): Promise<void> {
  const { name, set } = memberReport;
  const { master, members, hasMajority } = before;
  const problem = members.find((each) => each.name === name)?.problem ?? null;
  if (problem !== null) throw new ServeError('REFUSED', `${name} cannot resynchronize: ${problem}`);
  const { differing, unanswered } = namesIn(before);
  // Without a majority, the operator's choice of member decides whose data are wrong.
  const sources = set.names.filter(
    (each) => each !== name && !unanswered.includes(each) && !(hasMajority && differing.includes(each)),
  );
  if (sources.length === 0) throw new ServeError('REFUSED', 'no other member is in sync');
  screen.line(describeExtent(name, before));
  const outvotedMaster = set.names.find((each) => each === master && hasMajority && differing.includes(each));
  if (outvotedMaster !== undefined) {
    screen.line(`The master ${outvotedMaster} differs from the majority. Waiting for its switchover.`);
    const delayed = await untilInSync(access, { ...memberReport, name: outvotedMaster }, SWITCHOVER_LIMIT_MS);
    if (delayed !== null)
      throw new ServeError(
        'REFUSED',
        `the master ${outvotedMaster} differs from the majority, and ${delayed}`,
      );
  }
  if (infoFields(await call(access, memberReport, 'INFO', 'replication')).get('role') === 'master') {
    screen.line(`${name} is the master. Switching over to ${sources[0]}.`);
    await switchOver(access, memberReport, sources[0]);
  }
  const unlinked = await untilInSync(access, memberReport, SWITCHOVER_LIMIT_MS);
  if (unlinked !== null) throw new ServeError('REFUSED', `${name} cannot resynchronize: ${unlinked}`);
  screen.line(`${name} is copying the data of the master.`);
  await call(access, memberReport, 'REPLCONF', 'VERIFY', 'RESYNC');
  const delayed = await untilInSync(access, memberReport, RESYNC_LIMIT_MS);
  if (delayed !== null) throw new ServeError('NO_ANSWER', `${name} has not caught up: ${delayed}`);
}

function describeExtent(name: MemberName, result: ShardResult): string {
  const { differences, hasMoreDifferences } = result;
  if (namesIn(result).differing.length === 0)
    return `The data of ${name} equal those of the members that answer.`;
  const keys = `${hasMoreDifferences ? 'more than ' : ''}${counted(new Set(differences.map(({ key }) => key)).size, 'key')}`;
  return `The members differ in ${keys}. This discards the values that ${name} has for them.`;
}

async function switchOver(access: MemberClient, master: Server, successor: MemberName): Promise<void> {
  const { list } = master;
  const { host, port } = addressOf(successor, 'server');
  for (let attempt = 1; ; attempt++) {
    if (list.isCluster) await call(access, { ...master, name: successor }, 'CLUSTER', 'FAILOVER');
    else await call(access, master, 'FAILOVER', 'TO', host, String(port), 'TIMEOUT', String(SWITCHOVER_MS));
    const problem = await untilInSync(access, master, SWITCHOVER_LIMIT_MS);
    if (problem === null) return;
    if (attempt === SWITCHOVER_ATTEMPTS)
      throw new ServeError('REFUSED', `${master.name} has not switched over: ${problem}`);
  }
}

/**
 * Waits until the server is in sync. Resolves to the last problem, or null. Queries the server itself, because its member's report may
 * predate the last command.
 * @throws ServeError
 */
async function untilInSync(access: MemberClient, member: Server, limitMs: number): Promise<string | null> {
  const { clock, timers } = access.machine;
  let problem: string | null = null;
  for (
    const endMs = clock.monotonicMs() + limitMs;
    clock.monotonicMs() < endMs;
    await delay(timers, POLL_MS)
  ) {
    try {
      problem = syncProblem(infoFields(await call(access, member, 'INFO', 'replication')));
      if (problem === null) break;
    } catch (error) {
      if (!(error instanceof ServeError)) throw error;
      // A role change closes connections, so the wait ends only if the member is unreachable too.
      problem = error.message;
      await access.fetchReport(member.name);
    }
  }
  return problem;
}

function syncProblem(info: InfoFields): string | null {
  if (info.get('role') === 'master' || info.get('master_failover_state') !== 'no-failover')
    return 'it is still the master';
  if (info.get('master_link_status') !== 'up') return 'it has no link to the master';
  return info.get('durable_counts') === '1' ? null : 'it is not in sync';
}

async function call(
  access: MemberClient,
  { name, list, set }: Server,
  ...args: readonly string[]
): Promise<Reply> {
  const connection = access.connectToServer(name, { list, shard: set.shard });
  try {
    return await connection.call(...args);
  } catch (error) {
    if (!isError(error)) throw error;
    throw new ServeError('REFUSED', `${args.join(' ')} failed at ${name}: ${reasonOf(error)}`);
  } finally {
    connection.close();
  }
}
