/**
 * Routes a client's commands in order. Each becomes a part for one slot, several parts, a multi-step job, or a reply from the proxy itself.
 */
import { toLowerAscii } from '../../base/resp/ascii.js';
import { isBlocking, Kind } from '../commands/kinds.js';
import { replyModeIn, type ReplyMode } from '../commands/reply-mode.js';
import { streamEndsIn } from '../commands/xread-special-ids.js';
import { textOfArgument, rawArgumentsOf, type Argument } from '../framing/command-scanner.js';
import { encodeReply, errorReply, NO_REPLY, OK, RESERVED_COMMAND } from '../proxy-replies.js';
import type { CommandQueue } from '../state/command-queue.js';
import { ALL_SHARDS, type Handler } from './commands/broadcast-commands.js';
import { CONNECTIONS } from './commands/client-id-commands.js';
import { changeIdentity, changeTracking } from './commands/connection-settings.js';
import { MultiStepCommand, NO_COMMAND, type RoutingContext } from './commands/multi-step-command.js';
import {
  isScript,
  NO_SLOT,
  routedArguments,
  routedArgumentCount,
  slotOf,
  slotOfPlainCommand,
} from './commands/command-slot.js';
import { PushForwarder } from './commands/push-forwarder.js';
import { aggregate, bulk, needsOneNode, NO_CLUSTER, notInTransaction } from './commands/replies.js';
import { scan } from './commands/scan.js';
import { validateScript } from './commands/script-validation.js';
import { sendSplit } from './commands/multi-key-splitting.js';
import { readFromEnds } from './commands/xread-id-resolution.js';
import { Transactions } from './commands/transactions.js';
import type { ShardConnection } from './lanes/shard-connection.js';
import { ANY_SHARD, ConcurrencyClass, MESSAGE_SHARD, Part } from './order/command-part.js';

const CONTAINERS: ReadonlySet<string> = new Set(
  'client script function config memory slowlog commandlog latency module acl pubsub'.split(' '),
);
const CLUSTER_COMMANDS: ReadonlySet<string> = new Set(
  'cluster asking readonly readwrite clusterscan'.split(' '),
);
const NODE_COMMANDS: ReadonlySet<string> = new Set(
  'replicaof slaveof failover shutdown debug migrate restore-asking trimslots sync psync replconf script|debug hotkeys client|import-source config|ckfailover'.split(
    ' ',
  ),
);
const NO_DATABASE = errorReply('ERR DB index is out of range');
const EXEC_WITH_ARGUMENTS = errorReply(
  "EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command",
);
const RESET = encodeReply('+RESET');

interface Command {
  readonly number: number;
  /** The command's first arguments, at most {@link routedArgumentCount}. */
  readonly rawArgs: readonly Argument[];
  /** The arguments as strings; see {@link routedArguments}. */
  readonly args: readonly string[];
  readonly kind: Kind;
  /** The command name in lower case. The full name includes the subcommand. */
  readonly name: string;
  readonly fullName: string;
}

export class Router {
  readonly transactions: Transactions;
  readonly pushes: PushForwarder;
  private hasJob = false;
  private hasCheckedLogin = false;
  private replyMode: ReplyMode = 'on';
  /** Whether reads and writes can be routed without checking the state of the connection. */
  private isPlain = true;

  constructor(
    private readonly routing: RoutingContext,
    private readonly queue: CommandQueue,
  ) {
    this.transactions = new Transactions(routing);
    this.pushes = new PushForwarder(routing);
  }

  advance(): void {
    const { queue, routing, pushes } = this;
    const { dispatcher } = routing;
    pushes.advance();
    if (routing.isClosed) return;
    for (dispatcher.pump(); !this.hasJob && dispatcher.isFlowing && !routing.isClosed; dispatcher.pump()) {
      const number = queue.sent;
      if (pushes.needsRepair && dispatcher.isIdle)
        this.start(NO_COMMAND, [], Kind.Other, (job) => pushes.repair(job, NO_REPLY));
      else if (queue.needsLogin && this.mayLackLogin) this.checkLogin();
      else if (number === queue.tail) return this.transactions.replyQueued();
      else if (pushes.needsRepair || !(this.routePlain(number) || this.route(number))) return;
    }
  }

  /** Called each second to close unused lanes. A library's connection setup may have gone to a shard whose keys the client never uses. */
  tick(): void {
    const { lanes, dispatcher } = this.routing;
    this.pushes.tick();
    if (!this.hasJob && dispatcher.isFlowing && lanes.all.length > 1) this.closeUnused([]);
  }

  onLaneClosed(lane: ShardConnection): void {
    this.transactions.onLaneClosed(lane);
    this.pushes.onLaneClosed(lane);
  }

  private get mayLackLogin(): boolean {
    return !this.hasCheckedLogin && this.isPlain && this.routing.lanes.identity.login === null;
  }

  private checkLogin(): void {
    this.hasCheckedLogin = true;
    this.start(NO_COMMAND, ['PING'], Kind.Read, (job) =>
      job.requestOne(ANY_SHARD, true, ({ reply }) => {
        this.queue.refuseWithoutLogin(reply);
        job.end(NO_REPLY);
      }),
    );
  }

