/**
 * The commands that publish and subscribe to channels, patterns and shard channels. engine/server/pubsub.ts holds
 * the subscriptions and delivers messages. In cluster mode the cluster's gate checks the slots of shard
 * channels.
 */
import type { BytesMap } from '../../base/resp/bytes-map.js';
import { matchesGlob } from '../../base/resp/glob.js';
import { writeBulks } from '../../base/resp/reply-sink.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import {
  keyAt,
  keyRange,
  type CommandFlag,
  type CommandHandler,
  type CommandSpec,
} from '../server/dispatch/command.js';
import { Origin, type SubscriptionKind } from '../server/pubsub.js';
import { writeHelp } from './help.js';
import { mayAllocate } from './memory-check.js';

const SHORT_MESSAGE_BYTES = 16 * 1024;

function subscribeTo(kind: SubscriptionKind): CommandHandler {
  return (client, request) => {
    const args = request.texts();
    for (let i = 1; i < args.length; i++) client.server.pubsub.subscribe(client, kind, args[i]);
  };
}

function unsubscribeFrom(kind: SubscriptionKind): CommandHandler {
  return (client, request) => {
    const args = request.texts();
    const { pubsub } = client.server;
    if (args.length === 1) pubsub.unsubscribeAll(client, kind);
    for (let i = 1; i < args.length; i++) pubsub.unsubscribe(client, kind, args[i]);
  };
}

/**
 * Clients of replicas get a message through the replication stream, whether or not this server has subscribers. In a cluster, all nodes get
 * it through the cluster bus. It is not written to the AOF.
 */
function publish(client: Client, request: Request, isSharded: boolean): void {
  const { pubsub, propagation, pause, buffers } = client.server;
  const cluster = client.server.ports.cluster?.messaging ?? null;
  const messageBytes = request.lengthOf(2);
  // The memory check counts a message once per subscriber. Short messages are exempt, so that those of sentinels always pass.
  const receiversOfLong =
    messageBytes > SHORT_MESSAGE_BYTES ? pubsub.countReceivers(request.text(1), isSharded) : null;
  if (receiversOfLong !== null && !mayAllocate(client, messageBytes * receiversOfLong)) return;
  pubsub.publishedCount++;
  const isKept =
    pubsub.retained?.isOn === true && pubsub.retained.retainPublished(client, request, isSharded);
  if (cluster === null && client.propagates && !(pause.isActive && pause.letsHelloPass(request)))
    propagation.addRequest(client.database.index, request, 'replicas');
  if (cluster === null && !isSharded && !pubsub.hasListeners) return client.reply.integer(0);
  const channel = request.text(1);
  if (cluster === null && receiversOfLong === 0 && !pubsub.isObserved(channel))
    return client.reply.integer(0);
  const message = request.payload(2, buffers.minSharedBytes);
  const origin = isKept ? Origin.Retained : Origin.Unretained;
  const receivers = isSharded
    ? pubsub.publishToShard(channel, message, origin)
    : pubsub.publish(channel, message, origin);
  client.server.memory.process.recordAllocation(receivers * messageBytes);
  cluster?.publish(channel, message, isSharded);
  client.reply.integer(receivers);
}

function writeChannels(client: Client, args: string[], channels: BytesMap<ReadonlySet<Client>>): void {
  const names = [...channels.keys()].filter(
    (name) => (args.length < 3 || matchesGlob(args[2], name)) && shownSubscribers(client, channels, name) > 0,
  );
  writeBulks(client.reply, names);
}

function writeCounts(client: Client, args: string[], channels: BytesMap<ReadonlySet<Client>>): void {
  client.reply.arrayHeader((args.length - 2) * 2);
  for (let i = 2; i < args.length; i++) {
    client.reply.bulk(args[i]);
    client.reply.integer(shownSubscribers(client, channels, args[i]));
  }
}

function shownSubscribers(
  { server: { pubsub } }: Client,
  channels: BytesMap<ReadonlySet<Client>>,
  name: string,
): number {
  const hidden = channels === pubsub.channels ? pubsub.countHiddenSubscribers(name) : 0;
  return (channels.get(name)?.size ?? 0) - hidden;
}

function pubsubHelp(client: Client): void {
  writeHelp(client, 'pubsub', [
    ['CHANNELS [<pattern>]', 'List the channels that have subscribers.'],
    ['NUMPAT', 'Count the patterns that are subscribed to.'],
    ['NUMSUB [<channel> ...]', 'Count the subscribers of channels, excluding pattern subscribers.'],
    ['SHARDCHANNELS [<pattern>]', 'List the shard channels that have subscribers.'],
    ['SHARDNUMSUB [<shardchannel> ...]', 'Count the subscribers of shard channels.'],
  ]);
}

const SUBSCRIBE_FLAGS: readonly CommandFlag[] = ['pubsub', 'noscript', 'loading', 'stale'];
const PUBLISH_FLAGS: readonly CommandFlag[] = ['pubsub', 'loading', 'stale', 'fast', 'may_replicate'];
const INTROSPECTION_FLAGS: readonly CommandFlag[] = ['pubsub', 'loading', 'stale'];

