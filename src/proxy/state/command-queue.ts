/**
 * The commands of one client that have no reply yet, with their bytes. Commands are numbered from 0 in the order of their arrival.
 * Positions count the bytes that the client has sent. They are kept small and in a plain array, because V8 gives each field that has
 * once held a number from a Float64Array, or a large one, an object of its own. That spreads to all offsets on the hot path.
 */
import { DEFAULT_KNOBS } from '../../base/platform/tuning-constants.js';
import { effectOf, isBlocking, Kind, kindWithoutArguments } from '../commands/kinds.js';
import { kindOfArguments } from '../commands/command-table.js';
import { ByteQueue, type MemoryAccount } from '../framing/byte-queue.js';
import { argumentsOf, CommandScanner } from '../framing/command-scanner.js';
import { errorTextOf } from '../framing/reply-scanner.js';
import type { Output } from '../framing/output.js';
import { INCOMPLETE, INVALID } from '../framing/scanner.js';

const FIRST_CAPACITY = 16;
/** The size of one queue entry: a command's kind and end position. */
const ENTRY_BYTES = 9;

export class CommandQueue {
  /** The oldest command without a reply. */
  head = 0;
  /** The next command to send. Those from `head` up to it are in flight. */
  sent = 0;
  /** The command that has not arrived completely. */
  tail = 0;
  /** The latest command that may block. */
  lastBlocking = -1;
  /** Whether {@link settled} has a reply. The hot path reads this field, because the size of a map is two dereferences away. */
  hasSettled = false;
  /** Why the bytes after the last command are invalid; null if nothing is wrong. */
  protocolError: string | null = null;

  private readonly bytes: ByteQueue;
  private readonly scanner = new CommandScanner();
  private readonly settledReplies = new Map<number, Buffer>();
  /** Ring buffers of the commands' kinds and ends, indexed by the low bits of a command's number. */
  private kinds = new Uint8Array(FIRST_CAPACITY);
  private ends = new Array<number>(FIRST_CAPACITY).fill(0);
  private mask = FIRST_CAPACITY - 1;
  private headPosition = 0;
  private sentPosition = 0;
  private scannedPosition = 0;
  private uploadPosition = 0;
  private keptPosition = 0;
  /** Copies of forgotten commands whose arguments are needed when their reply comes. */
  private readonly saved = new Map<number, Buffer>();
  private savedBytes = 0;
  /** The commands below this number were examined by {@link forgetSent}. */
  private forgottenEnd = 0;

  constructor(
    private readonly account: MemoryAccount,
    private readonly lastPosition = DEFAULT_KNOBS.proxyLastQueuePosition,
  ) {
    this.bytes = new ByteQueue(account);
  }

  get isEmpty(): boolean {
    return this.head === this.tail;
  }

  get hasPartial(): boolean {
    return this.keptPosition + this.bytes.length > this.startOf(this.tail);
  }

  /** The bytes that are kept, and those that the last command has announced. */
  get neededBytes(): number {
    return this.bytes.length + this.scanner.missingBytes;
  }

  /** The memory that {@link forgetSent} does not free. */
  get entryBytes(): number {
    return (this.tail - this.head) * ENTRY_BYTES + this.savedBytes;
  }

  get partialKind(): Kind {
    return this.scanner.kind;
  }

  /** Replies that are decided without the current server, by command number. Their commands are not sent. */
  get settled(): ReadonlyMap<number, Buffer> {
    return this.settledReplies;
  }

  settle(number: number, reply: Buffer): void {
    this.settledReplies.set(number, reply);
    this.hasSettled = true;
  }

  takeSettled(): Buffer | undefined {
    const { settledReplies, head } = this;
    const reply = settledReplies.get(head);
    settledReplies.delete(head);
    this.hasSettled = settledReplies.size > 0;
    return reply;
  }

  kindOf(number: number): Kind {
    return this.kinds[number & this.mask];
  }

  lengthOf(number: number): number {
    return this.ends[number & this.mask] - this.startOf(number);
  }

  /** Whether all bytes of the command are stored, so that it can be resent. */
  isKept(number: number): boolean {
    return this.startOf(number) >= this.keptPosition;
  }

