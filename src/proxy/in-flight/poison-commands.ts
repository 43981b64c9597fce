/**
 * Finds the command that may have stalled or killed a server, so that the next server is spared. Pure.
 *
 * A command that was merely in flight is never blamed at a Vedette server, which names the one that runs
 * (engine/server/dispatch/running-command-reporter.ts). Other servers do not. There a command that may be slow is blamed for the second loss.
 */
import { toLowerAscii } from '../../base/resp/ascii.js';
import { argumentsOf } from '../framing/command-scanner.js';

/** A process that exits sooner than this after reporting a slow command was probably killed from outside. */
const MIN_FATAL_RUN_MS = 1500;

/** The reads whose time does not grow with the data. */
const QUICK_READS: ReadonlySet<string> = new Set(
  `get mget strlen getbit exists type ttl pttl expiretime pexpiretime dbsize touch hget hmget hlen hexists hstrlen llen scard
   sismember smismember zcard zcount zscore zmscore zrank zrevrank xlen geodist geopos scan hscan sscan zscan ping echo time
   info role`.split(/\s+/),
);

/** A server's report of the command that it is running for a link. */
export interface RunningCommand {
  /** The command name in lower case. */
  readonly name: string;
  /** The running command is one of those before this number. */
  readonly sentEnd: number;
  /** When the server reported the command as slow; null if it is known for another reason. */
  readonly slowSinceMs: number | null;
}

/** The commands before `end` that are not resent: those with this name, or without a name all that may be slow. */
export interface Blame {
  readonly end: number;
  readonly name: string | null;
}

/** @param hasServerEnded the server has closed the link, and not the proxy */
export function blameFor(
  running: RunningCommand | null,
  hasServerEnded: boolean,
  nowMs: number,
): Blame | null {
  if (running === null) return null;
  const { name, sentEnd, slowSinceMs } = running;
  const isAccident = hasServerEnded && slowSinceMs !== null && nowMs - slowSinceMs < MIN_FATAL_RUN_MS;
  return isAccident ? null : { end: sentEnd, name };
}

/** @param mayBeSlow whether the command works on data, and does not block waiting for data */
export function isBlamed(blame: Blame | null, number: number, command: Buffer, mayBeSlow: boolean): boolean {
  if (blame === null || number >= blame.end) return false;
  const name = commandNameOf(command);
  return blame.name === null ? mayBeSlow && !QUICK_READS.has(name) : name === blame.name;
}

export function commandNameOf(command: Buffer): string {
  return command.length === 0 ? '' : toLowerAscii(argumentsOf(command, 1)[0] ?? '');
}
