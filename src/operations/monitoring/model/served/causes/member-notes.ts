/** Adds what the members know themselves to the causes that are seen from outside. Pure. */
import type { NoteKind } from '../../../../../member/model/note-kinds.js';
import { counted, enumerated, joinedSentences } from '../../../../../base/text/format.js';
import { advice } from '../../advice/step.js';
import { absorbing, concernedBy, type Draft } from '../../causes/draft.js';
import { serversOf } from '../../findings/rule.js';
import { isOnlyCopy, ONLY_COPY_RISK, onlyCopyTitle } from '../../../../../member/model/only-copy.js';
import { flagsOf } from '../../sentinel-views.js';
import type { FindingCode } from '../../status.js';
import { addressIn } from '../../../../../client/reply-text.js';
import type { GroupScene } from '../members.js';
import { notesIn, remark } from '../notes.js';
import { LIST_SETTING } from '../rules/lists.js';
import { troubledIn } from '../rules/processes.js';
import { brokenLinksIn, brokenVotesIn } from './broken-links.js';
import { withChangedSettings } from './changed-settings.js';
import { lossesIn, OF_OUTAGE, withLostCopies, withReasons } from './outages.js';

/** The findings of a group that has too few members to fail over. */
const OF_SMALL_GROUP: readonly FindingCode[] = [
  ...(['no-replica', 'no-successor', 'no-quorum', 'shared-host', 'even-voters', 'one-host'] as const),
];
const OF_SILENT_SERVER: readonly FindingCode[] = [...OF_OUTAGE, 'unreachable-address'];
/** The settings that a member derives from its member list. */
const OF_LIST = ['min-replicas-to-acknowledge'];
/** The kinds of conditions that no rule or cause reads by itself. */
const REMARKS: readonly NoteKind[] = [
  'lists-differ',
  'passwords-differ',
  'information',
  'weakness',
  'repairable',
  'problem',
];
const MIN_MEMBERS = 3;

export function withMemberNotes(seen: readonly Draft[], scene: GroupScene): Draft[] {
  const { group } = scene;
  if (!group.isFormed) return [unformedGroup(seen, notesIn(group, ['waiting', 'fault', ...REMARKS]))];
  const causes = [withChangedSettings, withTroubles, withBrokenLinks, withLoads, withOtherLists].reduce(
    (drafts, fold) => fold(drafts, scene),
    [...seen],
  );
  const isDown = causes.some(({ severity }) => severity === 'down');
  const waitsForCopies = isDown && lossesIn(scene).length > 0;
  let drafts = withReasons(waitsForCopies ? withLostCopies(causes, scene) : causes, scene);
  if (!group.list.isCluster && group.servers.length < MIN_MEMBERS)
    drafts = withSmallGroup(drafts, group.servers.length);
  const onlyCopies = onlyCopiesIn(scene);
  const [onlyCopy] = onlyCopies;
  const absence = drafts.find(({ isAbsence }) => isAbsence);
  if (onlyCopy !== undefined && absence !== undefined)
    drafts[drafts.indexOf(absence)] = { ...absence, reason: `${absence.reason} ${textOf(onlyCopy)}` };
  const untold = [
    ...(absence === undefined ? onlyCopies : []),
    ...(waitsForCopies ? [] : notesIn(group, ['waiting'])),
    ...notesIn(group, REMARKS),
  ].filter((note) => !drafts.some(({ reason }) => reason.includes(textOf(note))));
  return [...drafts, ...untold, ...outsidersIn(scene)];
}

/** The masters that hold the only copy of their data. This uses the master's own INFO, because its member reports it a second later. */
function onlyCopiesIn({ groups }: GroupScene): Draft[] {
  return groups
    .flatMap(serversOf)
    .filter(({ answer }) => answer?.info.get('durable_state') === 'leading' && isOnlyCopy(answer.info))
    .map(({ name }) => remark(onlyCopyTitle(name), ONLY_COPY_RISK));
}

function outsidersIn({ topology: { outsiders = [], ports = [] } }: GroupScene): Draft[] {
  const members = outsiders.filter(({ isAlive }) => isAlive).map(({ address }) => address);
  const listed = ports.flatMap(({ answer }) => answer?.masters.at(0)?.replicas ?? []);
  // This program has no login for external replicas, but the members may have one.
  const isUnlinked = (address: string): boolean =>
    listed.some(
      (fields) =>
        addressIn(fields) === address &&
        !flagsOf(fields).includes('s_down') &&
        fields.get('master-link-status') === 'err',
    );
  const stale = outsiders
    .filter(({ address, answer }) =>
      answer === null ? isUnlinked(address) : answer.info.get('master_link_status') === 'down',
    )
    .map(({ address }) => address);
  const unreached = members.filter((address) => {
    const opinions = listed.filter((fields) => addressIn(fields) === address);
    return opinions.length > 0 && opinions.every((fields) => flagsOf(fields).includes('s_down'));
  });
  const external = remark(
    'A server outside the member list is replicating the data',
    'It does not count toward the write quorum, and cannot become the master.',
  );
  const unmanaged = remark(
    'The members cannot repoint an external replica',
    'It is running, but refuses them or is unreachable, so it serves stale data after a failover. If ' +
      'it has a password, give that to each member with --external-replica-password. Otherwise it ' +
      'needs "protected-mode no".',
  );
  return [
    { ...external, members },
    {
      ...remark('An external replica has no link to the master', 'It serves stale data meanwhile.'),
      members: stale,
    },
    { ...unmanaged, members: unreached },
  ].filter((draft) => draft.members.length > 0);
}