  /** Whether the link has the start of the next command, or an earlier link had a start that is forgotten. Nothing else may be sent before its end. */
  get isInsideCommand(): boolean {
    const start = this.startOf(this.sent);
    return this.sentPosition > start || this.keptPosition > start;
  }

  /** The bytes of the incomplete command that were not sent. All other commands must be sent. */
  get unsentPartialBytes(): number {
    return this.scannedPosition - this.sentPosition;
  }

  /** A view of a command, valid until the queue changes. Empty if the command is forgotten. */
  bytesOf(number: number): Buffer {
    if (!this.isKept(number)) return this.saved.get(number) ?? Buffer.alloc(0);
    return this.view(this.startOf(number), this.ends[number & this.mask]);
  }

  append(chunk: Buffer): void {
    const { bytes, scanner } = this;
    bytes.append(chunk, 0, chunk.length);
    const { buffer, end } = bytes;
    const shift = this.keptPosition - bytes.start;
    let at = this.scannedPosition - shift;
    while (at < end) {
      const next = scanner.scan(buffer, at, end);
      if (next === INCOMPLETE) {
        at = scanner.position;
        break;
      }
      if (next === INVALID) {
        this.protocolError = scanner.problem;
        break;
      }
      at = next;
      this.push(scanner.kind, next + shift);
    }
    this.scannedPosition = at + shift;
  }

  /** Reserves the memory for the rest of the argument that is arriving. */
  reserveArgument(): void {
    this.bytes.expect(this.scanner.missingBytes);
  }

  /** Whether more of the only command has arrived since the last call. The server has not seen it, and considers the client idle. */
  takeUploadProgress(): boolean {
    const before = this.uploadPosition;
    this.uploadPosition = this.scannedPosition;
    return this.isEmpty && this.hasPartial && this.uploadPosition > before;
  }

  /** Adds one complete command whose kind is known. */
  appendCommand(source: Buffer, start: number, end: number, kind: Kind): void {
    this.bytes.append(source, start, end);
    this.scannedPosition += end - start;
    this.push(Kind.Other, this.scannedPosition);
    this.kinds[(this.tail - 1) & this.mask] = kind;
  }

  /** Holds the kept commands, until the queue changes. */
  get buffer(): Buffer {
    return this.bytes.buffer;
  }

  /** The start of a kept command in {@link buffer}. It is the end of the command before. */
  offsetOf(number: number): number {
    return this.startOf(number) - this.keptPosition + this.bytes.start;
  }

  shift(): void {
    const end = this.ends[this.head & this.mask];
    if (this.head < this.forgottenEnd) this.unsave(this.head);
    this.head++;
    this.headPosition = end;
    if (this.sent < this.head) this.rewind();
    if (end > this.keptPosition) this.dropUpTo(end);
    if (end > this.lastPosition) this.countFromHead();
  }

  sendUpTo(end: number, output: Output): void {
    if (end === this.sent) return;
    this.sendBytes(this.startOf(end), output);
    this.sent = end;
  }

  /** Counts the next command as sent, because it is settled or was sent in another form. */
  skip(): void {
    this.sentPosition = this.startOf(++this.sent);
  }

  /** Sends what has arrived of the last command. All others must be sent. */
  sendPartial(output: Output): void {
    this.sendBytes(this.scannedPosition, output);
  }

  /** The commands that were not sent, and the part of the next one. */
  copyUnsent(): Buffer {
    return Buffer.from(this.buffer.subarray(this.offsetOf(this.sent), this.bytes.end));
  }

  /** Sends all bytes without parsing them. The queue is unusable afterwards. */
  sendAll(output: Output): void {
    this.sendBytes(this.keptPosition + this.bytes.length, output);
  }

  /** Whether the only command is incomplete, and a server would refuse it already if the client has to log in. */
  get needsLogin(): boolean {
    return this.isEmpty && this.scanner.problemWithoutLogin !== null;
  }

  /** The reply to a PING shows whether the client has to log in. */
  refuseWithoutLogin(pingReply: Buffer): void {
    if (errorTextOf(pingReply).startsWith('NOAUTH')) this.protocolError ??= this.scanner.problemWithoutLogin;
  }

