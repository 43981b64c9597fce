/** Findings about instances that their clients keep busy or full. */
import { numberIn } from '../../../../client/printable-text.js';
import { MORE, type AdviceWriter } from '../advice/advice-writer.js';
import { advice, type Step } from '../advice/step.js';
import type { Peer, Server } from '../topology.js';
import { mainMemoryConsumerOf, raisedLimitBytes, acceptsClients } from '../write-availability.js';
import { allServers, type Observation, type Rule, type AssessmentContext } from './rule.js';

export const CLIENT_RULES: readonly Rule[] = [busyMembers, fullMembers];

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

function* busyMembers({ topology, adviceWriter }: AssessmentContext): Iterable<Observation> {
  for (const server of allServers(topology)) {
    if (server.problem?.kind !== 'busy' || server.problem.isReported === true) continue;
    yield {
      code: 'stalled-command',
      severity: 'advice',
      title: 'A script keeps a server busy',
      members: [server.address],
      reason:
        'Its log names the script and the client. A script that has written cannot be killed: wait, or restart the server.',
      commands: adviceWriter.endScript(server),
    };
  }
}

function* fullMembers({ topology, adviceWriter }: AssessmentContext): Iterable<Observation> {
  const servers = new Set<Peer>(allServers(topology));
  for (const member of [...servers, ...topology.sentinels]) {
    if (!isOverloaded(member) || member.problem?.kind === 'busy') continue;
    const victims = adviceWriter.isManaged
      ? 'The members still reach it.'
      : 'Replicas and sentinels cannot reconnect either.';
    yield {
      code: 'too-many-clients',
      severity: 'advice',
      title: servers.has(member) ? 'A server has reached maxclients' : 'A sentinel has reached maxclients',
      members: [member.address],
      reason: `It refuses new clients. Its limit is maxclients, or ulimit -n if that is lower. ${victims} Stop the application that leaks connections, or raise the limit.`,
      commands: servers.has(member) ? [adviceWriter.set(member, 'maxclients', MORE)] : [],
    };
  }
}
