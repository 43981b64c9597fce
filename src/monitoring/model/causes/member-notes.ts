/** Adds what the members of `vedette serve` know themselves to the causes that are seen from outside. Pure. */
import { counted } from '../../format.js';
import type { MemberNote } from '../../reading/reading.js';
import { advice, type Step } from '../findings/shell.js';
import { LIST_SETTING } from '../findings/member-rules.js';
import { addressesOf, serversOf, type Scene } from '../findings/rule.js';
import type { ServedMembers } from '../served-members.js';
import type { FindingCode } from '../status.js';
import { absorbing, type Draft } from './draft.js';

/** The findings of a group that waits for lost copies. */
const OF_LOST_COPIES: readonly FindingCode[] = [
  ...(['no-answer', 'master-down', 'no-successor', 'no-quorum', 'unchecked'] as const),
  ...(['broken-replication', 'disagreement', 'member-down'] as const),
];
/** The findings of a group that has too few members to fail over. */
const OF_SMALL_GROUP: readonly FindingCode[] = [
  ...(['no-replica', 'no-successor', 'no-quorum', 'shared-host', 'even-voters', 'one-host'] as const),
];
const LEAST_MEMBERS = 3;

export function withMemberNotes(seen: readonly Draft[], scene: Scene, served: ServedMembers): Draft[] {
  const { readings } = scene;
  const { isFormed, notes, members } = served.roster;
  if (!isFormed) return [unformedGroup(seen, notes)];
  const causes = withOtherLists(withTroubles(seen, scene), served);
  const ofKind = (kind: MemberNote['kind']): MemberNote[] => notes.filter((note) => note.kind === kind);
  const isDown = causes.some(({ severity }) => severity === 'down');
  const hasTrouble = (readings.served?.troubles?.() ?? []).length > 0;
  const losses = isDown ? ofKind('lost-copies') : [];
  // A note without a command only repeats what follows from a trouble.
  const told = losses
    .filter(({ command }) => command !== null || !hasTrouble)
    .map((note) => withoutRashStep(note, scene, served));
  let drafts = told.length === 0 ? causes : withLostCopies(causes, told, served);
  if (readings.mode === 'sentinel' && members.length < LEAST_MEMBERS)
    drafts = withSmallGroup(drafts, members.length);
  const concerned = new Set(drafts.flatMap((draft) => draft.members.map((each) => served.nameOf(each))));
  const [onlyCopy] = ofKind('only-copy');
  const absence = drafts.find(({ isAbsence }) => isAbsence);
  if (onlyCopy !== undefined && absence !== undefined)
    drafts[drafts.indexOf(absence)] = { ...absence, reason: `${absence.reason} ${onlyCopy.text}` };
  const untold = [
    ...ofKind('missing').filter(({ member }) => !concerned.has(member)),
    ...(absence === undefined ? ofKind('only-copy') : []),
    ...(losses.length === 0 ? ofKind('waiting') : []),
    ...ofKind('other'),
  ];
  return [...drafts, ...untold.map(draftOfNote)];
}

/** The trouble of a member stands for all that is seen of the outage of its group. */
function withTroubles(causes: readonly Draft[], { groups, readings }: Scene): Draft[] {
  const troubled = readings.served?.troubles?.().flatMap(({ addresses }) => addresses) ?? [];
  let drafts = [...causes];
  for (const group of groups.filter(({ verdict }) => verdict.outage !== null)) {
    const own = addressesOf([...serversOf(group), ...(readings.mode === 'sentinel' ? group.voters : [])]);
    const trouble = drafts.find(
      ({ code, members: [address] }) =>
        code === 'member-trouble' && troubled.includes(address) && own.includes(address),
    );
    if (trouble === undefined) continue;
    const effects = drafts.filter(
      ({ code, isAbsence, members }) =>
        isAbsence !== true && OF_LOST_COPIES.includes(code) && members.some((each) => own.includes(each)),
    );
    drafts = replacing(drafts, trouble, effects);
  }
  return drafts;
}

/** A member derives settings from its list. */
function withOtherLists(causes: readonly Draft[], served: ServedMembers): Draft[] {
  const names = served.roster.otherLists?.members ?? [];
  const cause = causes.find(({ setting }) => setting === LIST_SETTING);
  if (cause === undefined) return [...causes];
  const effects = causes.filter(
    ({ code, members, setting }) =>
      code === 'settings-differ' &&
      setting !== LIST_SETTING &&
      members.every((each) => names.includes(served.nameOf(each))),
  );
  return replacing(causes, cause, effects);
}

