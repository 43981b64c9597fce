/** Findings about members that their clients keep busy or full. */
import { formatDuration } from '../../format.js';
import { numberIn, printable } from '../../reading/member-text.js';
import { describeOverload } from '../overload.js';
import { describeStall } from '../stall.js';
import type { Peer, Server } from '../topology.js';
import { memoryHogOf, takesClients } from '../writes.js';
import { allServers, type Observation, type Rule, type Scene } from './rule.js';
import { advice, MORE, type Shell, type Step } from './shell.js';

/** The advised limit gives the operator time, and is likely to fit the machine. A small one needs room for the backlog too. */
const MEMORY_GROWTH = 1.25;
const SPARE_MEGABYTES = 2;

export const CLIENT_RULES: readonly Rule[] = [overloadedServers, stalledCommands, busyMembers, fullMembers];

/** Whether clients are the reason why this program, or the voters, get no answer from a member. */
export function isOverloaded({ problem, answer }: Peer): boolean {
  if (answer !== null && problem === null) return !takesClients(answer);
  return problem?.kind === 'busy' || problem?.kind === 'full';
}

/** The commands for a master that takes no writes because of its clients or its memory; null for any other cause. */
export function relieve(master: Server, shell: Shell): Step[] | null {
  if (master.problem?.kind === 'busy') return endScript(master, shell);
  if (master.answer?.write?.code !== 'OOM')
    return isOverloaded(master) ? [shell.set(master, 'maxclients', MORE)] : null;
  const limitBytes = numberIn(master.info, 'maxmemory') ?? 0;
  switch (memoryHogOf(master)) {
    case 'backlog':
      return shell.setNow(master, 'repl-backlog-size', Math.floor(limitBytes / 16), 'Shrink the backlog');
    case 'clients':
      return [
        shell.at(master, 'CLIENT', 'LIST'),
        ...shell.setNow(master, 'maxmemory-clients', '25%', 'Find those clients, and limit their buffers'),
      ];
    case 'scripts':
      return [shell.at(master, 'SCRIPT', 'FLUSH')];
    case null:
      return master.answer.write.text.includes('maxmemory')
        ? raiseMemory(master, limitBytes, shell)
        : [
            advice('The process is near the limit of its machine or container. Delete keys, or add memory.'),
            shell.at(master, 'INFO', 'memory'),
          ];
  }
}

function raiseMemory(master: Server, limitBytes: number, shell: Shell): Step[] {
  const neededBytes = Math.max(limitBytes, numberIn(master.info, 'used_memory') ?? 0);
  const megabytes = Math.ceil((neededBytes * MEMORY_GROWTH) / 2 ** 20) + SPARE_MEGABYTES;
  return [
    advice('Delete keys, or let a cache evict them with CONFIG SET maxmemory-policy allkeys-lru.'),
    ...shell.setNow(
      master,
      'maxmemory',
      `${megabytes}mb`,
      'If the machines have enough memory, raise the limit',
    ),
  ];
}

function endScript(server: Peer, shell: Shell): Step[] {
  return shell.isServed ? [] : ['SCRIPT', 'FUNCTION'].map((kind) => shell.at(server, kind, 'KILL'));
}

function* overloadedServers({ readings }: Scene): Iterable<Observation> {
  for (const [address, overload] of readings.overloads ?? []) {
    const age = formatDuration(Math.max(0, readings.timeMs - overload.sinceMs));
    const outlook =
      overload.cause === 'queue'
        ? 'A failover would not help. Reduce that load, or spread it over more shards.'
        : 'The group waits for it up to --busy-timeout.';
    yield {
      code: 'overloaded',
      severity: 'advice',
      title: 'A server is overloaded',
      members: [address],
      reason: printable(
        `Its clients wait, because ${describeOverload(overload)}. That began ${age} ago. ${outlook}`,
      ),
      commands: [],
    };
  }
}

function* stalledCommands({ readings }: Scene): Iterable<Observation> {
  for (const [address, stall] of readings.stalls ?? []) {
    if (readings.overloads?.get(address)?.cause === 'command') continue;
    const age = formatDuration(Math.max(0, readings.timeMs - stall.sinceMs));
    const outlook = stall.outcome === 'running' ? ' Its member restarts it unless the command ends.' : '';
    yield {
      code: 'stalled-command',
      severity: 'advice',
      title: 'A command has stalled a server',
      members: [address],
      reason: printable(
        `The server ${describeStall(stall)}. That began ${age} ago.${outlook} Fix that client, or split the work into smaller commands.`,
      ),
      commands: [],
    };
  }
}

function* busyMembers({ readings, topology, shell }: Scene): Iterable<Observation> {
  for (const server of allServers(topology)) {
    if (readings.overloads?.has(server.address) === true) continue;
    if (server.problem?.kind !== 'busy' || readings.stalls?.get(server.address)?.outcome === 'running')
      continue;
    yield {
      code: 'stalled-command',
      severity: 'advice',
      title: 'A script keeps a server busy',
      members: [server.address],
      reason:
        'Its log names the script and the client. A script that has written cannot be killed: wait, or restart the server.',
      commands: endScript(server, shell),
    };
  }
}

function* fullMembers({ topology, shell }: Scene): Iterable<Observation> {
  const servers = new Set<Peer>(allServers(topology));
  for (const member of [...servers, ...topology.sentinels]) {
    if (!isOverloaded(member) || member.problem?.kind === 'busy') continue;
    const victims = shell.isServed
      ? 'The members still reach it.'
      : 'Replicas and sentinels cannot reconnect either.';
    yield {
      code: 'too-many-clients',
      severity: 'advice',
      title: servers.has(member) ? 'A server refuses new clients' : 'A sentinel refuses new clients',
      members: [member.address],
      reason: `It has reached maxclients or ulimit -n. ${victims} Stop the application that leaks connections, or raise the limit.`,
      commands: servers.has(member) ? [shell.set(member, 'maxclients', MORE)] : [],
    };
  }
}
