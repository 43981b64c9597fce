/** Subscriptions to channels and patterns, and delivery of messages. */
import { BytesMap, type BytesSet } from '../../base/resp/bytes-map.js';
import { isEventChannel } from '../../base/resp/keyspace-event-channels.js';
import { UNRETAINED_NOTICE } from '../../base/resp/pubsub-control-lines.js';
import { matchesGlob } from '../../base/resp/glob.js';
import { payloadText, type Payload } from '../../base/resp/pubsub-payload.js';
import type { Client } from './clients/client.js';
import { writeMessage, type Message } from './clients/push-messages.js';
import { Subscriptions } from './clients/subscriptions.js';
import { takeRankNotice, type RetainedMessages } from './retained-pubsub-messages.js';

type SubscriberMap = BytesMap<Set<Client>>;

export type SubscriptionKind = 'channel' | 'pattern' | 'shard';

/** The origin of a message decides which clients of proxies get it. */
export const enum Origin {
  /** The message is among this server's retained messages. */
  Retained,
  Unretained,
  /** Another master of the cluster has published the message. A proxy that subscribes there too gets it from that master. */
  OtherMaster,
  /** The message is the event of a key that migrates between nodes. The clients of a cluster's proxy see one server. */
  Move,
  /** The message is a step of a failover, on one of Sentinel's channels. */
  Failover,
}

const CONFIRMATION_NAMES = {
  channel: { subscribe: 'subscribe', unsubscribe: 'unsubscribe' },
  pattern: { subscribe: 'psubscribe', unsubscribe: 'punsubscribe' },
  shard: { subscribe: 'ssubscribe', unsubscribe: 'sunsubscribe' },
} as const;

const NO_CLIENTS: ReadonlySet<Client> = new Set();

export class PubSub {
  /** Counts the calls of PUBLISH and SPUBLISH, so that a session can tell whether a script has published. */
  publishedCount = 0;
  /**
   * The internal channels of this server's group. Empty on a plain server. A pattern that begins with a wildcard gets no message from them.
   */
  internalChannels: readonly string[] = [];
  readonly channels: SubscriberMap = new BytesMap();
  readonly patterns: SubscriberMap = new BytesMap();
  readonly shardChannels: SubscriberMap = new BytesMap();
  /** Components of this server that read the messages of a channel. */
  private readonly observers = new Map<string, (message: string) => void>();

  constructor(
    private readonly ports: { readonly sessions: { readonly messages: RetainedMessages } | null },
  ) {}

  /** The retained messages; null on a sentinel. */
  get retained(): RetainedMessages | null {
    return this.ports.sessions?.messages ?? null;
  }

  subscribe(client: Client, kind: SubscriptionKind, name: string): void {
    if (client.listener !== null) this.retained?.beforeChange(client);
    const subscriptions = (client.subscriptions ??= new Subscriptions());
    const clientNames = clientSet(subscriptions, kind);
    if (!clientNames.has(name)) {
      clientNames.add(name);
      const map = this.mapOf(kind);
      const subscribers = map.get(name);
      if (subscribers === undefined) map.set(name, new Set([client]));
      else subscribers.add(client);
    }
    if (client.kind === 'normal') client.kind = 'pubsub';
    this.confirm(client, CONFIRMATION_NAMES[kind].subscribe, name, countOf(subscriptions, kind));
  }

  /** Unsubscribes a client. Unless `silent`, it writes the confirmation, also if there was no such subscription. */
  unsubscribe(client: Client, kind: SubscriptionKind, name: string, silent = false): void {
    const { subscriptions } = client;
    if (client.listener !== null && !silent) this.retained?.beforeChange(client);
    if (subscriptions !== null && clientSet(subscriptions, kind).delete(name)) {
      const map = this.mapOf(kind);
      const subscribers = map.get(name);
      subscribers?.delete(client);
      if (subscribers?.size === 0) map.delete(name);
      if (subscriptions.isEmpty) {
        client.subscriptions = null;
        if (client.kind === 'pubsub') client.kind = 'normal';
      }
    }
    if (!silent) {
      this.confirm(
        client,
        CONFIRMATION_NAMES[kind].unsubscribe,
        name,
        subscriptions === null ? 0 : countOf(subscriptions, kind),
      );
    }
  }

  /** Ends all subscriptions of a kind and confirms each. Without any there is one confirmation with null. */
  unsubscribeAll(client: Client, kind: SubscriptionKind): void {
    const names = client.subscriptions === null ? [] : [...clientSet(client.subscriptions, kind)];
    for (const name of names) this.unsubscribe(client, kind, name);
    if (names.length > 0) return;
    const remaining = client.subscriptions === null ? 0 : countOf(client.subscriptions, kind);
    this.confirm(client, CONFIRMATION_NAMES[kind].unsubscribe, null, remaining);
  }

  release(client: Client): void {
    if (client.subscriptions === null) return;
    for (const name of [...client.subscriptions.channels]) this.unsubscribe(client, 'channel', name, true);
    for (const name of [...(client.subscriptions?.patterns ?? [])]) {
      this.unsubscribe(client, 'pattern', name, true);
    }
    for (const name of [...(client.subscriptions?.shardChannels ?? [])]) {
      this.unsubscribe(client, 'shard', name, true);
    }
  }

