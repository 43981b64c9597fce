/** Rules that say why the servers of a group wait, and what the operator can do as a last resort. */
import { enumerated } from '../../../../../base/text/format.js';
import type { MemberName } from '../../../../../member/model/member-list.js';
import { shardName } from '../../../../../member/model/shard-layout.js';
import {
  conditionText,
  reasonIn,
  type DataLoss,
  type MemberCondition,
} from '../../../../../member/model/status-conditions.js';
import { OUTDATED_ADVICE, outdatedTitle } from '../../../../../member/model/unreplicated-master.js';
import { advice, processStep, type Step } from '../../advice/step.js';
import { sanitized } from '../../managed/admin-command-advice.js';
import type { GroupContext, Member } from '../../managed/members.js';
import type { GroupServer } from '../../managed/reported-group.js';
import { addressesOf, serversOf } from '../../topology.js';
import { refusalOf } from '../down-instances.js';
import type { Explanation, Explanations, JudgedGroup } from '../rule.js';
import { effectsAt, type FindingRef, type RuleCode } from '../finding-references.js';
import { effectsAtMembers, hasOutage, OUTAGE_FINDINGS, outageEffects, shardOf } from './shards.js';

/** The findings of an outage, and those about the nodes and slots of a shard that has lost its data. */
const DATA_LOSS_FINDINGS: readonly RuleCode[] = [...OUTAGE_FINDINGS, 'no-replica', 'open-slot'];

/** A member's condition that its group or shard is waiting, because too many servers with its data are missing. */
interface ShardLoss {
  readonly author: GroupServer;
  readonly condition: MemberCondition;
  readonly loss: DataLoss;
  readonly shard: JudgedGroup | undefined;
  /** The names of all servers of the shard. */
  readonly peers: readonly string[];
  readonly namesOf: (...members: readonly (readonly MemberName[])[]) => string[];
}

/** One loss for each shard, because its members say nearly the same. */
export function lossesIn(context: GroupContext): ShardLoss[] {
  const { members, group } = context;
  // A member with a different member list counts the wrong servers. With `--shards` the layout names them.
  const reported = (hasOutage(context) ? group.servers : [])
    .filter(({ report, shard }) => shard !== undefined || !group.outliers.includes(report!))
    .flatMap((author) =>
      author.conditions.flatMap((condition) =>
        condition.loss ? { author, condition, loss: condition.loss } : [],
      ),
    )
    // An empty member does not know which masters are missing, so the report of a member with data comes first.
    .sort((a, b) => Number(b.loss.lacksMasters === true) - Number(a.loss.lacksMasters === true));
  const losses: ShardLoss[] = [];
  for (const { author, condition, loss } of reported) {
    if (losses.some(({ peers }) => peers.includes(author.name))) continue;
    const shard = shardOf(author.name, context);
    const namesOf: ShardLoss['namesOf'] = (...lists) =>
      lists.flat().map((name) => group.nameOf(name, author.shard));
    const named = namesOf(
      [author.member],
      loss.best === null ? [] : [loss.best],
      loss.empty,
      loss.newcomers,
      loss.silent,
    );
    const isPeer = ({ name, state, shard: placed }: Member): boolean =>
      group.list.isCluster
        ? shard === undefined
          ? placed !== undefined && placed === author.shard
          : shardOf(name, context) === shard
        : // The others may still know a member that has left. The servers do not wait for it.
          state !== 'unlisted' || namesOf(loss.silent).includes(name);
    const peers = [
      ...(group.list.isCluster ? named : []),
      ...members.all.filter(isPeer).map(({ name }) => name),
    ];
    losses.push({ author, condition, loss, shard, peers, namesOf });
  }
  return losses;
}

export function* lostCopies(context: GroupContext): Explanations {
  const losses = lossesIn(context);
  // When one shard has a master again, the others may be able to elect theirs.
  const first = losses.find(({ loss }) => loss.lacksMasters === true && loss.silent.length === 0);
  for (const shardLoss of losses) yield* explainLoss(shardLoss, first, context);
}

