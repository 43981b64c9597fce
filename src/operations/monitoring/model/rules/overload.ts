/** Rules about instances that their clients keep busy or full. */
import { formatDuration } from '../../../../base/text/format.js';
import { numberIn, printable } from '../../../../client/printable-text.js';
import { describeOverload } from '../../../../member/model/overload-report.js';
import { describeStall } from '../../../../member/model/stalled-command-report.js';
import { MORE, type AdviceWriter } from '../advice/advice-writer.js';
import { advice, type Step } from '../advice/step.js';
import { responds } from '../facts/observed-fact.js';
import type { Member } from '../managed/members.js';
import type { Peer, Server } from '../topology.js';
import { acceptsClients, mainMemoryConsumerOf, raisedLimitBytes } from '../write-availability.js';
import type { AssessmentContext, Explanations } from './rule.js';

/** Whether clients are the reason why this program, or the voters, get no response from an instance. */
export function isOverloaded({ problem, response }: Peer): boolean {
  if (response !== null && problem === null) return !acceptsClients(response);
  return problem?.kind === 'busy' || problem?.kind === 'full';
}

/** The commands for a master that takes no writes because of its clients or its memory; null for any other cause. */
export function relieve(master: Server, adviceWriter: AdviceWriter): Step[] | null {
  if (master.problem?.kind === 'busy') return adviceWriter.endScript(master);
  if (master.response?.write?.code !== 'OOM')
    return isOverloaded(master) ? [adviceWriter.set(master, 'maxclients', MORE)] : null;
  const limitBytes = numberIn(master.info, 'maxmemory') ?? 0;
  switch (mainMemoryConsumerOf(master)) {
    case 'backlog':
      return adviceWriter.setNow(
        master,
        'repl-backlog-size',
        Math.floor(limitBytes / 16),
        'Shrink the backlog',
      );
    case 'clients':
      return [
        adviceWriter.at(master, 'CLIENT', 'LIST'),
        ...adviceWriter.setNow(
          master,
          'maxmemory-clients',
          '25%',
          'Find those clients, and limit their buffers',
        ),
      ];
    case 'scripts':
      return [
        advice('Empty the script cache. Clients must then load their scripts again:'),
        adviceWriter.unblock(master, 'SCRIPT', 'FLUSH'),
      ];
    case null:
      return master.response.write.text.includes('maxmemory')
        ? [
            advice('Delete keys, or, only for a cache, let it evict them with maxmemory-policy allkeys-lru.'),
            ...adviceWriter.raiseMemory(master, raisedLimitBytes(master)),
          ]
        : [
            advice('The process is near the limit of its machine or container. Delete keys, or add memory.'),
            adviceWriter.at(master, 'INFO', 'memory'),
          ];
  }
}

export function* busyInstances(instance: Peer, { topology, adviceWriter }: AssessmentContext): Explanations {
  const { address, problem, isAlive } = instance;
  const isSentinel = topology.sentinels.includes(instance);
  if (problem?.kind === 'busy' && problem.isReported !== true && !isSentinel)
    yield {
      title: 'A script keeps a server busy',
      members: [address],
      reason:
        'Its log names the script and the client. A script that has written cannot be killed: wait, or restart the server.',
      commands: adviceWriter.endScript(instance),
    };
  else if (isAlive && problem?.kind === 'silent' && problem.isReached === true)
    yield {
      title: 'An instance responds slowly',
      members: [address],
      reason: `It accepts connections, but gives ${problem.text}. Slow commands may keep it busy, or its machine may be overloaded.`,
      evidence: [responds(instance)],
      commands: isSentinel ? [] : [adviceWriter.at(instance, 'SLOWLOG', 'GET')],
    };
}

export function* fullInstances(instance: Peer, { topology, adviceWriter }: AssessmentContext): Explanations {
  if (!isOverloaded(instance) || instance.problem?.kind === 'busy') return;
  const isSentinel = topology.sentinels.includes(instance);
  const victims = adviceWriter.isManaged
    ? 'The members still reach it.'
    : 'Replicas and sentinels cannot reconnect either.';
  yield {
    title: `A ${isSentinel ? 'sentinel' : 'server'} has reached maxclients`,
    members: [instance.address],
    reason: `It refuses new clients. Its limit is maxclients, or ulimit -n if that is lower. ${victims} Stop the application that leaks connections, or raise the limit.`,
    commands: isSentinel ? [] : [adviceWriter.set(instance, 'maxclients', MORE)],
  };
}

export function* overloadedServers(
  { server, addresses }: Member,
  { readings }: AssessmentContext,
): Explanations {
  if (server?.overload === undefined) return;
  const { overload } = server;
  const age = formatDuration(Math.max(0, readings.timeMs - overload.sinceMs));
  const prospect =
    overload.cause === 'queue'
      ? 'A failover would not help. Reduce that load, or spread it over more shards.'
      : 'The group waits for it up to --busy-timeout.';
  yield {
    title: 'A server is overloaded',
    members: [addresses[0]],
    reason: printable(
      `Its clients wait, because ${describeOverload(overload)}. That began ${age} ago. ${prospect}`,
    ),
  };
}

export function* stalledCommands(
  { server, addresses }: Member,
  { readings }: AssessmentContext,
): Explanations {
  if (server?.stall === undefined || server.overload?.cause === 'command') return;
  const { stall } = server;
  const age = formatDuration(Math.max(0, readings.timeMs - stall.sinceMs));
  const prospect = stall.outcome === 'running' ? ' Its member restarts it unless the command ends.' : '';
  yield {
    title: 'A command has stalled a server',
    members: [addresses[0]],
    reason: printable(
      `The server ${describeStall(stall)}. That began ${age} ago.${prospect} Fix that client, or split the work into smaller commands.`,
    ),
  };
}
