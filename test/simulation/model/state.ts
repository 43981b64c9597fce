/** The abstract state of a durable group. Equal records and equal servers are one object, so a state is a few numbers. */
import type {
  GroupMember,
  GroupRecord,
  Membership,
} from '../../../src/failover/durable/membership-record.js';
import type { HistoryPosition } from '../../../src/failover/durable/history-position.js';
import { NO_MEMBER, type MemberId, type Term } from '../../../src/failover/durable/term.js';

/** The index of a server, which is named A, B, C, D or E. */
export type Place = number;
export const NOBODY: Place = -1;
const NAMES = 'ABCDE';
const IDS = [...NAMES].map((name) => name.toLowerCase().repeat(40) as MemberId);

/** A stream has one character for each offset: a digit is the first record of that term, and a letter is a write. */
export type Stream = string;
export const WRITES = 'xyz';

export interface Leading {
  /** The last record of this term that is committed. */
  readonly committed: GroupRecord | null;
  /** The next record, which is in the file and not in the stream yet. */
  readonly proposal: GroupRecord | null;
  /** The offset that each replica has acknowledged, as one digit for each place. */
  readonly offsets: string;
  /** A bit for each voter that has saved the present record. */
  readonly informed: number;
  readonly acknowledgedOffset: number;
  /** A master of a later term lacks the stream after this offset; null if there is no such master. */
  readonly replacedAtOffset: number | null;
}

export interface Server {
  readonly kind: 'copy' | 'witness' | 'wiped';
  readonly promised: number;
  readonly record: GroupRecord | null;
  /** The group file, if a restart can find it behind the memory. */
  readonly file: { readonly promised: number; readonly record: GroupRecord | null } | null;
  readonly stream: Stream;
  /** The kernel has the stream up to this offset at least, and the disk up to that one. */
  readonly writtenOffset: number;
  readonly syncedOffset: number;
  /** The place in the mark of an orderly stop, while that is in the file. */
  readonly stoppedAt: Stream | null;
  readonly isRecovering: boolean;
  readonly isRestored: boolean;
  readonly leading: Leading | null;
  /**
   * A fact that the rules do not see: it has lost power with `everysec`, and has not caught up since. Beside a witness the table
   * promises only one failure, so any restart that has shortened the stream counts there.
   */
  readonly isInDoubt: boolean;
}

/** A server in a state. The number is the same for equal servers. */
export type Known = Server & { readonly number: number };

export interface State {
  readonly servers: readonly Known[];
  /** The counts that the bounds limit. */
  readonly terms: number;
  readonly restarts: number;
  readonly changes: number;
  /** For each write, a bit for each copy that counted for its acknowledgement; 0 while it is not acknowledged. */
  readonly holders: readonly number[];
  /** The server that has been away for some seconds while the others served. */
  readonly longAway: Place;
  /** A bit for each copy that a master has left out, and that has not saved a record which counts it again. */
  readonly leftOut: number;
  /** The broken promise; null if there is none. */
  readonly violation: string | null;
}

export const nameOf = (place: Place): string => NAMES[place];
export const idOf = (place: Place): MemberId => IDS[place];
export const placeOf = (id: MemberId): Place => IDS.indexOf(id);
export const bit = (place: Place): number => 1 << place;
export const bitsOf = (ids: readonly MemberId[]): number =>
  ids.reduce((bits, id) => bits | bit(placeOf(id)), 0);
const SETS = Array.from({ length: 32 }, (_, bits) => [0, 1, 2, 3, 4].filter((place) => bits & bit(place)));
export const placesIn = (bits: number): readonly Place[] => SETS[bits];
export const namesIn = (bits: number): string => placesIn(bits).map(nameOf).join('');
export const memberAt = (place: Place): GroupMember => ({ id: idOf(place), host: nameOf(place), port: 1 });

