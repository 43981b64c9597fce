/** The counters of the servers and proxies at one point in time, and the queries that read them. */
import { fieldsOfValue } from '../../../client/info.js';
import { elementsOf, ReplyError, type Reply } from '../../../client/reply.js';
import { isError } from '../../../base/platform/is-error.js';
import type { ProxyLatencyCounts } from '../../../proxy/latencies.js';
import type { Status } from '../model/status.js';
import { fieldsOfLines, numberIn, printableData, type Fields } from '../../../client/printable-text.js';
import type { InstanceProbe } from '../reading/instance-probe.js';
import type { TopologySurvey } from '../reading/topology-survey.js';
import type { ClientSource } from './workload-model.js';
import type { SlowEntry } from './members-load.js';

export interface Counts {
  readonly calls: number;
  readonly microseconds: number;
}

export interface ServerSample {
  readonly name: string;
  /** On the monotonic clock. */
  readonly atMs: number;
  readonly info: Fields;
  /** The counters by client source; null if the server does not report them. */
  readonly clients: ReadonlyMap<string, Counts & ClientSource> | null;
}

export interface Sample {
  readonly atMs: number;
  readonly servers: readonly ServerSample[];
  readonly waits: readonly ProxyLatencyCounts[];
}

const SOURCE_LINE = /^(host=(.*) name=([^ ]*) user=([^ ]*)) connections=(\d+) cmds=(\d+) usec=(\d+)$/gm;

/** One probe for each server. The survey may have two: by its name and by its address. */
export function dataProbes({ probes }: TopologySurvey, { members }: Status): InstanceProbe[] {
  return members.flatMap(({ role, address }) => (role === 'sentinel' ? [] : (probes.get(address) ?? [])));
}

/** Null if the server does not respond. The probe's next reading shows why. */
export async function queryAllInfo(probe: InstanceProbe): Promise<Fields | null> {
  const reply = await replyOf(probe, 'INFO', 'all');
  return typeof reply === 'string' ? fieldsOfLines(reply) : null;
}

export async function queryClients(probe: InstanceProbe): Promise<ServerSample['clients']> {
  if (probe.reading?.response?.info.has('vedette_version') !== true) return null;
  const reply = await replyOf(probe, 'CLIENT', 'LIST', 'SOURCES');
  if (typeof reply !== 'string') return null;
  return new Map(
    [...reply.matchAll(SOURCE_LINE)].map(([, source, ...fields]) => {
      const [host, name, user] = fields.slice(0, 3).map(printableData);
      const [connections, calls, microseconds] = fields.slice(3).map(Number);
      return [source, { host, name, user, connections, calls, microseconds }];
    }),
  );
}

export async function querySlowLog(
  probe: InstanceProbe,
  server: string,
  maxEntries: number,
): Promise<SlowEntry[] | null> {
  const reply = await replyOf(probe, 'SLOWLOG', 'GET', String(maxEntries));
  if (!Array.isArray(reply)) return null;
  return elementsOf(reply)
    .map(elementsOf)
    .map(([id, atSeconds, microseconds, words, address, name]) => ({
      id: Number(id) || 0,
      server,
      atSeconds: Number(atSeconds) || 0,
      microseconds: Number(microseconds) || 0,
      words: elementsOf(words).map(String),
      clientAddress: String(address ?? ''),
      clientName: String(name ?? ''),
    }));
}

/** Sends a command, except to a server that is known to be unresponsive, so that it delays nothing. */
export async function replyOf(probe: InstanceProbe, ...args: string[]): Promise<Reply> {
  const reply = probe.reading?.response ? await probe.requestIfAllowed(args) : null;
  return reply instanceof ReplyError || isError(reply) ? null : reply;
}

/** The lines of INFO whose names have a prefix, by the rest of their names. */
export function linesWith(info: Fields, prefix: string): [name: string, fields: Fields][] {
  return [...info]
    .filter(([name]) => name.startsWith(prefix))
    .map(([name, value]) => [name.slice(prefix.length), fieldsOfValue(value)]);
}

export function commandsIn(info: Fields): Map<string, Counts & { name: string; fields: Fields }> {
  return new Map(
    linesWith(info, 'cmdstat_').map(([name, fields]) => [
      name,
      { name, fields, calls: numberIn(fields, 'calls') ?? 0, microseconds: numberIn(fields, 'usec') ?? 0 },
    ]),
  );
}
