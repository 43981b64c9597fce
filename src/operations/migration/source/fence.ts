/**
 * The fence makes a source refuse writes, by demanding more replicas than any master has. Replicas get it too, so that it holds
 * after a failover. Unlike CLIENT PAUSE it has no timeout and leaves no write waiting.
 */
import * as v from 'valibot';
import { parseJson } from '../../../base/platform/json-shapes.js';
import { ReplyError } from '../../../client/reply.js';
import { FENCE } from '../../../instance/administration/harmful-values.js';
import type { MigrationRecord } from '../../../instance/migration/record.js';
import { printable } from '../../monitoring/reading/member-text.js';
import type { ServerProblem, SourceServer, WriteSettings } from './inventory.js';
import type { Procedure } from './procedure.js';

/** By the address of each server. */
export type FormerSettings = Readonly<Record<string, WriteSettings | undefined>>;

const DEFAULT_SETTINGS: WriteSettings = ['0', '10'];
/** The lag is irrelevant for a fence, so values from here on carry the id of its migration. */
const MIN_MARK = 1_000_000;
const MARK_HEX_DIGITS = 7;

const formerShape = v.record(v.string(), v.strictTuple([v.string(), v.string()]));

export function formerIn({ former = '' }: MigrationRecord): FormerSettings {
  return parseJson(former, formerShape) ?? {};
}

/** The arguments of CONFIG SET. The members of `vedette serve` accept only the plain fence. */
export function fenceWords({ isServed }: SourceServer, { id }: MigrationRecord = {}): string[] {
  return isServed || id === undefined ? FENCE : [...FENCE.slice(0, -1), markOf(id)];
}

export function hasOwnFence(server: SourceServer, { id }: MigrationRecord): boolean {
  return isFenced(server) && id !== undefined && server.settings?.[1] === markOf(id);
}

/** The target of another migration may depend on this fence. */
export function hasForeignFence(server: SourceServer, record: MigrationRecord): boolean {
  return isFenced(server) && Number(server.settings?.[1]) >= MIN_MARK && !hasOwnFence(server, record);
}

export function isFenced({ settings }: SourceServer): boolean {
  return settings?.[0] === FENCE[1] && settings[1] !== '0';
}

/** The settings to restore. Those of a server that is already fenced are not visible any more. */
export function formerSettingsOf(servers: readonly SourceServer[]): FormerSettings {
  return Object.fromEntries(
    servers.flatMap((server) =>
      server.settings === null || isFenced(server) ? [] : [[server.name, server.settings]],
    ),
  );
}

export function fence(
  servers: readonly SourceServer[],
  record?: MigrationRecord,
): Procedure<ServerProblem[]> {
  return sendToEach(servers, (server) => ['CONFIG', 'SET', ...fenceWords(server, record)]);
}

export function unfence(
  servers: readonly SourceServer[],
  former: FormerSettings,
): Procedure<ServerProblem[]> {
  return sendToEach(servers, ({ name }) => {
    const [minReplicas, maxLag] = former[name] ?? Object.values(former).at(0) ?? DEFAULT_SETTINGS;
    return ['CONFIG', 'SET', FENCE[0], minReplicas, FENCE[2], maxLag];
  });
}

/** Writes the present settings to the configuration files. Returns the servers at which that fails. */
export function saveSettings(servers: readonly SourceServer[]): Procedure<ServerProblem[]> {
  return sendToEach(
    servers.filter(({ isServed }) => !isServed),
    () => ['CONFIG', 'REWRITE'],
  );
}

function markOf(id: string): string {
  return String(MIN_MARK + Number.parseInt(id.slice(0, MARK_HEX_DIGITS), 16));
}

function* sendToEach(
  servers: readonly SourceServer[],
  commandFor: (server: SourceServer) => readonly string[],
): Procedure<ServerProblem[]> {
  const replies = yield servers.map((server) => ({
    address: server.address,
    commands: [commandFor(server)],
  }));
  return replies.flatMap(([reply], index) =>
    reply instanceof ReplyError ? { address: servers[index].address, reason: printable(reply.message) } : [],
  );
}