/** Each candidate of the model takes the next number, so the owner of a term decides nothing. */
export const termOf = (number: number): Term => ({ number, owner: NO_MEMBER });

export function historyOf(stream: Stream): HistoryPosition {
  return { term: termOf(Number(stream.replace(/\D/g, '').at(-1) ?? 0)), offset: stream.length };
}

/** The result for a key, which is computed once. */
export function cached<Key, Value>(cache: Map<Key, Value>, key: Key, compute: () => Value): Value {
  let value = cache.get(key);
  if (value === undefined) cache.set(key, (value = compute()));
  return value;
}

const recordsByText = new Map<string, GroupRecord>();
const recordNumbers = new Map<GroupRecord, number>();
const serversByText = new Map<string, Known>();

export function describeRecord(record: GroupRecord): string {
  const { term, version, master, former, away, witnesses, since, list } = record;
  const names = ({ members }: Membership): string => members.map(describeVoter).sort().join('');
  return [
    `${term.number}.${version} of ${nameOf(placeOf(master))}`,
    `${record.acknowledgements + 1} of ${names(record)}${former === null ? '' : ` and of ${names(former)}`}`,
    ...(witnesses.length === 0 ? [] : [`witness ${namesIn(bitsOf(witnesses))}`]),
    ...(away.length === 0 ? [] : [`away ${namesIn(bitsOf(away))}`]),
    ...(since === null ? [] : [`since ${since.term.number}:${since.offset}`]),
    ...(list === undefined
      ? []
      : [`list ${list.names.join('')} without ${namesIn(bitsOf(list.dismissed)) || '-'}`]),
  ].join(', ');
}

function describeVoter({ id, name }: GroupMember): string {
  const own = nameOf(placeOf(id));
  return (name ?? own) === own ? own : `${own}(as ${name})`;
}

export function knownRecord(record: GroupRecord): GroupRecord {
  return cached(recordsByText, describeRecord(record), () => {
    const known = { ...record, members: record.members.toSorted((a, b) => placeOf(a.id) - placeOf(b.id)) };
    recordNumbers.set(known, recordNumbers.size + 1);
    return known;
  });
}

/** @param record one that {@link knownRecord} has returned */
export const numberOf = (record: GroupRecord | null): number =>
  record === null ? 0 : recordNumbers.get(record)!;

export type Draft<Value> = { -readonly [Name in keyof Value]: Value[Name] };

// These three name each field, because the spread of objects with many shapes would take most of the search's time.

export function draftLeading(leading: Leading): Draft<Leading> {
  const { committed, proposal, offsets, informed, acknowledgedOffset, replacedAtOffset } = leading;
  return { committed, proposal, offsets, informed, acknowledgedOffset, replacedAtOffset };
}

export function draftServer(server: Server): Draft<Known> {
  return {
    number: 0,
    kind: server.kind,
    promised: server.promised,
    record: server.record,
    file: server.file,
    stream: server.stream,
    writtenOffset: server.writtenOffset,
    syncedOffset: server.syncedOffset,
    stoppedAt: server.stoppedAt,
    isRecovering: server.isRecovering,
    isRestored: server.isRestored,
    leading: server.leading,
    isInDoubt: server.isInDoubt,
  };
}

export function draftState(state: State): Draft<State> {
  const { servers, terms, restarts, changes, holders, longAway, leftOut, violation } = state;
  return { servers, terms, restarts, changes, holders, longAway, leftOut, violation };
}

export function knownServer(server: Server): Known {
  const { file, leading } = server;
  const text = String.fromCharCode(
    server.kind.length,
    server.promised,
    numberOf(server.record),
    file === null ? 0 : 1 + file.promised,
    numberOf(file?.record ?? null),
    server.writtenOffset,
    server.syncedOffset,
    (server.isRecovering ? 1 : 0) + (server.isRestored ? 2 : 0) + (server.isInDoubt ? 4 : 0),
    numberOf(leading?.committed ?? null),
    numberOf(leading?.proposal ?? null),
    leading?.informed ?? 0,
    leading?.acknowledgedOffset ?? 0,
    leading?.replacedAtOffset ?? 0,
  );
  return cached(serversByText, `${text}${server.stream} ${server.stoppedAt} ${leading?.offsets}`, () => {
    const known = draftServer(server);
    known.number = serversByText.size;
    return known;
  });
}