export const pubsubCommands: readonly CommandSpec[] = [
  {
    name: 'subscribe',
    syntax: 'channel...',
    summary: 'Listens to channels.',
    since: '2.0.0',
    group: 'pubsub',
    complexity: 'O(N) in the channels given',
    arity: -2,
    flags: SUBSCRIBE_FLAGS,
    channels: { first: 1, count: 'all', arePatterns: false },
    handler: subscribeTo('channel'),
  },
  {
    name: 'psubscribe',
    syntax: 'pattern:pattern...',
    summary: 'Listens to all channels that match patterns.',
    since: '2.0.0',
    group: 'pubsub',
    complexity: 'O(N) in the patterns given',
    arity: -2,
    flags: SUBSCRIBE_FLAGS,
    channels: { first: 1, count: 'all', arePatterns: true },
    handler: subscribeTo('pattern'),
  },
  {
    name: 'ssubscribe',
    syntax: 'shardchannel...',
    summary: 'Listens to shard channels.',
    since: '7.0.0',
    group: 'pubsub',
    complexity: 'O(N) in the channels given',
    arity: -2,
    flags: SUBSCRIBE_FLAGS,
    keys: [keyRange(1, -1, 1, 'not_key')],
    channels: { first: 1, count: 'all', arePatterns: false },
    handler: subscribeTo('shard'),
  },
  {
    name: 'unsubscribe',
    syntax: '[channel...]',
    summary: 'Stops listening to channels, or to all of them.',
    since: '2.0.0',
    group: 'pubsub',
    complexity: 'O(N) in the channels given',
    arity: -1,
    flags: SUBSCRIBE_FLAGS,
    handler: unsubscribeFrom('channel'),
  },
  {
    name: 'punsubscribe',
    syntax: '[pattern:pattern...]',
    summary: 'Stops listening to patterns, or to all of them.',
    since: '2.0.0',
    group: 'pubsub',
    complexity: 'O(N) in the patterns given',
    arity: -1,
    flags: SUBSCRIBE_FLAGS,
    handler: unsubscribeFrom('pattern'),
  },
  {
    name: 'sunsubscribe',
    syntax: '[shardchannel...]',
    summary: 'Stops listening to shard channels, or to all of them.',
    since: '7.0.0',
    group: 'pubsub',
    complexity: 'O(N) in the channels given',
    arity: -1,
    flags: SUBSCRIBE_FLAGS,
    keys: [keyRange(1, -1, 1, 'not_key')],
    handler: unsubscribeFrom('shard'),
  },
  {
    name: 'publish',
    syntax: 'channel message',
    summary: 'Sends a message to a channel.',
    since: '2.0.0',
    group: 'pubsub',
    complexity: 'O(N+M) in the subscribers of the channel and the patterns in use',
    arity: 3,
    flags: PUBLISH_FLAGS,
    channels: { first: 1, count: 1, arePatterns: false },
    handler: (client, request) => publish(client, request, false),
  },
  {
    name: 'spublish',
    syntax: 'shardchannel message',
    summary: 'Sends a message to a shard channel.',
    since: '7.0.0',
    group: 'pubsub',
    complexity: 'O(N) in the subscribers of the channel',
    arity: 3,
    flags: PUBLISH_FLAGS,
    keys: [keyAt(1, 'not_key')],
    channels: { first: 1, count: 1, arePatterns: false },
    handler: (client, request) => publish(client, request, true),
  },
  {
    name: 'pubsub',
    summary: 'Tells who listens to what.',
    since: '2.8.0',
    group: 'pubsub',
    complexity: 'Depends on the subcommand',
    arity: -2,
    flags: [],
    subcommands: [
      {
        name: 'channels',
        syntax: '[pattern:pattern]',
        summary: 'Lists channels that have subscribers.',
        since: '2.8.0',
        group: 'pubsub',
        complexity: 'O(N) in the channels in use',
        arity: -2,
        flags: INTROSPECTION_FLAGS,
        handler: (client, request) => writeChannels(client, request.texts(), client.server.pubsub.channels),
      },
      {
        name: 'numpat',
        summary: 'Counts the patterns that are subscribed to.',
        since: '2.8.0',
        group: 'pubsub',
        complexity: 'O(1)',
        arity: 2,
        flags: INTROSPECTION_FLAGS,
        handler: (client) => client.reply.integer(client.server.pubsub.patterns.size),
      },
      {
        name: 'numsub',
        syntax: '[channel...]',
        summary: 'Counts the subscribers of channels.',
        since: '2.8.0',
        group: 'pubsub',
        complexity: 'O(N) in the channels given',
        arity: -2,
        flags: INTROSPECTION_FLAGS,
        handler: (client, request) => writeCounts(client, request.texts(), client.server.pubsub.channels),
      },
      {
        name: 'shardchannels',
        syntax: '[pattern:pattern]',
        summary: 'Lists shard channels that have subscribers.',
        since: '7.0.0',
        group: 'pubsub',
        complexity: 'O(N) in the shard channels in use',
        arity: -2,
        flags: INTROSPECTION_FLAGS,
        handler: (client, request) =>
          writeChannels(client, request.texts(), client.server.pubsub.shardChannels),
      },
      {
        name: 'shardnumsub',
        syntax: '[shardchannel...]',
        summary: 'Counts the subscribers of shard channels.',
        since: '7.0.0',
        group: 'pubsub',
        complexity: 'O(N) in the channels given',
        arity: -2,
        flags: INTROSPECTION_FLAGS,
        handler: (client, request) =>
          writeCounts(client, request.texts(), client.server.pubsub.shardChannels),
      },
      {
        name: 'help',
        summary: 'Describes the subcommands.',
        since: '6.2.0',
        group: 'pubsub',
        complexity: 'O(1)',
        arity: 2,
        flags: ['loading', 'stale'],
        handler: pubsubHelp,
      },
    ],
  },
];
