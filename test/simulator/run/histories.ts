/**
 * Records every replication history of a run, byte by byte. Checkers judge replicas, promotions and lost writes by it.
 *
 * At the end of each turn of a data server it reads the bytes that were added to the server's stream. The first server
 * that reaches an offset of a history defines the bytes there; all others must have the same. A promotion begins a
 * history that continues another one up to the offset where they part.
 *
 * Writes that a master executes without replicas are in no stream. Other servers get them with a snapshot, so the
 * processes that load such a snapshot are recorded.
 */
import type { DataService } from '../../../src/instance/launch/data-server.js';
import { toOffset } from '../../../src/replication/ids-and-offsets.js';
import { Request } from '../../../src/base/resp/request.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import type { Scene } from './scene.js';
import { SHARED_KEY_PREFIX } from '../workload/mixed-commands.js';
import { KEY_PREFIX, type Write } from '../workload/write-ledger.js';

/** An offset of a history. */
export interface Position {
  readonly replid: string;
  readonly offset: number;
}

/** The position of a command that writes or deletes a key. */
export interface KeyPosition extends Position {
  readonly isRemoval: boolean;
}

interface History {
  /** The history that this one continues, and the first offset that they do not share. */
  readonly parent: { readonly replid: string; readonly end: number } | null;
  /** Offset of the first recorded byte, and the recorded bytes from there on. */
  firstOffset: number;
  bytes: Buffer;
  length: number;
}

/** The position up to which a server's stream was read. */
interface Reader extends Position {
  readonly incarnation: number;
}

const INITIAL_BYTES = 4096;
/** Matches a command, other than a deletion, with its leading arguments that are keys. */
const WRITES = new RegExp(
  `\\r\\n(?!(?:DEL|UNLINK)\\r)[A-Za-z-]+((?:\\r\\n\\$\\d+\\r\\n(?:${KEY_PREFIX}\\d|${SHARED_KEY_PREFIX})\\S*)+)\\r\\n`,
  'gi',
);
/** Matches a deletion with all its keys. After a MIGRATE these are keys of every kind of client. */
const REMOVALS = /\r\n(?:DEL|UNLINK)((?:\r\n\$\d+\r\n\S+)+)\r\n/gi;
const KEYS = new RegExp(`\\n(${KEY_PREFIX}\\d+)`, 'g');
const FLUSHES = /\r\nFLUSHALL\r\n/gi;
/** A stream that is read from disk has this filler instead of a message. The second form is a filler's tail, at the start of a backlog. */
const FILLERS = /\*3\r\n\$8\r\nREPLCONF\r\n\$4\r\ncapa\r\n\$\d+\r\nmessage backlog\.*\r\n|^[^*]*[.g]\r\n/g;

export class Histories {
  private readonly histories = new Map<string, History>();
  private readonly readers = new Map<string, Reader>();
  /** By key: all positions of commands that write or delete it. */
  private readonly keyPositions = new Map<string, KeyPosition[]>();
  /** The positions of commands that delete all keys. */
  readonly flushes: Position[] = [];
  /** By process and history: the greatest offset that the process has reached. */
  private readonly reached = new Map<string, Map<string, number>>();
  /** By process: the writes that it loaded with a snapshot and that are in no stream. */
  private readonly loaded = new Map<string, Set<number>>();
  /** Called when a server has other bytes than the recorded history. */
  onDifference: (member: SimulatedMember, position: Position, text: string) => void = () => undefined;

  constructor(private readonly scene: Scene) {
    scene.on('turn', (member, service) => this.read(member, service));
    // A server that ends itself may have sent the bytes of its last turn to others.
    scene.on('ending', (member) => {
      if (member.dataService !== null) this.read(member, member.dataService);
    });
  }

  /** The positions of the write's key in all histories. An offset is at or before the end of its command. */
  keyPositionsOf({ number }: Write): readonly KeyPosition[] {
    return this.keyPositions.get(`${KEY_PREFIX}${number}`) ?? [];
  }

