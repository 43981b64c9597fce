/**
 * Forwards what nodes push to a client: pub/sub messages, MONITOR lines and invalidations.
 *
 * A subscriber of a durable cluster has feeds (messages/subscriber-feeds.ts). Otherwise ordinary channels are subscribed at one shard, because the
 * cluster broadcasts each message to all nodes. Keyspace events, MONITOR and BCAST are local to a node, so they need every master. A shard
 * channel follows its slot.
 */
import { toLowerAscii } from '../../../base/resp/ascii.js';
import { BytesSet } from '../../../base/resp/bytes-map.js';
import { EVENT_PREFIXES } from '../../../base/resp/keyspace-event-channels.js';
import { keySlot } from '../../../base/resp/key-slot.js';
import { Kind } from '../../commands/kinds.js';
import { elementsOf, isErrorReply, ReplyType } from '../../framing/reply-scanner.js';
import { closesAtGap, missedMessages } from '../../messages/resubscription.js';
import { NO_REPLY } from '../../proxy-replies.js';
import type { SubscribeCommand } from '../../state/connection-state.js';
import { FLUSH_PUSH } from '../../state/client-tracking.js';
import type { ShardConnection } from '../lanes/shard-connection.js';
import type { Shard } from '../map/shard.js';
import { opposite } from '../messages/shard-pubsub-feed.js';
import { SubscriberFeeds } from '../messages/subscriber-feeds.js';
import { ANY_SHARD, MESSAGE_SHARD } from '../order/command-part.js';
import { hasOption } from './connection-settings.js';
import {
  NO_COMMAND,
  type MultiStepCommand,
  type ShardRequest,
  type RoutingContext,
} from './multi-step-command.js';
import { aggregate, bulk, CROSS_SLOT, integer, nullReply, textIn } from './replies.js';

const ORDINARY = ['subscribe', 'psubscribe'] as const;

export class PushForwarder {
  /** The lanes may lack a subscription, or have one too many. */
  needsRepair = false;
  private isMonitor = false;
  private readonly wanted: Readonly<Record<SubscribeCommand, BytesSet>> = {
    subscribe: new BytesSet(),
    psubscribe: new BytesSet(),
    ssubscribe: new BytesSet(),
  };
  /** The shard whose ordinary messages the client gets. */
  private main: Shard | null = null;
  private version = 0;
  private available: readonly Shard[];
  /** Set by the first subscription in a cluster with a message backlog. */
  private feeds: SubscriberFeeds | null = null;

  constructor(private readonly routing: RoutingContext) {
    this.available = routing.map.available;
  }

  get isSubscribed(): boolean {
    const { subscribe, psubscribe, ssubscribe } = this.wanted;
    return subscribe.size + psubscribe.size + ssubscribe.size > 0;
  }

  get hasFeeds(): boolean {
    return this.feeds !== null;
  }

  /** Called before the client's commands are sent. */
  advance(): void {
    this.feeds?.advance();
  }

  tick(): void {
    this.feeds?.reconcile();
  }

  /** Whether a lane delivers pushes to the client, and so must stay open. */
  needs({ state }: ShardConnection): boolean {
    return state.isSubscribed || state.isMonitor || this.routing.lanes.tracking.length > 0;
  }

  /** Handles the six commands that subscribe and unsubscribe. */
  change(job: MultiStepCommand): void {
    const name = toLowerAscii(job.args[0]);
    const family = name.replace('un', '') as SubscribeCommand;
    const channels = job.args.slice(1);
    if (family !== name) return this.unsubscribe(job, family, channels);
    if (channels.length === 0) return job.requestOne(ANY_SHARD, true, ({ reply }) => job.end(reply));
    this.routing.replies.holdMessagesFor(job.number);
    job.withShard(() => {
      if (!this.isSubscribed && this.routing.map.hasMessageBacklog)
        this.feeds ??= new SubscriberFeeds(this.routing, this.wanted);
      if (this.feeds !== null) this.subscribeEverywhere(job, this.feeds, family, channels);
      else if (family === 'ssubscribe') this.subscribeToShards(job, channels);
      else this.subscribe(job, family, channels);
    });
  }

