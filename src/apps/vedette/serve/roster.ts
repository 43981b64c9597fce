/** The reports of the members of `vedette serve`, in the terms of the observer. Pure. */
import { formatAddress } from '../../../client/address.js';
import { line } from '../../../operations/monitoring/model/findings/shell.js';
import { partsOf, printable } from '../../../operations/monitoring/reading/member-text.js';
import type {
  ListedMember,
  LostCopies,
  MemberNote,
  Roster,
} from '../../../operations/monitoring/reading/reading.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import {
  addressOf,
  describeList,
  isMemberName,
  nameAt,
  parseMemberName,
  shortName,
  type MemberList,
  type MemberName,
} from '../../../member/model/member-list.js';
import { hostsOf } from '../../../member/model/layout.js';
import { reasonIn, wordsOf, type Note } from '../../../member/model/note-kinds.js';
import { sentenceOf, serverIn, type Report, type ServerReport } from '../../../member/model/report.js';
import { MASTER_NAME } from '../../../member/components/configuration.js';
import { notesOf } from './released-notes.js';

/** The words around an order such as `group accept-loss a`, with which it reaches the members as this program does. */
export interface OrderWords {
  readonly program: readonly string[];
  readonly options: readonly string[];
}

export const PLAIN_ORDERS: OrderWords = { program: ['vedette'], options: [] };

export function rosterOf(list: MemberList, reports: readonly Report[], words: OrderWords): Roster {
  const active = reports.filter(isActive);
  const usual = usualList(active) ?? list;
  const odd = active.filter((report) => describeList(report.list) !== describeList(usual));
  // A silent name that only another list has is no member that is down.
  const names = new Set([
    ...(odd.length === 0 ? listOfGroup(list, reports) : usual).names,
    ...reports.map(({ name }) => name),
  ]);
  const isOfOtherList = (name: MemberName): boolean => odd.length > 0 && !names.has(name);
  const reportOf = (name: MemberName): Report | undefined => reports.find((report) => report.name === name);
  const absent = reports.flatMap(notesOf).flatMap((note) => note.absent ?? []);
  return {
    isFormed:
      reports.length === 0 || reports.some(({ group, trouble }) => group !== null || trouble !== undefined),
    followsSource:
      reports.some(({ hasSource }) => hasSource) &&
      reports.every(
        (report) => report.group === null && notesOf(report).every(({ kind }) => kind === 'information'),
      ),
    electsByItself: reports.some(({ typedNotes }) => typedNotes !== undefined),
    groupName: MASTER_NAME,
    members: [...names].map((name) => ({
      name: shortName(name),
      addresses: [...new Set([name, ...partAddresses(name, list)])],
      reportPort: addressOf(name, 'peers').port,
      // While the list changes, each member does the job that its own list gives it.
      isWitness: (reportOf(name)?.list ?? usual).witnesses.includes(name),
      refuses: absent.find((each) => each.name === name)?.refuses,
      ...serverStateOf(reportOf(name), serverIn(reportOf(name)), shortName),
    })),
    notes: notesIn(reports, words, (note) =>
      note.absent === undefined
        ? odd.length > 0 && note.kind === 'lists-differ'
        : isOfOtherList(note.absent.name),
    ),
    changedSettings: (active.at(0)?.changedSettings ?? []).map((name) => ({
      name: shown(name),
      command: orderLine(`vedette group changes --revert ${name} ${active[0].name}`, words),
    })),
    failedLinks: reports.flatMap(failedLinksOf),
    // A member with another list counts the wrong copies.
    losses: reports
      .filter((report) => !odd.includes(report))
      .flatMap((report) => lossesIn(report.name, notesOf(report), words, shortName)),
    outages: reports.flatMap((report) => outagesIn(shortName(report.name), notesOf(report))),
    commandLine: (command) => orderLine(command, words),
    otherLists:
      odd.length === 0
        ? undefined
        : {
            members: odd.map(({ name }) => shortName(name)),
            unlisted: odd
              .filter(({ name }) => !usual.names.includes(name))
              .map(({ name }) => shortName(name)),
            text: odd.map((report) => `${shortName(report.name)} has ${flagsOf(report.list)}.`).join(' '),
            usual: flagsOf(usual),
          },
    addressOf: (name, part) => formatAddress(addressOf(parseMemberName(name), part)),
    nameAt: (address, part) => {
      const name = nameAt(partsOf(address), part);
      return isMemberName(name) ? shortName(name) : address;
    },
  };
}

/** The list of the first report may be wrong. The usual list replaces it, if that has the same member. */
export function listOfGroup(list: MemberList, reports: readonly Report[]): MemberList {
  const usual = usualList(reports.filter(isActive));
  return usual?.names.includes(reports[0].name) === true ? usual : list;
}

/** The members to ask after this one. A wrong list lacks some with which it has worked. A copy under a new name never worked with those. */
export function namesKnownTo(report: Report): MemberName[] {
  const { name, list, group, agreedNames = [], reachedRuns = [] } = report;
  // A new member also works with the one that it replaces.
  const reached = isActive(report) ? reachedRuns.map((run) => run.name) : [];
  const ofShards = group?.layout?.shards.flatMap(hostsOf) ?? [];
  return [
    ...new Set([
      name,
      ...list.names,
      ...ofShards,
      ...reached,
      ...(agreedNames.includes(name) ? agreedNames : []),
    ]),
  ];
}

function isActive({ phase, group }: Report): boolean {
  return phase === 'running' && group !== null;
}