export function withServer(state: State, place: Place, server: Server): Draft<State> {
  const next = draftState(state);
  const servers = state.servers.slice();
  servers[place] = knownServer(server);
  next.servers = servers;
  return next;
}

const withoutFiles = new Map<Known, Known>();

/** When no restart is left, states that differ only in their files have the same future. */
export function forgetFiles(state: State): State {
  const next = draftState(state);
  next.servers = state.servers.map((server) =>
    cached(withoutFiles, server, () =>
      knownServer({ ...server, file: null, writtenOffset: 0, syncedOffset: 0, stoppedAt: null }),
    ),
  );
  return next;
}

const mirror = (place: Place): Place => (place === 1 || place === 2 ? 3 - place : place);
const mirrorBits = (bits: number): number => (bits & ~6) | ((bits & 2) << 1) | ((bits & 4) >> 1);
const mirrorNumbers = new Map<Known, number>();

function mirrorRecord(record: GroupRecord | null): GroupRecord | null {
  if (record === null) return null;
  const mirrorId = (id: MemberId): MemberId => idOf(mirror(placeOf(id)));
  const mirrored = ({ acknowledgements, members }: Membership): Membership => ({
    acknowledgements,
    members: members.map(({ id }) => memberAt(mirror(placeOf(id)))),
  });
  return knownRecord({
    ...record,
    ...mirrored(record),
    former: record.former && mirrored(record.former),
    master: mirrorId(record.master),
    away: record.away.map(mirrorId).sort(),
    witnesses: record.witnesses.map(mirrorId),
  });
}

function mirrorNumber(server: Known): number {
  const { record, file, leading } = server;
  return cached(mirrorNumbers, server, () => {
    const mirrored = leading && {
      ...leading,
      committed: mirrorRecord(leading.committed),
      proposal: mirrorRecord(leading.proposal),
      offsets: [...leading.offsets].map((_, place) => leading.offsets[mirror(place)]).join(''),
      informed: mirrorBits(leading.informed),
    };
    return knownServer({
      ...server,
      record: mirrorRecord(record),
      file: file && { ...file, record: mirrorRecord(file.record) },
      leading: mirrored,
    }).number;
  });
}

/** Two characters, because there can be more servers than one character can count. */
const charactersOf = (number: number): string => String.fromCharCode(number & 0xffff, number >> 16);

/** The same for equal servers at these places. */
export function keyOfServers({ servers }: State, places: number): string {
  let key = String.fromCharCode(places);
  for (const place of placesIn(places)) key += charactersOf(servers[place].number);
  return key;
}

/** @param isSymmetric B and C begin alike, so a state has the same key as the one in which they change places */
export function keyOf(state: State, isSymmetric: boolean): string {
  const { servers, holders, longAway, leftOut } = state;
  const plain = servers.map(({ number }) => number);
  plain.push(longAway + 1, leftOut, ...holders);
  let least = plain;
  if (isSymmetric) {
    const mirrored = servers.map((_, place) => mirrorNumber(servers[mirror(place)]));
    mirrored.push(mirror(longAway) + 1, mirrorBits(leftOut), ...holders.map(mirrorBits));
    const first = plain.findIndex((number, index) => number !== mirrored[index]);
    if (mirrored[first] < plain[first]) least = mirrored;
  }
  const codes = [state.terms, state.restarts, state.changes];
  for (const number of least) codes.push(number & 0xffff, number >> 16);
  return String.fromCharCode(...codes);
}
