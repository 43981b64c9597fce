/** Joins the reason why the servers of a group wait to the causes that are seen from outside, and adds the operator's step. Pure. */
import { shardName } from '../../../../../member/model/shard-layout.js';
import type { MemberName } from '../../../../../member/model/member-list.js';
import {
  reasonIn,
  conditionText,
  type DataLoss,
  type MemberCondition,
} from '../../../../../member/model/status-conditions.js';
import { enumerated, joinedSentences } from '../../../../../base/text/format.js';
import { advice, processStep, type Step } from '../../advice/step.js';
import { absorbing, type CauseDraft } from '../../causes/root-cause-draft.js';
import { serversOf } from '../../findings/rule.js';
import { OUTDATED_ADVICE, outdatedTitle } from '../../../../../member/model/unreplicated-master.js';
import type { FindingCode } from '../../status.js';
import { sanitized } from '../admin-command-advice.js';
import type { GroupContext } from '../members.js';
import { remark } from '../reported-conditions.js';
import type { GroupServer } from '../reported-group.js';
import { refusalOf, REPLACE } from './down-members.js';

export const OUTAGE_FINDINGS: readonly FindingCode[] = [
  ...(['no-answer', 'master-down', 'no-successor', 'no-quorum', 'unchecked'] as const),
  ...(['broken-replication', 'disagreement', 'member-down'] as const),
];
/** The findings of an outage, and those about the nodes and slots of a shard that has lost its data. */
const DATA_LOSS_FINDINGS: readonly FindingCode[] = [
  ...OUTAGE_FINDINGS,
  'no-replica',
  'uncovered-slots',
  'open-slot',
];

const LOST_MASTERS = 'Too many masters are lost';

/** A member's condition that its group or shard is waiting, because too many servers with its data are missing. */
interface LossCondition {
  readonly author: GroupServer;
  readonly condition: MemberCondition;
  readonly loss: DataLoss;
}

type Shard = GroupContext['groups'][number];

export function lossesIn({ group }: GroupContext): LossCondition[] {
  // A member with a different member list counts the wrong servers. With `--shards` the layout names them.
  const authors = group.servers.filter(
    ({ report, shard }) => shard !== undefined || !group.outliers.includes(report!),
  );
  return authors.flatMap((author) =>
    author.conditions.flatMap((condition) =>
      condition.loss === undefined ? [] : { author, condition, loss: condition.loss },
    ),
  );
}

export function withLostCopies(causes: readonly CauseDraft[], context: GroupContext): CauseDraft[] {
  const { members, group } = context;
  let drafts = [...causes];
  const reported = new Set<string>();
  // An empty member does not know which masters are missing, so the report of a member with data comes first.
  const rankOf = ({ loss }: LossCondition): number => Number(loss.lacksMasters === true);
  for (const lossCondition of lossesIn(context).toSorted((a, b) => rankOf(b) - rankOf(a))) {
    const { author, loss } = lossCondition;
    // The members of a shard say nearly the same.
    if (reported.has(author.name)) continue;
    const shard = shardOf(author.name, context);
    const nameOf = (name: MemberName): string => group.nameOf(name, author.shard);
    const silent = loss.silent.map(nameOf);
    // The others may still know a member that has left. The servers do not wait for it.
    const voters = members.all.filter(({ name, state }) => state !== 'unlisted' || silent.includes(name));
    const peers = group.list.isCluster
      ? [
          ...[author.member, loss.best ?? [], loss.empty, loss.newcomers, loss.silent].flat().map(nameOf),
          ...members.all.flatMap((each) =>
            each.shard !== undefined && each.shard === author.shard ? each.name : [],
          ),
          ...(shard === undefined ? [] : serversOf(shard)).map(({ address }) => members.nameOf(address)),
        ]
      : voters.map(({ name }) => name);
    for (const name of peers) reported.add(name);
    drafts = withLoss(drafts, { ...lossCondition, peers, shard, nameOf }, context);
  }
  return drafts;
}

/** Adds each reason that needs no step of its own to the first cause of that outage. */
export function withReasons(causes: readonly CauseDraft[], context: GroupContext): CauseDraft[] {
  const losses = lossesIn(context);
  let drafts = [...causes];
  for (const shard of context.groups.filter(({ verdict }) => verdict.outage !== null)) {
    const isSameShard = (name: string): boolean => shardOf(name, context) === shard;
    const outage = context.group.servers
      .flatMap(({ name, conditions }) => (isSameShard(name) ? conditions : []))
      .find(({ kind }) => kind === 'outage');
    if (outage === undefined || losses.some(({ author }) => isSameShard(author.name))) continue;
    const own = drafts.filter(
      ({ severity, members }) =>
        severity === 'down' && members.some((each) => isSameShard(context.members.nameOf(each))),
    );
    drafts = drafts.map((cause) => {
      if (!own.includes(cause)) return cause;
      const reason =
        cause === own[0]
          ? joinedSentences([
              cause.reason,
              inShard(outage.text, shard.isNamedShard === true ? shard.name : undefined),
            ])
          : cause.reason;
      return { ...withoutReplacement(cause), reason };
    });
  }
  return drafts;
}

/** Adapts a member's text to a shard, because it says the same of a shard as of an entire group. */
function inShard(text: string, shard: string | undefined): string {
  return sanitized(text).replace('The group waits', `${shard ?? 'The group'} waits`);
}

