/** One command of a client that needs several steps or shards. It begins when the earlier ones have their replies, and later ones wait. */
import { Kind } from '../../commands/kinds.js';
import type { ProxyContext } from '../../context.js';
import type { ShardConnection } from '../lanes/shard-connection.js';
import type { ShardConnections } from '../lanes/shard-connections.js';
import type { ShardMap } from '../map/shard-map.js';
import type { Shard } from '../map/shard.js';
import type { Dispatcher } from '../order/dispatcher.js';
import { ANY_SHARD, commandOf, ConcurrencyClass, MESSAGE_SHARD, Part } from '../order/command-part.js';
import type { ReplyOrder } from '../order/reply-order.js';
import type { ClientIdMapping } from '../client-id-mapping.js';

/** The components of a client that its commands work on. */
export interface RoutingContext {
  readonly context: ProxyContext;
  readonly map: ShardMap;
  readonly ids: ClientIdMapping;
  /** The id that the client sees as its own. */
  readonly id: number;
  readonly lanes: ShardConnections;
  readonly dispatcher: Dispatcher;
  readonly replies: ReplyOrder;
  readonly isClosed: boolean;
  /** Called at the end of an event that comes from no lane. */
  advance(): void;
  close(): void;
  /** Closes a client that the proxy cannot continue, and logs the reason. */
  abandon(reason: string): void;
  /** Fails all commands and disconnects the client, because a reply does not fit its command. */
  onMismatch(detail: string): void;
}

export interface ShardRequest {
  /** A fixed shard, or a value for `Part.slot`. */
  readonly to: Shard | number;
  readonly args: readonly string[];
  readonly kind: Kind;
  /** Whether the request may skip a failed shard; see `Part.isMovable`. */
  readonly isMovable: boolean;
}

export interface ShardResponse {
  readonly request: ShardRequest;
  readonly reply: Buffer;
  /** The lane that replied; null if the proxy has generated the reply. */
  readonly lane: ShardConnection | null;
  readonly usedAsking: boolean;
}

/** The command number of a job that no client command waits for. */
export const NO_COMMAND = -1;

export class MultiStepCommand {
  constructor(
    readonly routing: RoutingContext,
    readonly number: number,
    readonly args: readonly string[],
    readonly kind: Kind,
    private readonly onEnd: () => void,
  ) {}

  /**
   * Sends requests to shards.
   * @param then receives the responses in request order, without those of movable requests whose shard has failed
   */
  request(
    requests: readonly ShardRequest[],
    then: (responses: ShardResponse[]) => void,
    concurrencyClass = ConcurrencyClass.Job,
  ): void {
    const responses = new Array<ShardResponse | null>(requests.length).fill(null);
    let missing = requests.length;
    if (missing === 0) return then([]);
    for (const [index, request] of requests.entries()) {
      const { to, args, kind, isMovable } = request;
      const part: Part = new Part(this.number, typeof to === 'number' ? to : ANY_SHARD, concurrencyClass, {
        commands: [commandOf(args, kind)],
        onReplies: (replies, lane) => {
          if (replies.length > 0)
            responses[index] = { request, reply: replies[0], lane, usedAsking: part.usedAsking };
          if (--missing === 0) then(responses.filter((response) => response !== null));
        },
      });
      part.shard = typeof to === 'number' ? null : to;
      part.isMovable = isMovable;
      this.routing.dispatcher.submit(part);
    }
  }

  /** Sends the job's command once, to a slot or to any shard. */
  requestOne(
    to: number,
    isMovable: boolean,
    then: (response: ShardResponse) => void,
    args = this.args,
  ): void {
    this.request([{ to, args, kind: this.kind, isMovable }], ([response]) => then(response));
  }

  requestEach(shards: readonly Shard[], then: (responses: ShardResponse[]) => void, args = this.args): void {
    this.request(
      shards.map((to) => ({ to, args, kind: this.kind, isMovable: true })),
      then,
    );
  }

  /** Refreshes the shard map, and calls back once the client has a server. Otherwise the job ends with an error. */
  withFreshMap(then: () => void): void {
    const { routing } = this;
    const { map } = routing;
    const refresh = (): void =>
      map.refresh(
        map.masters.filter(({ isAvailable, isNew }) => isAvailable || isNew),
        this.later(then),
      );
    if (map.masters.length > 0) return refresh();
    this.withShard(refresh);
  }

  /** Calls back when a shard is available, or ends the job with an error. */
  withShard(then: () => void): void {
    if (this.routing.map.messageShard !== null) return then();
    this.request(
      [{ to: MESSAGE_SHARD, args: ['PING'], kind: Kind.Read, isMovable: true }],
      ([{ reply, lane }]) => (lane === null ? this.end(reply) : then()),
    );
  }

  /** Wraps a callback for an event that comes from no lane. */
  later(then: () => void): () => void {
    return () => {
      if (this.routing.isClosed) return;
      then();
      this.routing.advance();
    };
  }

  /** Ends the job with a part that brings the client's reply. */
  endWith(part: Part): void {
    this.routing.dispatcher.submit(part);
    this.onEnd();
  }

  end(reply: Buffer): void {
    if (this.number !== NO_COMMAND) this.routing.replies.reply(this.number, reply);
    this.onEnd();
  }
}
