/** Subcommands that only show state. */
import { writeBulks, writeMap, writeMapEntries } from '../../base/resp/reply-sink.js';
import { replyWithChecks } from '../../engine/commands/failover-checks.js';
import { writeHistory } from '../../engine/commands/failover-history.js';
import { formatTerm } from '../../failover/durable/term.js';
import { describeRefusal, type Ranking } from '../../failover/replica-ranking.js';
import type { Client } from '../../engine/server/clients/client.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import { describeReadiness, type DurableReadiness } from '../failover/durable-readiness.js';
import { dryRunsFor } from '../failover/failover-dry-run.js';
import { announcedHost } from '../instances/address.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Sentinel } from '../sentinel.js';
import { writeInstance, writeInstances } from './instance-fields.js';
import { replyWhenReady, subcommand, withMaster, type SubcommandGroup } from './subcommand.js';

export const inspectionSubcommands: SubcommandGroup = (sentinel) => {
  const writeReplicas = withMaster(sentinel, ({ reply }, master) => {
    const announced = [...master.replicas.values()].filter((replica) => replica.announced);
    writeInstances(reply, sentinel, announced);
  });
  return [
    subcommand('masters', ({ reply }) => writeInstances(reply, sentinel, [...sentinel.masters.values()])),
    subcommand(
      'master',
      withMaster(sentinel, ({ reply }, master) => writeInstance(reply, sentinel, master)),
    ),
    subcommand('replicas', writeReplicas),
    subcommand('slaves', writeReplicas),
    subcommand(
      'sentinels',
      withMaster(sentinel, ({ reply }, master) => {
        const listed = [...master.peers.values()].filter((peer) => !sentinel.peerLogins.isUnlisted(peer));
        writeInstances(reply, sentinel, listed);
      }),
    ),
    subcommand('get-master-addr-by-name', (client, request) =>
      writeMasterAddress(client, sentinel, request.text(2)),
    ),
    subcommand('history', ({ reply }) => writeHistory(reply, sentinel.events.history)),
    subcommand('myid', ({ reply }) => reply.bulk(sentinel.myId)),
    subcommand(
      'ckquorum',
      withMaster(sentinel, (client, master) =>
        replyWhenReady<string | null>(
          client,
          (ready) => sentinel.store.check(ready),
          (error) => checkQuorum(client, sentinel, master, error),
        ),
      ),
    ),
    subcommand(
      'ckfailover',
      withMaster(sentinel, (client, master, args) =>
        replyWithChecks(client, args.slice(3), dryRunsFor(sentinel, master)),
      ),
    ),
    subcommand(
      'ranking',
      withMaster(sentinel, (client, master) =>
        writeRanking(client, sentinel.failovers.ranking(master), sentinel.failovers.readiness(master)),
      ),
    ),
    subcommand('info-cache', (client, request) => writeInfoCache(client, sentinel, request.texts(2))),
    subcommand('pending-scripts', (client) => writeScripts(client, sentinel)),
  ];
};

function writeMasterAddress({ reply }: Client, sentinel: Sentinel, name: string): void {
  const master = sentinel.masters.get(name);
  if (master === undefined) {
    reply.nullArray();
    return;
  }
  const address = master.currentAddress;
  reply.arrayHeader(2);
  reply.bulk(announcedHost(address, sentinel.options.announceHostnames));
  reply.bulkInteger(address.port);
}

/** @param saveError why this sentinel cannot save its state, and so cannot vote; null if it can */
function checkQuorum(
  client: Client,
  sentinel: Sentinel,
  master: MonitoredMaster,
  saveError: string | null,
): void {
  const readiness = sentinel.failovers.readiness(master);
  const peers = [...master.peers.values()];
  // One sentinel can respond for two peers, and this one can have the address of a peer.
  const voters = peers.filter(({ suspected, process }) => !suspected && process?.id !== sentinel.processId);
  const usable = (saveError === null ? 1 : 0) + new Set(voters.map(({ countedId }) => countedId)).size;
  writeQuorumCheck(
    client,
    { usable, known: peers.length + 1, quorum: master.settings.quorum },
    readiness,
    saveError,
  );
}

