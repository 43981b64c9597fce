/** Adds what the members know themselves to the causes that are seen from outside. Pure. */
import type { ConditionKind } from '../../../../../member/model/status-conditions.js';
import { counted, enumerated, joinedSentences } from '../../../../../base/text/format.js';
import { advice } from '../../advice/step.js';
import { absorbing, concernedBy, type CauseDraft } from '../../causes/root-cause-draft.js';
import { serversOf } from '../../findings/rule.js';
import {
  isOnlyCopy,
  ONLY_COPY_RISK,
  onlyCopyTitle,
} from '../../../../../member/model/unreplicated-master.js';
import { flagsOf } from '../../sentinel-views.js';
import type { FindingCode } from '../../status.js';
import { addressIn } from '../../../../../client/printable-text.js';
import type { GroupContext } from '../members.js';
import { conditionsIn, remark } from '../reported-conditions.js';
import { LIST_SETTING } from '../rules/member-list-rules.js';
import { faultyMembersIn } from '../rules/process-rules.js';
import { brokenLinksIn, brokenVotesIn } from './broken-links.js';
import { withChangedSettings } from './changed-settings.js';
import { lossesIn, OUTAGE_FINDINGS, withLostCopies, withReasons } from './outages.js';

/** The findings of a group that has too few members to fail over. */
const SMALL_GROUP_FINDINGS: readonly FindingCode[] = [
  ...(['no-replica', 'no-successor', 'no-quorum', 'shared-host', 'even-voters', 'one-host'] as const),
];
const SILENT_SERVER_FINDINGS: readonly FindingCode[] = [...OUTAGE_FINDINGS, 'unreachable-address'];
/** The settings that a member derives from its member list. */
const MEMBER_LIST_SETTINGS = ['min-replicas-to-acknowledge'];
/** The kinds of conditions that no rule or cause reads by itself. */
const INFORMATIONAL_CONDITIONS: readonly ConditionKind[] = [
  'lists-differ',
  'passwords-differ',
  'information',
  'weakness',
  'repairable',
  'problem',
];
const MIN_MEMBERS = 3;

export function withMemberConditions(seen: readonly CauseDraft[], context: GroupContext): CauseDraft[] {
  const { group } = context;
  if (!group.isFormed)
    return [unformedGroup(seen, conditionsIn(group, ['waiting', 'fault', ...INFORMATIONAL_CONDITIONS]))];
  const causes = [withChangedSettings, withMemberFaults, withBrokenLinks, withLoads, withOtherLists].reduce(
    (drafts, fold) => fold(drafts, context),
    [...seen],
  );
  const isDown = causes.some(({ severity }) => severity === 'down');
  const waitsForCopies = isDown && lossesIn(context).length > 0;
  let drafts = withReasons(waitsForCopies ? withLostCopies(causes, context) : causes, context);
  if (!group.list.isCluster && group.servers.length < MIN_MEMBERS)
    drafts = withSmallGroup(drafts, group.servers.length);
  const onlyCopies = onlyCopiesIn(context);
  const [onlyCopy] = onlyCopies;
  const absence = drafts.find(({ isAbsence }) => isAbsence);
  if (onlyCopy !== undefined && absence !== undefined)
    drafts[drafts.indexOf(absence)] = { ...absence, reason: `${absence.reason} ${textOf(onlyCopy)}` };
  const unreported = [
    ...(absence === undefined ? onlyCopies : []),
    ...(waitsForCopies ? [] : conditionsIn(group, ['waiting'])),
    ...conditionsIn(group, INFORMATIONAL_CONDITIONS),
  ].filter((condition) => !drafts.some(({ reason }) => reason.includes(textOf(condition))));
  return [...drafts, ...unreported, ...outsidersIn(context)];
}

/** The masters that hold the only copy of their data. This uses the master's own INFO, because its member reports it a second later. */
function onlyCopiesIn({ groups }: GroupContext): CauseDraft[] {
  return groups
    .flatMap(serversOf)
    .filter(({ response }) => response?.info.get('durable_state') === 'leading' && isOnlyCopy(response.info))
    .map(({ name }) => remark(onlyCopyTitle(name), ONLY_COPY_RISK));
}

