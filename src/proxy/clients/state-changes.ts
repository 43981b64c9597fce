/** Records a command's change of the connection's state when its reply arrives. */
import { isWord, toLowerAscii } from '../../resp/ascii.js';
import { withTaggedCursor } from '../commands/cursors.js';
import { Kind } from '../commands/kinds.js';
import { argumentsOf } from '../framing/command-scanner.js';
import { beginningOf, elementsOf, isErrorReply, ReplyType } from '../framing/reply-scanner.js';
import type { ProxyClient } from './proxy-client.js';
import { endTracking, noteTracking } from './tracking.js';
import { Transaction } from './transaction.js';

/** The error of a script that the server has compiled and run. */
const SCRIPT_FAILED = / script: [0-9a-f]{40}/;

/** Records the effect of the oldest command in the queue. Returns the reply for the client. */
export function applyReply(client: ProxyClient, reply: Buffer): Buffer {
  const { state, queue } = client;
  const kind = queue.kindOf(queue.head);
  const { transaction } = state;
  if (transaction === null || !isQueued(kind))
    return applyExecuted(client, kind, queue.bytesOf(queue.head), reply);
  if (isErrorReply(reply)) transaction.hasFailed = true;
  else transaction.add(kind, queue.bytesOf(queue.head));
  return reply;
}

/** Whether a server queues a command of this kind after MULTI. */
export function isQueued(kind: Kind): boolean {
  switch (kind) {
    case Kind.Multi:
    case Kind.Exec:
    case Kind.Discard:
    case Kind.Watch:
    case Kind.Reset:
    case Kind.Quit:
    case Kind.Empty:
      return false;
    default:
      return true;
  }
}

function applyExecuted(client: ProxyClient, kind: Kind, command: Buffer, reply: Buffer): Buffer {
  if (kind <= Kind.Other) return reply;
  if (kind === Kind.Exec) return applyExec(client, reply);
  if (kind === Kind.Scan) return withTaggedCursor(reply, client.upstream.cursorTag);
  const isScript = kind === Kind.Eval || kind === Kind.ReadOnlyEval;
  if (!isErrorReply(reply) || (isScript && SCRIPT_FAILED.test(beginningOf(reply)))) {
    applySuccess(client, kind, command, reply);
  }
  return reply;
}

function applyExec(client: ProxyClient, reply: Buffer): Buffer {
  const { transaction } = client.state;
  if (transaction === null) return reply;
  client.state.endTransaction();
  const special = transaction.commands.filter(({ kind }) => kind > Kind.Other);
  const type: ReplyType = reply[0];
  if (special.length === 0 || type !== ReplyType.Array) return reply;
  const elements = elementsOf(reply);
  const pieces: Buffer[] = [];
  let copiedEnd = 0;
  for (const { index, kind, bytes } of special) {
    const element = elements.at(index);
    if (element === undefined) break;
    const changed = applyExecuted(client, kind, bytes, element);
    if (changed === element) continue;
    const start = element.byteOffset - reply.byteOffset;
    pieces.push(reply.subarray(copiedEnd, start), changed);
    copiedEnd = start + element.length;
  }
  return pieces.length === 0 ? reply : Buffer.concat([...pieces, reply.subarray(copiedEnd)]);
}

function applySuccess(client: ProxyClient, kind: Kind, command: Buffer, reply: Buffer): void {
  const { state, context, queue } = client;
  switch (kind) {
    case Kind.Eval:
    case Kind.ReadOnlyEval:
      return context.scripts.add(argumentsOf(command)[1], 'EVAL');
    case Kind.ScriptLoad:
      return context.scripts.add(argumentsOf(command)[2], 'SCRIPT LOAD');
    case Kind.ScriptFlush:
      return context.scripts.clear();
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
      return applyLogin(client, argumentsOf(command), reply);
    case Kind.Select:
      state.database = argumentsOf(command)[1];
      return;
    case Kind.Reset:
      endTracking(client);
      return state.reset();
    case Kind.Setting:
      return applySetting(client, argumentsOf(command));
    case Kind.ClientId:
      return noteToldId(client, Number(beginningOf(reply).slice(1)));
    case Kind.Tracking:
      return noteTracking(client, argumentsOf(command));
    case Kind.Caching:
      state.caching = { args: argumentsOf(command), number: queue.head + 1 };
      return;
    case Kind.ReplyMode:
      return applyReplyMode(client, toLowerAscii(argumentsOf(command)[2]));
    case Kind.Monitor:
      state.isMonitor = true;
      return;
    default:
      return;
  }
}

function applyLogin(client: ProxyClient, args: readonly string[], reply: Buffer): void {
  const { state } = client;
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
  if (id !== null) noteToldId(client, id);
}

/** The connection's id in the reply to HELLO; null in an error. */
export function idInHello(reply: Buffer): number | null {
  const match = /\r\nid\r\n:([0-9]+)\r\n/.exec(beginningOf(reply));
  return match === null ? null : Number(match[1]);
}

function noteToldId(client: ProxyClient, id: number): void {
  const { state, context, upstream } = client;
  forgetToldId(client);
  state.toldId = id;
  context.clientsById.set(id, client);
  if (upstream.link?.isReady === true) upstream.link.clientId = id;
}

export function forgetToldId(client: ProxyClient): void {
  const { toldId } = client.state;
  const { clientsById } = client.context;
  if (toldId !== null && clientsById.get(toldId) === client) clientsById.delete(toldId);
}

function applySetting({ state }: ProxyClient, args: readonly string[]): void {
  const subcommand = toLowerAscii(args[1]);
  if (subcommand === 'setname') state.name = args[2];
  else state.settings.set(subcommand === 'setinfo' ? toLowerAscii(args[2]) : subcommand, args);
}

function applyReplyMode({ state }: ProxyClient, mode: string): void {
  if (mode === 'on' || mode === 'off') state.replyMode = mode;
  else if (state.replyMode !== 'off') state.replyMode = 'skip';
}