  /** Returns the number of deliveries, to subscribers of the channel and of matching patterns. */
  publish(channel: string, message: Payload, origin = Origin.Unretained): number {
    if (this.observers.size > 0) this.observers.get(channel)?.(payloadText(message));
    let receivers = 0;
    for (const client of this.channels.get(channel) ?? NO_CLIENTS) {
      if (deliver(client, 'message', null, channel, message, origin)) receivers++;
    }
    if (this.patterns.size === 0) return receivers;
    let patterns = matchingPatterns(this.patterns.keys(), channel);
    if (
      this.internalChannels.length > 0 &&
      (origin === Origin.Failover || this.internalChannels.includes(channel))
    )
      patterns = patternsThatName(patterns, channel);
    // Patterns are sorted, because a replay on another server must have the same order.
    if (origin === Origin.Retained && patterns.length > 1) patterns.sort();
    for (const pattern of patterns) {
      for (const client of this.patterns.get(pattern) ?? NO_CLIENTS) {
        if (deliver(client, 'pmessage', pattern, channel, message, origin)) receivers++;
      }
    }
    return receivers;
  }

  /** False if no message on an ordinary channel would reach a client. Such a message need not be published. */
  get hasListeners(): boolean {
    return this.channels.size > 0 || this.patterns.size > 0;
  }

  countReceivers(channel: string, isSharded: boolean): number {
    if (isSharded) return this.shardChannels.get(channel)?.size ?? 0;
    let receivers = this.countSubscribers(channel);
    for (const [pattern, clients] of this.patterns)
      if (matchesGlob(pattern, channel)) receivers += clients.size;
    return receivers;
  }

  /** Members subscribe only to the channels of the group. */
  countHiddenSubscribers(channel: string): number {
    if (!this.internalChannels.includes(channel)) return 0;
    return [...(this.channels.get(channel) ?? NO_CLIENTS)].filter(({ isHidden }) => isHidden).length;
  }

  get shownChannelCount(): number {
    const hidden = this.internalChannels.filter(
      (name) => this.channels.get(name)?.size === this.countHiddenSubscribers(name),
    );
    return this.channels.size - hidden.length;
  }

  countSubscribers(channel: string): number {
    return this.channels.get(channel)?.size ?? 0;
  }

  observe(channel: string, observer: (message: string) => void): void {
    this.observers.set(channel, observer);
  }

  isObserved(channel: string): boolean {
    return this.observers.has(channel);
  }

  publishToShard(channel: string, message: Payload, origin: Origin): number {
    const subscribers = this.shardChannels.get(channel) ?? NO_CLIENTS;
    for (const client of subscribers) deliver(client, 'smessage', null, channel, message, origin);
    return subscribers.size;
  }

  private confirm(client: Client, word: string, name: string | null, count: number): void {
    const { reply } = client;
    const { isMuted } = reply;
    reply.isMuted = false;
    reply.pushHeader(3);
    reply.bulk(word);
    if (name === null) reply.nullBulk();
    else reply.bulk(name);
    reply.integer(count);
    reply.isMuted = isMuted;
    client.scheduleFlush();
  }

  private mapOf(kind: SubscriptionKind): SubscriberMap {
    return kind === 'channel' ? this.channels : kind === 'pattern' ? this.patterns : this.shardChannels;
  }
}

function patternsThatName(patterns: readonly string[], channel: string): string[] {
  return patterns.filter((pattern) => pattern.startsWith(channel[0]));
}

export function matchingPatterns(patterns: Iterable<string>, channel: string): string[] {
  const matching: string[] = [];
  for (const pattern of patterns) if (matchesGlob(pattern, channel)) matching.push(pattern);
  return matching;
}

/**
 * Delivers a message to a client. A message that a client sends to itself comes after the reply to the command. Returns false if the
 * message is not for this client.
 */
function deliver(
  client: Client,
  word: Message['word'],
  pattern: string | null,
  channel: string,
  payload: Payload,
  origin: Origin,
): boolean {
  const { fence, listener } = client;
  if (fence !== null && origin === Origin.Move) return false;
  if (fence !== null && origin === Origin.OtherMaster && (listener !== null || isEventChannel(channel)))
    return false;
  // A paused listener gets the message with its replay.
  if (listener?.isPaused === true) return true;
  const notice =
    origin === Origin.Retained
      ? takeRankNotice(listener, client.server.pubsub.retained?.rank ?? '')
      : UNRETAINED_NOTICE;
  if (client.isReplying) {
    const text = payloadText(payload);
    client.messagesAfterReply.push(() => writeMessage(client, word, pattern, channel, text, notice));
  } else {
    writeMessage(client, word, pattern, channel, payload, notice);
  }
  return true;
}

function clientSet(subscriptions: Subscriptions, kind: SubscriptionKind): BytesSet {
  return kind === 'channel'
    ? subscriptions.channels
    : kind === 'pattern'
      ? subscriptions.patterns
      : subscriptions.shardChannels;
}

/** Channels and patterns have one count, shard channels another. */
function countOf(subscriptions: Subscriptions, kind: SubscriptionKind): number {
  return kind === 'shard' ? subscriptions.shardChannels.size : subscriptions.count;
}
