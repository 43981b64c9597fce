/** Subcommands that only show state. */
import { answerWithChecks } from '../../commands/failover-checks.js';
import { writeHistory } from '../../commands/failover-history.js';
import { formatTerm } from '../../failover/durable/term.js';
import { describeRefusal } from '../../failover/replica-ranking.js';
import type { Client } from '../../server/clients/client.js';
import { describeOutlook } from '../failover/durable-outlook.js';
import { trialsFor } from '../failover/rehearsal.js';
import { announcedHost } from '../instances/address.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Sentinel } from '../sentinel.js';
import { writeInstance, writeInstances } from './instance-maps.js';
import { answerWhenReady, subcommand, withMaster, type SubcommandGroup } from './subcommand.js';

export const inspectionSubcommands: SubcommandGroup = (sentinel) => {
  const writeReplicas = withMaster(sentinel, ({ reply }, master) => {
    const announced = [...master.replicas.values()].filter((replica) => replica.announced);
    writeInstances(reply, sentinel, announced);
  });
  return [
    subcommand('masters', '', 2, 'Shows all monitored masters.', ({ reply }) =>
      writeInstances(reply, sentinel, [...sentinel.masters.values()]),
    ),
    subcommand(
      'master',
      'master-name',
      3,
      'Shows one monitored master.',
      withMaster(sentinel, ({ reply }, master) => writeInstance(reply, sentinel, master)),
    ),
    subcommand('replicas', 'master-name', 3, 'Shows the replicas of a master.', writeReplicas),
    subcommand('slaves', 'master-name', 3, 'Shows the replicas of a master.', writeReplicas),
    subcommand(
      'sentinels',
      'master-name',
      3,
      'Shows the other sentinels of a master.',
      withMaster(sentinel, ({ reply }, master) =>
        writeInstances(reply, sentinel, [...master.peers.values()]),
      ),
    ),
    subcommand(
      'get-master-addr-by-name',
      'master-name',
      3,
      'Shows the address of a master.',
      (client, request) => writeMasterAddress(client, sentinel, request.text(2)),
    ),
    subcommand('history', '', 2, 'Shows the steps of the last failovers.', ({ reply }) =>
      writeHistory(reply, sentinel.events.history),
    ),
    subcommand('myid', '', 2, 'Tells the id of this sentinel.', ({ reply }) => reply.bulk(sentinel.myId)),
    subcommand(
      'ckquorum',
      'master-name',
      3,
      'Checks whether quorum and majority can be reached.',
      withMaster(sentinel, (client, master) =>
        answerWhenReady<string | null>(
          client,
          (ready) => sentinel.store.check(ready),
          (problem) => writeQuorumCheck(client, sentinel, master, problem),
        ),
      ),
    ),
    subcommand(
      'ckfailover',
      'master-name [timeout:integer]',
      -3,
      'Checks whether this sentinel could save its vote and promote each replica.',
      withMaster(sentinel, (client, master, args) =>
        answerWithChecks(client, args.slice(3), trialsFor(sentinel, master)),
      ),
    ),
    subcommand(
      'ranking',
      'master-name',
      3,
      'Shows the order in which replicas would be promoted now, and why the others would not.',
      withMaster(sentinel, (client, master) => writeRanking(client, sentinel, master)),
    ),
    subcommand(
      'info-cache',
      'nodename...',
      -3,
      'Shows the last INFO of masters and their replicas.',
      (client, request) => writeInfoCache(client, sentinel, request.texts(2)),
    ),
    subcommand('pending-scripts', '', 2, 'Shows scripts that run or wait.', (client) =>
      writeScripts(client, sentinel),
    ),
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

/** @param saveProblem why this sentinel cannot save its state, and so cannot vote; null if it can */
function writeQuorumCheck(
  { reply }: Client,
  sentinel: Sentinel,
  master: MonitoredMaster,
  saveProblem: string | null,
): void {
  const outlook = sentinel.failovers.outlook(master);
  const peers = [...master.peers.values()];
  // One sentinel can answer for two peers, and this one can have the address of a peer.
  const voters = peers.filter(({ suspected, process }) => !suspected && process?.id !== sentinel.processId);
  const usable = (saveProblem === null ? 1 : 0) + new Set(voters.map(({ countedId }) => countedId)).size;
  const majority = Math.floor((peers.length + 1) / 2) + 1;
  const problems: string[] = [];
  if (saveProblem !== null) {
    problems.push(
      `This Sentinel cannot save its configuration file (${saveProblem}): it can neither vote nor fail over`,
    );
  }
  if (usable < master.settings.quorum) {
    problems.push('Not enough available Sentinels to reach the specified quorum for this master');
  }
  if (usable < majority) {
    problems.push('Not enough available Sentinels to reach the majority and authorize a failover');
  }
  if (problems.length === 0) {
    const text = `${usable} usable Sentinels. Quorum and failover authorization can be reached`;
    if (outlook === null) reply.simple(`OK ${text}`);
    else if (outlook.isSafe) reply.simple(`OK ${text}. ${describeOutlook(outlook)}`);
    else reply.error(`NOTSAFE ${text}. ${describeOutlook(outlook)}`);
  } else {
    reply.error(`NOQUORUM ${usable} usable Sentinels. ${problems.join('. ')}`);
  }
}

/** One map for each replica: the eligible ones in their order, then the refused ones. */
function writeRanking({ reply }: Client, sentinel: Sentinel, master: MonitoredMaster): void {
  const { ranked, refused } = sentinel.failovers.ranking(master);
  const rows = [
    ...ranked.map((facts, index) => ({ facts, rank: index + 1, reason: '' })),
    ...refused.map(({ replica, refusal }) => ({ facts: replica, rank: 0, reason: describeRefusal(refusal) })),
  ];
  const outlook = sentinel.failovers.outlook(master);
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
    if (outlook !== null) {
      const term = facts.durable?.historyTerm ?? null;
      fields.push(
        ['durable-is-member', facts.durable?.isMember === true ? '1' : '0'],
        ['durable-history-term', term === null ? '' : formatTerm(term)],
        // The same for all replicas: whether one of them can take over with all acknowledged writes.
        ['durable-failover', outlook.isSafe ? 'safe' : 'unsafe'],
        ['durable-failover-remarks', outlook.remarks.join('; ')],
      );
    }
    reply.mapHeader(fields.length);
    for (const [name, value] of fields) {
      reply.bulk(name);
      reply.bulk(value);
    }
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
    reply.mapHeader(5);
    reply.bulk('argv');
    reply.arrayHeader(argv.length);
    for (const word of argv) reply.bulk(word);
    const fields: [string, string | number][] = [
      ['flags', running === null ? 'scheduled' : 'running'],
      ['pid', running?.pid ?? 0],
      running === null
        ? ['run-delay', Math.max(0, Math.round(dueMs - nowMs))]
        : ['run-time', Math.round(nowMs - running.sinceMs)],
      ['retry-num', tries],
    ];
    for (const [name, value] of fields) {
      reply.bulk(name);
      reply.bulk(String(value));
    }
  }
}