/** The list that most members have. Among equals it is the one on which they last agreed, or else the best fit to those that answer. */
function usualList(reports: readonly Report[]): MemberList | undefined {
  const answering = [
    ...new Set(reports.flatMap((report) => [report, ...(report.reachedRuns ?? [])]).map(({ name }) => name)),
  ];
  const holders = (list: MemberList): number =>
    reports.filter((each) => describeList(each.list) === describeList(list)).length;
  const agreements = ({ names }: MemberList): number =>
    reports.filter(({ agreedNames }) => agreedNames?.toSorted().join() === names.toSorted().join()).length;
  const misfits = ({ names }: MemberList): number =>
    names.filter((name) => !answering.includes(name)).length +
    answering.filter((name) => !names.includes(name)).length;
  return reports
    .map(({ list }) => list)
    .sort((a, b) => holders(b) - holders(a) || agreements(b) - agreements(a) || misfits(a) - misfits(b))
    .at(0);
}

function flagsOf(list: MemberList): string {
  return shown(describeList(list).replaceAll(/[^ ,]+:\d+/g, (name) => shortName(name as MemberName)));
}

export function partAddresses(name: MemberName, { isCluster }: MemberList): string[] {
  const kinds = isCluster ? (['clients'] as const) : (['server', 'sentinel'] as const);
  return kinds.map((kind) => formatAddress(addressOf(name, kind)));
}

/** @param command as a member writes it */
export function orderLine(command: string, { program, options }: OrderWords): string {
  const [, ...words] = shown(command).split(' ');
  const member = shortName(words.pop() as MemberName);
  return line([...program, ...words, member, ...options]);
}

/** Gives the name under which a member's server is shown. */
export type Label = (member: MemberName) => string;

/** @param server undefined if the member has none, or has not created it yet */
export function serverStateOf(
  report: Report | undefined,
  server: ServerReport | undefined,
  label: Label,
): Pick<ListedMember, 'hasServer' | 'silenceLimitMs' | 'wait' | 'state' | 'serverWait'> {
  const wait = server?.view?.wait;
  const note = server?.typedNotes?.find(({ holdsServerBack }) => holdsServerBack === true);
  return {
    hasServer: Boolean(server?.view),
    silenceLimitMs: server?.silenceLimitMs,
    wait: wait && { ...wait, voters: wait.voters.map(({ name, state }) => ({ name: label(name), state })) },
    state: stateOf(report, server),
    serverWait: note && shown(note.text),
  };
}

function stateOf(report: Report | undefined, server: ServerReport | undefined): ListedMember['state'] {
  if (report === undefined) return 'silent';
  const { hasFailingDisk, hasDamagedFiles, isReady } = server ?? report;
  if (hasFailingDisk === true || server?.isFsyncOverdue === true) return 'disk fails';
  if (hasDamagedFiles === true) return 'load fails';
  if (report.phase !== 'running') return report.phase === 'retired' ? 'idle' : 'stopping';
  return isReady ? 'ready' : 'not ready';
}

export function outagesIn(author: string, notes: readonly Note[]): Roster['outages'] {
  return notes.flatMap(({ kind, text }) => (kind === 'outage' ? { author, reason: shown(text) } : []));
}

/** Each member tells a difference from its own side, so only the first note of such a kind is kept. */
function notesIn(
  reports: readonly Report[],
  words: OrderWords,
  isTold: (note: Note) => boolean,
): MemberNote[] {
  const troubles = reports.flatMap(({ trouble }) => (trouble === undefined ? [] : [sentenceOf(trouble)]));
  const notes = new Map<string, MemberNote>();
  for (const report of reports) {
    for (const note of notesOf(report)) {
      const { kind, text, detail = '', command } = note;
      if (kind === 'lost-copies' || kind === 'outage' || kind === 'missing') continue;
      if (troubles.includes(wordsOf(note)) || isTold(note)) continue;
      const key = kind === 'lists-differ' || kind === 'passwords-differ' ? kind : wordsOf(note);
      if (notes.has(key)) continue;
      notes.set(key, {
        kind: kind === 'waiting' || kind === 'only-copy' || kind === 'fault' ? kind : 'other',
        title: shown(withoutStop(text)),
        reason: shown(detail),
        command: command === undefined ? null : orderLine(command, words),
      });
    }
  }
  return [...notes.values()];
}

function failedLinksOf(report: Report): Roster['failedLinks'] {
  return notesOf(report).flatMap(({ kind, absent }) =>
    kind === 'missing' && absent !== undefined
      ? { from: shortName(report.name), to: shortName(absent.name), reason: shown(absent.reason) }
      : [],
  );
}

export function lossesIn(
  author: MemberName,
  notes: readonly Note[],
  words: OrderWords,
  label: Label,
): LostCopies[] {
  return notes.flatMap(({ loss, command, ...note }) =>
    loss === undefined
      ? []
      : {
          author: label(author),
          emptied: [...loss.empty, ...loss.newcomers].map(label),
          outdated: (loss.outdated ?? []).map(label),
          silent: loss.silent.map(label),
          best: loss.best === null ? null : label(loss.best),
          lacksMasters: loss.lacksMasters === true,
          reason: shown(reasonIn(note)),
          text: shown(wordsOf(note)),
          command: command === undefined ? null : orderLine(command, words),
        },
  );
}

function withoutStop(text: string): string {
  return text.endsWith('.') ? text.slice(0, -1) : text;
}

export function shown(text: string): string {
  return printable(bytesFromText(text));
}
