/** A durable cluster in virtual time with a proxy in front of it, and clients that treat the proxy as a single server. */
import type { HostAndPort } from '../../src/client/address.js';
import { createLogger } from '../../src/base/log/logger.js';
import type { Connection } from '../../src/base/platform/platform.js';
import type { WorldOptions } from '../../src/base/platform/virtual/index.js';
import { Proxy } from '../../src/proxy/proxy.js';
import type { ProxySettings } from '../../src/proxy/settings.js';
import { keySlot } from '../../src/base/resp/key-slot.js';
import { GateRank } from '../../src/engine/server/dispatch/command-gates.js';
import { ALL_STEPS, ownerOf, SlotOperator } from '../simulator/run/slot-move.js';
import { moveSlotsAtomically } from '../simulator/run/atomic-slot-move.js';
import type { SimulatedWorld } from '../simulator/world/simulated-world.js';
import { ClusterWorld, PORT } from './cluster-world.js';
import { encodeRequest, ErrorReply, parseReply, type TestReply } from './resp.js';

/** The settings of `vedette serve --cluster`. */
export const SERVED = [
  'min-replicas-to-acknowledge 1',
  'cluster-down-when-refused yes',
  'cluster-election-delay fast',
  'cluster-allow-replica-migration no',
  'cluster-require-full-coverage no',
];

/** A command as space-separated text, or as an array of arguments. */
export type Args = string | readonly string[];

export class VirtualClient {
  readonly received: TestReply[] = [];
  readonly connection: Connection;
  isClosed = false;
  private input = Buffer.alloc(0);

  constructor(
    private readonly world: SimulatedWorld,
    name: string,
    address: HostAndPort,
  ) {
    let isConnected = false;
    this.connection = world.virtualWorld.createProcess(name).network.connect(
      address,
      {},
      {
        onConnect: () => (isConnected = true),
        onData: (chunk) => this.read(chunk),
        onDrain: () => undefined,
        onEnd: () => (this.isClosed = true),
        onClose: () => (this.isClosed = true),
      },
    );
    world.until(() => isConnected);
  }

  send(...commands: Args[]): void {
    const encoded = commands.map((args) => encodeRequest(typeof args === 'string' ? args.split(' ') : args));
    this.connection.write(Buffer.concat(encoded));
  }

  /** Waits for so many replies or messages. */
  take(count: number, limitMs = 20_000): TestReply[] {
    this.world.until(() => this.received.length >= count || this.isClosed, limitMs);
    return this.received.splice(0, count);
  }

  pipeline(...commands: Args[]): TestReply[] {
    this.send(...commands);
    return this.take(commands.length);
  }

  call(command: Args): TestReply {
    return this.pipeline(command)[0];
  }

  /** As {@link pipeline}. An error is shown by its code. */
  codes(...commands: Args[]): TestReply[] {
    return this.pipeline(...commands).map((reply) =>
      reply instanceof ErrorReply ? reply.text.split(' ')[0] : reply,
    );
  }

  private read(chunk: Buffer): void {
    this.input = Buffer.concat([this.input, chunk]);
    for (let parsed; (parsed = parseReply(this.input)) !== null;) {
      this.received.push(parsed.value);
      this.input = this.input.subarray(parsed.end);
    }
  }
}

interface Options extends WorldOptions {
  /** Default: 2 for each of the three masters. With fewer the cluster is not durable. */
  readonly replicas?: number;
  readonly directives?: readonly string[];
  readonly settings?: Partial<ProxySettings>;
  /** The masters tell the proxy that they neither guard scripts nor scan by slot. */
  readonly isEarlierRelease?: boolean;
}

/** The keys `{b}`, `{c}` and `{a}` begin at m1, m2 and m3. */
export class ProxiedCluster {
  readonly world: ClusterWorld;
  readonly proxy: Proxy;
  readonly logLines: string[] = [];
  private clientCount = 0;

  constructor({ replicas = 2, directives = [], settings, isEarlierRelease, ...options }: Options = {}) {
    const lines = [...SERVED.slice(replicas === 2 ? 0 : 1), ...directives];
    const world = (this.world = ClusterWorld.of(3, replicas, lines, { latency: 0.5, ...options }));
    if (replicas === 2) this.untilDurable();
    for (const name of isEarlierRelease === true ? world.names : []) {
      world.service(name).server.gates.add({
        rank: GateRank.Admission,
        refusal: (_, { fullName }) =>
          fullName === 'session|shards' ? "ERR unknown subcommand 'SHARDS'" : null,
      });
    }
    world.virtualWorld.onLogLine = (process, line) =>
      process === world.virtualWorld.process('proxy') && this.logLines.push(line);
    this.proxy = this.startProxy('proxy', settings);
  }

  startProxy(name: string, settings: Partial<ProxySettings> = {}): Proxy {
    const { world } = this;
    const platform = world.virtualWorld.createProcess(name);
    const log = createLogger({ platform, level: 'notice', file: '', role: 'P', format: 'redis' });
    const cluster = [{ host: world.address('m1'), port: PORT }];
    const proxy = new Proxy(
      platform,
      // Many tests fill the shards with one MSET.
      { cluster, host: '0.0.0.0', port: 6380, protectedMode: false, splitCommands: true, ...settings },
      log,
    );
    proxy.start(() => undefined);
    world.advance(50);
    return proxy;
  }

  get network(): ClusterWorld['virtualWorld']['network'] {
    return this.world.virtualWorld.network;
  }

  get masters(): string[] {
    return this.world.names.filter((name) => this.world.cluster(name).view.myself.isMaster);
  }

  connect(proxy = 'proxy'): VirtualClient {
    return new VirtualClient(this.world, `client-${++this.clientCount}`, {
      host: this.world.address(proxy),
      port: 6380,
    });
  }

  ownerOf(key: string): string {
    return ownerOf(this.world, keySlot(key)) ?? '';
  }

  get isDurable(): boolean {
    const { world } = this;
    return (
      world.isConverged() &&
      this.masters.every(
        (name) => world.cluster(name).replication.group.status().leadership?.survivesFailure === true,
      )
    );
  }

  untilDurable(): void {
    this.world.untilHolds(() => this.isDurable);
  }

  /** Begins an atomic migration of a key's slot. */
  moveAtomically(key: string, target: string): void {
    moveSlotsAtomically(this.world, { slot: keySlot(key), count: 1, target });
  }

  /** Begins to move the slot of a key, one key at a time. @param steps 2 only opens the slot */
  moveByKeys(key: string, target: string, then?: () => void, steps = ALL_STEPS): void {
    const options = { slot: keySlot(key), steps, keysPerMigrate: 1 };
    new SlotOperator(this.world, options, () => undefined).move(this.ownerOf(key), target, then);
  }
}