function outsidersIn({ topology: { outsiders = [], ports = [] } }: GroupContext): CauseDraft[] {
  const members = outsiders.filter(({ isAlive }) => isAlive).map(({ address }) => address);
  const listed = ports.flatMap(({ response }) => response?.masters.at(0)?.replicas ?? []);
  // This program has no login for external replicas, but the members may have one.
  const isUnlinked = (address: string): boolean =>
    listed.some(
      (fields) =>
        addressIn(fields) === address &&
        !flagsOf(fields).includes('s_down') &&
        fields.get('master-link-status') === 'err',
    );
  const stale = outsiders
    .filter(({ address, response }) =>
      response === null ? isUnlinked(address) : response.info.get('master_link_status') === 'down',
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
function withMemberFaults(causes: readonly CauseDraft[], context: GroupContext): CauseDraft[] {
  const { members } = context;
  const witnesses = members.hanging.filter(({ isWitness }) => isWitness);
  let drafts = [...causes];
  for (const shard of context.groups) {
    const own = namesIn(shard, context);
    const blamed = [...(shard.verdict.outage === null ? [] : faultyMembersIn(context)), ...witnesses]
      .map(({ name }) => name)
      .filter((name) => own.includes(name));
    const fault = drafts.find(
      (draft) =>
        draft.code === 'member-trouble' &&
        draft.members.some((each) => blamed.includes(members.nameOf(each))),
    );
    if (fault !== undefined)
      drafts = replacing(drafts, fault, effectsAt(own, OUTAGE_FINDINGS, drafts, context));
  }
  return drafts;
}

function withBrokenLinks(causes: readonly CauseDraft[], context: GroupContext): CauseDraft[] {
  const cause = brokenLinksIn(context) ?? brokenVotesIn(context);
  if (cause === null) return [...causes];
  const concerned = concernedBy(cause);
  const names = context.groups
    .map((shard) => namesIn(shard, context))
    .filter((own) => own.filter((name) => concerned.includes(name)).length > 1);
  const effects = effectsAt([...concerned, ...names.flat()], SILENT_SERVER_FINDINGS, causes, context);
  return replacing([...causes, cause], cause, effects);
}

/** A group without a master may be waiting for a server that is loading its data. Little can be checked meanwhile. */
function withLoads(causes: readonly CauseDraft[], context: GroupContext): CauseDraft[] {
  let drafts = [...causes];
  for (const shard of context.groups) {
    const loading = serversOf(shard).filter(({ response }) => response?.info.get('loading') === '1');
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
      effectsAt(namesIn(shard, context), SILENT_SERVER_FINDINGS, drafts, context),
    );
  }
  return drafts;
}

function namesIn(shard: GroupContext['groups'][number], { group, members }: GroupContext): string[] {
  const parts = [...serversOf(shard), ...(group.list.isCluster ? [] : shard.voters)];
  return [...new Set(parts.map(({ address }) => members.nameOf(address)))];
}

function effectsAt(
  names: readonly string[],
  codes: readonly FindingCode[],
  causes: readonly CauseDraft[],
  context: GroupContext,
): CauseDraft[] {
  return causes.filter(
    ({ code, isAbsence, members }) =>
      isAbsence !== true &&
      codes.includes(code) &&
      members.some((each) => names.includes(context.members.nameOf(each))),
  );
}

function withOtherLists(causes: readonly CauseDraft[]): CauseDraft[] {
  const cause = causes.find(({ setting }) => setting === LIST_SETTING);
  if (cause === undefined) return [...causes];
  const effects = causes.filter(
    ({ code, setting = '' }) =>
      code === 'even-voters' || (code === 'settings-differ' && MEMBER_LIST_SETTINGS.includes(setting)),
  );
  return replacing(causes, cause, effects);
}

function replacing(
  causes: readonly CauseDraft[],
  cause: CauseDraft,
  effects: readonly CauseDraft[],
): CauseDraft[] {
  return causes
    .filter((each) => !effects.includes(each))
    .map((each) => (each === cause ? absorbing(cause, effects) : each));
}

function unformedGroup(causes: readonly CauseDraft[], conditions: readonly CauseDraft[]): CauseDraft {
  const steps = conditions.flatMap(({ commands }) => commands);
  const cause = remark('The group is not formed yet', joinedSentences(conditions.map(textOf)), steps);
  return absorbing({ ...cause, severity: 'down' }, causes);
}

function withSmallGroup(causes: readonly CauseDraft[], size: number): CauseDraft[] {
  const effects = causes.filter(({ code }) => SMALL_GROUP_FINDINGS.includes(code));
  if (effects.length === 0) return [...causes];
  const cause: CauseDraft = {
    ...effects[0],
    title: `The group has only ${counted(size, 'member')}`,
    members: [],
    reason: 'A failover needs three members, of which one may be a witness.',
    commands: [advice('Add members on other machines (docs/operating.md has the steps).')],
  };
  return [absorbing(cause, effects), ...causes.filter((each) => !effects.includes(each))];
}

function textOf({ title, reason }: CauseDraft): string {
  return `${title}. ${reason}`.trimEnd();
}
