/** Records a command's change of the connection's state when its reply arrives. */
import { isWord, toLowerAscii } from '../../base/resp/ascii.js';
import { withTaggedCursor } from '../commands/scan-cursors.js';
import { isQueued, Kind } from '../commands/kinds.js';
import { argumentsOf } from '../framing/command-scanner.js';
import { ArrayElementPrefixes } from '../framing/array-element-prefixes.js';
import { beginningOf, elementsOf, isErrorReply, ReplyType } from '../framing/reply-scanner.js';
import type { CommandQueue } from './command-queue.js';
import type { ConnectionState } from './connection-state.js';
import type { TrackingPeer } from './client-tracking.js';
import { Transaction } from './transaction.js';
import type { ProxyResources } from '../resources.js';

/** The error of a script that the server has compiled and run. */
const SCRIPT_FAILED = / script: [0-9a-f]{40}/;
/** The only errors within a transaction that do not make its EXEC fail. */
const HARMLESS = /^-ERR (?:MULTI calls can not be nested|WATCH inside MULTI is not allowed)/;

/** Receives the further pieces of a streamed reply to EXEC. */
export type StreamedExec = Pick<ArrayElementPrefixes, 'add'>;

export class StateRecorder {
  constructor(
    private readonly context: ProxyResources,
    private readonly queue: CommandQueue,
    private readonly state: ConnectionState,
    private readonly peer: TrackingPeer,
  ) {}

  /** Records the effect of the oldest command in the queue. Returns the reply for the client. */
  record(reply: Buffer, cursorTag: number): Buffer {
    const { state, queue } = this;
    const kind = queue.kindOf(queue.head);
    const command = queue.bytesOf(queue.head);
    const { transaction } = state;
    if (transaction === null) return this.recordExecuted(kind, command, reply, cursorTag);
    if (kind === Kind.Exec) return this.recordExec(transaction, reply, cursorTag);
    if (isErrorReply(reply)) transaction.hasFailed ||= !HARMLESS.test(beginningOf(reply));
    else if (isQueued(kind)) transaction.add(kind, command);
    else this.recordSuccess(kind, command, reply);
    return reply;
  }

  /** Called when the client has received replies from an earlier link, whose keys no server tracks. */
  onRecoveredReplies(): void {
    this.peer.flushCache();
  }

  /** Ends the transaction whose EXEC has a reply that comes in pieces. Each change is recorded when its element has passed. */
  followExec(start: Buffer): StreamedExec | null {
    const special = this.state.transaction?.commands.filter(({ kind }) => kind > Kind.Other) ?? [];
    if (special.length === 0) return null;
    this.state.endTransaction();
    const byIndex = new Map(special.map((command) => [command.index, command]));
    const elements = new ArrayElementPrefixes((index, element) => {
      const command = byIndex.get(index);
      if (command !== undefined) this.recordExecuted(command.kind, command.bytes, element, 0);
    });
    elements.add(start, start.indexOf('\n') + 1, start.length);
    return elements;
  }

  private recordExecuted(kind: Kind, command: Buffer, reply: Buffer, cursorTag: number): Buffer {
    if (kind <= Kind.Other) return reply;
    if (kind === Kind.Scan) return withTaggedCursor(reply, cursorTag);
    const isScript = kind === Kind.Eval || kind === Kind.ReadOnlyEval;
    if (!isErrorReply(reply) || (isScript && SCRIPT_FAILED.test(beginningOf(reply))))
      this.recordSuccess(kind, command, reply);
    // A server that refuses EXEC drops the watched keys even outside a transaction.
    else if (kind === Kind.Exec && beginningOf(reply).startsWith('-EXECABORT ')) this.state.endTransaction();
    return reply;
  }

  private recordExec(transaction: Transaction, reply: Buffer, cursorTag: number): Buffer {
    this.state.endTransaction();
    const special = transaction.commands.filter(({ kind }) => kind > Kind.Other);
    const type: ReplyType = reply[0];
    if (special.length === 0 || type !== ReplyType.Array) return reply;
    const elements = elementsOf(reply);
    const pieces: Buffer[] = [];
    let copiedEnd = 0;
    for (const { index, kind, bytes } of special) {
      const element = elements.at(index);
      if (element === undefined) break;
      const changed = this.recordExecuted(kind, bytes, element, cursorTag);
      if (changed === element) continue;
      const start = element.byteOffset - reply.byteOffset;
      pieces.push(reply.subarray(copiedEnd, start), changed);
      copiedEnd = start + element.length;
    }
    return pieces.length === 0 ? reply : Buffer.concat([...pieces, reply.subarray(copiedEnd)]);
  }

  private recordSuccess(kind: Kind, command: Buffer, reply: Buffer): void {
    const { state, context, queue, peer } = this;
    switch (kind) {
      case Kind.Eval:
      case Kind.ReadOnlyEval:
        return context.scripts.add(argumentsOf(command, 2)[1], 'EVAL');
      case Kind.ScriptLoad:
        return context.scripts.add(argumentsOf(command)[2], 'SCRIPT LOAD');
      case Kind.ScriptFlush:
        return context.scripts.clear();
      case Kind.Wait:
        state.lastWait = queue.head;
        state.doubtedIncarnation = null;
        return;
      case Kind.Multi:
        state.transaction ??= new Transaction(context, queue.head);
        return;
      case Kind.Discard:
        return state.endTransaction();
      case Kind.Watch:
      case Kind.Unwatch:
        state.isWatching = kind === Kind.Watch;
        return;
      case Kind.Login:
        return this.recordLogin(argumentsOf(command), reply);
      case Kind.Select:
        state.database = argumentsOf(command)[1];
        return;
      case Kind.Reset:
        peer.endTracking();
        return state.reset();
      case Kind.Setting:
        return this.recordSetting(argumentsOf(command));
      case Kind.ClientId:
        return peer.setReportedId(Number(beginningOf(reply).slice(1)));
      case Kind.Tracking:
        return peer.recordTracking(argumentsOf(command));
      case Kind.Caching:
        state.caching = { args: argumentsOf(command), number: queue.head + 1 };
        return;
      case Kind.ReplyMode:
        return this.recordReplyMode(toLowerAscii(argumentsOf(command)[2]));
      case Kind.Monitor:
        state.isMonitor = true;
        return;
      default:
        return;
    }
  }

  private recordLogin(args: readonly string[], reply: Buffer): void {
    const { state } = this;
    if (isWord(args[0], 'auth')) {
      state.login = args.slice(1);
      return;
    }
    if (args.length > 1) state.protocol = Number(args[1]);
    for (let i = 2; i < args.length; i += isWord(args[i], 'auth') ? 3 : 2) {
      if (isWord(args[i], 'auth')) state.login = args.slice(i + 1, i + 3);
      else state.name = args[i + 1];
    }
    const id = idInHello(reply);
    if (id !== null) this.peer.setReportedId(id);
  }

  private recordSetting(args: readonly string[]): void {
    const subcommand = toLowerAscii(args[1]);
    if (subcommand === 'setname') this.state.name = args[2];
    else this.state.settings.set(subcommand === 'setinfo' ? toLowerAscii(args[2]) : subcommand, args);
  }

  private recordReplyMode(mode: string): void {
    const { state } = this;
    if (mode === 'on' || mode === 'off') state.replyMode = mode;
    else if (state.replyMode !== 'off') state.replyMode = 'skip';
  }
}

/** Null if the reply is an error. */
export function idInHello(reply: Buffer): number | null {
  const match = /\r\nid\r\n:([0-9]+)\r\n/.exec(beginningOf(reply));
  return match === null ? null : Number(match[1]);
}