function* explainLoss(
  shardLoss: ShardLoss,
  firstWithoutMasters: ShardLoss | undefined,
  context: GroupContext,
): Explanations {
  const { members } = context;
  const { loss, peers, namesOf, shard } = shardLoss;
  const own = members.all.filter(({ name }) => peers.includes(name));
  const silent = namesOf(loss.silent);
  // When all members respond, an absent node is that of a lost disk, which nobody can start.
  const absent = own.filter(
    (each) => members.absent.includes(each) && (each.state !== 'unlisted' || silent.length > 0),
  );
  const faulty = own.filter((each) => each.fault !== undefined || members.hanging.includes(each));
  const blamed = [...faulty, ...absent];
  const emptied = namesOf(loss.empty, loss.newcomers).filter(
    (name) => !faulty.some((each) => each.name === name),
  );
  const unknown = silent.filter((name) => !members.all.some((member) => member.name === name));
  // With several lost shards it is unknown to which of them a lost node belongs.
  const former = members.formerNodes.filter(
    (node) => shard === undefined || peers.includes(members.nameOf(node.address)),
  );
  const explains = [
    { address: null, codes: ['uncovered-slots'] } as const,
    ...effectsAtMembers(own, DATA_LOSS_FINDINGS),
    ...effectsAtMembers(
      own.filter((each) => !blamed.includes(each)),
      ['member-down'],
    ),
    ...effectsAt(former, ...DATA_LOSS_FINDINGS, 'member-down'),
    // The server of an empty member waits for a master, and nothing listens at its port meanwhile.
    ...effectsAtMembers(
      own.filter(({ name }) => emptied.includes(name)),
      ['unreachable-address'],
    ),
  ];
  const common = { severity: 'down', explains } as const;
  if (silent.length === 0 && blamed.length === 0) {
    yield {
      ...common,
      ...tooFewCopies((loss.lacksMasters === true && firstWithoutMasters) || shardLoss, context),
    };
    return;
  }
  // A member that runs may have later writes, so no step gives them up.
  const mayGiveUp =
    faulty.length === 0 &&
    silent.every((name) => unknown.includes(name) || absent.some((each) => each.name === name));
  const missing = `Start ${enumerated(unknown)} too. The group still needs that vote, although this member list lacks it.`;
  const lastResort = [
    ...(unknown.length === 0 ? [] : [processStep(missing, 'start', unknown)]),
    ...(mayGiveUp ? lastResortOf(shardLoss, context, unknown) : []),
  ];
  // If no member lists the silent voter any more, no other cause names it.
  const causes = absent.length === 0 && unknown.length > 0 ? [] : blamed;
  if (causes.length > 0 || unknown.length > 0)
    yield {
      ...common,
      title: `The group waits for ${enumerated(causes.length > 0 ? causes.map(({ name }) => name) : unknown)}`,
      reason: causes.length > 0 ? '' : 'A membership change is incomplete.',
      commands: lastResort,
      causedBy: causes.map(causedByMember),
      isDetail: true,
    };
  if (emptied.length > 0) yield { ...common, ...withoutData(emptied, context) };
  for (const name of namesOf(loss.outdated ?? []))
    yield { ...common, title: outdatedTitle(name), reason: OUTDATED_ADVICE, members: [name] };
}

function causedByMember({ addresses }: Member): FindingRef {
  return { address: addresses[0], codes: ['member-trouble', 'member-down', 'unreachable-address'] };
}

/** A member's reason for an outage that needs no step of its own. */
export function* outageReasons(context: GroupContext): Explanations {
  const losses = lossesIn(context);
  for (const shard of context.groups) {
    if (shard.verdict.outage === null || losses.some((each) => each.shard === shard)) continue;
    const outage = context.group.servers
      .flatMap(({ name, conditions }) => (shardOf(name, context) === shard ? conditions : []))
      .find(({ kind }) => kind === 'outage');
    if (outage === undefined) continue;
    const reason = inShard(outage.text, shard.slotCount === undefined ? undefined : shard.name);
    yield {
      title: 'The servers wait',
      reason,
      causedBy: effectsAt([shard.master], 'master-down'),
      isDetail: true,
    };
  }
}