  monitor(job: MultiStepCommand): void {
    if (this.isMonitor) return job.end(NO_REPLY);
    this.routing.replies.holdMessagesFor(job.number);
    job.requestOne(ANY_SHARD, true, ({ reply }) => {
      this.isMonitor = !isErrorReply(reply);
      this.repair(job, reply);
    });
  }

  /** Gives each available shard the subscriptions that it should have, and ends the job. */
  repair(job: MultiStepCommand, reply: Buffer): void {
    const { map, lanes } = this.routing;
    const { wanted } = this;
    const requests: ShardRequest[] = [];
    const addRequest = (to: Shard | number, args: string[], kind = Kind.Subscription): number =>
      requests.push({ to, args, kind, isMovable: true });
    this.needsRepair = false;
    this.main = map.messageShard;
    const followed = new BytesSet();
    for (const shard of new Set([...map.masters, ...lanes.all.map((lane) => lane.shard)])) {
      const lane = lanes.find(shard);
      if (!shard.isAvailable) continue;
      if (this.isMonitor && lane?.state.isMonitor !== true) {
        // The shard has already served clients, so the monitor has missed commands.
        if (job.kind !== Kind.Monitor && shard.slotCount > 0)
          return this.routing.abandon(`its MONITOR has missed commands of ${shard.server.name}`);
        addRequest(shard, ['monitor'], Kind.Monitor);
      }
      if (lane === undefined && lanes.tracking.some((args) => hasOption(args, 'bcast')))
        addRequest(shard, ['ping'], Kind.Read);
      if (this.feeds !== null) continue;
      for (const family of ORDINARY) {
        const present = lane?.state.subscriptions[family] ?? new BytesSet();
        const isDue = (name: string): boolean =>
          wanted[family].has(name) && (shard === this.main || mayBeEvent(family, name));
        const missing = [...wanted[family]].filter((name) => isDue(name) && !present.has(name));
        const surplus = [...present].filter((name) => !isDue(name));
        if (missing.length > 0) addRequest(shard, [family, ...missing]);
        if (surplus.length > 0) addRequest(shard, [opposite(family), ...surplus]);
      }
      for (const channel of lane?.state.subscriptions.ssubscribe ?? []) {
        if (wanted.ssubscribe.has(channel)) followed.add(channel);
        else addRequest(shard, ['sunsubscribe', channel]);
      }
    }
    for (const channel of this.feeds === null ? wanted.ssubscribe : []) {
      const slot = keySlot(channel);
      if (!followed.has(channel) && map.owners.of(slot)?.isAvailable === true)
        addRequest(slot, ['ssubscribe', channel]);
    }
    const hasGap = job.number === NO_COMMAND && requests.some(({ args }) => Object.hasOwn(wanted, args[0]));
    if (hasGap && this.closeOnGap('a subscription has moved to another shard')) return;
    job.request(requests, (responses) => {
      const refusal = responses.find(
        ({ reply: own, lane, request }) =>
          lane !== null && isErrorReply(own) && request.args[0] !== 'sunsubscribe',
      );
      job.end(reply);
      // Close the client, as a server does when a user loses access to a channel.
      if (refusal !== undefined) this.routing.close();
    });
  }

  /** Called after the shard map has changed. */
  reconcile(): void {
    const { map, lanes } = this.routing;
    const version = map.version + map.openings;
    if (this.version !== version) this.dropCache();
    this.version = version;
    // The last messages of a lost master may not have reached the other nodes.
    const hasLostMaster = this.available.some(({ isAvailable, slotCount }) => !isAvailable && slotCount > 0);
    this.available = map.available;
    const usesBus = this.feeds === null && ORDINARY.some((family) => this.wanted[family].size > 0);
    if (hasLostMaster && usesBus && this.closeOnGap('a shard has lost its master')) return;
    this.feeds?.reconcile();
    this.needsRepair ||=
      this.isSubscribed ||
      this.isMonitor ||
      lanes.tracking.length > 0 ||
      lanes.all.some((lane) => this.needs(lane));
  }

