/** The common part of all workload clients. Each kind of topology adds how to find the server for a write. */
import type { HostAndPort } from '../../../src/client/address.js';
import { ClientConnection } from '../../../src/client/connection.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import type { Scene } from '../run/scene.js';
import { KeyProber, PROBER } from './key-prober.js';
import { ReaderAndWriter } from './reader-and-writer.js';
import { Writer, type ClientLoop, type Routing } from './writer.js';

const CALL_TIMEOUT_MS = 1000;

/** What a run needs of a client. */
export interface RunClient {
  readonly name: string;
  readonly acknowledgedCount: number;
  start(): void;
  stop(): void;
}

export abstract class WorkloadClient implements RunClient {
  private readonly loop: ClientLoop;

  constructor(
    protected readonly scene: Scene,
    protected readonly process: VirtualProcess,
    routing: Routing,
  ) {
    const context = { scene, process, workload: scene.plan.workload, ...routing };
    if (process.name === PROBER) this.loop = new KeyProber(context);
    else this.loop = scene.plan.durability === undefined ? new Writer(context) : new ReaderAndWriter(context);
  }

  /** Name of its process. */
  get name(): string {
    return this.process.name;
  }

  /** Writes acknowledged so far. */
  get acknowledgedCount(): number {
    return this.loop.acknowledgedCount;
  }

  /** Begins to write and continues until `stop` is called. */
  start(): void {
    this.loop.start();
  }

  stop(): void {
    this.loop.stop();
  }

  protected connectTo(address: HostAndPort): ClientConnection {
    const password = this.scene.world.clientPassword;
    const connection = new ClientConnection(this.process, {
      address,
      connectTimeoutMs: CALL_TIMEOUT_MS,
      callTimeoutMs: CALL_TIMEOUT_MS,
    });
    // If AUTH fails, the next command gets NOAUTH, and the client disconnects.
    if (password !== null) connection.ask(['AUTH', password], () => undefined);
    return connection;
  }

  /**
   * Clients that read must not read from a replica. So they verify the role first, as the guidelines for Sentinel
   * clients require. Later commands wait behind ROLE, and the connection closes before their replies count.
   */
  protected connectToMaster(address: HostAndPort): ClientConnection {
    const connection = this.connectTo(address);
    if (this.reads) {
      connection.ask(['ROLE'], (error, reply) => {
        if (error === null && !(Array.isArray(reply) && reply[0] === 'master')) connection.close();
      });
    }
    return connection;
  }

  /** Whether this client reads, too. */
  protected get reads(): boolean {
    return this.scene.plan.durability !== undefined;
  }
}