  /** The hot path: routes a plain read or write. */
  private routePlain(number: number): boolean {
    const { queue } = this;
    if (!this.isPlain || queue.kindOf(number) > Kind.Write) return false;
    const slot = slotOfPlainCommand(queue.buffer, queue.offsetOf(number));
    if (slot === NO_SLOT) return false;
    queue.skip();
    this.routing.dispatcher.submit(new Part(number, slot, ConcurrencyClass.Slots, null));
    return true;
  }

  /** Returns false if the command has to wait for the replies to the earlier ones. */
  private route(number: number): boolean {
    const { queue, transactions, routing } = this;
    const kind = queue.kindOf(number);
    const minViewBytes = routing.context.memory.pool?.minSharedBytes ?? Infinity;
    const rawArgs =
      kind === Kind.Empty
        ? ['']
        : rawArgumentsOf(queue.bytesOf(number), routedArgumentCount(kind), minViewBytes);
    const name = toLowerAscii(textOfArgument(rawArgs[0]));
    const args = routedArguments(name, rawArgs, kind);
    const fullName = CONTAINERS.has(name) && args.length > 1 ? `${name}|${toLowerAscii(args[1])}` : name;
    const command = { number, rawArgs, args, kind, name, fullName };
    const refusal = this.refusalOf(command);
    const handler = refusal === null ? this.handlerOf(command) : undefined;
    const isQueued = transactions.isOpen && kind !== Kind.Quit && kind !== Kind.Reset && kind !== Kind.Http;
    const joinsPipeline = kind === Kind.BlockingRead && !isBlocking(queue.kindOf(queue.head));
    if (handler !== undefined && !isQueued && !joinsPipeline && !routing.dispatcher.isIdle) return false;
    queue.skip();
    if (kind !== Kind.Empty) this.followReplyMode(command, refusal === null && !isQueued);
    if (kind === Kind.Empty) routing.replies.reply(number, NO_REPLY);
    else if (isQueued) this.routeInTransaction(command, refusal ?? (handler && notInTransaction(fullName)));
    else if (refusal !== null) routing.replies.reply(number, refusal);
    else if (handler !== undefined) this.start(number, args, kind, handler);
    else this.routeOrdinary(command);
    this.updateState();
    return true;
  }

  private updateState(): void {
    this.isPlain = !this.transactions.isOpen && this.replyMode === 'on' && !this.isOnlySubscriber;
  }

  private get isOnlySubscriber(): boolean {
    return this.pushes.isSubscribed && this.routing.lanes.identity.protocol === 2;
  }

