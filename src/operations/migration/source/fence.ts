/**
 * The fence makes a source refuse writes, by demanding more replicas than any master has. Replicas get it too, so that it holds
 * after a failover. Unlike CLIENT PAUSE it has no timeout and leaves no write waiting.
 */
import { ReplyError } from '../../../client/reply.js';
import { FENCE } from '../../../instance/administration/harmful-values.js';
import { printable } from '../../monitoring/reading/member-text.js';
import type { ServerProblem, SourceServer, WriteSettings } from './inventory.js';
import type { Procedure } from './procedure.js';

/** By the address of each server. */
export type FormerSettings = Readonly<Record<string, WriteSettings | undefined>>;

const DEFAULT_SETTINGS: WriteSettings = ['0', '10'];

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

export function fence(servers: readonly SourceServer[]): Procedure<ServerProblem[]> {
  return sendToEach(servers, () => ['CONFIG', 'SET', ...FENCE]);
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

/** Makes the present settings survive a restart. Returns the servers at which they will not. */
export function saveSettings(servers: readonly SourceServer[]): Procedure<ServerProblem[]> {
  return sendToEach(
    servers.filter(({ isServed }) => !isServed),
    () => ['CONFIG', 'REWRITE'],
  );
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