/** A group without a master may be waiting for a server that is loading its data. Little can be checked meanwhile. */
export function* loadingServers(context: GroupContext): Explanations {
  for (const shard of context.groups) {
    const loading = serversOf(shard).filter(({ response }) => response?.info.get('loading') === '1');
    if (loading.length === 0 || shard.verdict.outage === null) continue;
    yield {
      title: `The data are being loaded at ${enumerated(loading.map(({ name }) => name))}`,
      members: addressesOf(loading),
      reason: 'The others may lack the last writes. Wait for loading to finish, and check again.',
      mayExplain: outageEffects(shard, context, 'unreachable-address'),
    };
  }
}

/** Adapts a member's text to a shard, because it says the same of a shard as of an entire group. */
function inShard(text: string, shard: string | undefined): string {
  return sanitized(text).replace('The group waits', `${shard ?? 'The group'} waits`);
}

/**
 * The advice to accept the loss, as a last resort. No command is offered while the last master is away, because the remaining data may be
 * stale, or while a member hangs, because it still has its data.
 */
function lastResortOf(
  shardLoss: ShardLoss,
  { members, group }: GroupContext,
  unknown: readonly string[],
): Step[] {
  const { loss, condition: note, peers, shard } = shardLoss;
  const lacksMasters = loss.lacksMasters === true;
  const ofShard = shardLoss.author.shard && shardName(shardLoss.author.shard);
  const absent = members.absent.filter(({ name }) => peers.includes(name));
  const isRash = absent.some(
    ({ name: server, components, member }) =>
      (shard !== undefined && server === members.nameOf(shard.master.address) && !lacksMasters) ||
      refusalOf(group, member) !== undefined ||
      components.some(({ problem }) => problem?.isReached === true),
  );
  const names = [
    ...new Set([
      ...absent.map(({ name, machine }) => machine ?? name),
      ...unknown.map((name) => name.split('/')[0]),
    ]),
  ].sort();
  const [verb, fresh] =
    names.length === 1
      ? ['is', 'it with an empty data directory']
      : ['are', 'them with empty data directories'];
  const reason = advice(inShard(reasonIn(note), ofShard));
  const condition = `If ${enumerated(names)} ${verb} permanently lost,`;
  if (isRash || note.command === undefined || loss.best === null) {
    // When no other server with data is left to wait for, the servers continue by themselves.
    const price =
      loss.best === null ? 'Data that are only there are then lost.' : 'The last writes may be lost.';
    const text = `${condition} start ${fresh}, and check again (docs/troubleshooting.md has the steps). ${price}`;
    return [reason, processStep(text, 'start-empty', names, 'discards')];
  }
  // A forced master accepts no writes until a majority of the members runs.
  const lacksMajority = !lacksMasters && 2 * absent.length >= new Set(peers).size;
  const text = `${condition}${lacksMajority ? ` start ${fresh}, and` : ''} continue${ofShard === undefined ? '' : ` ${ofShard}`} with the data of ${group.nameOf(loss.best)}:`;
  return [
    reason,
    lacksMajority ? processStep(text, 'start-empty', names, 'discards') : advice(text),
    group.step(note.command),
  ];
}

function tooFewCopies({ condition, loss, author }: ShardLoss, { group }: GroupContext): Explanation {
  return {
    title: loss.lacksMasters === true ? 'Too many masters are lost' : 'Too many copies of the data are lost',
    members: author.shard === undefined ? [] : [shardName(author.shard)],
    reason: sanitized(conditionText({ ...condition, command: undefined })),
    commands: condition.command === undefined ? [] : [group.step(condition.command)],
  };
}

/** A machine on which no server has data is named instead of its servers. */
function withoutData(servers: readonly string[], { members }: GroupContext): Explanation {
  const names = servers.map((name) => {
    const [machine] = name.split('/');
    return members.all.every((each) => each.machine !== machine || each.server?.hasData === false)
      ? machine
      : name;
  });
  const title = `${enumerated(names)} ${names.length === 1 ? 'has lost its' : 'have lost their'} data`;
  return {
    title,
    members: names,
    reason: 'Such a member can resynchronize only when enough of the others are running.',
  };
}
