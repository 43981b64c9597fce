/**
 * The fence makes a source refuse writes, by demanding more replicas than any master has. Replicas get it too, so that it holds
 * after a failover. Unlike CLIENT PAUSE it has no timeout and leaves no write waiting. read-fence.ts stops the reads.
 * Pure.
 */
import * as v from 'valibot';
import { parseJson } from '../../../base/platform/json-schemas.js';
import { printable } from '../../../client/printable-text.js';
import { FENCE } from '../../../instance/administration/unsafe-config-values.js';
import type { MigrationRecord } from '../../../instance/migration/migration-record.js';
import type { Args } from '../../backup/taking/source-connections.js';
import type { SourceServer, WriteSettings } from './source-server.js';
import { isOldRedis, releaseOf } from './legacy-redis-versions.js';
import { hasReadFence } from './read-fence.js';

/** The settings before the fence, by the address of each server. */
export type FormerSettings = Readonly<Record<string, WriteSettings | undefined>>;

const DEFAULT_SETTINGS: WriteSettings = ['0', '10'];
/** The maximum lag is irrelevant for a fence, so values from here on encode the id of its migration. */
const MIN_MARK = 1_000_000;
const MARK_HEX_DIGITS = 7;

const GENERATED_FILE = /^\/(?:(?:var\/)?run|dev\/shm|opt\/bitnami|nix\/store)\//;

const formerShape = v.record(v.string(), v.strictTuple([v.string(), v.string()]));

export function formerIn({ former = '' }: MigrationRecord): FormerSettings {
  return parseJson(former, formerShape) ?? {};
}

/** The members of `vedette serve` accept only the plain fence. */
export function fenceCommands(server: SourceServer, { id }: MigrationRecord): Args[] {
  return settingCommands(server, [FENCE[1], server.isManaged || id === undefined ? FENCE[3] : markOf(id)]);
}

export function unfenceCommands(server: SourceServer, former: FormerSettings): Args[] {
  return settingCommands(server, former[server.name] ?? Object.values(former).at(0) ?? DEFAULT_SETTINGS);
}

/** The commands that write the current settings and users to the configuration files. */
export function saveCommands({ isManaged, hasAclFile, users }: SourceServer): Args[] {
  return isManaged ? [] : [['CONFIG', 'REWRITE'], ...(hasAclFile && users !== null ? [['ACL', 'SAVE']] : [])];
}

/** Why a restart may undo CONFIG REWRITE at this server; null if nothing suggests that. A server does not show how it was started. */
export function doubtAboutRestart(server: SourceServer): string | null {
  const { name, info, isManaged, settings } = server;
  const file = info.get('config_file') ?? '';
  if (isManaged || file === '') return null;
  const doubt = (sign: string): string => `A restart may remove the fence of ${name}, because ${sign}.`;
  if (info.get('process_id') === '1')
    return doubt('it runs in a container, whose configuration is usually generated at each start');
  if (GENERATED_FILE.test(file)) return doubt(`${printable(file)} is usually generated at each start`);
  return settings === null || settings[0] === '0' || isFenced(server)
    ? null
    : doubt('its min-replicas-to-write may come from its command line, which overrides the file');
}

/** Before Redis 7.0 a script may write although replicas are missing. Only an ACL prevents that. */
export function letsScriptsWrite(server: SourceServer): boolean {
  return isOldRedis(server.info) && !hasReadFence(server);
}

export function hasMigrationFence(server: SourceServer, { id }: MigrationRecord): boolean {
  return isFenced(server) && id !== undefined && server.settings?.[1] === markOf(id);
}

/** Whether a server has another migration's fence, on which that migration's target may depend. */
export function hasForeignFence(server: SourceServer, record: MigrationRecord): boolean {
  return isFenced(server) && Number(server.settings?.[1]) >= MIN_MARK && !hasMigrationFence(server, record);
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

function markOf(id: string): string {
  return String(MIN_MARK + Number.parseInt(id.slice(0, MARK_HEX_DIGITS), 16));
}

/** Before Redis 7.0 CONFIG SET takes one directive. */
function settingCommands({ info }: SourceServer, [minReplicas, maxLag]: WriteSettings): Args[] {
  const pairs = [
    [FENCE[0], minReplicas],
    [FENCE[2], maxLag],
  ];
  return (releaseOf(info) >= 7 ? [pairs.flat()] : pairs).map((args) => ['CONFIG', 'SET', ...args]);
}
