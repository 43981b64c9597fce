/** The subcommands of failovers: queries of other sentinels, and SENTINEL FAILOVER. */
import { NO_EPOCH, parseEpoch, type Epoch } from '../../failover/epoch.js';
import type { ManualMode } from '../../failover/sentinel/election-types.js';
import { toNodeId } from '../../failover/node-ids.js';
import { votesNeeded } from '../../failover/voting/vote-count.js';
import { toLowerAscii } from '../../base/resp/ascii.js';
import { parseInt64, parseSafeInteger } from '../../base/resp/numbers.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { CommandHandler } from '../../engine/server/dispatch/command.js';
import { NOT_AN_INTEGER, wrongArgumentCount } from '../../engine/commands/error-texts.js';
import { NO_CANDIDATE, type DownResponse } from '../failover/master-down-queries.js';
import { refusalsOf } from '../failover/group-facts.js';
import { ACCEPTED_LOSS, describeRefusals } from '../events.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Sentinel } from '../sentinel.js';
import { DeferredReplies } from './deferred-replies.js';
import { promotionOverride } from '../history/verdict-override-hints.js';
import { replyWhenReady, subcommand, withMaster, type SubcommandGroup } from './subcommand.js';

export const failoverSubcommands: SubcommandGroup = (sentinel) => [
  subcommand('is-master-down-by-addr', downQueryHandler(sentinel)),
  subcommand('standing', (client, request) => {
    const [, , host, port, runId] = request.texts();
    const master = sentinel.findMaster(host, parseSafeInteger(port));
    if (master !== null) sentinel.protocol.onAnnouncement(master, toNodeId(runId));
    client.reply.ok();
  }),
  subcommand('stand-down', (client, request) => handleStandDown(client, sentinel, request.texts())),
  subcommand(
    'failover',
    withMaster(sentinel, (client, master, args) => handleFailover(client, sentinel, master, args)),
  ),
];

/** The arguments of IS-MASTER-DOWN-BY-ADDR and STAND-DOWN. */
interface Subject {
  readonly master: MonitoredMaster | null;
  readonly epoch: Epoch;
  readonly sender: string;
}

/** Reads `ip port epoch runid`. For a malformed number it replies with an error and returns null. */
function readSubject(client: Client, sentinel: Sentinel, args: string[]): Subject | null {
  const [, , host, portText, epochText, sender] = args;
  const port = parseSafeInteger(portText);
  const epoch = parseEpoch(epochText);
  if (Number.isNaN(port) || epoch === null) {
    if (parseInt64(epochText) !== null) {
      sentinel.log.warning(`Refused an invalid epoch: ${epochText} from sentinel ${sender}`);
    }
    client.reply.error(NOT_AN_INTEGER);
    return null;
  }
  return { master: sentinel.findMaster(host, port), epoch, sender };
}

function downQueryHandler(sentinel: Sentinel): CommandHandler {
  const replies = new DeferredReplies();
  return (client, request) => handleDownQuery(client, sentinel, replies, request.texts());
}

function handleDownQuery(client: Client, sentinel: Sentinel, replies: DeferredReplies, args: string[]): void {
  const subject = readSubject(client, sentinel, args);
  if (subject === null) return;
  const { master, epoch, sender } = subject;
  // A sentinel that has moved to the former address of a peer queries itself there. Its vote must not count twice.
  if (master === null || sender === sentinel.myId) {
    writeResponse(client, { down: false, leader: null, epoch: NO_EPOCH });
    return;
  }
  replies.replyWhenReady<DownResponse>(
    client,
    (ready) =>
      sentinel.downQueries.respond(master, epoch, sender === NO_CANDIDATE ? null : toNodeId(sender), ready),
    (response) => writeResponse(client, response),
  );
  sentinel.downQueries.prompt(master, sentinel.nowMs());
}

export function writeResponse({ reply }: Client, { down, leader, epoch }: DownResponse): void {
  reply.arrayHeader(3);
  reply.integer(down ? 1 : 0);
  reply.bulk(leader ?? NO_CANDIDATE);
  reply.bigInteger(epoch);
}

function handleStandDown(client: Client, sentinel: Sentinel, args: string[]): void {
  const subject = readSubject(client, sentinel, args);
  if (subject === null) return;
  if (subject.master !== null) {
    sentinel.protocol.onStandDown(subject.master, toNodeId(subject.sender), subject.epoch);
  }
  client.reply.ok();
}

const MODES: ReadonlyMap<string, ManualMode> = new Map([
  ['coordinated', 'coordinated'],
  ['accept-loss', 'accepting-loss'],
]);

/**
 * The mode of SENTINEL FAILOVER without an option. A master that responds switches over, so that no write is lost. In a durable group that
 * needs the votes of other sentinels. Without them a replica takes over from the master, and no acknowledged write is lost either.
 */
function defaultMode(master: MonitoredMaster, hasGuards: boolean): ManualMode {
  const { settings, peers, leadingTerm, suspected, link } = master;
  if (suspected) return 'forced';
  if (!master.isDurable) {
    const isServing = master.reportedRole === 'master' && !link.refusals.hasBegun;
    return hasGuards && isServing ? 'planned' : 'forced';
  }
  if (leadingTerm === null || !link.isUp) return 'forced';
  const reachable = 1 + [...peers.values()].filter(({ elector }) => elector.reachable).length;
  return reachable >= votesNeeded(peers.size + 1, settings.quorum) ? 'coordinated' : 'forced';
}

function handleFailover(client: Client, sentinel: Sentinel, master: MonitoredMaster, args: string[]): void {
  const { reply } = client;
  const { hasGuards } = sentinel;
  const mode =
    args.length === 3
      ? defaultMode(master, hasGuards)
      : args.length === 4
        ? MODES.get(toLowerAscii(args[3]))
        : undefined;
  if (mode === undefined) return reply.error(wrongArgumentCount('sentinel|failover'));
  const acceptsLoss = mode === 'accepting-loss';
  if (acceptsLoss && !master.isDurable && !hasGuards)
    return reply.error('ERR ACCEPT-LOSS is for groups with min-replicas-to-acknowledge above 0');
  if (master.failoverInProgress) return reply.error('INPROG Failover already in progress');
  const ranking = sentinel.failovers.ranking(master, acceptsLoss);
  if (ranking.ranked.length === 0) {
    const reasons = describeRefusals(refusalsOf(ranking));
    return reply.error(`NOGOODSLAVE No suitable replica to promote (${reasons})`);
  }
  sentinel.log.notice(`Executing user requested FAILOVER of '${master.name}'`);
  if (acceptsLoss) sentinel.log.warning(`ACCEPT-LOSS: ${ACCEPTED_LOSS}`);
  const response = (error: string | null): void => {
    const override = mode === 'planned' ? `. ${promotionOverride(master.name)}` : '';
    if (error !== null) reply.error(`ERR The master has not changed: ${error}${override}`);
    else if (acceptsLoss) reply.simple(`OK ${ACCEPTED_LOSS}`);
    else reply.ok();
  };
  // OK means that the master has changed, except where Redis's early reply is wanted.
  if (hasGuards && sentinel.simulatedCrashes.size === 0) {
    replyWhenReady(client, (ready) => sentinel.failovers.requestFailover(master, mode, ready), response);
    return;
  }
  sentinel.failovers.requestFailover(master, mode);
  response(null);
}