  /** All processes that ever had the write in their history, or loaded a snapshot with it. */
  processesThatHad(write: Write): Set<string> {
    const processes = new Set<string>();
    for (const [process, loaded] of this.loaded) if (loaded.has(write.number)) processes.add(process);
    const keyPositions = this.keyPositionsOf(write);
    for (const [process, reached] of this.reached) {
      for (const [replid, offset] of reached) {
        const present = { replid, offset };
        if (keyPositions.some((past) => this.includes(present, past))) processes.add(process);
      }
    }
    return processes;
  }

  /** Whether the history at `present` contains the position `past`. */
  includes(present: Position, past: Position): boolean {
    let current: Position | null = present;
    const seen = new Set<string>();
    while (current !== null && !seen.has(current.replid)) {
      if (current.replid === past.replid) return current.offset >= past.offset;
      seen.add(current.replid);
      const parent: History['parent'] = this.histories.get(current.replid)?.parent ?? null;
      current =
        parent === null ? null : { replid: parent.replid, offset: Math.min(parent.end - 1, current.offset) };
    }
    return false;
  }

  /** Reads the bytes that the server has added since the last call. */
  read(member: SimulatedMember, service: DataService): void {
    const { history } = service.replication;
    const { stream, identity } = history;
    const { replid, previous } = identity;
    const { offset } = stream;
    const { incarnation } = member.process;
    const last = this.readers.get(member.name);
    const isSame = last !== undefined && last.incarnation === incarnation && last.replid === replid;
    if (isSame && last.offset === offset) return;
    this.readers.set(member.name, { replid, offset, incarnation });
    const known = this.historyOf(replid, previous, offset);
    this.recordReached(processName(member), replid, offset);
    // A promoted replica continues its stream. After a snapshot a stream begins anew.
    const isContinued =
      isSame || (last !== undefined && last.incarnation === incarnation && last.replid === previous?.replid);
    const { backlog } = stream;
    if (!isContinued || offset < last.offset || (backlog?.first ?? offset) > last.offset + 1) {
      this.recordLoaded(member, service);
    }
    if (backlog === null || backlog.length === 0) return;
    const from = Math.max(isContinued ? last.offset + 1 : 0, backlog.first);
    if (from > offset) return;
    const cursor = backlog.open(toOffset(from));
    const pieces: Buffer[] = [];
    for (let piece = cursor.read(Infinity); piece !== null; piece = cursor.read(Infinity)) pieces.push(piece);
    cursor.close();
    const bytes = Buffer.concat(pieces);
    const parted = previous === null ? from : Math.min(Math.max(from, previous.end), offset + 1);
    if (previous !== null && parted > from) {
      const parent = this.historyOf(previous.replid, null, parted - 1);
      this.compare(member, previous.replid, parent, from, bytes.subarray(0, parted - from));
    }
    this.compare(member, replid, known, parted, bytes.subarray(parted - from));
  }

  private compare(
    member: SimulatedMember,
    replid: string,
    history: History,
    from: number,
    bytes: Buffer,
  ): void {
    if (bytes.length === 0) return;
    if (history.length === 0) history.firstOffset = from;
    const end = history.firstOffset + history.length;
    // Bytes in a gap were seen at no server and cannot be compared. The record continues behind the gap.
    if (from > end) {
      history.length = 0;
      history.firstOffset = from;
    }
    const skipped = Math.max(0, history.firstOffset - from);
    const start = from + skipped - history.firstOffset;
    const shared = bytes.subarray(skipped, skipped + Math.max(0, history.length - start));
    this.check(member, replid, from, bytes);
    const fresh = bytes.subarray(skipped + shared.length);
    if (fresh.length > 0) this.append(replid, history, fresh);
  }

  /** Compares bytes with those that are recorded. A replica that catches up gets those of earlier histories too. */
  private check(
    member: SimulatedMember,
    replid: string,
    from: number,
    bytes: Buffer,
    later: readonly string[] = [],
  ): void {
    const history = this.histories.get(replid);
    if (history === undefined || later.includes(replid)) return;
    const { parent, firstOffset } = history;
    if (parent !== null && from < parent.end)
      this.check(member, parent.replid, from, bytes.subarray(0, parent.end - from), [...later, replid]);
    const start = Math.max(from, firstOffset);
    const end = Math.min(from + bytes.length, firstOffset + history.length);
    if (start >= end) return;
    const seen = bytes.subarray(start - from, end - from);
    const recorded = history.bytes.subarray(start - firstOffset, end - firstOffset);
    if (seen.equals(recorded)) return;
    const restored = withMessages(seen, recorded);
    const at = firstDifference(restored, withMessages(recorded, restored));
    if (at === seen.length) return;
    const text = `${quote(seen, at)} where the history has ${quote(recorded, at)}`;
    this.onDifference(member, { replid, offset: start + at }, text);
  }

