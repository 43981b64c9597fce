/** The commands that go to all shards, and the ways to join their replies. */
import { maxOf, minOf } from '../../../base/platform/arrays.js';
import { isEventChannel } from '../../../base/resp/keyspace-event-channels.js';
import { Effect, effectOf } from '../../commands/kinds.js';
import { elementsOf, errorTextOf, isErrorReply } from '../../framing/reply-scanner.js';
import type { ShardConnection } from '../lanes/shard-connection.js';
import { ANY_SHARD } from '../order/command-part.js';
import { AllKeysCommand } from './all-keys.js';
import { joinInfo } from './info-merging.js';
import type { ShardResponse, MultiStepCommand } from './multi-step-command.js';
import { sendToOtherNodes } from './unreplicated-command-broadcast.js';
import {
  aggregate,
  byElement,
  integer,
  integerIn,
  isNull,
  isUnconfirmed,
  partlyExecuted,
  sum,
  textIn,
  union,
  withText,
} from './replies.js';
import {
  joinFunctionStatistics,
  joinHistograms,
  joinHistories,
  joinLatestSamples,
  joinMemoryStatistics,
} from './stats-reply-merging.js';

const DEFAULT_ENTRY_COUNT = 10;
/** Only arguments that look like INFO section names may be sent on the proxy's control connections. */
const SECTION = /^\w{1,32}$/;
const MAX_SECTIONS = 32;

type Join = (replies: Buffer[], job: MultiStepCommand) => Buffer;
export type Handler = (job: MultiStepCommand) => void;

const first: Join = (replies) => replies[0];

/**
 * A handler that runs a command on every master that may have keys, and waits for each.
 * @param needlessError the error of a master that has nothing to change; it is returned only if no master has another reply
 */
function atEveryMaster(join: Join, needlessError?: string): Handler {
  return (job) =>
    job.withFreshMap(() => {
      const { args, kind, routing } = job;
      const requests = routing.map.masters.map((to) => ({
        to,
        args,
        kind,
        isMovable: to.slotCount + to.importing.length === 0,
      }));
      job.request(requests, (responses) => {
        const needed = responses.filter(
          ({ reply }) => !isErrorReply(reply) || errorTextOf(reply) !== needlessError,
        );
        job.end(joined(job, needed.length > 0 ? needed : responses, join));
      });
    });
}

function forAllKeys(join: Join): Handler {
  return (job) => new AllKeysCommand(job, (responses) => job.end(joined(job, responses, join))).start();
}

/** Only the last response of each shard counts. */
function countKeys(job: MultiStepCommand): void {
  new AllKeysCommand(job, (responses) => {
    const last = new Map(responses.map((response) => [response.request.to, response]));
    job.end(joined(job, [...last.values()], sum));
  }).start();
}

/** A handler that skips failed shards. It serves queries about the servers, and scripts, which a new master gets anyway. */
export function atAvailableMasters(
  join: (responses: ShardResponse[], job: MultiStepCommand) => Buffer,
): Handler {
  const handler: Handler = (job) =>
    job.withShard(() =>
      job.requestEach(job.routing.map.masters, (responses) =>
        responses.length === 0 ? handler(job) : job.end(join(responses, job)),
      ),
    );
  return handler;
}

function atAvailable(join: Join): Handler {
  return atAvailableMasters((responses, job) => joined(job, responses, join));
}

/** A master that runs a slow script is left out. */
const infoByLanes = atAvailableMasters((responses) => {
  const replies = responses.map(({ reply }) => reply).filter((reply) => !isErrorReply(reply));
  return replies.length === 0 ? responses[0].reply : withText(replies[0], joinInfo(replies.map(textIn)));
});

/**
 * Libraries send INFO on each new connection, so it must not need a lane to each shard. One shard checks the client's permission, and the
 * others are queried on the proxy's control connections.
 */
function info(job: MultiStepCommand): void {
  const { args, routing } = job;
  if (args.length > MAX_SECTIONS || !args.every((arg) => SECTION.test(arg))) return infoByLanes(job);
  job.requestOne(ANY_SHARD, true, ({ reply, lane }) => {
    if (isErrorReply(reply)) return job.end(reply);
    const shards = routing.map.masters.filter(({ isResponsive, isNew }) => isResponsive || isNew);
    const texts = shards.map((shard) => (shard === lane?.shard ? textIn(reply) : null));
    const end = (): void => {
      const known = texts.filter((text) => text !== null);
      // Fall back to the lanes, because the proxy's login may lack the permission, or a master may just have changed.
      if (known.length < Math.max(1, shards.length)) infoByLanes(job);
      else job.end(withText(reply, joinInfo(known)));
    };
    const others = shards.filter((shard) => shard !== lane?.shard);
    let missing = others.length;
    if (missing === 0 || others.some(({ isResponsive }) => !isResponsive)) return end();
    for (const shard of others) {
      shard.info.request(args, (text) => {
        texts[shards.indexOf(shard)] = text;
        if (--missing === 0) job.later(end)();
      });
    }
  });
}

