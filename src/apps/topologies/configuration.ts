/** The initial configuration files of a topology's members. */
import { bytesFromText, quoteBytes } from '../../base/resp/ascii.js';
import type { HostAndPort } from '../../client/address.js';
import { withValue } from './saved-configuration.js';
import { LOG_FILE } from './member.js';

interface CommonConfiguration {
  readonly address: HostAndPort;
  /** The directives for ports and TLS, as values keyed by directive. Default: the plain port of the address. */
  readonly listening?: Readonly<Record<string, string>>;
  readonly directory: string;
}

export interface ServerConfiguration extends CommonConfiguration {
  /** Null for the master. */
  readonly master: HostAndPort | null;
  readonly password: string | undefined;
  /** Extra configuration lines, which override the generated ones. */
  readonly directives: readonly string[];
}

export function serverConfiguration(server: ServerConfiguration): string[] {
  const { master, password } = server;
  return [
    ...commonLines(server),
    'save ""',
    'appendonly no',
    // A full resynchronization starts immediately, because the start of the topology waits for it.
    'repl-diskless-sync yes',
    'repl-diskless-sync-delay 0',
    ...(master === null ? [] : [`replicaof ${master.host} ${master.port}`]),
    ...(password === undefined ? [] : [`requirepass ${quote(password)}`, `masterauth ${quote(password)}`]),
    ...server.directives,
  ];
}

export interface SentinelConfiguration extends CommonConfiguration {
  readonly masterName: string;
  readonly master: HostAndPort;
  readonly quorum: number;
  readonly downAfterMs: number;
  readonly failoverTimeoutMs: number;
  readonly parallelSyncs: number;
  /** The password of the servers. */
  readonly password: string | undefined;
  readonly directives: readonly string[];
}

export function sentinelConfiguration(sentinel: SentinelConfiguration): string[] {
  const { masterName: name, master, password } = sentinel;
  return [
    ...commonLines(sentinel),
    `sentinel monitor ${name} ${master.host} ${master.port} ${sentinel.quorum}`,
    `sentinel down-after-milliseconds ${name} ${sentinel.downAfterMs}`,
    `sentinel failover-timeout ${name} ${sentinel.failoverTimeoutMs}`,
    `sentinel parallel-syncs ${name} ${sentinel.parallelSyncs}`,
    ...(password === undefined ? [] : [`sentinel auth-pass ${name} ${quote(password)}`]),
    ...sentinel.directives,
  ];
}

/**
 * Builds a member's configuration for its next start from the file that an earlier run left. The directory may have been moved since.
 * @param changes new values, keyed by directive; null removes the line
 */
export function resumedConfiguration(
  lines: readonly string[],
  directory: string,
  changes: Readonly<Record<string, string | null>>,
): string[] {
  let changed = withValue(lines, 'dir', quote(directory));
  for (const [directive, value] of Object.entries(changes)) changed = withValue(changed, directive, value);
  // Removes the empty string after the final newline, because that newline is written again.
  while (changed[0] !== undefined && changed.at(-1) === '') changed.pop();
  return changed.filter((line) => line !== '');
}

/** A null value yields no line. */
export function linesWith(values: Readonly<Record<string, string | null>>): string[] {
  return Object.entries(values).flatMap(([directive, value]) =>
    value === null ? [] : `${directive} ${value}`,
  );
}

function commonLines({ address, listening, directory }: CommonConfiguration): string[] {
  return [
    ...linesWith(listening ?? { port: String(address.port) }),
    `bind ${address.host}`,
    `dir ${quote(directory)}`,
    `logfile ${LOG_FILE}`,
  ];
}

/** The file is written as UTF-8, but quoting works on bytes. */
export function quote(text: string): string {
  return quoteBytes(bytesFromText(text));
}
