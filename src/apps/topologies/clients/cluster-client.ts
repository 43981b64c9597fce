/**
 * A cluster client. It keeps the slot table and follows MOVED once. When a node does not reply or reports that the cluster is down, the
 * client requests the table again from any node.
 */
import { formatAddress, parseAddress, type HostAndPort } from '../../../client/address.js';
import { ClientConnection } from '../../../client/connection.js';
import type { Credentials } from '../../../client/credentials.js';
import { ReplyError } from '../../../client/reply.js';
import { keySlot, SLOT_COUNT } from '../../../base/resp/key-slot.js';
import type { Platform, Timer } from '../../../base/platform/platform.js';
import {
  sendCommand,
  COMMAND_TIMEOUT_MS,
  type CommandResult,
  type WorkloadClient,
} from './client-connection.js';

/** Interval between two requests for the slot table while errors occur. */
const REFRESH_INTERVAL_MS = 25;

export class ClusterClient implements WorkloadClient {
  private readonly owners = new Array<string | undefined>(SLOT_COUNT);
  private readonly connections = new Map<string, ClientConnection>();
  private refresh: Timer | null = null;
  private nextNode = 0;
  private isClosed = false;

  constructor(
    private readonly platform: Pick<Platform, 'network' | 'timers'>,
    private readonly nodes: readonly HostAndPort[],
    private readonly credentials: Credentials = {},
  ) {}

  /** Resolves when the client has the slot table and connections to all masters. */
  async open(): Promise<void> {
    for (;;) {
      await new Promise<void>((resolve) => this.requestSlotTable(resolve));
      const owners = new Set(this.owners);
      if (owners.has(undefined)) continue;
      await Promise.all([...owners].map((owner) => this.connectionTo(owner!).call('PING')));
      return;
    }
  }

  command(args: readonly [string, string, ...string[]], callback: (result: CommandResult) => void): void {
    const slot = keySlot(args[1]);
    const owner = this.owners[slot] ?? formatAddress(this.nodes[0]!);
    this.sendToNode(owner, args, (result, reply) => {
      const moved = reply instanceof ReplyError ? movedTo(reply) : null;
      if (moved === null) {
        if (result.kind === 'error') this.refreshSoon();
        callback(result);
        return;
      }
      // Other slots have probably moved as well, so the whole table is requested again.
      this.owners[slot] = moved;
      this.refreshSoon();
      this.sendToNode(moved, args, callback);
    });
  }

  close(): void {
    this.isClosed = true;
    this.refresh?.cancel();
    for (const connection of this.connections.values()) connection.close();
  }

  private sendToNode(
    address: string,
    args: readonly string[],
    callback: (result: CommandResult, reply: unknown) => void,
  ): void {
    sendCommand(this.connectionTo(address), args, callback);
  }

  private connectionTo(address: string): ClientConnection {
    const known = this.connections.get(address);
    if (known !== undefined && !known.isClosed) return known;
    const connection = new ClientConnection(this.platform, {
      address: parseAddress(address)!,
      connectTimeoutMs: COMMAND_TIMEOUT_MS,
      ...this.credentials,
    });
    this.connections.set(address, connection);
    return connection;
  }

  private refreshSoon(): void {
    if (this.isClosed) return;
    this.refresh ??= this.platform.timers.after(REFRESH_INTERVAL_MS, () => {
      this.refresh = null;
      this.requestSlotTable(() => undefined);
    });
  }

  /** Queries the nodes in turn, because the node that was queried last may hang. */
  private requestSlotTable(done: () => void): void {
    const node = formatAddress(this.nodes[this.nextNode++ % this.nodes.length]!);
    this.connectionTo(node).ask(
      ['CLUSTER', 'SLOTS'],
      (error, reply) => {
        if (error === null && Array.isArray(reply)) this.applySlotTable(reply);
        done();
      },
      COMMAND_TIMEOUT_MS,
    );
  }

  private applySlotTable(ranges: readonly unknown[]): void {
    for (const range of ranges) {
      if (!Array.isArray(range)) continue;
      const [first, last, master] = range as [number, number, [string, number]];
      const owner = `${master[0]}:${master[1]}`;
      for (let slot = first; slot <= last; slot++) this.owners[slot] = owner;
    }
  }
}

function movedTo(reply: ReplyError): string | null {
  return reply.code === 'MOVED' ? (reply.message.split(' ')[2] ?? null) : null;
}
