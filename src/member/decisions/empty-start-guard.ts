/**
 * Prevents an empty group from replacing one with data, as when members start without their volumes. Pure.
 *
 * A data file that no server would load prevents the founding, so that the operator can still move it to the right path. A backup can only
 * be restored into running servers, so with any other evidence the group forms, but is *withheld* from clients. That evidence is a backup,
 * a marker file, or a sidecar that has served another dataset. Only a sidecar can arrive after the founding.
 */
import { shortId } from '../../replication/dataset/identity.js';
import { isOnFirstBranch, type DataEvidence, type GroupIdentity } from '../model/dataset-identity.js';
import type { MemberName } from '../model/member-list.js';
import { waiting, type MemberCondition } from '../model/status-conditions.js';
import { hasData, type Group, type Report } from '../model/status-report.js';
import type { GroupView } from './group-view.js';

export const WITHHELD = 'The group has started empty, and serves no data';
export const REMOUNT_ADVICE = 'If the members have started without their volumes, restart them with those.';

export function foundingBlockers(reports: readonly Report[]): MemberCondition[] {
  const signs = evidenceIn(reports);
  const files = signs.filter(({ kind }) => kind === 'file');
  const detail =
    'No group forms until such files are moved away. To load them, use the names of --config: dump.rdb, or appendonlydir/. To start without them:';
  if (files.length > 0)
    return files.map(({ text }) => ({
      kind: 'problem',
      text,
      detail,
      command: startEmptyCommand(reports[0].name),
    }));
  return signs.filter(({ kind }) => kind === 'unread').map(({ text }) => waiting(text));
}

/** What a new group records about its start. The sidecars' datasets follow in its identity, so they leave `signs` empty. */
export function foundingFacts(
  reports: readonly Report[],
  nowMs: number,
): Pick<Group, 'signs' | 'foundedEmptyAtMs'> {
  if (reports.some((report) => hasData(report) || report.isEphemeral === true)) return {};
  const signs = evidenceIn(reports);
  const isDoubted = signs.length > 0 || awaitedIn(reports).length > 0;
  return { signs: isDoubted ? signs : undefined, foundedEmptyAtMs: Math.round(nowMs) };
}

/** Whether the group was founded empty after `sinceMs`, and no operator has chosen its data yet. */
export function isNewAndEmpty(
  { foundedEmptyAtMs }: Group,
  identity: GroupIdentity,
  sinceMs: number,
): boolean {
  return foundedEmptyAtMs !== undefined && foundedEmptyAtMs > sinceMs && isOnFirstBranch(identity);
}

export function awaitedIn(reports: readonly Report[]): string[] {
  return reports.flatMap(({ awaitedDatasets }) => awaitedDatasets ?? []);
}

/** The datasets of the sidecars that the group has met, and that no operator has given up. */
export function unreplacedDatasets(reports: readonly Report[]): string[] {
  const replaced = reports.flatMap(({ identity }) => identity?.replaces ?? []);
  const stored = reports.flatMap(({ identity }) => identity?.awaits ?? []);
  return [...new Set([...stored, ...awaitedIn(reports)])].filter((id) => !replaced.includes(id));
}

/** A backup that was seen once stays evidence, because its location may have been unmounted too. */
export function currentEvidence({ group, all }: GroupView): DataEvidence[] {
  const seen = (group.signs ?? []).filter(({ kind }) => kind === 'backup');
  const served = unreplacedDatasets(all).map((id): DataEvidence => ({
    kind: 'backup',
    text: `A sidecar has served dataset ${shortId(id)}. If that dataset is obsolete, start-empty keeps the keys that this group has.`,
  }));
  const signs = [...all.flatMap((report) => report.signs ?? []), ...seen, ...served];
  const found = signs.filter(({ kind }) => kind === 'backup');
  return distinct(found.length > 0 ? found : signs);
}

/** Whether every member has read its backup location by now, and none has found data. */
export function isConfirmedEmpty(groupView: GroupView): boolean {
  return groupView.agreementOn(groupView.list) !== null && currentEvidence(groupView).length === 0;
}

export function withheldConditions(groupView: GroupView): MemberCondition[] {
  const { name } = groupView.localMember;
  const signs = currentEvidence(groupView);
  const proofs = signs.filter(({ kind }) => kind === 'backup');
  const location = proofs.flatMap((evidence) => evidence.location ?? []).at(0);
  const restore =
    location === undefined
      ? ''
      : ` Otherwise restore the backup with \`vedette restore --from ${location} ${name}\`.`;
  const choice =
    proofs.length === 0
      ? 'It starts when all members have found their backup location empty.'
      : REMOUNT_ADVICE + restore;
  const text = [`${WITHHELD}.`, ...signs.map((evidence) => evidence.text)].join(' ');
  return [{ kind: 'dataset', text, detail: `${choice} To start empty:`, command: startEmptyCommand(name) }];
}

/** @param datasets the datasets that the waiting sidecars have served */
export function sidecarConditions(name: MemberName, datasets: readonly string[]): MemberCondition[] {
  if (datasets.length === 0) return [];
  return [
    {
      kind: 'dataset',
      text: `Sidecars refuse this group, because they have served dataset ${datasets.map(shortId).join(' and ')}.`,
      detail: `${REMOUNT_ADVICE} To let the sidecars serve this group:`,
      command: `vedette group adopt-sidecars ${name}`,
    },
  ];
}

/** @param served the dataset that the sidecar has served so far; null if there is none */
export function mayServe(served: string | null, offered: string, { identity, isEphemeral }: Report): boolean {
  return (
    served === null ||
    served === offered ||
    isEphemeral === true ||
    identity?.replaces.includes(served) === true
  );
}

/** The condition that a sidecar logs, and puts into its error replies, while it refuses a group's dataset. */
export function otherDatasetCondition(name: MemberName, offered: string, served: string): MemberCondition {
  return {
    kind: 'problem',
    text: `This proxy has served dataset ${shortId(served)}, but ${name} has dataset ${shortId(offered)}.`,
    detail: 'The members may have started without their volumes. For the next step, run:',
    command: `vedette status ${name}`,
  };
}

export function startEmptyCommand(name: MemberName): string {
  return `vedette group start-empty ${name}`;
}

/** Backups are ignored if the group is founded with data. */
function evidenceIn(reports: readonly Report[]): DataEvidence[] {
  if (reports.some(({ isEphemeral }) => isEphemeral === true)) return [];
  const ignoresFiles = reports.some((report) => report.ignoresFiles === true);
  const isEmpty = !reports.some(hasData);
  const signs = distinct(reports.flatMap((report) => report.signs ?? []));
  return signs.filter(({ kind }) => (kind === 'file' ? !ignoresFiles : isEmpty));
}

function distinct(signs: readonly DataEvidence[]): DataEvidence[] {
  const keyOf = ({ kind, location, text }: DataEvidence): string => `${kind} ${location ?? text}`;
  return signs.filter(
    (evidence, index) => signs.findIndex((each) => keyOf(each) === keyOf(evidence)) === index,
  );
}
