/** The file in which a server with `watchdog-period` names the command that it is stuck in, or has crashed in. Pure. */

export const STALL_FILE = 'stalled-command';
/** This file keeps changing while the server replays writes of its log or its master without a break. */
export const PULSE_FILE = 'replay-pulse';

export interface StalledCommand {
  /** In lower case, as `name` or `name|subcommand`. */
  readonly command: string;
  /** The server's id of the connection. */
  readonly clientId: number;
  /** The address of the client. A blank and the address of its proxy may follow. */
  readonly client: string;
}

/** Null for a file that is still being written. */
export function parseStall(text: string): StalledCommand | null {
  const match = /^([!-~]+) ([0-9]{1,15}) ([ -~]+)\n$/.exec(text);
  return match === null ? null : { command: match[1], clientId: Number(match[2]), client: match[3] };
}