function shardOf(name: string, { groups, group, members }: GroupContext): Shard | undefined {
  const named = members.all.find((each) => each.name === name)?.shard;
  return groups.find(
    (each) =>
      !group.list.isCluster ||
      (named !== undefined && each.name === shardName(named)) ||
      serversOf(each).some(({ address }) => members.nameOf(address) === name),
  );
}

/** Removes the advice to replace a member, because a group that accepts no writes cannot do that in the usual way. */
function withoutReplacement(cause: CauseDraft, steps: readonly Step[] = []): CauseDraft {
  return { ...cause, commands: [...cause.commands.filter((step) => step !== REPLACE), ...steps] };
}

interface ShardLoss extends LossCondition {
  /** The names of all servers of the shard. */
  readonly peers: readonly string[];
  readonly shard: Shard | undefined;
  readonly nameOf: (member: MemberName) => string;
}

function withLoss(causes: readonly CauseDraft[], shardLoss: ShardLoss, context: GroupContext): CauseDraft[] {
  const { members } = context;
  const { loss, peers, nameOf } = shardLoss;
  const namesIn = (cause: CauseDraft): string[] => cause.members.map((each) => members.nameOf(each));
  const silent = loss.silent.map(nameOf);
  // With several lost shards it is unknown to which of them a lost node belongs.
  const former = members.formerNodes.map(({ address }) => members.nameOf(address));
  const isSameShard = (cause: CauseDraft): boolean =>
    cause.code === 'uncovered-slots' ||
    namesIn(cause).some(
      (name) => peers.includes(name) || (shardLoss.shard === undefined && former.includes(name)),
    );
  const own = causes.filter(isSameShard);
  // When all members respond, an absent node is that of a lost disk, which nobody can start.
  const absent = members.absent.filter(({ state }) => state !== 'unlisted' || silent.length > 0);
  const isAbsent = (name: string): boolean => absent.some((member) => member.name === name);
  const absences = own.filter((cause) => cause.isAbsence === true && namesIn(cause).some(isAbsent));
  const faults = own.filter(({ code, codes }) => code === 'member-trouble' && codes.includes(code));
  const faulty = faults.flatMap(namesIn);
  const emptied = [...loss.empty, ...loss.newcomers].map(nameOf).filter((name) => !faulty.includes(name));
  const unknown = silent.filter((name) => !members.all.some((member) => member.name === name));
  // A member that runs may have later writes, so no step gives them up.
  const mayGiveUp = faulty.length === 0 && silent.every((name) => isAbsent(name) || unknown.includes(name));
  const missing = `Start ${enumerated(unknown)} too. The group still needs that vote, although this member list lacks it.`;
  const lastResort = [
    ...(unknown.length === 0 ? [] : [processStep(missing, 'start', unknown)]),
    ...(mayGiveUp ? lastResortOf(shardLoss, context, unknown) : []),
  ];
  const roots = [
    ...absences.map((absence) => withoutReplacement(absence, absence === absences.at(-1) ? lastResort : [])),
    ...faults,
  ];
  // When one shard has a master again, the others may be able to elect theirs.
  const ofOtherShard = causes.find(({ title }) => loss.lacksMasters === true && title === LOST_MASTERS);
  if (silent.length === 0 && roots.length === 0) roots.push(ofOtherShard ?? tooFewCopies(shardLoss, context));
  else {
    const isEmptyMachine = (machine: string): boolean =>
      members.all.every((each) => each.machine !== machine || each.server?.hasData === false);
    const empty = withoutData(
      emptied.map((name) => (isEmptyMachine(name.split('/')[0]) ? name.split('/')[0] : name)),
    );
    if (emptied.length > 0) roots.push(causes.find(({ title }) => title === empty.title) ?? empty);
    for (const name of (loss.outdated ?? []).map(nameOf))
      roots.push({ ...remark(outdatedTitle(name), OUTDATED_ADVICE), members: [name] });
  }
  // No member lists the silent voter any more, so no cause about a down member carries the step.
  if (absences.length === 0 && unknown.length > 0)
    roots.unshift(
      remark(`The group waits for ${enumerated(unknown)}`, 'A membership change is incomplete.', lastResort),
    );
  if (roots.length === 0) return [...causes];
  // The server of an empty member waits for a master, and nothing listens at its port meanwhile.
  const isOfEmptied = (cause: CauseDraft): boolean =>
    cause.code === 'unreachable-address' && namesIn(cause).every((name) => emptied.includes(name));
  const effects = own.filter((cause) => DATA_LOSS_FINDINGS.includes(cause.code) || isOfEmptied(cause));
  return [
    ...roots.map((root) => absorbing({ ...root, severity: 'down' }, effects)),
    ...causes.filter((each) => !effects.includes(each) && !roots.includes(each)),
  ];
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

function tooFewCopies({ condition, loss, author }: ShardLoss, { group }: GroupContext): CauseDraft {
  const title = loss.lacksMasters === true ? LOST_MASTERS : 'Too many copies of the data are lost';
  const steps = condition.command === undefined ? [] : [group.step(condition.command)];
  return {
    ...remark(title, sanitized(conditionText({ ...condition, command: undefined })), steps),
    members: author.shard === undefined ? [] : [shardName(author.shard)],
  };
}

function withoutData(names: readonly string[]): CauseDraft {
  const title = `${enumerated(names)} ${names.length === 1 ? 'has lost its' : 'have lost their'} data`;
  const reason = 'Such a member can resynchronize only when enough of the others are running.';
  return { ...remark(title, reason), members: names };
}