  private append(replid: string, history: History, bytes: Buffer): void {
    const length = history.length + bytes.length;
    if (length > history.bytes.length) {
      const larger = Buffer.alloc(length * 2);
      history.bytes.copy(larger, 0, 0, history.length);
      history.bytes = larger;
    }
    bytes.copy(history.bytes, history.length);
    const base = history.firstOffset + history.length;
    history.length = length;
    const text = bytes.latin1Slice();
    for (const { index } of text.matchAll(FLUSHES)) this.flushes.push({ replid, offset: base + index });
    this.recordKeyPositions(text.matchAll(WRITES), { replid, offset: base, isRemoval: false });
    this.recordKeyPositions(text.matchAll(REMOVALS), { replid, offset: base, isRemoval: true });
  }

  /** @param start the position at which the searched text begins */
  private recordKeyPositions(matches: Iterable<RegExpExecArray>, start: KeyPosition): void {
    for (const match of matches) {
      const [whole, keys] = match;
      const keyPosition = { ...start, offset: start.offset + match.index + whole.length - 1 };
      for (const [, key] of keys.matchAll(KEYS)) {
        const keyPositions = this.keyPositions.get(key) ?? [];
        keyPositions.push(keyPosition);
        this.keyPositions.set(key, keyPositions);
      }
    }
  }

  private historyOf(
    replid: string,
    parent: { readonly replid: string; readonly end: number } | null,
    offset: number,
  ): History {
    const known = this.histories.get(replid);
    if (known !== undefined) {
      // A resynchronized replica names no parent history; a promoted one does.
      if (known.parent !== null || parent === null) return known;
    }
    const history: History = {
      parent,
      firstOffset: known?.firstOffset ?? offset + 1,
      bytes: known?.bytes ?? Buffer.alloc(INITIAL_BYTES),
      length: known?.length ?? 0,
    };
    this.histories.set(replid, history);
    return history;
  }

  private recordLoaded(member: SimulatedMember, { server }: DataService): void {
    const [database] = server.keyspace.databases;
    const isInNoStream = (write: Write): boolean => this.keyPositionsOf(write).length === 0;
    const loaded = this.scene.writes.all.filter((write) => isInNoStream(write) && database.exists(write.key));
    const process = processName(member);
    const before = this.loaded.get(process) ?? [];
    this.loaded.set(process, new Set([...before, ...loaded.map(({ number }) => number)]));
  }

  private recordReached(process: string, replid: string, offset: number): void {
    const reached = this.reached.get(process) ?? new Map<string, number>();
    reached.set(replid, Math.max(offset, reached.get(replid) ?? 0));
    this.reached.set(process, reached);
  }
}

/** One of the processes that a member has had, for example `server-1 3`. */
export function processName({ name, process }: SimulatedMember): string {
  return `${name} ${process.incarnation}`;
}

/** Replaces each filler for which the other stream has one message of the same length. */
function withMessages(stream: Buffer, other: Buffer): Buffer {
  const restored = Buffer.from(stream);
  const request = new Request();
  for (const { 0: filler, index } of stream.latin1Slice().matchAll(FILLERS)) {
    const end = index + filler.length;
    const isMessage =
      request.locate(other, index, end) &&
      request.end === end &&
      /^(s?publish|replconf capa message) /i.test(request.texts().join(' '));
    if (isMessage || filler[0] !== '*') other.copy(restored, index, index, end);
  }
  return restored;
}

function firstDifference(a: Buffer, b: Buffer): number {
  for (let index = 0; index < a.length; index++) if (a[index] !== b[index]) return index;
  return a.length;
}

function quote(bytes: Buffer, at: number): string {
  return JSON.stringify(bytes.latin1Slice(Math.max(0, at - 30), Math.min(bytes.length, at + 30)));
}
