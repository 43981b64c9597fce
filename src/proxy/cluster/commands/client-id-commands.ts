/** The commands that name connections by their ids (client-id-mapping.ts), and ROLE. */
import { maxOf } from '../../../base/platform/arrays.js';
import { isWord } from '../../../base/resp/ascii.js';
import { elementsOf, isErrorReply } from '../../framing/reply-scanner.js';
import { ANY_SHARD } from '../order/command-part.js';
import { atAvailableMasters, type Handler } from './broadcast-commands.js';
import type { ShardResponse, MultiStepCommand } from './multi-step-command.js';
import { aggregate, integer, integerIn, sum, textIn, withText } from './replies.js';

/** An id that no connection has, sent so that the server still validates the command. */
const NO_ID = String(Number.MAX_SAFE_INTEGER);
const ID = /^[1-9][0-9]{0,15}$/;

function atAnyShard(change: (reply: Buffer, job: MultiStepCommand) => Buffer): Handler {
  return (job) =>
    job.requestOne(ANY_SHARD, true, ({ reply }) => job.end(isErrorReply(reply) ? reply : change(reply, job)));
}

/**
 * Sends a command to the shards, translating the connection ids for each.
 * @param isId whether the argument at an index is an id
 */
function withIds(
  isId: (args: readonly string[], at: number) => boolean,
  join: (responses: ShardResponse[], job: MultiStepCommand) => Buffer,
): Handler {
  const joinSuccesses = (responses: ShardResponse[], job: MultiStepCommand): Buffer => {
    const successes = responses.filter(({ reply }) => !isErrorReply(reply));
    return successes.length === 0 ? responses[0].reply : join(successes, job);
  };
  const handler: Handler = (job) => {
    const { args, kind, routing } = job;
    const { ids, map } = routing;
    const idPositions = new Map(
      args.flatMap((arg, at) =>
        isId(args, at) && ID.test(arg) ? [[at, ids.resolve(Number(arg), map)]] : [],
      ),
    );
    if (idPositions.size === 0) return atAvailableMasters(joinSuccesses)(job);
    job.withShard(() => {
      const requests = map.masters.map((to) => {
        const own = args.map((arg, at) => {
          const connections = idPositions.get(at);
          return connections === undefined
            ? arg
            : String(connections.find(({ shard }) => shard === to)?.serverId ?? NO_ID);
        });
        return { to, args: own, kind, isMovable: true };
      });
      job.request(requests, (responses) =>
        responses.length === 0 ? handler(job) : job.end(joinSuccesses(responses, job)),
      );
    });
  };
  return handler;
}

/** Whether the argument follows the word ID, alone or in a list of ids. */
function followsId(args: readonly string[], at: number): boolean {
  let before = at - 1;
  while (before > 1 && ID.test(args[before])) before--;
  return before > 1 && (isWord(args[before], 'id') || isWord(args[before], 'not-id'));
}

/** A client of this proxy appears once in CLIENT LIST: with its line from the shard where it is blocked, or else from its last one. */
function joinLists(responses: ShardResponse[], { routing }: MultiStepCommand): Buffer {
  // The idle time is in whole seconds, so it is often the same at several shards.
  const idleOf = (line = ''): number =>
    / flags=\w*b/.test(line) ? -1 : Number(/ idle=(\d+)/.exec(line)?.[1] ?? Infinity);
  const lines = new Map<number, string>();
  for (const { reply, lane } of responses) {
    if (lane === null) continue;
    const visibleId = routing.ids.at(lane.shard);
    for (const [, serverId, rest] of textIn(reply).matchAll(/^id=(\d+)(.*\n)/gm)) {
      const id = visibleId(Number(serverId));
      if (idleOf(rest) <= idleOf(lines.get(id))) lines.set(id, `id=${id}${rest}`);
    }
  }
  return withText(responses[0].reply, [...lines.values()].join(''));
}

function joinKills(responses: ShardResponse[], { args }: MultiStepCommand): Buffer {
  const replies = responses.map(({ reply }) => reply);
  if (args.length === 3) return replies[0];
  const namesOne = args.filter((_, at) => followsId(args, at) && ID.test(args[at])).length === 1;
  return namesOne ? max(responses) : sum(replies);
}

function max(responses: ShardResponse[]): Buffer {
  return integer(maxOf(responses.map(({ reply }) => integerIn(reply))));
}

export const CONNECTIONS: ReadonlyMap<string, Handler> = new Map([
  ['client|id', atAnyShard((_, { routing }) => integer(routing.id))],
  [
    'client|info',
    atAnyShard((reply, { routing }) => withText(reply, textIn(reply).replace(/^id=\d+/, `id=${routing.id}`))),
  ],
  ['client|list', withIds(followsId, joinLists)],
  ['client|kill', withIds(followsId, joinKills)],
  ['client|unblock', withIds((_, at) => at === 2, max)],
  ['role', atAnyShard((reply) => aggregate([elementsOf(reply)[0], integer(0), aggregate([])]))],
]);
