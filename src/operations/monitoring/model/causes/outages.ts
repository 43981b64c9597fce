/** Joins the reason why the servers of `vedette serve` wait to the causes that are seen from outside, and adds the operator's step. Pure. */
import { enumerated, joinedSentences } from '../../format.js';
import type { LostCopies } from '../../reading/reading.js';
import { addressesOf, serversOf, type Scene } from '../findings/rule.js';
import { advice, type Step } from '../findings/shell.js';
import { OUTDATED_ADVICE, outdatedTitle } from '../only-copy.js';
import type { ServedMembers } from '../served-members.js';
import type { FindingCode } from '../status.js';
import { REPLACE } from './absences.js';
import { absorbing, draftOfNote, stepsOf, type Draft } from './draft.js';

/** The findings that follow from the outage of a group. */
export const OF_OUTAGE: readonly FindingCode[] = [
  ...(['no-answer', 'master-down', 'no-successor', 'no-quorum', 'unchecked'] as const),
  ...(['broken-replication', 'disagreement', 'member-down'] as const),
];

const LOST_MASTERS = 'Too many masters are lost';

export function withLostCopies(causes: readonly Draft[], scene: Scene, served: ServedMembers): Draft[] {
  let drafts = [...causes];
  const told = new Set<string>();
  // An empty member does not know which masters are missing, so the word of a member with data comes first.
  const losses = served.roster.losses.toSorted((a, b) => Number(b.lacksMasters) - Number(a.lacksMasters));
  for (const loss of losses) {
    // The members of a shard say nearly the same.
    if (told.has(loss.author)) continue;
    const group = groupOf(loss.author, scene, served);
    // The others may still know a member that has left. The servers do not wait for it.
    const voters = served.all.filter(({ name, state }) => state !== 'unlisted' || loss.silent.includes(name));
    const mates =
      scene.readings.mode === 'sentinel'
        ? voters.map(({ name }) => name)
        : [
            ...[loss.author, loss.best ?? [], loss.emptied, loss.silent].flat(),
            ...addressesOf(group === undefined ? [] : serversOf(group)).map((each) => served.nameOf(each)),
          ];
    for (const name of mates) told.add(name);
    const master = group === undefined ? null : served.nameOf(group.master.address);
    drafts = withLoss(drafts, { ...loss, mates, master }, served);
  }
  return drafts;
}

/** Adds each reason that needs no step of its own to the first cause of that outage. */
export function withReasons(causes: readonly Draft[], scene: Scene, served: ServedMembers): Draft[] {
  const { outages, losses } = served.roster;
  let drafts = [...causes];
  for (const group of scene.groups.filter(({ verdict }) => verdict.outage !== null)) {
    const isOwn = (name: string): boolean => groupOf(name, scene, served) === group;
    const outage = outages.find(({ author }) => isOwn(author));
    if (outage === undefined || losses.some(({ author }) => isOwn(author))) continue;
    const own = drafts.filter(
      ({ severity, members }) => severity === 'down' && members.some((each) => isOwn(served.nameOf(each))),
    );
    drafts = drafts.map((cause) => {
      if (!own.includes(cause)) return cause;
      const reason = cause === own[0] ? joinedSentences([cause.reason, outage.reason]) : cause.reason;
      return { ...withoutReplacement(cause), reason };
    });
  }
  return drafts;
}

function groupOf(
  name: string,
  { groups, readings }: Scene,
  served: ServedMembers,
): Scene['groups'][number] | undefined {
  return groups.find(
    (each) =>
      readings.mode === 'sentinel' || serversOf(each).some(({ address }) => served.nameOf(address) === name),
  );
}

/** A group that takes no writes cannot replace a member in the usual way. */
function withoutReplacement(cause: Draft, steps: readonly Step[] = []): Draft {
  return { ...cause, commands: [...cause.commands.filter((step) => step !== REPLACE), ...steps] };
}

interface ShardLoss extends LostCopies {
  readonly mates: readonly string[];
  readonly master: string | null;
}

