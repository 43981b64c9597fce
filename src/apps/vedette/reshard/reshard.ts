/** `vedette group reshard` and `vedette group rebalance`. */
import type { Disk } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import { formatAddress } from '../../../client/address.js';
import { ServeError } from '../../../member/model/errors.js';
import {
  addressOf,
  checkedList,
  isSharded,
  parseMemberNames,
  type MemberName,
} from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/status-report.js';
import { ClusterCommandLine } from '../../vedette-cli/cluster/command-line.js';
import { runClusterManager } from '../../vedette-cli/cluster/program.js';
import type { MemberClient } from '../serve/member-client.js';
import { namesKnownTo } from '../../../member/model/known-members.js';
import { rebalanceCluster } from './cluster-rebalance.js';
import type { ReshardContext, RolloutPhase } from './context.js';
import { expectRolledOut } from './desired-shard-states.js';
import { LayoutChange } from './layout-change.js';
import { FULL_SYNC_TIMEOUT_MS, RetryableError, retry } from './retry.js';
import { ShardMasters, type ShardGoal } from './shard-masters.js';

export interface ReshardFlags {
  readonly shards?: number;
  readonly members?: string;
  readonly only?: RolloutPhase;
  readonly dryRun?: true;
}

/**
 * Whether the list in a file has members that `future` lacks. A missing file means that there is no cluster yet.
 * @throws ServeError
 */
export function removesMembers(disk: Disk, formerFile: string, future: string): boolean {
  if (disk.statusSync(formerFile) === null) return false;
  const kept = parseMemberNames(future);
  return parseMemberNames(disk.readFileSync(formerFile).toString()).some((name) => !kept.includes(name));
}

/** @throws ServeError */
export async function reshard(
  access: MemberClient,
  terminal: Terminal,
  member: MemberName,
  flags: ReshardFlags,
): Promise<void> {
  const { shards: shardCount, only: phase } = flags;
  const members =
    flags.members === undefined
      ? undefined
      : parseMemberNames(flags.members, addressOf(member, 'clients').port);
  if (members === undefined && phase !== undefined)
    throw new ServeError('BAD_SETTING', '--only needs --members');
  const request = { shardCount, members, phase, isDryRun: flags.dryRun === true };
  const session = new ReshardSession(access, terminal, [member, ...(members ?? [])]);
  try {
    if (phase === 'after')
      await retry(
        session,
        async () => expectRolledOut(await session.readReports(), members ?? []),
        FULL_SYNC_TIMEOUT_MS,
      );
    // Outside a rollout a wrong address fails immediately.
    const [{ list, name }] =
      phase === undefined
        ? [await access.fetchReport(member)]
        : await retry(session, () => session.readReports());
    if (isSharded(list)) return await new LayoutChange(session, request).run();
    if (!list.isCluster)
      throw new ServeError(
        'REFUSED',
        `${name} runs without shards. Start a new group with --shards, and copy the data with \`vedette migrate\`.`,
      );
    if (shardCount !== undefined)
      throw new ServeError(
        'REFUSED',
        `${name} runs with --cluster, where three members form each shard. Change the member list, and use \`vedette group rebalance\`.`,
      );
    if (members !== undefined) checkedList(members, [], true);
    await rebalanceCluster(session, request);
  } finally {
    session.masters.close();
  }
}

/** Talks to whichever member responds, because any member may fail or restart during a resharding. */
class ReshardSession implements ReshardContext {
  readonly platform: MemberClient['machine'];
  readonly masters: ShardMasters;
  private silent: readonly MemberName[] = [];

  constructor(
    private readonly access: MemberClient,
    private readonly terminal: Terminal,
    /** The members, with those that responded most recently first. */
    private names: readonly MemberName[],
  ) {
    this.platform = access.machine;
    this.masters = new ShardMasters(access.machine, access.credentials);
  }

  print(line: string): void {
    this.terminal.write(bytesFromText(`${line}\n`));
  }

  async readReports(): Promise<readonly Report[]> {
    for (const name of this.names) {
      try {
        const reports = await this.access.fetchAllReports(name, this.silent);
        const known = namesKnownTo(reports[0]);
        const missing = known.filter((other) => !reports.some((report) => report.name === other));
        // If most members are missing from the report, the reporting member may be the one that is cut off.
        this.silent = 2 * missing.length < known.length ? missing : [];
        this.names = [...new Set([...reports.map((report) => report.name), ...this.names])];
        return reports;
      } catch (error) {
        if (!(error instanceof ServeError && error.code === 'NO_ANSWER')) throw error;
      }
    }
    throw new RetryableError('no member answers');
  }

  async commit(command: 'change-layout' | 'finish-layout', subject?: string): Promise<Report> {
    const reports = await this.readReports();
    const { name } = reports.find(({ isReady }) => isReady) ?? reports[0];
    try {
      return (await this.access.request(name, command, subject)).report;
    } catch (error) {
      // The request and the password have been checked, so the error is caused by the current state of the members.
      throw error instanceof ServeError ? new RetryableError(error.message) : error;
    }
  }

  async closeOpenSlots({ name, master }: ShardGoal): Promise<void> {
    const line = new ClusterCommandLine();
    line.subcommand = 'fix';
    line.subcommandArgs = [formatAddress(master)];
    const status = await runClusterManager(
      this.platform,
      this.terminal,
      line,
      { ...this.access.credentials },
      null,
    );
    if (status !== 0) throw new RetryableError(`the open slots of ${name} could not be closed`);
  }
}
