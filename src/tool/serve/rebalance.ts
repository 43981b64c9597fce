/** `vedette group rebalance`: gives each shard that stays its share of the slots, with the cluster manager. */
import { ClusterCommandLine } from '../../cli/cluster/command-line.js';
import { runClusterManager } from '../../cli/cluster/program.js';
import { formatAddress } from '../../client/address.js';
import type { Terminal } from '../../platform/terminal.js';
import { leavingShards } from '../../serve/decisions/layout.js';
import { ServeError } from '../../serve/errors.js';
import {
  addressOf,
  checkedList,
  describeList,
  parseMemberName,
  SHARD_SIZE,
  type MemberName,
} from '../../serve/member-list.js';
import type { Report } from '../../serve/report.js';
import type { MemberAccess } from './member-access.js';

const CHECK_MS = 500;
/** New members need this long at most to become shards. */
const LIMIT_MS = 120_000;

interface Plan {
  /** `id=weight` for each master. */
  readonly weights: string[];
  readonly entry: MemberName;
}

/** Resolves to the exit status. @param futureMembers the text of `--members` @throws ServeError */
export async function rebalance(
  access: MemberAccess,
  terminal: Terminal,
  member: MemberName,
  futureMembers: string | undefined,
): Promise<number> {
  const { machine, credentials } = access;
  const { port } = addressOf(member, 'clients');
  const future = futureMembers?.split(',').map((word) => parseMemberName(word, port));
  if (future !== undefined) checkedList(future, [], true);
  const endMs = machine.clock.monotonicMs() + LIMIT_MS;
  let plan: Plan | string;
  let told = '';
  while (typeof (plan = planOf(await access.askAll(member), future)) === 'string') {
    if (machine.clock.monotonicMs() > endMs) throw new ServeError('REFUSED', `no slot was moved: ${plan}`);
    if (plan !== told) terminal.write(`Waiting, because ${plan}.\n`);
    told = plan;
    await new Promise<void>((resolve) => machine.timers.after(CHECK_MS, resolve));
  }
  const line = new ClusterCommandLine();
  line.subcommand = 'rebalance';
  line.words = [formatAddress(addressOf(plan.entry, 'clients'))];
  Object.assign(line.options, { weights: plan.weights, usesEmptyMasters: true, alwaysYes: true });
  return runClusterManager(machine, terminal, line, { ...credentials }, null);
}

/** Returns the plan, or the reason why it is too early. */
function planOf(reports: readonly Report[], future: readonly MemberName[] | undefined): Plan | string {
  const [{ list, group, name }] = reports;
  if (!list.isCluster) throw new ServeError('REFUSED', `${name} is no member of a cluster`);
  const reportOf = (member: MemberName): Report | undefined =>
    reports.find((report) => report.name === member);
  const late = list.names.find((member) => reportOf(member)?.isReady !== true);
  if (late !== undefined) return `${late} is not ready`;
  const other = list.names.find(
    (member) => describeList(reportOf(member)?.list ?? list) !== describeList(list),
  );
  if (other !== undefined) return `${other} has another list of members than ${name}`;
  const layout = group?.layout ?? null;
  if (layout === null || layout.shards.length < Math.floor(list.names.length / SHARD_SIZE))
    return 'the new members are no shard yet';

  const names = future ?? list.names;
  const leaving = leavingShards(layout, names);
  const weights: string[] = [];
  for (const shard of layout.shards) {
    const servers = shard.members.flatMap((member) => reportOf(member)?.server ?? []);
    const masterId = servers.find(({ isLeading, counts }) => isLeading && counts)?.node?.id;
    const stays = !leaving.includes(shard);
    if (
      stays &&
      future !== undefined &&
      shard.members.filter((member) => names.includes(member)).length < SHARD_SIZE - 1
    )
      throw new ServeError(
        'REFUSED',
        `the shard of ${shard.members.join(', ')} would lose two members. Remove fewer at a time.`,
      );
    if (masterId === undefined || (stays && servers.filter(({ counts }) => counts).length < SHARD_SIZE))
      return `the shard of ${shard.members.join(', ')} is not complete`;
    if (stays) weights.push(`${masterId}=1`);
  }
  // Spare members are masters without slots, and stay so.
  const masters = reports.flatMap(({ server }) =>
    server?.master === null && server.node !== null ? [server.node.id] : [],
  );
  for (const id of masters) if (!weights.includes(`${id}=1`)) weights.push(`${id}=0`);
  return { weights, entry: name };
}