  /** Drops what has arrived of the last command. It must be the only one, and be settled. */
  dropPartial(): void {
    this.dropUpTo(this.scannedPosition);
  }

  /** Counts all commands as not sent. */
  rewind(): void {
    this.sent = this.head;
    this.sentPosition = this.headPosition;
  }

  /** Frees the bytes that were sent. These commands cannot be sent again. */
  forgetSent(): void {
    for (let number = Math.max(this.head, this.forgottenEnd); number < this.sent; number++) {
      const kind = this.kindOf(number);
      const plainKind = kindWithoutArguments(kind);
      if (plainKind !== null && effectOf(plainKind) === effectOf(kind))
        this.kinds[number & this.mask] = plainKind;
      else this.save(number);
    }
    this.forgottenEnd = this.sent;
    if (this.sentPosition > this.keptPosition) this.dropUpTo(this.sentPosition);
  }

  /** Frees the memory that a burst has left. */
  trim(): void {
    this.bytes.trim();
    if (this.isEmpty && this.kinds.length > FIRST_CAPACITY) this.resize(FIRST_CAPACITY);
  }

  free(): void {
    this.bytes.free();
    this.head = this.sent = this.tail;
    this.resize(FIRST_CAPACITY);
  }

  private push(scannedKind: Kind, end: number): void {
    if (this.tail - this.head > this.mask) this.resize(this.kinds.length * 2);
    const index = this.tail & this.mask;
    this.ends[index] = end;
    this.kinds[index] = scannedKind <= Kind.Other ? scannedKind : this.exactKind(scannedKind);
    if (scannedKind > Kind.Other && isBlocking(this.kinds[index])) this.lastBlocking = this.tail;
    this.tail++;
  }

  private exactKind(kind: Kind): Kind {
    if (!this.isKept(this.tail)) return kindWithoutArguments(kind) ?? Kind.Other;
    if (kind === Kind.ByArguments) return kindOfArguments(argumentsOf(this.bytesOf(this.tail)));
    const takesNoArguments =
      kind === Kind.Multi || kind === Kind.Discard || kind === Kind.Reset || kind === Kind.Unwatch;
    // With arguments such a command only gets an error, so it is treated as a read.
    return takesNoArguments && argumentsOf(this.bytesOf(this.tail)).length > 1 ? Kind.Read : kind;
  }

  private startOf(number: number): number {
    return number === this.head ? this.headPosition : this.ends[(number - 1) & this.mask];
  }

  private view(from: number, to: number): Buffer {
    const shift = this.keptPosition - this.bytes.start;
    return this.bytes.buffer.subarray(from - shift, to - shift);
  }

  private sendBytes(to: number, output: Output): void {
    const shift = this.keptPosition - this.bytes.start;
    if (to > this.sentPosition) output.add(this.bytes.buffer, this.sentPosition - shift, to - shift);
    this.sentPosition = to;
  }

  private dropUpTo(position: number): void {
    this.bytes.drop(position - this.keptPosition);
    this.keptPosition = position;
  }

  private countFromHead(): void {
    const { headPosition, ends, mask } = this;
    for (let number = this.head; number < this.tail; number++) ends[number & mask] -= headPosition;
    this.headPosition = 0;
    this.sentPosition -= headPosition;
    this.scannedPosition -= headPosition;
    this.uploadPosition -= headPosition;
    this.keptPosition -= headPosition;
  }

  private save(number: number): void {
    const copy = Buffer.from(this.bytesOf(number));
    this.saved.set(number, copy);
    this.savedBytes += copy.length;
  }

  private unsave(number: number): void {
    this.savedBytes -= this.saved.get(number)?.length ?? 0;
    this.saved.delete(number);
  }

  private resize(capacity: number): void {
    const kinds = new Uint8Array(capacity);
    const ends = new Array<number>(capacity).fill(0);
    for (let number = this.head; number < this.tail; number++) {
      kinds[number & (capacity - 1)] = this.kinds[number & this.mask];
      ends[number & (capacity - 1)] = this.ends[number & this.mask];
    }
    this.account.usedBytes += (capacity - this.kinds.length) * ENTRY_BYTES;
    this.kinds = kinds;
    this.ends = ends;
    this.mask = capacity - 1;
  }
}