  onLaneClosed(lane: ShardConnection): void {
    this.feeds?.reconcile();
    if (!this.needs(lane)) return;
    this.needsRepair = true;
    this.dropCache();
  }

  onMessage(lane: ShardConnection, bytes: Buffer): void {
    const { feeds } = this;
    // A shard that was away may still have subscriptions which the client has ended.
    if (feeds !== null && lane.state.messagePosition?.isKept === true)
      return lane.isEmpty || feeds.isChanging || this.isWanted(bytes, true)
        ? feeds.onMessage(lane, bytes)
        : undefined;
    const isPlain =
      (bytes[0] as ReplyType) === ReplyType.Simple || (lane.shard === this.main && this.isSubscribed);
    if (isPlain || this.isWanted(bytes, false)) this.routing.replies.message(bytes);
  }

  /** Drops all subscriptions and modes for RESET. The caller closes the lanes. */
  reset(): void {
    this.isMonitor = false;
    for (const channels of Object.values(this.wanted)) channels.clear();
    this.feeds?.clear();
  }

  /** Closes a subscriber that may have missed messages, if the settings demand it. Returns true if it did. */
  private closeOnGap(cause: string): boolean {
    const { routing } = this;
    const isDurable = routing.map.masters.some((shard) => shard.isDurable);
    if (closesAtGap(routing.context, isDurable)) routing.abandon(missedMessages(cause));
    return routing.isClosed;
  }

  /**
   * Whether the client gets a message that arrives from another shard than its main one.
   * @param isFromOrigin the message was published at that shard
   */
  private isWanted(message: Buffer, isFromOrigin: boolean): boolean {
    const [kind, name, channel] = elementsOf(message).slice(0, 3);
    const { subscribe, psubscribe, ssubscribe } = this.wanted;
    switch (textIn(kind)) {
      case 'message':
        return subscribe.has(textIn(name)) && (isFromOrigin || mayBeEvent('subscribe', textIn(name)));
      case 'pmessage':
        return psubscribe.has(textIn(name)) && (isFromOrigin || mayBeEvent('subscribe', textIn(channel)));
      case 'smessage':
        return ssubscribe.has(textIn(name));
      default:
        return true;
    }
  }

  /** Subscribes at all masters, after one shard has checked the client's permission. */
  private subscribeEverywhere(
    job: MultiStepCommand,
    feeds: SubscriberFeeds,
    family: SubscribeCommand,
    channels: readonly string[],
  ): void {
    const { map, context } = this.routing;
    if (
      family === 'ssubscribe' &&
      context.settings.splitCommands === false &&
      new Set(channels.map(keySlot)).size > 1
    )
      return job.end(CROSS_SLOT);
    job.requestOne(MESSAGE_SHARD, true, ({ reply, lane }) => {
      if (lane === null || isErrorReply(reply)) return job.end(reply);
      const confirmations = this.confirm(family, channels, true);
      this.main = map.messageShard;
      feeds.broadcastChange(job.args, lane, () => job.end(confirmations));
    });
  }

  private subscribe(job: MultiStepCommand, family: SubscribeCommand, channels: readonly string[]): void {
    const { map } = this.routing;
    job.requestOne(MESSAGE_SHARD, true, ({ reply, lane }) => {
      if (lane === null || isErrorReply(reply)) return job.end(reply);
      const hasMoved = lane.shard !== this.main;
      const confirmations = this.confirm(family, channels, true);
      const events = channels.filter((name) => mayBeEvent(family, name));
      if (hasMoved || lane.shard !== map.messageShard) return this.repair(job, confirmations);
      const others = events.length === 0 ? [] : map.masters.filter((shard) => shard !== lane.shard);
      job.requestEach(others, () => job.end(confirmations), [family, ...events]);
    });
  }

