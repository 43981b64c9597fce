/**
 * The peer protocol of 0.6.0, for the rolling upgrade. Its members, proxies and tools send no version, and their reports have another format:
 *
 * - Without `--shards` the fields of the one server stand beside those of the member.
 * - A server's view is called `server`, and its `isInSync` is called `counts`.
 * - With `--shards` the record of a server names other servers (`serverName`), and not their members.
 *
 * Delete this file in 0.8.0, together with `passwordTokens`, `isRefusedRun`, `version6MemberIn` and the server's user `sentinel` (model/internal-users.ts).
 */
import * as v from 'valibot';
import type { Shaped } from '../../base/platform/json-schemas.js';
import { impliedVersion } from '../../failover/protocol-version.js';
import { shardIdFields } from '../model/shard-layout.js';
import { isSharded, memberOfServer, serverName, type MemberName } from '../model/member-list.js';
import type { MemberCondition } from '../model/status-conditions.js';
import {
  noteTextsOf,
  reportShape,
  serverReportShape,
  serverViewShape,
  type Report,
  type ServerReport,
  type ServerView,
} from '../model/status-report.js';

const wireViewShape = v.object({ counts: v.boolean(), ...v.omit(serverViewShape, ['isInSync']).entries });
const wireServerFields = {
  server: v.nullable(wireViewShape),
  ...v.omit(serverReportShape, ['name', 'shard', 'view', 'appliedLedger', 'isInDoubt']).entries,
};
const wireShardServerShape = v.object({
  shard: v.object(shardIdFields),
  ...v.pick(serverReportShape, ['appliedLedger', 'isInDoubt']).entries,
  ...wireServerFields,
});
export const version6ReportShape = v.object({
  ...wireServerFields,
  ...v.omit(reportShape, ['protocol']).entries,
  servers: v.optional(v.array(wireShardServerShape)),
});

export type Version6Report = Shaped<typeof version6ReportShape>;
type WireView = Shaped<typeof wireViewShape>;
type WireShardServer = Shaped<typeof wireShardServerShape>;
type Rename = (name: MemberName) => MemberName;

const SERVER_KEYS = Object.keys(wireServerFields).filter((key) => key !== 'server');
const SERVER_ONLY_KEYS = Object.keys(wireServerFields).filter((key) => !(key in reportShape.entries));

/** Version 6 polls a member whose response lacks these fields. */
export const VERSION_6_ANSWER_FIELDS = { streams: true };

/**
 * The version of a request that names none. The members of 0.4.0 subscribe to nothing. Tools and proxies of earlier releases cannot be recognized.
 * @param isRefusedRun the sender's own report has shown an unsupported version. The requests of 0.5.0 and 0.6.0 are alike.
 */
export function impliedRequestVersion(
  { sender, subscribes }: { readonly sender: object | null; readonly subscribes?: string },
  isRefusedRun: boolean,
): number {
  return impliedVersion(sender === null || (subscribes !== undefined && !isRefusedRun));
}

export function impliedReportVersion({ memory }: { readonly memory?: unknown }): number {
  return impliedVersion(memory !== undefined);
}

export function toVersion6(report: Report): Version6Report {
  const { protocol: _protocol, servers, ...fields } = report;
  // Version 6 refuses a report without `notes` and `hasObserverUser`.
  const member = { notes: noteTextsOf(report), hasObserverUser: true, ...fields };
  if (!isSharded(report.list)) {
    const { view, shard: _shard, appliedLedger: _ledger, isInDoubt: _isInDoubt, ...server } = servers[0];
    // Version 6 cannot read a vote on the layout of a `--cluster`.
    return Object.assign({ server: view && encodeView(view) }, server, member, { layoutVote: undefined });
  }
  const hasData = servers.some((server) => server.hasData);
  return { server: null, hasData, servers: servers.flatMap(encodeShardServer), ...member };
}

export function fromVersion6(sent: Version6Report): Report {
  const servers = isSharded(sent.list)
    ? (sent.servers ?? []).map((server) => decodeShardServer(server, sent))
    : [decodeOnlyServer(sent)];
  const report: Record<string, unknown> = { protocol: 6 };
  for (const [key, value] of Object.entries(sent))
    if (key in reportShape.entries && !SERVER_ONLY_KEYS.includes(key)) report[key] = value;
  return Object.assign(report as Report, { servers });
}

function encodeShardServer(server: ServerReport): WireShardServer[] {
  const { shard } = server;
  if (shard === undefined) return [];
  const {
    name: _name,
    view,
    ...rest
  } = renamed(server, (name) => serverName(name, shard.number) as MemberName);
  return [Object.assign({ server: view && encodeView(view) }, rest, { shard })];
}

function decodeShardServer(
  { server, ...rest }: WireShardServer,
  { name, trouble }: Version6Report,
): ServerReport {
  return renamed(
    Object.assign({ name, view: server && decodeView(server) }, rest, { trouble: rest.trouble ?? trouble }),
    (other) => memberOfServer(other, rest.shard.number) ?? other,
  );
}

function decodeOnlyServer(sent: Version6Report): ServerReport {
  const { name, server, access } = sent;
  const record: Record<string, unknown> = {
    name,
    view: server && decodeView(server),
    appliedLedger: access?.appliedLedger ?? null,
    isInDoubt: access?.isInDoubt === true,
  };
  for (const key of SERVER_KEYS) record[key] = sent[key as keyof Version6Report];
  return record as ServerReport;
}

function encodeView({ isInSync, ...rest }: ServerView): WireView {
  return { counts: isInSync, ...rest };
}

function decodeView({ counts, ...rest }: WireView): ServerView {
  return { isInSync: counts, ...rest };
}

/** Renames the other servers that a record refers to. */
function renamed(server: ServerReport, rename: Rename): ServerReport {
  const { view, fitness, typedNotes } = server;
  return Object.assign({}, server, {
    view: view && renamedView(view, rename),
    fitness: fitness && { ...fitness, links: withNames(fitness.links, rename) },
    typedNotes: typedNotes?.map((condition) => renamedCondition(condition, rename)),
  });
}

function renamedView(view: ServerView, rename: Rename): ServerView {
  const { master, wait, recorded, committed } = view;
  return Object.assign({}, view, {
    master: master && rename(master),
    wait: wait && { ...wait, voters: withNames(wait.voters, rename) },
    recorded: recorded?.map(rename),
    committed: committed && { list: committed.list.map(rename), voters: committed.voters.map(rename) },
  });
}

function renamedCondition(condition: MemberCondition, rename: Rename): MemberCondition {
  const { loss } = condition;
  if (loss === undefined) return condition;
  const [empty, newcomers, outdated, silent] = [
    loss.empty,
    loss.newcomers,
    loss.outdated ?? [],
    loss.silent,
  ].map((names) => names.map(rename));
  return {
    ...condition,
    loss: { ...loss, empty, newcomers, outdated, silent, best: loss.best && rename(loss.best) },
  };
}

function withNames<Item extends { readonly name: MemberName }>(
  items: readonly Item[],
  rename: Rename,
): Item[] {
  return items.map((item) => ({ ...item, name: rename(item.name) }));
}
