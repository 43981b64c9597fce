/** The reports of the members of `vedette serve`, in the terms of the observer. Pure. */
import { formatAddress } from '../../client/address.js';
import { line } from '../../monitoring/model/findings/shell.js';
import { partsOf, printable } from '../../monitoring/reading/member-text.js';
import type { ListedMember, MemberNote, Roster } from '../../monitoring/reading/reading.js';
import { bytesFromText } from '../../resp/ascii.js';
import {
  addressOf,
  describeList,
  nameAt,
  shortName,
  type MemberList,
  type MemberName,
} from '../../serve/member-list.js';
import { kindOfNote, missingIn, splitNote } from '../../serve/note-kinds.js';
import { sentenceOf, type Report } from '../../serve/report.js';

/** The words around an order such as `group accept-loss a`, with which it reaches the members as this program does. */
export interface OrderWords {
  readonly program: readonly string[];
  readonly options: readonly string[];
}

export const PLAIN_ORDERS: OrderWords = { program: ['vedette'], options: [] };

export function rosterOf(list: MemberList, reports: readonly Report[], words: OrderWords): Roster {
  const active = reports.filter(
    ({ phase, trouble, group }) => phase === 'running' && trouble === undefined && group !== null,
  );
  const usual = usualList(active) ?? list;
  const odd = active.filter((report) => describeList(report.list) !== describeList(usual));
  // A silent name that only another list has is no member that is down.
  const names = new Set([...(odd.length === 0 ? list : usual).names, ...reports.map(({ name }) => name)]);
  const isOfOtherList = (name: MemberName): boolean => odd.length > 0 && !names.has(name);
  return {
    isFormed:
      reports.length === 0 || reports.some(({ group, trouble }) => group !== null || trouble !== undefined),
    members: [...names].map((name) => ({
      name: shortName(name),
      addresses: [...new Set([name, ...partAddresses(name, list)])],
      isWitness: list.witnesses.includes(name),
      state: stateOf(reports.find((report) => report.name === name)),
    })),
    notes: notesIn(reports, words, (sentence) => {
      const name =
        missingIn(sentence)?.name ?? (/^Waiting for (\S+): /.exec(sentence)?.[1] as MemberName | undefined);
      return (
        (odd.length > 0 && kindOfNote(sentence) === 'lists-differ') ||
        (name !== undefined && isOfOtherList(name))
      );
    }),
    otherLists:
      odd.length === 0
        ? undefined
        : {
            members: odd.map(({ name }) => shortName(name)),
            text: odd.map((report) => `${shortName(report.name)} has ${flagsOf(report.list)}.`).join(' '),
            usual: flagsOf(usual),
          },
    nameAt: (address, part) => shortName(nameAt(partsOf(address), part)),
  };
}

/** The list that most members have. Among equals it is the one that fits best to those which answer. */
function usualList(reports: readonly Report[]): MemberList | undefined {
  // This program asks only the members of one list, which may be the wrong one.
  const answering = [
    ...new Set(reports.flatMap((report) => [report, ...(report.reachedRuns ?? [])]).map(({ name }) => name)),
  ];
  const holders = (list: MemberList): number =>
    reports.filter((each) => describeList(each.list) === describeList(list)).length;
  const misfits = ({ names }: MemberList): number =>
    names.filter((name) => !answering.includes(name)).length +
    answering.filter((name) => !names.includes(name)).length;
  return reports
    .map(({ list }) => list)
    .sort((a, b) => holders(b) - holders(a) || misfits(a) - misfits(b))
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

function stateOf(report: Report | undefined): ListedMember['state'] {
  if (report === undefined) return 'silent';
  if (report.phase !== 'running') return report.phase === 'retired' ? 'idle' : 'stopping';
  return report.isReady ? 'ready' : 'not ready';
}

/** Each member tells a difference from its own side, so only the first note of such a kind is kept. */
function notesIn(
  reports: readonly Report[],
  words: OrderWords,
  isTold: (sentence: string) => boolean,
): MemberNote[] {
  const troubles = reports.flatMap(({ trouble }) => (trouble === undefined ? [] : [sentenceOf(trouble)]));
  const notes = new Map<string, MemberNote>();
  for (const { name: author, notes: sentences } of reports) {
    for (const sentence of sentences.filter((each) => !troubles.includes(each) && !isTold(each))) {
      const kind = kindOfNote(sentence);
      const missing = missingIn(sentence);
      const { text, command } = splitNote(sentence);
      const key = missing?.name ?? (kind.endsWith('-differ') ? kind : sentence);
      if (notes.has(key)) continue;
      notes.set(key, {
        kind:
          kind === 'missing' || kind === 'lost-copies' || kind === 'only-copy' || kind === 'waiting'
            ? kind
            : 'other',
        member: shortName(missing?.name ?? author),
        text: shown(
          missing === null ? text : `${author} does not reach ${missing.name}. The cause: ${missing.reason}.`,
        ),
        command: command === null ? null : orderLine(command, words),
      });
    }
  }
  return [...notes.values()];
}

function shown(text: string): string {
  return printable(bytesFromText(text));
}