  /** The error for a command that the proxy refuses without contacting a server. */
  private refusalOf({ number, args, kind, name, fullName }: Command): Buffer | null {
    if (this.isOnlySubscriber && kind !== Kind.Subscription && kind !== Kind.Quit && kind !== Kind.Reset) {
      if (name === 'ping' && args.length < 3) return aggregate([bulk('pong'), bulk(args[1] ?? '')]);
      return errorReply(
        `ERR Can't execute '${fullName.slice(0, 128)}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
      );
    }
    if (kind === Kind.Reserved) return RESERVED_COMMAND;
    if (CLUSTER_COMMANDS.has(name)) return NO_CLUSTER;
    if (NODE_COMMANDS.has(fullName)) return needsOneNode(fullName);
    if (isScript(name))
      return validateScript(this.routing, name, this.queue.bytesOf(number), slotOf(name, args));
    return kind === Kind.Select && args.length === 2 && /^-?[1-9][0-9]{0,8}$/.test(args[1])
      ? NO_DATABASE
      : null;
  }

  private handlerOf({ args, kind, name, fullName }: Command): Handler | undefined {
    const { transactions, pushes, routing } = this;
    switch (kind) {
      case Kind.Login:
        return (job) => {
          transactions.isPermitted = false;
          changeIdentity(job, (reply) => job.end(reply));
        };
      case Kind.Setting:
        return (job) => changeIdentity(job, (reply) => job.end(reply));
      case Kind.Tracking:
        return (job) => changeTracking(job, (reply) => pushes.repair(job, reply));
      case Kind.Subscription:
        return (job) => pushes.change(job);
      case Kind.Monitor:
        return (job) => pushes.monitor(job);
      case Kind.BlockingRead:
        return transactions.isOpen || streamEndsIn(args).length === 0
          ? undefined
          : (job) => readFromEnds(job, this.queue);
      case Kind.Watch:
        return (job) => transactions.watchKeys(job);
      case Kind.Multi:
        return transactions.isPermitted || transactions.isWatching
          ? undefined
          : (job) => transactions.beginFirst(job);
      case Kind.Reset:
        return (job) => this.reset(job);
      case Kind.Quit:
      case Kind.Http:
        return (job) => {
          transactions.replyQueued();
          job.end(kind === Kind.Quit ? OK : NO_REPLY);
          routing.close();
        };
      default:
        return name === 'scan' ? scan : (ALL_SHARDS.get(fullName) ?? CONNECTIONS.get(fullName));
    }
  }

  private start(number: number, args: readonly string[], kind: Kind, handler: Handler): void {
    this.hasJob = true;
    const lanesBefore = this.routing.lanes.all;
    const onEnd = (): void => {
      this.hasJob = false;
      this.updateState();
      this.closeUnused(lanesBefore);
    };
    handler(new MultiStepCommand(this.routing, number, args, kind, onEnd));
  }

  /** A command for all shards must not leave the client with a connection to each. */
  private closeUnused(lanesBefore: readonly ShardConnection[]): void {
    const { lanes } = this.routing;
    for (const lane of lanes.all) {
      const isNeeded = lane.isUsed || lane.lossCountAtWrite !== null || this.pushes.needs(lane);
      if (!isNeeded && lane.isEmpty && lanes.all.length > 1 && !lanesBefore.includes(lane)) lanes.close(lane);
    }
  }

  private routeOrdinary({ number, rawArgs, args, kind, name }: Command): void {
    const { routing, transactions } = this;
    const { replies, lanes, dispatcher } = routing;
    if (kind === Kind.Multi) return transactions.begin(number);
    if (kind === Kind.Unwatch && transactions.isWatching) return transactions.discard(number, OK);
    if ((kind === Kind.Exec && args.length === 1) || kind === Kind.Discard)
      return replies.reply(number, errorReply(`ERR ${name.toUpperCase()} without MULTI`));
    const choosesCaching =
      kind === Kind.Caching && lanes.choosesCaching && /^(?:yes|no)$/i.test(args.slice(2).join());
    if (choosesCaching || (kind === Kind.ReplyMode && replyModeIn(args) !== undefined))
      return replies.reply(number, OK);
    if (routing.context.settings.splitCommands !== false && sendSplit(routing, number, name, rawArgs, kind))
      return;
    const slot = slotOf(name, args);
    let part: Part;
    if (name === 'publish') part = new Part(number, MESSAGE_SHARD, ConcurrencyClass.Messages, null);
    else if (slot !== NO_SLOT)
      part = new Part(number, slot, isBlocking(kind) ? ConcurrencyClass.None : ConcurrencyClass.Slots, null);
    else if (isScript(name)) part = new Part(number, MESSAGE_SHARD, ConcurrencyClass.None, null);
    // An unknown command may have keys. In that case the node replies with a redirection to their slot.
    else
      part = new Part(
        number,
        ANY_SHARD,
        kind === Kind.Read ? ConcurrencyClass.Slots : ConcurrencyClass.None,
        null,
      );
    part.isMovable = part.slot === ANY_SHARD && kind !== Kind.Other && kind !== Kind.Write;
    part.callsScript = isScript(name);
    dispatcher.submit(part);
  }

  /** @param refusal the error, if the command cannot be queued */
  private routeInTransaction(
    { number, args, kind, name, fullName }: Command,
    refusal: Buffer | undefined,
  ): void {
    const { transactions } = this;
    const { replies } = this.routing;
    if (kind === Kind.Multi) return replies.reply(number, errorReply('ERR MULTI calls can not be nested'));
    if (kind === Kind.Watch)
      return replies.reply(number, errorReply('ERR WATCH inside MULTI is not allowed'));
    if (kind === Kind.Discard) return transactions.discard(number, OK);
    if (kind === Kind.Exec && args.length === 1) return transactions.execute(number);
    if (kind === Kind.Exec) return transactions.discard(number, EXEC_WITH_ARGUMENTS);
    if (kind === Kind.ReplyMode || kind === Kind.Caching)
      return transactions.refuse(number, notInTransaction(fullName));
    // SCRIPT LOAD is allowed, because the other shards get the script before its first call.
    if (refusal !== undefined && kind !== Kind.ScriptLoad) return transactions.refuse(number, refusal);
    transactions.add(number, { bytes: this.queue.bytesOf(number), kind }, slotOf(name, args));
  }

  /** Applies CLIENT REPLY in the proxy: the servers always reply, and the proxy drops the replies. */
  private followReplyMode({ number, args, kind }: Command, runs: boolean): void {
    const wasMuted = this.replyMode !== 'on';
    if (this.replyMode === 'skip') this.replyMode = 'on';
    const mode = kind === Kind.Reset ? 'on' : kind === Kind.ReplyMode && runs ? replyModeIn(args) : undefined;
    if (mode !== undefined && !(mode === 'skip' && this.replyMode === 'off')) this.replyMode = mode;
    const isMuted = mode === undefined ? wasMuted : this.replyMode !== 'on';
    if (isMuted) this.routing.replies.mute(number);
  }

  /** Handles RESET by closing the lanes, because new lanes start without any connection state. */
  private reset(job: MultiStepCommand): void {
    const { transactions, pushes } = this;
    const { lanes } = this.routing;
    transactions.replyQueued();
    transactions.free();
    transactions.unwatch();
    transactions.isPermitted = false;
    pushes.reset();
    lanes.reset();
    job.end(RESET);
  }
}
