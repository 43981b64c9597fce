/**
 * The format in which reports are sent. All releases of members, proxies and tools read it, so it differs from model/report.ts:
 *
 * - Without `--shards` the fields of the one server stand beside those of the member.
 * - A server's view is called `server`, and its `isInSync` is called `counts`.
 * - With `--shards` the record of a server names other servers (`serverName`), and not their members.
 */
import * as v from 'valibot';
import type { Shaped } from '../../base/platform/json-shapes.js';
import { shardIdFields } from '../model/layout.js';
import { isSharded, memberOfServer, serverName, type MemberName } from '../model/member-list.js';
import type { Note } from '../model/note-kinds.js';
import {
  reportShape,
  serverReportShape,
  serverViewShape,
  type Report,
  type ServerReport,
  type ServerView,
} from '../model/report.js';

const sentViewShape = v.object({ counts: v.boolean(), ...v.omit(serverViewShape, ['isInSync']).entries });
const sentServerFields = {
  server: v.nullable(sentViewShape),
  ...v.omit(serverReportShape, ['name', 'shard', 'view', 'appliedLedger', 'isInDoubt']).entries,
};
const sentShardServerShape = v.object({
  shard: v.object(shardIdFields),
  ...v.pick(serverReportShape, ['appliedLedger', 'isInDoubt']).entries,
  ...sentServerFields,
});
export const sentReportShape = v.object({
  ...reportShape.entries,
  ...sentServerFields,
  servers: v.optional(v.array(sentShardServerShape)),
});

export type SentReport = Shaped<typeof sentReportShape>;
type SentView = Shaped<typeof sentViewShape>;
type SentShardServer = Shaped<typeof sentShardServerShape>;
type Rename = (name: MemberName) => MemberName;

const SERVER_KEYS = Object.keys(sentServerFields).filter((key) => key !== 'server');
const SERVER_ONLY_KEYS = Object.keys(sentServerFields).filter((key) => !(key in reportShape.entries));

export function encodeReport(report: Report): SentReport {
  const { servers, ...member } = report;
  if (!isSharded(report.list)) {
    const { view, shard: _shard, appliedLedger: _ledger, isInDoubt: _isInDoubt, ...server } = servers[0];
    return Object.assign({ server: view && encodeView(view) }, server, member);
  }
  const hasData = servers.some((server) => server.hasData);
  return { server: null, hasData, servers: servers.flatMap(encodeShardServer), ...member };
}

export function decodeReport(sent: SentReport): Report {
  const servers = isSharded(sent.list)
    ? (sent.servers ?? []).map((server) => decodeShardServer(server, sent))
    : [decodeOnlyServer(sent)];
  const report: Record<string, unknown> = {};
  for (const [key, value] of Object.entries(sent))
    if (key in reportShape.entries && !SERVER_ONLY_KEYS.includes(key)) report[key] = value;
  return Object.assign(report as Report, { servers });
}

function encodeShardServer(server: ServerReport): SentShardServer[] {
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
  { server, ...rest }: SentShardServer,
  { name, trouble }: SentReport,
): ServerReport {
  return renamed(
    Object.assign({ name, view: server && decodeView(server) }, rest, { trouble: rest.trouble ?? trouble }),
    (other) => memberOfServer(other, rest.shard.number) ?? other,
  );
}

function decodeOnlyServer(sent: SentReport): ServerReport {
  const { name, server, access } = sent;
  const record: Record<string, unknown> = {
    name,
    view: server && decodeView(server),
    appliedLedger: access?.appliedLedger ?? null,
    isInDoubt: access?.isInDoubt === true,
  };
  for (const key of SERVER_KEYS) record[key] = sent[key as keyof SentReport];
  return record as ServerReport;
}

function encodeView({ isInSync, ...rest }: ServerView): SentView {
  return { counts: isInSync, ...rest };
}

function decodeView({ counts, ...rest }: SentView): ServerView {
  return { isInSync: counts, ...rest };
}

/** Renames the other servers that a record refers to. */
function renamed(server: ServerReport, rename: Rename): ServerReport {
  const { view, fitness, typedNotes } = server;
  return Object.assign({}, server, {
    view: view && renamedView(view, rename),
    fitness: fitness?.links ? { ...fitness, links: withNames(fitness.links, rename) } : fitness,
    typedNotes: typedNotes?.map((note) => renamedNote(note, rename)),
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

function renamedNote(note: Note, rename: Rename): Note {
  const { loss } = note;
  if (loss === undefined) return note;
  const [empty, newcomers, outdated, silent] = [
    loss.empty,
    loss.newcomers,
    loss.outdated ?? [],
    loss.silent,
  ].map((names) => names.map(rename));
  return {
    ...note,
    loss: { ...loss, empty, newcomers, outdated, silent, best: loss.best && rename(loss.best) },
  };
}

function withNames<Item extends { readonly name: MemberName }>(
  items: readonly Item[],
  rename: Rename,
): Item[] {
  return items.map((item) => ({ ...item, name: rename(item.name) }));
}
