/**
 * Everything that a supervisor decides for the server core. A server that runs by itself has {@link SELF_ADMINISTERED}, which is what Redis
 * does. The core asks for the single decision, and never whether there is a supervisor.
 */
import type { Request } from '../../base/resp/request.js';
import type { Client } from './clients/client.js';
import { CRON_MS } from './cron-timer.js';
import type { Command } from './dispatch/command.js';

/** The decisions that stay the same while the server runs. */
export interface AdministrationPolicy {
  /** For the layers above the core, which have rules of their own for a supervised server. */
  readonly isSupervised: boolean;
  /** The memory that other processes in this server's container need. */
  readonly reservedBytes: number;
  /** The interval of periodic work while no application uses the server. */
  readonly idleCronMs: number;
  /** The exit status after a write or an fsync has failed. */
  readonly diskErrorStatus: number;
  /** The supervisor has locked the whole directory, so the files need no locks. */
  readonly locksDirectory: boolean;
  /** The supervisor replaces files that are lost, corrupt or outdated, so the server neither sets them aside nor advises a repair. */
  readonly repairsFiles: boolean;
  /** A change of users is on disk before its reply, so ACL SAVE has nothing to do. */
  readonly savesUsers: boolean;
  /** Clients that do not read are closed under memory pressure, and not only at `maxmemory-clients`. */
  readonly evictsClients: boolean;
  /** Importing a slot, whole or key by key, is refused if it would evict keys. */
  readonly refusesEvictingImports: boolean;
}

export interface AdministrationPort {
  readonly policy: AdministrationPolicy;
  /** Clients need no password. Protected mode is off, and AUTH succeeds, because tools and backups send a password anyway. */
  readonly isOpenToClients: boolean;
  /** The auxiliary fields that mark the snapshots which this server saves as its own file. */
  readonly snapshotMarks: readonly [name: string, value: string][];
  /** Whether expiry is suspended, because the supervisor may still have to correct the dataset's clock. */
  readonly holdsExpiry: boolean;
  /** Whether to defer an automatic AOF rewrite that is due, because another server of the machine may be rewriting. */
  defersRewrite(): boolean;
  /** Called before a command is queued or executed. Returns an error text, true if it has postponed the command, or false. */
  intercept(client: Client, command: Command, request: Request): string | boolean;
  /** Whether this is a command of the supervisor that can run beside a suspended script. */
  isHarmless(command: Command, request: Request): boolean;
  /** Whether CONFIG GET leaves out the directive for this client. */
  hides(client: Client, directive: string): boolean;
  /** Called when the running command has set these users or directives. Calls back when the change may be acknowledged. */
  acknowledge(
    client: Client,
    kind: 'user' | 'setting',
    names: readonly string[],
    writeReply: () => void,
  ): void;
}

export const SELF_ADMINISTERED: AdministrationPort = {
  policy: {
    isSupervised: false,
    reservedBytes: 0,
    idleCronMs: CRON_MS,
    diskErrorStatus: 1,
    locksDirectory: false,
    repairsFiles: false,
    savesUsers: false,
    evictsClients: false,
    refusesEvictingImports: false,
  },
  isOpenToClients: false,
  snapshotMarks: [],
  holdsExpiry: false,
  defersRewrite: () => false,
  intercept: () => false,
  isHarmless: () => false,
  hides: () => false,
  acknowledge: (_client, _kind, _names, writeReply) => writeReply(),
};
