/**
 * The INFO command and the sections of every server. Replication, Sentinel and Cluster add their sections to
 * `server.info`.
 */
import { toLowerAscii } from '../../../base/resp/ascii.js';
import type { CommandSpec } from '../../server/dispatch/command.js';
import { INFO_ORDER } from '../../server/info.js';
import type { Server } from '../../server/server.js';
import { keyspaceSection, memorySection, persistenceSection } from './dataset-sections.js';
import {
  clientsSection,
  clusterSection,
  cpuSection,
  modulesSection,
  serverSection,
} from './server-sections.js';
import {
  commandStatsSection,
  debugSection,
  errorStatsSection,
  latencyStatsSection,
  statsSection,
} from './statistics-sections.js';
import { tlsSection } from './tls-section.js';

/** A limit on the request size, because the arguments are stored with a cached INFO text. */
const MAX_SHARED_REQUEST_BYTES = 256;

export const infoCommand: CommandSpec = {
  name: 'info',
  syntax: '[section...]',
  summary: 'Returns facts and figures about the server, in sections.',
  since: '1.0.0',
  changes: ['7.0.0 several sections'],
  group: 'server',
  complexity: 'O(1)',
  arity: -1,
  flags: ['loading', 'stale'],
  categories: ['dangerous'],
  tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
  handler: (client, request) => {
    client.infoRequests++;
    const { info, runQueue } = client.server;
    const names = request.texts(1).map(toLowerAscii);
    const mayShare = runQueue.hasWaitedForTurn(client) && request.argumentBytes <= MAX_SHARED_REQUEST_BYTES;
    client.reply.verbatim('txt', mayShare ? info.renderShared(names, runQueue.turns) : info.render(names));
  },
};

/** Adds the sections that data servers and sentinels share. */
export function addProcessSections(server: Server): void {
  server.info.add(INFO_ORDER.server, serverSection(server));
  server.info.add(INFO_ORDER.tls, tlsSection(server));
  server.info.add(INFO_ORDER.clients, clientsSection(server));
  server.info.add(INFO_ORDER.stats, statsSection(server));
  server.info.add(INFO_ORDER.cpu, cpuSection(server));
}

/** Adds all sections of a data server except `replication`. */
export function addServerSections(server: Server): void {
  addProcessSections(server);
  server.info.add(INFO_ORDER.memory, memorySection(server));
  server.info.add(INFO_ORDER.persistence, persistenceSection(server));
  server.info.add(INFO_ORDER.modules, modulesSection);
  server.info.add(INFO_ORDER.commandstats, commandStatsSection(server));
  server.info.add(INFO_ORDER.errorstats, errorStatsSection(server));
  server.info.add(INFO_ORDER.latencystats, latencyStatsSection(server));
  server.info.add(INFO_ORDER.cluster, clusterSection(server));
  server.info.add(INFO_ORDER.keyspace, keyspaceSection(server));
  server.info.add(INFO_ORDER.debug, debugSection(server));
}
