/** A client, scripted sentinels and scripted servers on virtual machines. */
import type { HostAndPort } from '../../../src/client/address.js';
import type { ClientConnection } from '../../../src/client/connection.js';
import type { ResolvedMaster } from '../../../src/client/discovery.js';
import { MasterDiscovery, type MasterDiscoveryOptions } from '../../../src/client/master-discovery.js';
import type { Connection } from '../../../src/base/platform/platform.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import { DiscoveryWorld } from './discovery-world.js';
import { bulk, bulks, ScriptedProgram, ScriptedServer, UNKNOWN_COMMAND } from './scripted-program.js';

const SENTINEL_PORT = 26379;

/** A sentinel that reports a master with a configuration epoch. */
export class ScriptedSentinel {
  masterName = 'mymaster';
  /** Null when the sentinel does not monitor such a master. */
  master: HostAndPort | null;
  configEpoch: number | string = 0;
  others: ScriptedSentinel[] = [];
  /** Whether it reports the others as down. */
  isCutOff = false;
  replicas: ScriptedServer[] = [];
  runId: string;
  /** The address that the sentinel announces to others. */
  announced: HostAndPort;
  readonly program: ScriptedProgram;

  constructor(
    readonly process: VirtualProcess,
    master: ScriptedServer,
  ) {
    this.master = master.address;
    this.runId = process.random.hex(40);
    this.program = new ScriptedProgram(process, SENTINEL_PORT, (args, connection) =>
      this.answer(args, connection),
    );
    this.announced = this.program.address;
  }

  get address(): HostAndPort {
    return this.program.address;
  }

  /** The number of subscribed clients. */
  get subscriberCount(): number {
    return this.program.subscribers.length;
  }

  /** Reports another master, by default with a newer configuration. */
  switchTo(master: ScriptedServer, configEpoch: number | string): void {
    this.master = master.address;
    this.configEpoch = configEpoch;
  }

  /** Starts with a new file: another id, and epoch 0. */
  setUpAnew(master: ScriptedServer): void {
    this.runId = this.process.random.hex(40);
    this.switchTo(master, 0);
  }

  publish(channel: string, payload: string): void {
    this.program.publish(channel, payload);
  }

  /** Publishes +switch-master like a real sentinel. */
  announceSwitch(from: ScriptedServer): void {
    const { host = '', port = 0 } = this.master ?? {};
    this.publish(
      '+switch-master',
      `${this.masterName} ${from.address.host} ${from.address.port} ${host} ${port}`,
    );
  }

  private answer(args: readonly string[], connection: Connection): string {
    const [command, subcommand, name] = args;
    if (command === 'PING') return this.program.pong(connection);
    if (command === 'SUBSCRIBE') return this.program.subscribe(args.slice(1), connection);
    if (command !== 'SENTINEL') return UNKNOWN_COMMAND;
    if (subcommand === 'MYID') return bulk(this.runId);
    const isKnown = name === this.masterName && this.master !== null;
    if (subcommand === 'GET-MASTER-ADDR-BY-NAME') {
      return isKnown ? bulks(this.master!.host, String(this.master!.port)) : '*-1\r\n';
    }
    if (!isKnown) return '-ERR No such master with that name\r\n';
    if (subcommand === 'MASTER')
      return bulks('name', this.masterName, 'config-epoch', String(this.configEpoch));
    if (subcommand === 'REPLICAS') {
      const replicas = this.replicas.map(({ address }) =>
        bulks('ip', address.host, 'port', String(address.port)),
      );
      return `*${replicas.length}\r\n${replicas.join('')}`;
    }
    if (subcommand === 'SENTINELS') {
      const others = this.others.map(({ announced, runId }) =>
        bulks(
          'name',
          runId,
          'ip',
          announced.host,
          'port',
          String(announced.port),
          'runid',
          runId,
          'flags',
          this.isCutOff ? 's_down,sentinel' : 'sentinel',
        ),
      );
      return `*${others.length}\r\n${others.join('')}`;
    }
    return UNKNOWN_COMMAND;
  }
}

/** Three sentinels and two servers. The first server is the master. */
export class MasterDiscoveryWorld extends DiscoveryWorld<
  ResolvedMaster,
  MasterDiscovery,
  Partial<MasterDiscoveryOptions>
> {
  readonly servers = ['a', 'b'].map((name) => new ScriptedServer(this.world.createProcess(`server-${name}`)));
  readonly sentinels = [1, 2, 3].map(
    (number) => new ScriptedSentinel(this.world.createProcess(`sentinel-${number}`), this.servers[0]!),
  );

  constructor() {
    super();
    this.servers[1]!.role = 'slave';
    for (const sentinel of this.sentinels)
      sentinel.others = this.sentinels.filter((other) => other !== sentinel);
  }

  get a(): ScriptedServer {
    return this.servers[0]!;
  }

  get b(): ScriptedServer {
    return this.servers[1]!;
  }

  get programs(): ScriptedProgram[] {
    return [...this.servers, ...this.sentinels].map(({ program }) => program);
  }

  announceMasterAs(address: HostAndPort): void {
    for (const sentinel of this.sentinels) sentinel.master = address;
  }

  make(options: Partial<MasterDiscoveryOptions> = {}): MasterDiscovery {
    const sentinels = this.sentinels.map((sentinel) => sentinel.address);
    return this.recorded(new MasterDiscovery(this.client, { sentinels, name: 'mymaster', ...options }));
  }

  resolve(discovery: MasterDiscovery): Promise<ResolvedMaster> {
    return discovery.resolve();
  }

  connect(discovery: MasterDiscovery): Promise<ClientConnection> {
    return discovery.connect();
  }

  /** The second server becomes the master and the first one a replica. */
  promote(): void {
    this.a.role = 'slave';
    this.b.role = 'master';
  }

  protected describe(): string {
    return '';
  }
}