/** Settings and users are not replicated, so their commands run on every node. */
function atEveryNode(job: MultiStepCommand): void {
  // If the nodes propagate the command, send it to only one. A second would find the change already made, and reply 0 or an error.
  if (job.routing.context.settings.isPropagatedByNodes?.(job.args) === true)
    return job.requestOne(ANY_SHARD, false, ({ reply }) => job.end(reply));
  job.withFreshMap(() =>
    job.requestEach(job.routing.map.masters, (responses) => {
      if (responses.length === 0) return job.withShard(() => atEveryNode(job));
      if (responses.every(({ reply }) => isErrorReply(reply))) return job.end(joined(job, responses, first));
      sendToOtherNodes(job, responses, (others) => {
        const failures = [...failuresIn(responses), ...others];
        job.end(failures.length === 0 ? responses[0].reply : partlyExecuted(failures));
      });
    }),
  );
}

function joined(job: MultiStepCommand, responses: readonly ShardResponse[], join: Join): Buffer {
  const replies = responses.map(({ reply }) => reply);
  const errors = replies.filter(isErrorReply);
  if (errors.length === 0) return join(replies, job);
  const hasNoEffect = errors.length === replies.length && !errors.some(isUnconfirmed);
  return effectOf(job.kind) === Effect.None || hasNoEffect
    ? errors[0]
    : partlyExecuted(failuresIn(responses));
}

function failuresIn(responses: readonly ShardResponse[]): [string, string][] {
  return responses.flatMap(({ reply, request: { to } }) =>
    isErrorReply(reply) && typeof to !== 'number' ? [[to.server.name, errorTextOf(reply)]] : [],
  );
}

function anyKey(replies: Buffer[], { routing }: MultiStepCommand): Buffer {
  const keys = replies.filter((reply) => !isNull(reply));
  return keys.length === 0 ? replies[0] : keys[routing.context.platform.random.integer(keys.length)];
}

function knownScripts(replies: Buffer[], { args, routing }: MultiStepCommand): Buffer {
  const { scripts, platform } = routing.context;
  // A shard gets a script that the proxy knows before its first call.
  const isKnown = (at: number): boolean => scripts.find(args[2 + at].toLowerCase(), platform.hash) !== null;
  const [everywhere, anywhere] = [Math.min, Math.max].map((combine) =>
    elementsOf(byElement(replies, (a, b) => combine(a, b))),
  );
  return aggregate(
    everywhere.map((all, at) => (!all.equals(anywhere[at]) && isKnown(at) ? anywhere[at] : all)),
  );
}

function flushScripts(job: MultiStepCommand): void {
  atEveryMaster((replies) => {
    for (const { scripts } of job.routing.map.masters) scripts.clear();
    return replies[0];
  })(job);
}

function newestEntries(replies: Buffer[], { args }: MultiStepCommand): Buffer {
  const timeOf = (entry: Buffer): number => integerIn(elementsOf(entry)[1].subarray(0, -2));
  const count = Number(args[2] ?? DEFAULT_ENTRY_COUNT);
  const entries = replies.flatMap(elementsOf).sort((a, b) => timeOf(b) - timeOf(a));
  return aggregate(count < 0 ? entries : entries.slice(0, count));
}

function newestDenials(replies: Buffer[], { args }: MultiStepCommand): Buffer {
  const count = Number(args[2] ?? DEFAULT_ENTRY_COUNT);
  // The argument is RESET, and not a count.
  if (Number.isNaN(count)) return replies[0];
  const ageOf = (entry: Buffer): number =>
    Number(/\nage-seconds\r\n(?:,|\$\d+\r\n)(\S+)/.exec(entry.latin1Slice())?.[1]);
  const entries = replies.flatMap(elementsOf).sort((a, b) => ageOf(a) - ageOf(b));
  return aggregate(entries.slice(0, Math.max(0, count)));
}

/** Merges subscriber counts. A subscriber of keyspace events subscribes at every master, and in a durable cluster every subscriber does. */
function subscriberCounts(replies: Buffer[], { args, routing }: MultiStepCommand): Buffer {
  const { hasMessageBacklog } = routing.map;
  return byElement(replies, (a, b, at) =>
    hasMessageBacklog || isEventChannel(args[2 + (at >> 1)]) ? Math.max(a, b) : a + b,
  );
}

/**
 * Kills a running script, which succeeds if any shard had one. A connected durable master is awaited although it is silent, because the
 * script causes that silence.
 */
function kill(job: MultiStepCommand): void {
  job.withShard(() => {
    const { args, kind, routing } = job;
    const requests = routing.map.masters.map((to) => {
      return { to, args, kind, isMovable: !to.isDurable || to.server.report === null };
    });
    job.request(requests, (responses) => {
      if (responses.length === 0) return kill(job);
      const replies = responses.map(({ reply }) => reply);
      const isIdle = (reply: Buffer): boolean => errorTextOf(reply).startsWith('NOTBUSY');
      job.end(
        replies.find((reply) => !isErrorReply(reply)) ??
          replies.find((reply) => !isIdle(reply)) ??
          replies[0],
      );
    });
  });
}

