/** A client that learns from an operator which server is the master. */
import type { ClientConnection } from '../../../src/client/connection.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import { oneOf } from '../plan/draw.js';
import type { Scene } from '../run/scene.js';
import { SERVER_PORT } from '../world/simulated-sentinels.js';
import { WorkloadClient } from './client.js';
import type { Destination } from './writer.js';

const GUESS_SHARE = 0.3;

export class DirectClient extends WorkloadClient {
  private connection: ClientConnection | null = null;
  private connectedTo = '';

  constructor(
    scene: Scene,
    process: VirtualProcess,
    private readonly master: () => string,
    private readonly servers: () => readonly string[],
  ) {
    super(scene, process, {
      destinationOf: () => this.destination(),
      leave: () => this.connection?.close(),
    });
  }

  override stop(): void {
    super.stop();
    this.connection?.close();
  }

  /** A client that reads tries any server now and then, because it may not hear of a new master. */
  private choose(): string {
    const { random } = this.process;
    if (!this.reads || random.fraction() >= GUESS_SHARE) return this.master();
    return oneOf(random, this.servers());
  }

  private destination(): Destination {
    const isConnected = this.connection?.isClosed === false;
    // A client that reads keeps its server until that refuses, like a program that is not told of a new master.
    const server = isConnected && this.reads ? this.connectedTo : this.choose();
    if (this.connection === null || this.connection.isClosed || this.connectedTo !== server) {
      this.connection?.close();
      this.connectedTo = server;
      this.connection = this.connectToMaster({ host: this.scene.world.address(server), port: SERVER_PORT });
    }
    const { connection } = this;
    return { server, request: (args, callback) => connection.ask(args, callback) };
  }
}
