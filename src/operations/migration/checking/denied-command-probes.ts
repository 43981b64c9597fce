/** Finds out which commands a server refuses, whether they are renamed, disabled or denied to the user. Changes nothing. */
import type { HostAndPort } from '../../../client/address.js';
import type { InfoFields } from '../../../client/info.js';
import type { WireConnection } from '../../../client/wire/wire-connection.js';
import type { Args, SourceConnections } from '../../backup/taking/source-connections.js';
import { printable } from '../../../client/printable-text.js';
import { isOldRedis } from '../source/legacy-redis-versions.js';
import type { Inventory } from '../source/server-inventory.js';

const KEY = 'vedette:probe';

/** The probes that are executed. Each is harmless, because it only reads or has an invalid argument. */
const DIRECT_PROBES = {
  PSYNC: ['PSYNC', '?', 'probe'],
  REPLCONF: ['REPLCONF', 'capa', 'eof'],
  'CONFIG GET': ['CONFIG', 'GET', 'min-replicas-to-write'],
  'CONFIG SET': ['CONFIG', 'SET', 'vedette-probe', ''],
  SCAN: ['SCAN', '0', 'COUNT', '1'],
  DUMP: ['DUMP', KEY],
  PTTL: ['PTTL', KEY],
  EXISTS: ['EXISTS', KEY],
  TYPE: ['TYPE', KEY],
  EVAL: ['EVAL', 'return', '-1'],
  MULTI: ['MULTI'],
  EXEC: ['EXEC'],
} as const satisfies Record<string, Args>;

/** Harmless probes that are only queued if possible, because a server allocates statistics for each command that it runs. */
const PREFERABLY_QUEUED_PROBES = {
  SELECT: ['SELECT', '?'],
  EVAL_RO: ['EVAL_RO', 'return', '-1'],
  FLUSHDB: ['FLUSHDB', '?'],
  FLUSHALL: ['FLUSHALL', '?'],
  BGSAVE: ['BGSAVE', '?'],
  SET: ['SET', KEY, '', '?'],
  MSET: ['MSET', KEY, '', KEY],
  RESTORE: ['RESTORE', KEY, '-1', ''],
  PEXPIREAT: ['PEXPIREAT', KEY, '?'],
  'FUNCTION LIST': ['FUNCTION', 'LIST', '?'],
  'FUNCTION RESTORE': ['FUNCTION', 'RESTORE', '', '?'],
  'CLIENT LIST': ['CLIENT', 'LIST', '?'],
  'CLIENT UNBLOCK': ['CLIENT', 'UNBLOCK', '?'],
  'ACL SETUSER': ['ACL', 'SETUSER', KEY, '?'],
  'ACL DELUSER': ['ACL', 'DELUSER', KEY],
} as const satisfies Record<string, Args>;

/** The probes that must only be queued, which is when a server checks a command. Their transaction is never executed. */
const QUEUED_PROBES = {
  'CONFIG REWRITE': ['CONFIG', 'REWRITE'],
  UNLINK: ['UNLINK', KEY],
  RPUSH: ['RPUSH', KEY, ''],
  SADD: ['SADD', KEY, ''],
  ZADD: ['ZADD', KEY, '?', ''],
  HMSET: ['HMSET', KEY, '', '', ''],
  HPEXPIREAT: ['HPEXPIREAT', KEY, '?', 'FIELDS', '1', ''],
  XADD: ['XADD', KEY, '?', '', ''],
  XSETID: ['XSETID', KEY, '?'],
  XGROUP: ['XGROUP', 'CREATE', KEY, '', '?'],
  XCLAIM: ['XCLAIM', KEY, '', '', '?', '?'],
  GETRANGE: ['GETRANGE', KEY, '0', '0'],
  LRANGE: ['LRANGE', KEY, '0', '0'],
  SSCAN: ['SSCAN', KEY, '0'],
  ZSCAN: ['ZSCAN', KEY, '0'],
  HSCAN: ['HSCAN', KEY, '0'],
  XRANGE: ['XRANGE', KEY, '-', '+'],
} as const satisfies Record<string, Args>;

export const DENIAL =
  /\bNOPERM|unknown (sub)?command|not (allowed|supported|permitted|available)|unsupported|disabled|restricted/i;
const CLOSED = 'not supported: it closes the connection';

export type Probe =
  keyof typeof DIRECT_PROBES | keyof typeof PREFERABLY_QUEUED_PROBES | keyof typeof QUEUED_PROBES;
export type Denials = ReadonlyMap<Probe, string>;

interface ProbedServer {
  readonly address: HostAndPort;
  readonly info: InfoFields;
}