/** A member's own fault stands for all symptoms of its group's outage. A witness votes in its own process. */
function withTroubles(causes: readonly Draft[], scene: GroupScene): Draft[] {
  const { members } = scene;
  const witnesses = members.hanging.filter(({ isWitness }) => isWitness);
  let drafts = [...causes];
  for (const shard of scene.groups) {
    const own = namesIn(shard, scene);
    const blamed = [...(shard.verdict.outage === null ? [] : troubledIn(scene)), ...witnesses]
      .map(({ name }) => name)
      .filter((name) => own.includes(name));
    const trouble = drafts.find(
      (draft) =>
        draft.code === 'member-trouble' &&
        draft.members.some((each) => blamed.includes(members.nameOf(each))),
    );
    if (trouble !== undefined) drafts = replacing(drafts, trouble, effectsAt(own, OF_OUTAGE, drafts, scene));
  }
  return drafts;
}

function withBrokenLinks(causes: readonly Draft[], scene: GroupScene): Draft[] {
  const cause = brokenLinksIn(scene) ?? brokenVotesIn(scene);
  if (cause === null) return [...causes];
  const concerned = concernedBy(cause);
  const names = scene.groups
    .map((shard) => namesIn(shard, scene))
    .filter((own) => own.filter((name) => concerned.includes(name)).length > 1);
  const effects = effectsAt([...concerned, ...names.flat()], OF_SILENT_SERVER, causes, scene);
  return replacing([...causes, cause], cause, effects);
}

/** A group without a master may be waiting for a server that is loading its data. Little can be checked meanwhile. */
function withLoads(causes: readonly Draft[], scene: GroupScene): Draft[] {
  let drafts = [...causes];
  for (const shard of scene.groups) {
    const loading = serversOf(shard).filter(({ answer }) => answer?.info.get('loading') === '1');
    if (loading.length === 0 || shard.verdict.outage === null) continue;
    const members = loading.map(({ address }) => address);
    const reason = 'The others may lack the last writes. Wait for loading to finish, and check again.';
    const cause = {
      ...remark(`The data are being loaded at ${enumerated(loading.map(({ name }) => name))}`, reason),
      members,
    };
    drafts = replacing(
      [...drafts, cause],
      cause,
      effectsAt(namesIn(shard, scene), OF_SILENT_SERVER, drafts, scene),
    );
  }
  return drafts;
}

function namesIn(shard: GroupScene['groups'][number], { group, members }: GroupScene): string[] {
  const parts = [...serversOf(shard), ...(group.list.isCluster ? [] : shard.voters)];
  return [...new Set(parts.map(({ address }) => members.nameOf(address)))];
}

function effectsAt(
  names: readonly string[],
  codes: readonly FindingCode[],
  causes: readonly Draft[],
  scene: GroupScene,
): Draft[] {
  return causes.filter(
    ({ code, isAbsence, members }) =>
      isAbsence !== true &&
      codes.includes(code) &&
      members.some((each) => names.includes(scene.members.nameOf(each))),
  );
}

function withOtherLists(causes: readonly Draft[]): Draft[] {
  const cause = causes.find(({ setting }) => setting === LIST_SETTING);
  if (cause === undefined) return [...causes];
  const effects = causes.filter(
    ({ code, setting = '' }) =>
      code === 'even-voters' || (code === 'settings-differ' && OF_LIST.includes(setting)),
  );
  return replacing(causes, cause, effects);
}

function replacing(causes: readonly Draft[], cause: Draft, effects: readonly Draft[]): Draft[] {
  return causes
    .filter((each) => !effects.includes(each))
    .map((each) => (each === cause ? absorbing(cause, effects) : each));
}

function unformedGroup(causes: readonly Draft[], notes: readonly Draft[]): Draft {
  const steps = notes.flatMap(({ commands }) => commands);
  const cause = remark('The group is not formed yet', joinedSentences(notes.map(textOf)), steps);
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

function textOf({ title, reason }: Draft): string {
  return `${title}. ${reason}`.trimEnd();
}