  private subscribeToShards(job: MultiStepCommand, channels: readonly string[]): void {
    const bySlot = new Map(channels.map((channel) => [keySlot(channel), [] as string[]]));
    for (const channel of channels) bySlot.get(keySlot(channel))?.push(channel);
    if (bySlot.size > 1 && this.routing.context.settings.splitCommands === false) return job.end(CROSS_SLOT);
    const requests = [...bySlot].map(([to, own]) => ({
      to,
      args: ['ssubscribe', ...own],
      kind: job.kind,
      isMovable: false,
    }));
    // Record the channels first, because a message may arrive before the last slot has responded.
    const added = channels.filter((channel) => !this.wanted.ssubscribe.has(channel));
    const confirmations = this.confirm('ssubscribe', channels, true);
    job.request(requests, (responses) => {
      const refusal = responses.find(({ reply }) => isErrorReply(reply));
      if (refusal === undefined) return job.end(confirmations);
      for (const channel of added) this.wanted.ssubscribe.delete(channel);
      this.repair(job, refusal.reply);
    });
  }

  private unsubscribe(job: MultiStepCommand, family: SubscribeCommand, named: readonly string[]): void {
    const channels = named.length > 0 ? named : [...this.wanted[family]];
    if (this.feeds !== null) {
      const confirmations = this.confirm(family, channels, false);
      return this.feeds.broadcastChange(job.args, null, () => job.end(confirmations));
    }
    const requests = this.routing.lanes.all.flatMap(({ shard, state }) => {
      const own = [...new BytesSet(channels)].filter((channel) => state.subscriptions[family].has(channel));
      const lists = family === 'ssubscribe' ? own.map((channel) => [channel]) : own.length > 0 ? [own] : [];
      return lists.map((list) => ({
        to: shard,
        args: [opposite(family), ...list],
        kind: job.kind,
        isMovable: true,
      }));
    });
    job.request(requests, (responses) => {
      // A lane that may still have a subscription would refuse other commands in RESP2.
      for (const { to } of requests) {
        const lane = typeof to === 'number' ? undefined : this.routing.lanes.find(to);
        const isDone = responses.some((response) => response.request.to === to);
        if (lane !== undefined && !isDone) this.routing.lanes.close(lane);
      }
      job.end(this.confirm(family, channels, false));
    });
  }

  /** Records the change, and returns the confirmations for the client. */
  private confirm(family: SubscribeCommand, channels: readonly string[], isSubscribed: boolean): Buffer {
    const { wanted } = this;
    const { protocol } = this.routing.lanes.identity;
    const confirmation = (name: Buffer): Buffer => {
      const count =
        family === 'ssubscribe' ? wanted.ssubscribe.size : wanted.subscribe.size + wanted.psubscribe.size;
      const elements = [bulk(isSubscribed ? family : opposite(family)), name, integer(count)];
      return aggregate(elements, protocol === 3 ? '>' : '*');
    };
    if (channels.length === 0) return confirmation(nullReply(protocol, '$'));
    return Buffer.concat(
      channels.map((channel) => {
        if (isSubscribed) wanted[family].add(channel);
        else wanted[family].delete(channel);
        return confirmation(bulk(channel));
      }),
    );
  }

  /** Invalidates the client's cache, because the new owner of a slot does not know what the client has cached. */
  private dropCache(): void {
    const { lanes, replies } = this.routing;
    if (lanes.tracking.length > 0 && lanes.identity.protocol === 3) replies.message(FLUSH_PUSH);
  }
}

/** Whether a channel is one of keyspace events, or a pattern may match one. */
function mayBeEvent(family: SubscribeCommand, name: string): boolean {
  const literalEnd = family === 'psubscribe' ? name.search(/[*?[\\]/) : -1;
  return EVENT_PREFIXES.some(
    (prefix) => name.startsWith(prefix) || (literalEnd >= 0 && prefix.startsWith(name.slice(0, literalEnd))),
  );
}