const SINCE_REDIS_7: readonly Probe[] = ['EVAL_RO', 'FUNCTION LIST', 'FUNCTION RESTORE', 'HPEXPIREAT'];
/** Errors that the probe itself causes, and that are no refusal. */
const PROBE_ARTIFACTS = /inside a transaction|^ERR Unsupported CONFIG parameter/;
const CHANGING_CONNECTION: readonly Probe[] = ['PSYNC', 'REPLCONF', 'MULTI'];

export const PROBES = [DIRECT_PROBES, PREFERABLY_QUEUED_PROBES, QUEUED_PROBES].flatMap((table) =>
  Object.keys(table),
) as readonly Probe[];
export const READS: readonly Probe[] = ['SCAN', 'PTTL', 'EXISTS', 'TYPE'];
/** The commands with which a rollback writes into a fenced source. */
export const FENCED_WRITES: readonly Probe[] = ['MULTI', 'EXEC', 'EVAL', 'CONFIG SET'];
/** The commands that set and remove the part of the fence that stops reads. */
export const USER_CHANGES: readonly Probe[] = ['ACL SETUSER', 'ACL DELUSER'];
export const KEY_WRITES: readonly Probe[] = ['SET', 'MSET', 'RESTORE'];

/** The reason for each command that any of the servers refuses. */
export async function denialsAt(
  side: { readonly servers: SourceConnections },
  servers: readonly ProbedServer[],
  probes = PROBES,
): Promise<Denials> {
  const lists = await Promise.all(servers.map((server) => probeServer(side.servers, server, probes)));
  return new Map(lists.flat());
}

/** For each server whose reads the fence could not stop, a clause that says why. */
export async function readFenceGaps(
  side: { readonly servers: SourceConnections },
  { servers }: Inventory,
): Promise<string[]> {
  const gaps = servers.map(async (server) => {
    if (server.users === null) return `${server.name} has no ACL or refuses ACL LIST`;
    const denied = describeDenials(await denialsAt(side, [server], USER_CHANGES), USER_CHANGES);
    return denied === null ? [] : `${server.name} refuses ${denied}`;
  });
  return (await Promise.all(gaps)).flat();
}

/** `A (reason), B (reason)`; null if none of the commands is refused. */
export function describeDenials(denials: Denials, probes: readonly Probe[]): string | null {
  const denied = probes.filter((probe) => denials.has(probe));
  return denied.length === 0 ? null : denied.map((probe) => `${probe} (${denials.get(probe)})`).join(', ');
}

async function probeServer(
  servers: SourceConnections,
  { address, info }: ProbedServer,
  wanted: readonly Probe[],
): Promise<[Probe, string][]> {
  const probes = wanted.filter((probe) => !isOldRedis(info) || !SINCE_REDIS_7.includes(probe));
  const denials: [Probe, string][] = [];
  /** Resolves to false if the server refuses the transaction, without which queued commands would run. */
  const probeAll = async (table: object, isQueued: boolean): Promise<boolean> => {
    const left = (Object.entries(table) as [Probe, Args][]).filter(([probe]) => probes.includes(probe));
    const useConnection = async (connection: WireConnection): Promise<boolean> => {
      if (isQueued && (await errorOf(connection, ['MULTI'])) !== '') return false;
      while (left.length > 0) {
        const [[probe, args]] = left.splice(0, 1);
        const error = await errorOf(connection, args);
        // Providers word their refusals differently, whereas a server that has PSYNC objects to the offset.
        const isDenied = DENIAL.test(error) || (probe === 'PSYNC' && /^ERR (?!.*integer)/.test(error));
        if (isDenied && !PROBE_ARTIFACTS.test(error))
          denials.push([probe, printable(error.replace(/, with args.*/, ''))]);
        if (error === CLOSED || CHANGING_CONNECTION.includes(probe)) break;
      }
      return true;
    };
    let isPossible = true;
    while (isPossible && left.length > 0)
      isPossible = await servers.openDedicated(address, (own) =>
        useConnection(own).finally(() => own.close()),
      );
    return isPossible;
  };
  // Redis 5 and 6 would answer an invalid PSYNC with a snapshot.
  const { PSYNC, ...others } = DIRECT_PROBES;
  await probeAll(isOldRedis(info) ? others : DIRECT_PROBES, false);
  if (
    !(await probeAll(
      { ...PREFERABLY_QUEUED_PROBES, ...QUEUED_PROBES, ...(isOldRedis(info) ? { PSYNC } : {}) },
      true,
    ))
  )
    await probeAll(PREFERABLY_QUEUED_PROBES, false);
  return denials;
}

function errorOf(connection: WireConnection, args: Args): Promise<string> {
  return connection.ask(args).then(
    (reply) => (reply.type === 'error' ? reply.text : ''),
    () => CLOSED,
  );
}