function replacing(causes: readonly Draft[], cause: Draft, effects: readonly Draft[]): Draft[] {
  return causes
    .filter((each) => !effects.includes(each))
    .map((each) => (each === cause ? absorbing(cause, effects) : each));
}

/**
 * While the last master is away, the remaining copy may be stale. A member that only hangs still has its data. Then no command is
 * offered that gives writes up.
 */
function withoutRashStep(note: MemberNote, { groups }: Scene, served: ServedMembers): MemberNote {
  const group = groups.find((each) =>
    serversOf(each).some(({ address }) => served.nameOf(address) === note.member),
  );
  const isAway = served.absent.some(
    ({ name }) => group !== undefined && name === served.nameOf(group.master.address),
  );
  const hangs = served.absent.some(({ parts }) => parts.some(({ problem }) => problem?.isReached === true));
  if (!(isAway || hangs) || note.command === null) return note;
  const step =
    'lost for ever, start them with empty folders, and ask again (docs/production.md has the steps).';
  return { ...note, text: note.text.replace(/lost for ever, .*/, step), command: null };
}

function unformedGroup(causes: readonly Draft[], notes: readonly MemberNote[]): Draft {
  const cause = {
    ...draftOfNote({ text: 'The group is not formed yet.', command: null }),
    reason: [...new Set(notes.map(({ text }) => text))].join(' '),
    commands: notes.flatMap(stepsOf),
  };
  return absorbing({ ...cause, severity: 'down' }, causes);
}

/** The members of a shard say nearly the same, so one note is shown for each command. */
function withLostCopies(
  causes: readonly Draft[],
  notes: readonly MemberNote[],
  served: ServedMembers,
): Draft[] {
  const distinct = notes.filter(
    ({ command }, index) => notes.findIndex((other) => other.command === command) === index,
  );
  const absentAddresses = new Set(served.absent.flatMap(({ addresses }) => addresses));
  const absence = causes.find(({ members }) => members.some((address) => absentAddresses.has(address)));
  const effects = causes.filter(
    (cause) =>
      OF_LOST_COPIES.includes(cause.code) && !cause.members.some((address) => absentAddresses.has(address)),
  );
  const texts = distinct.map(({ text }) => text);
  const cause: Draft =
    absence?.isAbsence === true
      ? {
          ...absence,
          // The title has said who does not answer, and the first step is to start them.
          commands: [
            absence.commands[0],
            ...texts.map((text) =>
              advice(
                text
                  .replace(/No answer from .*?\. /, '')
                  .replace('Start the silent members. If they', 'If the others'),
              ),
            ),
          ],
        }
      : {
          ...draftOfNote({ text: 'Too many copies of the data are lost.', command: null }),
          reason: texts.join(' '),
        };
  const commands = [...cause.commands, ...distinct.flatMap(stepsOf)];
  const others = causes.filter((each) => !effects.includes(each) && !(each === absence && each.isAbsence));
  return [absorbing({ ...cause, commands, severity: 'down' }, effects), ...others];
}

function withSmallGroup(causes: readonly Draft[], size: number): Draft[] {
  const effects = causes.filter(({ code }) => OF_SMALL_GROUP.includes(code));
  if (effects.length === 0) return [...causes];
  const cause: Draft = {
    ...effects[0],
    title: `The group has only ${counted(size, 'member')}`,
    members: [],
    reason: 'A failover needs three members, of which one may be a witness.',
    commands: [advice('Add members on other machines (docs/operating.md has the steps).')],
  };
  return [absorbing(cause, effects), ...causes.filter((each) => !effects.includes(each))];
}

function draftOfNote(note: Pick<MemberNote, 'text' | 'command'>): Draft {
  const [, title, reason = ''] = /^(.*?)\.?(?:\. (.*))?$/s.exec(note.text)!;
  return {
    code: 'member-trouble',
    codes: [],
    severity: 'advice',
    title,
    members: [],
    reason,
    commands: stepsOf(note),
  };
}

function stepsOf({ command }: Pick<MemberNote, 'command'>): Step[] {
  return command === null ? [] : [{ kind: 'command', line: command }];
}
