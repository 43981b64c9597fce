/** `vedette group rebalance`: gives each shard that stays its share of the slots, with the cluster manager. */
import { ClusterCommandLine } from '../../vedette-cli/cluster/command-line.js';
import { runClusterManager } from '../../vedette-cli/cluster/program.js';
import { formatAddress } from '../../../client/address.js';
import { delay } from '../../../base/platform/delay.js';
import type { Disk } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import { ConditionTimer } from '../../../member/model/condition-timer.js';
import { ServeError } from '../../../member/model/errors.js';
import {
  addressOf,
  checkedList,
  parseMemberName,
  type MemberName,
} from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/report.js';
import type { MemberAccess } from './member-access.js';
import { areEmptied, planOf, type Moment } from './rebalancing-plan.js';
import { copyFunctions } from './shard-functions.js';

const CHECK_MS = 500;
/** New members need this long at most to become shards. */
const LIMIT_MS = 120_000;
/** A rollout restarts each member, which then loads its data. */
const ROLLOUT_LIMIT_MS = 3_600_000;
/** The job of an earlier rollout may still move slots to the shards that leave. That shows within this time. */
const QUIET_MS = 5000;

/**
 * Whether the list in a file has members that `future` lacks. A missing file means that there is no cluster yet.
 * @throws ServeError
 */
export function removesMembers(disk: Disk, formerFile: string, future: string): boolean {
  if (disk.statusSync(formerFile) === null) return false;
  const namesIn = (text: string): MemberName[] => text.split(',').map((word) => parseMemberName(word));
  const kept = namesIn(future);
  return namesIn(disk.readFileSync(formerFile).toString()).some((name) => !kept.includes(name));
}

/** Resolves to the exit status. @throws ServeError */
export async function rebalance(
  access: MemberAccess,
  terminal: Terminal,
  member: MemberName,
  { members, only }: { readonly members?: string; readonly only?: Moment },
): Promise<number> {
  const { machine, credentials } = access;
  const { port } = addressOf(member, 'clients');
  const future = members?.split(',').map((word) => parseMemberName(word, port));
  if (future !== undefined) checkedList(future, [], true);
  else if (only !== undefined) throw new ServeError('BAD_SETTING', '--only needs --members');

  /** `judge` returns a text as long as there is a reason to wait. */
  const waitFor = async <Result extends object | null>(
    failure: string,
    judge: (reports: readonly Report[]) => Result | string,
  ): Promise<Result> => {
    const endMs = machine.clock.monotonicMs() + (only === 'after' ? ROLLOUT_LIMIT_MS : LIMIT_MS);
    for (let told = ''; ;) {
      const reports = await (only === undefined
        ? access.askAll(member)
        : askAny(access, [member, ...(future ?? [])]));
      const result = reports.length === 0 ? 'no member answers' : judge(reports);
      if (typeof result !== 'string') return result;
      if (machine.clock.monotonicMs() > endMs) throw new ServeError('REFUSED', `${failure}: ${result}`);
      if (result !== told) terminal.write(`Waiting, because ${result}.\n`);
      told = result;
      await delay(machine.timers, CHECK_MS);
    }
  };

  const plan = await waitFor('no slot was moved', (reports) => planOf(reports, future, only));
  if (plan === null) {
    terminal.write('No slot has to move.\n');
    return 0;
  }
  await copyFunctions(access, plan);
  const line = new ClusterCommandLine();
  line.subcommand = 'rebalance';
  line.words = [formatAddress(addressOf(plan.entry, 'clients'))];
  Object.assign(line.options, { weights: plan.weights, usesEmptyMasters: true, alwaysYes: true });
  const status = await runClusterManager(machine, terminal, line, { ...credentials }, null);
  const conditions = new ConditionTimer<'emptied'>(machine.clock);
  // The caller stops the leaving members if the status is 0.
  if (status === 0 && plan.leaving.length > 0)
    await waitFor('keep all members running', (reports) =>
      conditions.hasHeld('emptied', areEmptied(reports, plan.leaving), only === 'before' ? QUIET_MS : 0)
        ? null
        : 'the shards that stay have yet to confirm all slots',
    );
  return status;
}

/** Any member may be restarting during a rollout. Empty if no member answers. @throws ServeError */
async function askAny(access: MemberAccess, names: readonly MemberName[]): Promise<Report[]> {
  for (const name of new Set(names)) {
    try {
      return await access.askAll(name);
    } catch (error) {
      if (!(error instanceof ServeError && error.code === 'NO_ANSWER')) throw error;
    }
  }
  return [];
}
