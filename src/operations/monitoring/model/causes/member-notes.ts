/** Adds what the members of `vedette serve` know themselves to the causes that are seen from outside. Pure. */
import { counted, enumerated, joinedSentences } from '../../format.js';
import { addressIn } from '../../reading/member-text.js';
import type { MemberNote } from '../../reading/reading.js';
import { advice } from '../findings/shell.js';
import { LIST_SETTING } from '../findings/member-rules.js';
import { serversOf, type Scene } from '../findings/rule.js';
import { isOnlyCopy, ONLY_COPY_RISK, onlyCopyTitle } from '../only-copy.js';
import { flagsOf } from '../sentinel-views.js';
import type { ServedMembers } from '../served-members.js';
import type { FindingCode } from '../status.js';
import { brokenLinksIn, brokenVotesIn } from './broken-links.js';
import { withChangedSettings } from './changed-settings.js';
import { absorbing, draftOfNote, stepsOf, type Draft } from './draft.js';
import { OF_OUTAGE, withLostCopies, withReasons } from './outages.js';

/** The findings of a group that has too few members to fail over. */
const OF_SMALL_GROUP: readonly FindingCode[] = [
  ...(['no-replica', 'no-successor', 'no-quorum', 'shared-host', 'even-voters', 'one-host'] as const),
];
const OF_SILENT_SERVER: readonly FindingCode[] = [...OF_OUTAGE, 'unreachable-address'];
/** The settings that a member derives from its list. */
const OF_LIST = ['min-replicas-to-acknowledge'];
const LEAST_MEMBERS = 3;

export function withMemberNotes(seen: readonly Draft[], scene: Scene, served: ServedMembers): Draft[] {
  const { readings } = scene;
  const { isFormed, notes, members, losses } = served.roster;
  if (!isFormed) return [unformedGroup(seen, notes)];
  const causes = [withChangedSettings, withTroubles, withBrokenLinks, withLoads, withOtherLists].reduce(
    (drafts, fold) => fold(drafts, scene, served),
    [...seen],
  );
  const ofKind = (kind: MemberNote['kind']): MemberNote[] => notes.filter((note) => note.kind === kind);
  const isDown = causes.some(({ severity }) => severity === 'down');
  const waitsForCopies = isDown && losses.length > 0;
  let drafts = withReasons(waitsForCopies ? withLostCopies(causes, scene, served) : causes, scene, served);
  if (readings.mode === 'sentinel' && members.length < LEAST_MEMBERS)
    drafts = withSmallGroup(drafts, members.length);
  const onlyCopies = onlyCopiesIn(scene, served);
  const [onlyCopy] = onlyCopies;
  const absence = drafts.find(({ isAbsence }) => isAbsence);
  if (onlyCopy !== undefined && absence !== undefined)
    drafts[drafts.indexOf(absence)] = { ...absence, reason: `${absence.reason} ${textOf(onlyCopy)}` };
  const untold = [
    ...(absence === undefined ? onlyCopies : []),
    ...(waitsForCopies ? [] : ofKind('waiting')),
    ...ofKind('other'),
  ].filter((note) => !drafts.some(({ reason }) => reason.includes(textOf(note))));
  return [...drafts, ...untold.map(draftOfNote), ...outsidersIn(scene)];
}

/** The master's own word, because its member says it a second later. */
function onlyCopiesIn({ groups }: Scene, served: ServedMembers): MemberNote[] {
  return groups.flatMap(serversOf).flatMap(({ address, answer }) => {
    if (answer?.info.get('durable_state') !== 'leading' || !isOnlyCopy(answer.info)) return [];
    const title = onlyCopyTitle(served.nameOf(address));
    return { kind: 'only-copy', title, reason: ONLY_COPY_RISK, command: null };
  });
}

function outsidersIn({ topology: { outsiders = [], ports = [] } }: Scene): Draft[] {
  const members = outsiders.filter(({ isAlive }) => isAlive).map(({ address }) => address);
  const title = 'A server outside the member list is replicating the data';
  const reason = 'It does not count toward the write quorum, and cannot become the master.';
  const stale = outsiders
    .filter(({ answer }) => answer?.info.get('master_link_status') === 'down')
    .map(({ address }) => address);
  const unlinked = {
    title: 'An external replica has no link to the master',
    reason: 'It serves stale data meanwhile.',
    command: null,
  };
  const listed = ports.flatMap(({ answer }) => answer?.masters.at(0)?.replicas ?? []);
  const unreached = members.filter((address) => {
    const opinions = listed.filter((fields) => addressIn(fields) === address);
    return opinions.length > 0 && opinions.every((fields) => flagsOf(fields).includes('s_down'));
  });
  const unmanaged = {
    title: 'The members cannot repoint an external replica',
    reason:
      'It is running, but refuses them or is unreachable, so it serves stale data after a failover. If ' +
      'it has a password, give that to each member with --external-replica-password. Otherwise it ' +
      'needs "protected-mode no".',
    command: null,
  };
  return [
    { ...draftOfNote({ title, reason, command: null }), members },
    { ...draftOfNote(unlinked), members: stale },
    { ...draftOfNote(unmanaged), members: unreached },
  ].filter((draft) => draft.members.length > 0);
}