export function writeQuorumCheck(
  { reply }: Client,
  { usable, known, quorum }: Readonly<Record<'usable' | 'known' | 'quorum', number>>,
  readiness: DurableReadiness | null,
  saveError: string | null = null,
): void {
  const majority = majorityOf(known);
  const errors: string[] = [];
  if (saveError !== null) {
    errors.push(
      `This Sentinel cannot save its configuration file (${saveError}): it can neither vote nor fail over`,
    );
  }
  if (usable < quorum) {
    errors.push('Not enough available Sentinels to reach the specified quorum for this master');
  }
  if (usable < majority) {
    errors.push('Not enough available Sentinels to reach the majority and authorize a failover');
  }
  if (errors.length === 0) {
    const text = `${usable} usable Sentinels. Quorum and failover authorization can be reached`;
    if (readiness === null) reply.simple(`OK ${text}`);
    else if (readiness.isSafe) reply.simple(`OK ${text}. ${describeReadiness(readiness)}`);
    else reply.error(`NOTSAFE ${text}. ${describeReadiness(readiness)}`);
  } else {
    reply.error(`NOQUORUM ${usable} usable Sentinels. ${errors.join('. ')}`);
  }
}

/** One map for each replica: the eligible ones in their order, then the refused ones. */
export function writeRanking(
  { reply }: Client,
  { ranked, refused }: Ranking,
  readiness: DurableReadiness | null,
): void {
  const rows = [
    ...ranked.map((facts, index) => ({ facts, rank: index + 1, reason: '' })),
    ...refused.map(({ replica, refusal }) => ({ facts: replica, rank: 0, reason: describeRefusal(refusal) })),
  ];
  reply.arrayHeader(rows.length);
  for (const { facts, rank, reason } of rows) {
    const fields: [string, string][] = [
      ['name', facts.name],
      // 0: not eligible, for the given reason.
      ['rank', String(rank)],
      ['reason', reason],
      ['runid', facts.runId],
      ['slave-priority', String(facts.priority)],
      ['slave-repl-offset', String(facts.offset)],
      ['master-link-down-time', String(facts.masterLinkDownMs)],
      ['info-refresh', facts.infoAgeMs === null ? '-1' : String(Math.round(facts.infoAgeMs))],
    ];
    if (readiness !== null) {
      const term = facts.durable?.historyTerm ?? null;
      fields.push(
        ['durable-is-member', facts.durable?.isMember === true ? '1' : '0'],
        ['durable-history-term', term === null ? '' : formatTerm(term)],
        // The same for all replicas: whether one of them can take over with all acknowledged writes.
        ['durable-failover', readiness.isSafe ? 'safe' : 'unsafe'],
        ['durable-failover-remarks', readiness.remarks.join('; ')],
      );
    }
    writeMapEntries(reply, fields);
  }
}

function writeInfoCache({ reply }: Client, sentinel: Sentinel, names: readonly string[]): void {
  const nowMs = sentinel.nowMs();
  const masters = names.flatMap((name) => sentinel.masters.get(name) ?? []);
  reply.arrayHeader(masters.length * 2);
  for (const master of masters) {
    reply.bulk(master.name);
    const servers = [master, ...master.replicas.values()];
    reply.arrayHeader(servers.length);
    for (const { infoAtMs, infoText } of servers) {
      reply.arrayHeader(2);
      reply.integer(infoAtMs === null ? 0 : Math.round(nowMs - infoAtMs));
      if (infoAtMs === null) reply.nullBulk();
      else reply.bulk(infoText);
    }
  }
}

function writeScripts({ reply }: Client, sentinel: Sentinel): void {
  const nowMs = sentinel.nowMs();
  reply.arrayHeader(sentinel.scripts.jobs.length);
  for (const { argv, running, dueMs, tries } of sentinel.scripts.jobs) {
    writeMap(reply, {
      argv: () => writeBulks(reply, argv),
      flags: running === null ? 'scheduled' : 'running',
      pid: String(running?.pid ?? 0),
      ...(running === null
        ? { 'run-delay': String(Math.max(0, Math.round(dueMs - nowMs))) }
        : { 'run-time': String(Math.round(nowMs - running.sinceMs)) }),
      'retry-num': String(tries),
    });
  }
}