/** Each text is listed under the address of its master. A master that has nothing to show replies with an error. */
const texts = atAvailableMasters((responses) => {
  const given = responses.filter(({ reply }) => !isErrorReply(reply));
  const failure = responses.find(
    ({ reply }) => isErrorReply(reply) && !errorTextOf(reply).startsWith('ERR No samples'),
  );
  if (failure !== undefined || given.length === 0) return (failure ?? responses[0]).reply;
  const parts = given.map(({ reply, lane }) => `# ${lane?.shard.server.name}\n${textIn(reply).trimEnd()}\n`);
  return withText(given[0].reply, parts.join('\n'));
});

/** Returns any master's successful reply, or else the error of one that failed. */
const anySuccess = atAvailableMasters(
  (responses) => (responses.find(({ reply }) => !isErrorReply(reply)) ?? responses[0]).reply,
);

function countsIn(reply: Buffer, isAof: boolean): number[] {
  return (isAof ? elementsOf(reply) : [reply]).map(integerIn);
}

/** Whether the last WAIT or WAITAOF of a lane has reached the counts that these arguments ask for. */
function isConfirmed({ confirmedCounts }: ShardConnection, args: readonly string[]): boolean {
  return (
    confirmedCounts?.length === args.length - 2 &&
    confirmedCounts.every((count, at) => count >= Number(args[1 + at]))
  );
}

/**
 * WAIT and WAITAOF: counts the replicas that have all writes of the client. Writes whose slots may have moved count as unconfirmed. A
 * failed shard is left out if it has confirmed the writes before.
 */
function wait(job: MultiStepCommand): void {
  const { args, kind } = job;
  const { lanes } = job.routing;
  const isAof = args.length === 4;
  const written = lanes.all.filter(({ lossCountAtWrite }) => lossCountAtWrite !== null);
  const isLost =
    lanes.hasLostWrites || written.some((lane) => lane.lossCountAtWrite !== lane.shard.lossCount);
  const end = (responses: readonly ShardResponse[]): void => {
    const join = (): Buffer => {
      const known = new Map(responses.map(({ lane, reply }) => [lane, countsIn(reply, isAof)]));
      const counts: (readonly number[])[] = [...known.values()];
      for (const lane of written) {
        const own = known.get(lane) ?? lane.confirmedCounts;
        if (own !== null) counts.push(own);
        lane.confirmedCounts = isLost ? null : own;
        lane.lossCountAtWrite = lane.shard.lossCount;
      }
      lanes.hasLostWrites = false;
      const min = (at: number): number => (isLost ? 0 : minOf(counts.map((each) => each[at])));
      return isAof ? aggregate([0, 1].map((at) => integer(min(at)))) : integer(min(0));
    };
    job.end(joined(job, responses, join));
  };
  job.request(
    written.map((lane) => ({ to: lane.shard, args, kind, isMovable: isConfirmed(lane, args) })),
    (responses) =>
      responses.length > 0 ? end(responses) : job.requestOne(ANY_SHARD, true, (response) => end([response])),
  );
}

const TABLE: readonly (readonly [string, Handler])[] = [
  ['dbsize', countKeys],
  ['keys', forAllKeys(union)],
  ['randomkey', forAllKeys(anyKey)],
  ['flushall flushdb', forAllKeys(first)],
  ['save bgsave bgrewriteaof client|pause client|unpause', atEveryMaster(first)],
  ['function|load function|flush function|restore', atEveryMaster(first)],
  ['function|delete', atEveryMaster(first, 'ERR Library not found')],
  ['script|flush', flushScripts],
  ['script|load slowlog|reset commandlog|reset memory|purge', atAvailable(first)],
  ['script|exists', atAvailable(knownScripts)],
  ['script|kill function|kill', kill],
  ['lastsave', atAvailable((replies) => integer(minOf(replies.map(integerIn))))],
  ['info', info],
  ['slowlog|get commandlog|get', atAvailable(newestEntries)],
  ['slowlog|len commandlog|len latency|reset', atAvailable(sum)],
  ['latency|latest', atAvailable(joinLatestSamples)],
  ['latency|history', atAvailable(joinHistories)],
  ['latency|histogram', atAvailable(joinHistograms)],
  ['latency|doctor latency|graph memory|doctor memory|malloc-stats', texts],
  ['memory|stats', atAvailable(joinMemoryStatistics)],
  ['function|stats', atAvailable(joinFunctionStatistics)],
  ['script|show', anySuccess],
  ['acl|log', atAvailable(newestDenials)],
  ['pubsub|numpat', atAvailable((replies) => integer(maxOf(replies.map(integerIn))))],
  ['pubsub|numsub pubsub|shardnumsub', atAvailable(subscriberCounts)],
  ['pubsub|channels pubsub|shardchannels', atAvailable(union)],
  ['config|set config|rewrite config|resetstat acl|setuser acl|deluser acl|load acl|save', atEveryNode],
  ['module|load module|loadex module|unload', atEveryNode],
  ['wait waitaof', wait],
];

/** The handlers by command name, or by `name|subcommand`. */
export const ALL_SHARDS: ReadonlyMap<string, Handler> = new Map(
  TABLE.flatMap(([names, handler]) => names.split(' ').map((name) => [name, handler] as const)),
);
