/** The file in which a server with `watchdog-period` names the command that it is stuck in, or has crashed in. Pure. */

export const STALL_FILE = 'stalled-command';
/** The heartbeat file, which keeps changing while the server runs one command, or replays writes, without interruption. */
export const HEARTBEAT_FILE = 'replay-pulse';

export interface StalledCommand {
  /** In lower case, as `name` or `name|subcommand`. */
  readonly command: string;
  /** The server's id of the connection. */
  readonly clientId: number;
  /** The address of the client, optionally followed by a space and the address of its proxy. */
  readonly client: string;
  /** Identifies the call and its user (engine/server/dispatch/command-digest.ts). */
  readonly digest?: number;
  /** Identifies the script, function or command and its user. */
  readonly family?: number;
}

/** Null for a file that is still being written. */
export function parseStall(text: string): StalledCommand | null {
  const match = /^([!-~]+) ([0-9]{1,15}) ([ -~]+?)(?: #(-?[0-9]{1,10})\/(-?[0-9]{1,10}))?\n$/.exec(text);
  if (match === null) return null;
  const stalled = { command: match[1], clientId: Number(match[2]), client: match[3] };
  return match[4] === undefined
    ? stalled
    : { ...stalled, digest: Number(match[4]), family: Number(match[5]) };
}

export interface WorkHeartbeat {
  /** Distinguishes consecutive commands. */
  readonly work: number;
  /** How long the work has run, excluding any time for which the process was frozen. */
  readonly elapsedMs: number;
}

/** Null for a file that is still being written. */
export function parseWorkHeartbeat(text: string): WorkHeartbeat | null {
  const match = /^([0-9]{1,10}) ([0-9]{1,15})\n$/.exec(text);
  return match === null ? null : { work: Number(match[1]), elapsedMs: Number(match[2]) };
}