function withLoss(causes: readonly Draft[], loss: ShardLoss, served: ServedMembers): Draft[] {
  const namesIn = ({ members }: Draft): string[] => members.map((each) => served.nameOf(each));
  const own = causes.filter((cause) => namesIn(cause).some((name) => loss.mates.includes(name)));
  // When all members answer, an absent node is that of a lost disk, which nobody can start.
  const absent = served.absent.filter(({ state }) => state !== 'unlisted' || loss.silent.length > 0);
  const isAbsent = (name: string): boolean => absent.some((member) => member.name === name);
  const absences = own.filter((cause) => cause.isAbsence === true && namesIn(cause).some(isAbsent));
  const troubles = own.filter(({ code }) => code === 'member-trouble');
  const troubled = troubles.flatMap(namesIn);
  const emptied = loss.emptied.filter((name) => !troubled.includes(name));
  const unknown = loss.silent.filter((name) => !served.all.some((member) => member.name === name));
  // A member that runs may have later writes, so no step gives them up.
  const mayGiveUp =
    troubled.length === 0 && loss.silent.every((name) => isAbsent(name) || unknown.includes(name));
  const lastResort = [
    ...(unknown.length === 0
      ? []
      : [
          advice(
            `Start ${enumerated(unknown)} too. It is still a voter, although it is missing from this member list.`,
          ),
        ]),
    ...(mayGiveUp ? lastResortOf(loss, served, unknown) : []),
  ];
  const roots = [
    ...absences.map((absence) => withoutReplacement(absence, absence === absences.at(-1) ? lastResort : [])),
    ...troubles,
  ];
  // When one shard has a master again, the others may be able to elect theirs.
  const ofOtherShard = causes.find(({ title }) => loss.lacksMasters && title === LOST_MASTERS);
  if (loss.silent.length === 0 && roots.length === 0) roots.push(ofOtherShard ?? tooFewCopies(loss));
  else {
    if (emptied.length > 0) roots.push(withoutData(emptied));
    for (const name of loss.outdated) roots.push(withOldFiles(name));
  }
  // No member lists the silent voter any more, so no absence carries the step.
  if (absences.length === 0 && unknown.length > 0)
    roots.unshift(withoutReplacement(unlistedVoters(unknown), lastResort));
  if (roots.length === 0) return [...causes];
  // The server of an empty member waits for a master, and nothing listens at its port meanwhile.
  const isOfEmptied = (cause: Draft): boolean =>
    cause.code === 'unreachable-address' && namesIn(cause).every((name) => emptied.includes(name));
  const effects = own.filter((cause) => OF_OUTAGE.includes(cause.code) || isOfEmptied(cause));
  return [
    ...roots.map((root) => absorbing({ ...root, severity: 'down' }, effects)),
    ...causes.filter((each) => !effects.includes(each) && !roots.includes(each)),
  ];
}

/** While the last master is away, the remaining copy may be stale. A member that hangs still has its data. Then no command is offered. */
function lastResortOf(loss: ShardLoss, served: ServedMembers, unknown: readonly string[]): Step[] {
  const absent = served.absent.filter(({ name }) => loss.mates.includes(name));
  const isRash = absent.some(
    ({ name, parts, refuses }) =>
      (name === loss.master && !loss.lacksMasters) ||
      refuses !== undefined ||
      parts.some(({ problem }) => problem?.isReached === true),
  );
  const names = [...absent.map(({ name }) => name), ...unknown];
  const [verb, fresh] =
    names.length === 1
      ? ['is', 'it with an empty data directory']
      : ['are', 'them with empty data directories'];
  const start = `${loss.reason} If ${enumerated(names)} ${verb} permanently lost,`.trimStart();
  // When no other copy is left to wait for, the servers go on by themselves.
  const price = loss.best === null ? '' : ' The last writes may be lost.';
  // A forced master takes no writes before most members run.
  const lacksMajority = !loss.lacksMasters && 2 * absent.length >= new Set(loss.mates).size;
  const first = lacksMajority ? ` start ${fresh}, and` : '';
  return isRash || loss.command === null || loss.best === null
    ? [advice(`${start} start ${fresh}, and check again (docs/troubleshooting.md has the steps).${price}`)]
    : [advice(`${start}${first} continue with the data of ${loss.best}:`), ...stepsOf(loss)];
}

function tooFewCopies({ text, command, lacksMasters }: LostCopies): Draft {
  return draftOfNote({
    title: lacksMasters ? LOST_MASTERS : 'Too many copies of the data are lost',
    reason: text,
    command,
  });
}

function unlistedVoters(names: readonly string[]): Draft {
  const title = `The group waits for ${enumerated(names)}`;
  return draftOfNote({ title, reason: 'A membership change is incomplete.', command: null });
}

function withoutData(names: readonly string[]): Draft {
  const title = `${enumerated(names)} ${names.length === 1 ? 'has lost its' : 'have lost their'} data`;
  const reason = 'Such a member resynchronizes automatically once enough of the others are running.';
  return { ...draftOfNote({ title, reason, command: null }), members: names };
}

function withOldFiles(name: string): Draft {
  return {
    ...draftOfNote({ title: outdatedTitle(name), reason: OUTDATED_ADVICE, command: null }),
    members: [name],
  };
}
