/**
 * A cluster client that follows the guidelines: it guesses the owner of a slot, follows MOVED and remembers it, follows
 * ASK once, and tries another node when a node does not reply.
 */
import { formatAddress, parseAddress } from '../../../src/client/address.js';
import type { ClientConnection } from '../../../src/client/connection.js';
import { ReplyError } from '../../../src/client/reply.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import type { Scene } from '../run/scene.js';
import { NODE_PORT } from '../world/simulated-cluster.js';
import { WorkloadClient } from './client.js';
import type { Destination, RoutedReplyCallback } from './writer.js';

const REDIRECTIONS = 5;
/** Hash tags of the written keys. Their slots belong to several masters. */
export const TAGS: readonly string[] = ['{a}', '{b}', '{c}', '{d}', '{e}', '{f}'];

export class ClusterClient extends WorkloadClient {
  private readonly connections = new Map<string, ClientConnection>();
  /** By slot: `host:port`. */
  private readonly owners = new Map<number, string>();

  constructor(
    scene: Scene,
    process: VirtualProcess,
    private readonly nodes: readonly string[],
    tags = TAGS,
    private readonly seedPort = NODE_PORT,
  ) {
    super(scene, process, {
      drawTag: () => tags[process.random.integer(tags.length)],
      destinationOf: (tag) => this.destination(this.owners.get(keySlot(tag)) ?? this.anyNode()),
      request: (destination, args, callback) => this.send(destination, args, callback, REDIRECTIONS),
    });
  }

  override stop(): void {
    super.stop();
    this.closeConnections();
  }

  private closeConnections(): void {
    for (const connection of this.connections.values()) connection.close();
  }

  private send(
    destination: Destination,
    args: readonly string[],
    callback: RoutedReplyCallback,
    redirections: number,
  ): void {
    destination.request(args, (error, reply) => {
      const slot = keySlot(args[1]);
      if (error === null && !(reply instanceof ReplyError)) {
        callback(null, reply, destination);
        return;
      }
      const redirection = reply instanceof ReplyError ? redirectionOf(reply) : null;
      if (redirection === null || redirections === 0) {
        this.owners.delete(slot);
        if (reply instanceof ReplyError && reply.code === 'NOAUTH') this.closeConnections();
        callback(error, reply, destination);
        return;
      }
      const next = this.destination(redirection.address);
      if (redirection.isLasting) this.owners.set(slot, redirection.address);
      // The reply to ASKING does not matter: if ASKING failed, the next command fails, too.
      else next.request(['ASKING'], () => undefined);
      this.send(next, args, callback, redirections - 1);
    });
  }

  private destination(address: string): Destination {
    const connection = this.connectionTo(address);
    const { world } = this.scene;
    const { host, port } = parseAddress(address)!;
    const machine = this.nodes.includes(host) ? host : world.nameOf(host);
    return {
      server: world.members.find((each) => each.host.name === machine && each.port === port)?.name ?? machine,
      request: (args, callback) => connection.ask(args, callback),
    };
  }

  private connectionTo(address: string): ClientConnection {
    const known = this.connections.get(address);
    if (known !== undefined && !known.isClosed) return known;
    const { world } = this.scene;
    const { host, port } = parseAddress(address)!;
    // The name servers of clients never fail.
    const connection = this.connectTo({ host: this.nodes.includes(host) ? world.address(host) : host, port });
    this.connections.set(address, connection);
    return connection;
  }

  private anyNode(): string {
    const name = this.nodes[this.process.random.integer(this.nodes.length)];
    return formatAddress({ host: this.scene.world.address(name), port: this.seedPort });
  }
}

/** `MOVED 3999 10.0.0.1:6379` and `ASK 3999 10.0.0.1:6379`; null for any other error. */
function redirectionOf({ code, message }: ReplyError): { address: string; isLasting: boolean } | null {
  if (code !== 'MOVED' && code !== 'ASK') return null;
  const address = message.split(' ')[2];
  return address === undefined || parseAddress(address) === null
    ? null
    : { address, isLasting: code === 'MOVED' };
}
