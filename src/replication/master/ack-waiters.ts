/**
 * Clients that are blocked by WAIT and WAITAOF until replicas have their writes.
 *
 * The waits are checked after every acknowledgement. When clients begin to wait, the master requests an acknowledgement from its replicas
 * once per turn.
 */
import type { Client } from '../../engine/server/clients/client.js';
import type { Server } from '../../engine/server/server.js';
import type { Replicas } from './replicas.js';

interface Wait {
  readonly client: Client;
  /** The offset after the client's last write. */
  readonly offset: number;
  /** The position in the append-only log after the client's last write. */
  readonly logPosition: number;
  readonly replicas: number;
  /** WAITAOF: the local disks (0 or 1) that must have the write. Replicas then count by their disks. WAIT: null. */
  readonly local: number | null;
}

export interface LocalLog {
  /** Whether the log is on disk up to a position. */
  hasSynced(position: number): boolean;
  /** False when `appendonly` is off. A wait for the local disk then ends with an error. */
  readonly isEnabled: boolean;
}

/** The reply to WAITAOF with numlocal 1 and without an append-only log. */
export const WAITAOF_WITHOUT_AOF =
  'ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.';

export class AckWaiters {
  private readonly waits = new Map<Client, Wait>();

  constructor(
    private readonly server: Pick<Server, 'blocking' | 'dispatcher'>,
    private readonly replicas: Replicas,
    private readonly log: LocalLog,
    private readonly requestAcks: () => void,
  ) {}

  /** WAIT: replies when `replicas` replicas have acknowledged the client's last write, or after the timeout. */
  wait(client: Client, replicas: number, timeoutMs: number): void {
    this.begin({ ...lastWriteOf(client), replicas, local: null }, timeoutMs);
  }

  /** WAITAOF: replies when the client's last write is on the local disk and the replicas' disks as requested, or after the timeout. */
  waitForDisks(client: Client, local: number, replicas: number, timeoutMs: number): void {
    this.begin({ ...lastWriteOf(client), replicas, local }, timeoutMs);
  }

  /** Called when a replica has acknowledged an offset, or the local log was synced. */
  onProgress(): void {
    if (this.waits.size === 0) return;
    for (const wait of [...this.waits.values()]) {
      if (wait.local !== null && wait.local > 0 && !this.log.isEnabled) {
        wait.client.reply.error(WAITAOF_WITHOUT_AOF);
      } else if (this.isSatisfied(wait)) {
        this.sendReply(wait);
      } else {
        continue;
      }
      this.server.blocking.release(wait.client);
    }
  }

  private begin(wait: Wait, timeoutMs: number): void {
    const { client } = wait;
    if (this.isSatisfied(wait) || this.server.dispatcher.deniesBlocking) {
      this.sendReply(wait);
      return;
    }
    this.waits.set(client, wait);
    this.server.blocking.block(
      client,
      timeoutMs,
      () => this.sendReply(wait),
      () => this.waits.delete(client),
    );
    this.requestAcks();
  }

  private isSatisfied(wait: Wait): boolean {
    return this.countReplicas(wait) >= wait.replicas && this.countLocal(wait) >= (wait.local ?? 0);
  }

  private sendReply(wait: Wait): void {
    const { reply } = wait.client;
    if (wait.local !== null) {
      reply.arrayHeader(2);
      reply.integer(this.countLocal(wait));
    }
    reply.integer(this.countReplicas(wait));
  }

  private countReplicas(wait: Wait): number {
    return wait.local === null
      ? this.replicas.countAcknowledged(wait.offset)
      : this.replicas.countOnDisk(wait.offset);
  }

  private countLocal(wait: Wait): number {
    return this.log.hasSynced(wait.logPosition) ? 1 : 0;
  }
}

function lastWriteOf(client: Client): Pick<Wait, 'client' | 'offset' | 'logPosition'> {
  return { client, offset: client.lastWriteOffset, logPosition: client.lastAofPosition };
}
