/** The hooks of a server or sentinel that a member of `vedette serve` manages (src/instance/administration/). */
import type { Request } from '../../base/resp/request.js';
import type { Client } from './clients/client.js';
import type { Command } from './dispatch/command.js';

/** `EX_IOERR`. This exit status tells the member that its server has not crashed, but should wait for the disk. */
export const DISK_ERROR_STATUS = 74;

export interface Administration {
  /** Called when this master is about to become a replica. */
  beforeDemotion?(): void;
  /** `--clients-without-password`. Protected mode is off, and AUTH succeeds, because tools and backups send the group's password. */
  readonly isOpenToClients: boolean;
  /** The id of the group's dataset; null if the member has named none. */
  readonly datasetId?: string | null;
  /** The auxiliary field that marks the snapshots which this server saves as its own file. */
  readonly snapshotMark?: [name: string, value: string];
  /** The memory that other processes in this server's container need. */
  readonly reservedBytes: number;
  /** Whether expiry is suspended, because the member may still have to correct the dataset's clock. */
  readonly holdsExpiry?: boolean;
  /** Whether to defer an automatic AOF rewrite that is due, because another server of the machine may be rewriting. */
  defersRewrite?(): boolean;
  /** Whether to defer a snapshot for a full resynchronization, because another server of the machine may be writing one. */
  defersFullSync?(): boolean;
  /** Called before a command is queued or executed. Returns an error text, true if it has postponed the command, or false. */
  intercept(client: Client, command: Command, request: Request): string | boolean;
  /** Whether this is a command of the administration that can run beside a suspended script. */
  isHarmless?(command: Command, request: Request): boolean;
  /** Whether CONFIG GET leaves out the directive for this client. */
  hides(client: Client, directive: string): boolean;
  /** Called when the running command has set these users or directives. Its reply is written when the group has the change. */
  acknowledge(
    client: Client,
    kind: 'user' | 'setting',
    names: readonly string[],
    writeReply: () => void,
  ): void;
}

/** Replies to a command that has set users or directives: immediately, or under `vedette serve` when the group has the change. */
export function acknowledgeChange(
  client: Client,
  kind: 'user' | 'setting',
  names: readonly string[],
  writeReply: () => void,
): void {
  const { administration } = client.server.ports;
  if (administration === null) writeReply();
  else administration.acknowledge(client, kind, names, writeReply);
}