/** The trouble of a member stands for all that is seen of the outage of its group. A witness votes in its own process. */
function withTroubles(causes: readonly Draft[], scene: Scene, served: ServedMembers): Draft[] {
  const troubled =
    scene.readings.served?.troubles?.().map(({ addresses }) => served.nameOf(addresses[0])) ?? [];
  const witnesses = served.hanging.filter(({ isWitness }) => isWitness).map(({ name }) => name);
  let drafts = [...causes];
  for (const group of scene.groups) {
    const own = namesIn(group, scene, served);
    const blamed = [...(group.verdict.outage === null ? [] : troubled), ...witnesses].filter((name) =>
      own.includes(name),
    );
    const trouble = drafts.find(
      ({ code, members }) => code === 'member-trouble' && blamed.includes(served.nameOf(members[0])),
    );
    if (trouble !== undefined) drafts = replacing(drafts, trouble, effectsAt(own, OF_OUTAGE, drafts, served));
  }
  return drafts;
}

function withBrokenLinks(causes: readonly Draft[], scene: Scene, served: ServedMembers): Draft[] {
  const cause = brokenLinksIn(served) ?? brokenVotesIn(scene, served);
  if (cause === null) return [...causes];
  const names = scene.groups
    .map((group) => namesIn(group, scene, served))
    .filter((own) => own.filter((name) => cause.members.includes(name)).length > 1);
  const effects = effectsAt([...cause.members, ...names.flat()], OF_SILENT_SERVER, causes, served);
  return replacing([...causes, cause], cause, effects);
}

/** A group without a master may wait for the copy that is being loaded. Little can be checked meanwhile. */
function withLoads(causes: readonly Draft[], scene: Scene, served: ServedMembers): Draft[] {
  let drafts = [...causes];
  for (const group of scene.groups) {
    const loading = serversOf(group).filter(({ answer }) => answer?.info.get('loading') === '1');
    if (loading.length === 0 || group.verdict.outage === null) continue;
    const members = loading.map(({ address }) => address);
    const title = `The data are being loaded at ${enumerated(members)}`;
    const reason = 'The others may lack the last writes. Wait for loading to finish, and check again.';
    const cause = { ...draftOfNote({ title, reason, command: null }), members };
    const effects = effectsAt(namesIn(group, scene, served), OF_SILENT_SERVER, drafts, served);
    drafts = replacing([...drafts, cause], cause, effects);
  }
  return drafts;
}

function namesIn(group: Scene['groups'][number], { readings }: Scene, served: ServedMembers): string[] {
  const parts = [...serversOf(group), ...(readings.mode === 'sentinel' ? group.voters : [])];
  return [...new Set(parts.map(({ address }) => served.nameOf(address)))];
}

function effectsAt(
  names: readonly string[],
  codes: readonly FindingCode[],
  causes: readonly Draft[],
  served: ServedMembers,
): Draft[] {
  return causes.filter(
    ({ code, isAbsence, members }) =>
      isAbsence !== true &&
      codes.includes(code) &&
      members.some((each) => names.includes(served.nameOf(each))),
  );
}

function withOtherLists(causes: readonly Draft[]): Draft[] {
  const cause = causes.find(({ setting }) => setting === LIST_SETTING);
  if (cause === undefined) return [...causes];
  const effects = causes.filter(
    ({ code, setting = '' }) => code === 'settings-differ' && OF_LIST.includes(setting),
  );
  return replacing(causes, cause, effects);
}

function replacing(causes: readonly Draft[], cause: Draft, effects: readonly Draft[]): Draft[] {
  return causes
    .filter((each) => !effects.includes(each))
    .map((each) => (each === cause ? absorbing(cause, effects) : each));
}

function unformedGroup(causes: readonly Draft[], notes: readonly MemberNote[]): Draft {
  const reason = joinedSentences(notes.map(textOf));
  const cause = {
    ...draftOfNote({ title: 'The group is not formed yet', reason, command: null }),
    commands: notes.flatMap(stepsOf),
  };
  return absorbing({ ...cause, severity: 'down' }, causes);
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

function textOf({ title, reason }: MemberNote): string {
  return `${title}. ${reason}`.trimEnd();
}
