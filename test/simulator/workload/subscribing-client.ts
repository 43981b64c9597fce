/**
 * A client of the proxy that subscribes to all that the publishing client makes, and connects again when it is closed. It also
 * changes a further subscription all the time, as a client does that waits for results.
 */
import type { HostAndPort } from '../../../src/client/address.js';
import { CommandLink } from '../../../src/client/command-link.js';
import { ReplyError, type Reply } from '../../../src/client/reply.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import { between } from '../plan/draw.js';
import type { Scene } from '../run/scene.js';
import { logIn } from './proxy-user.js';
import { EVENT_KEY, NEWS, SHARD_NEWS, type Publication } from './publishing-client.js';

/** The messages of one topic that one subscription has brought. */
export interface Series {
  readonly name: string;
  readonly topic: string;
  /** Keys expire in any order. */
  readonly isOrdered: boolean;
  readonly numbers: number[];
}

/** One connection of a subscriber. */
export interface Subscription {
  readonly series: readonly Series[];
  /** The time at which all subscriptions of the connection were confirmed. */
  readySinceMs: number;
  isClosed: boolean;
}

/** Both patterns match the channel, so each message arrives two more times. */
const PATTERNS = ['new?', 'n*ws'];
const EVENTS = `__keyspace@0__:*${EVENT_KEY}*`;
const RECONNECT_MS = 200;

export class SubscribingClient {
  private subscription: Subscription;

  /** @param tags the hash tags of the publishing client */
  constructor(
    private readonly scene: Scene,
    private readonly process: VirtualProcess,
    private readonly proxy: HostAndPort,
    private readonly tags: readonly string[],
  ) {
    this.subscription = this.connect();
  }

  /** Whether the present connection still lacks one of these. */
  lacks(publications: readonly Publication[]): boolean {
    const { subscription } = this;
    return subscription.series.some((series) => missingIn(series, subscription, publications).length > 0);
  }

  private connect(): Subscription {
    const { scene, process, tags } = this;
    const seriesOf = (topic: string, way: string): Series => ({
      name: `${topic} ${way}`,
      topic,
      isOrdered: way !== 'expired',
      numbers: [],
    });
    const series = [
      ...['message', ...PATTERNS].map((way) => seriesOf(NEWS, way)),
      ...tags.flatMap((tag) => [
        seriesOf(tag + SHARD_NEWS, 'smessage'),
        seriesOf(tag + EVENT_KEY, 'hincrbyfloat'),
        seriesOf(tag + EVENT_KEY, 'expired'),
      ]),
    ];
    const subscription = { series, readySinceMs: Infinity, isClosed: false };
    const onClose = (): void => {
      subscription.isClosed = true;
      scene.emit('subscriber-closed', process.name);
      process.timers.after(RECONNECT_MS, () => (this.subscription = this.connect()));
    };
    const change = (command: string): void =>
      void process.timers.after(between(process.random, 1, 400), () => link.send([command, 'result'], null));
    const onMessage = (reply: Reply): void => {
      if (reply instanceof ReplyError) {
        link.close();
        process.timers.after(RECONNECT_MS, () => (this.subscription = this.connect()));
        subscription.isClosed = true;
        return;
      }
      const args = (reply as Reply[]).map(String);
      if (args[0].endsWith('message')) {
        const [name, number] = read(args);
        series.find((each) => each.name === name)?.numbers.push(number);
      } else if (args[1] === 'result') {
        subscription.readySinceMs = Math.min(subscription.readySinceMs, scene.nowMs);
        if (!scene.areClientsStopped) change(args[0] === 'subscribe' ? 'UNSUBSCRIBE' : 'SUBSCRIBE');
      }
    };
    const link = new CommandLink(
      process.network,
      this.proxy,
      {},
      { onConnect: () => undefined, onClose, onMessage },
    );
    logIn(scene, link);
    link.subscribe([NEWS]);
    link.send(['PSUBSCRIBE', ...PATTERNS, EVENTS], null);
    for (const tag of tags) link.send(['SSUBSCRIBE', tag + SHARD_NEWS], null);
    link.send(['SUBSCRIBE', 'result'], null);
    scene.emit('subscribing', subscription);
    return subscription;
  }
}

/** The numbers that were published to a connection, and answered, but have not arrived. */
export function missingIn(
  { topic, numbers }: Series,
  { readySinceMs }: Subscription,
  publications: readonly Publication[],
): number[] {
  const arrived = new Set(numbers);
  return publications
    .filter(
      (each) =>
        each.topic === topic && each.hasReply && each.sentMs > readySinceMs && !arrived.has(each.number),
    )
    .map(({ number }) => number);
}

/** The name of a message's series, and its number. */
function read([kind, ...args]: readonly string[]): [string, number] {
  if (kind !== 'pmessage') return [`${args[0]} ${kind}`, Number(args[1])];
  const [pattern, channel, text] = args;
  if (pattern !== EVENTS) return [`${channel} ${pattern}`, Number(text)];
  const numberAt = channel.lastIndexOf(':') + 1;
  return [`${channel.slice(channel.indexOf(':') + 1, numberAt)} ${text}`, Number(channel.slice(numberAt))];
}
