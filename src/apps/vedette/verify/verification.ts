/** Lets the master of a group, or of each shard, run a consistency check, and waits for the results. */
import { delay } from '../../../base/platform/delay.js';
import { isError } from '../../../base/platform/is-error.js';
import { parseJson } from '../../../base/platform/json-schemas.js';
import type { ClientConnection } from '../../../client/connection.js';
import { ClientError, reasonOf } from '../../../client/errors.js';
import { GroupView } from '../../../member/decisions/group-view.js';
import { ServeError } from '../../../member/model/errors.js';
import { hostsOf, shardName, type ShardId } from '../../../member/model/shard-layout.js';
import { dataMembers, memberOfServer, type MemberName } from '../../../member/model/member-list.js';
import { newestLayoutIn, type Report } from '../../../member/model/status-report.js';
import {
  checkStateShape,
  namesIn,
  outcomeOf,
  UNSUPPORTED,
  type CheckReport,
  type CheckState,
  type Outcome,
  type Progress,
} from '../../../replication/consistency/protocol.js';
import type { MemberClient } from '../serve/member-client.js';

export const POLL_MS = 100;
/** A failover interrupts a check, and the next master repeats it. */
const MASTER_LIMIT_MS = 15_000;
const MAX_ATTEMPTS = 10;
const RETRY_MS = 500;

export interface ShardResult extends CheckReport {
  /** The shard's name; only with `--shards`. */
  readonly name?: string;
  readonly master: MemberName | null;
}

export interface Verification {
  readonly outcome: Outcome;
  /** The result of each shard. An unsharded group has one. */
  readonly shards: readonly ShardResult[];
  /** The witnesses and spare nodes that do not respond. */
  readonly silentWithoutData: readonly MemberName[];
}

/** The members that hold the same data. */
export interface ReplicaSet {
  readonly names: readonly MemberName[];
  /** Only with `--shards`. */
  readonly shard?: ShardId;
}

/** @throws ServeError */
export function shardsOf(reports: readonly Report[]): ReplicaSet[] {
  const report = reports.find(({ group }) => group !== null);
  if (report === undefined) throw new ServeError('REFUSED', 'the group is not formed yet');
  return (
    newestLayoutIn(reports)?.shards.map((shard) => ({ names: hostsOf(shard), shard })) ??
    report.group?.layout?.shards.map(({ members }) => ({ names: members })) ?? [
      { names: dataMembers(report.list) },
    ]
  );
}

function withMemberNames(report: CheckReport, { shard }: ReplicaSet): CheckReport {
  const memberOf = (server: string): string => memberOfServer(server, shard?.number) ?? server;
  return {
    ...report,
    members: report.members.map((each) => ({ ...each, name: memberOf(each.name) })),
    differences: report.differences.map((each) => ({ ...each, member: memberOf(each.member) })),
  };
}

/** The report of the master's member; undefined if the members that respond show no master. */
async function masterOf(access: MemberClient, { names, shard }: ReplicaSet): Promise<Report | undefined> {
  const outcomes = await Promise.allSettled(names.map((name) => access.fetchReport(name)));
  const reports = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
  const master = GroupView.of(reports)?.shardOf({ name: names[0], shard })?.master;
  return reports.find(({ name }) => name === master?.name);
}

/** The shards take turns, because they may share machines. @throws ServeError */
export async function verifyAll(
  access: MemberClient,
  member: MemberName,
  onProgress: (progress: Progress) => void,
): Promise<Verification> {
  const reports = await access.fetchAllReports(member);
  const sets = shardsOf(reports);
  const shards: ShardResult[] = [];
  for (const set of sets) {
    const prefix = sets.length === 1 ? '' : `shard ${shards.length + 1} of ${sets.length}, `;
    shards.push(
      await verifyShard(access, set, ({ stage, percent }) => onProgress({ stage: prefix + stage, percent })),
    );
  }
  const covered = new Set([...sets.flatMap(({ names }) => names), ...reports.map(({ name }) => name)]);
  return verificationOf(
    shards,
    reports[0].list.names.filter((name) => !covered.has(name)),
  );
}

export function verificationOf(
  shards: readonly ShardResult[],
  silentWithoutData: readonly MemberName[] = [],
): Verification {
  const { differing, unanswered } = namesIn({ members: shards.flatMap(({ members }) => members) });
  return {
    outcome: outcomeOf({ differing, unanswered: [...unanswered, ...silentWithoutData] }),
    shards,
    silentWithoutData,
  };
}

export async function verifyShard(
  access: MemberClient,
  set: ReplicaSet,
  onProgress: (progress: Progress) => void,
): Promise<ShardResult> {
  const { names, shard } = set;
  const title = shard && { name: shardName(shard) };
  const { clock, timers } = access.machine;
  let problem = 'there is no master';
  let endMs = clock.monotonicMs() + MASTER_LIMIT_MS;
  for (
    let attempts = 0;
    attempts < MAX_ATTEMPTS && clock.monotonicMs() < endMs;
    await delay(timers, RETRY_MS)
  ) {
    const master = await masterOf(access, set);
    if (master === undefined) {
      onProgress({ stage: 'waiting for a master', percent: 0 });
      continue;
    }
    const connection = access.connectToServer(master.name, { list: master.list, shard });
    try {
      const report = withMemberNames(await runCheck(access, connection, onProgress), set);
      const absent = names.filter((name) => !report.members.some((each) => each.name === name));
      const members = [...report.members, ...unanswered(absent, 'it is not a replica of the master')];
      return { ...title, master: master.name, ...report, members };
    } catch (error) {
      if (!isError(error)) throw error;
      const isUnsupported = error.message.includes('Unrecognized REPLCONF');
      problem = `the master ${master.name} cannot compare: ${isUnsupported ? UNSUPPORTED : reasonOf(error)}`;
      if (isUnsupported) break;
      attempts++;
      endMs = clock.monotonicMs() + MASTER_LIMIT_MS;
    } finally {
      connection.close();
    }
  }
  return {
    ...title,
    master: null,
    offset: 0,
    members: unanswered(names, problem),
    hasMajority: false,
    differences: [],
    hasMoreDifferences: false,
  };
}

/** A check that is already running may have hashed older data, so only a later check is accepted. */
async function runCheck(
  { machine }: MemberClient,
  connection: ClientConnection,
  onProgress: (progress: Progress) => void,
): Promise<CheckReport> {
  let state = await queryState(connection, 'STATUS');
  const earlierSerial = state.serial;
  while (state.serial === earlierSerial || state.report === null) {
    if (state.progress !== null) {
      onProgress(state.progress);
      await delay(machine.timers, POLL_MS);
    }
    state = await queryState(connection, state.progress === null ? 'START' : 'STATUS');
  }
  return state.report;
}

async function queryState(connection: ClientConnection, action: 'START' | 'STATUS'): Promise<CheckState> {
  const reply = await connection.call('REPLCONF', 'VERIFY', action);
  const state = typeof reply === 'string' ? parseJson(reply, checkStateShape) : null;
  if (state === null) throw new ClientError('BAD_ANSWER', 'its reply is not the state of a check');
  return state;
}

function unanswered(names: readonly MemberName[], problem: string): CheckReport['members'] {
  return names.map((name) => ({ name, state: 'unanswered', keys: null, problem }));
}
