/** A client of `vedette serve`. It stays at the proxy of one member until a command fails, and then tries any other one. */
import type { ClientConnection } from '../../../src/client/connection.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import { CLIENT_PORT } from '../../../src/member/model/member-list.js';
import { oneOf } from '../plan/draw.js';
import type { Scene } from '../run/scene.js';
import { WorkloadClient } from './client.js';
import type { Destination } from './writer.js';

export class MemberClient extends WorkloadClient {
  private connection: ClientConnection | null = null;
  private host = '';

  constructor(
    scene: Scene,
    process: VirtualProcess,
    private readonly hosts: () => readonly string[],
    tags?: readonly string[],
    private readonly port = CLIENT_PORT,
  ) {
    super(scene, process, {
      drawTag: tags && (() => oneOf(process.random, tags)),
      destinationOf: () => this.destination(),
      request: (destination, args, callback) =>
        destination.request(args, (error, reply) =>
          callback(error, reply, { ...destination, server: masterWith(scene, args[1]) }),
        ),
      leave: () => this.connection?.close(),
    });
  }

  override stop(): void {
    super.stop();
    this.connection?.close();
  }

  private destination(): Destination {
    if (this.connection === null || this.connection.isClosed) {
      this.host = oneOf(
        this.process.random,
        this.hosts().filter((host) => host !== this.host),
      );
      this.connection = this.connectTo({ host: this.scene.world.address(this.host), port: this.port });
    }
    const { connection } = this;
    return { server: this.host, request: (args, callback) => connection.ask(args, callback) };
  }
}

/** A proxy does not say which server has answered. That one may have ended since; the name is empty then. */
function masterWith({ dataServers }: Scene, key: string): string {
  const master = dataServers.find(
    ({ service }) => service.replication.isMaster && service.server.keyspace.databases[0].exists(key),
  );
  return master?.member.name ?? '';
}
