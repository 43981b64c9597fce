/** The servers and the witness of a burst on their virtual machines. `a` is the first master. */
import { Witness } from '../../../src/member/controllers/witness.js';
import { PeerPort } from '../../../src/member/peers/peer-port.js';
import { SERVER_PORT, SimulatedSentinels } from '../../simulator/world/simulated-sentinels.js';
import type { Burst } from './plans.js';

export const WITNESS = 'w';
const TIMEOUT_MS = 500;
const QUIET = { logLevel: 'nothing' } as const;
const NODE_LINES = [
  'cluster-enabled yes',
  'cluster-election-delay fast',
  'cluster-replica-validity-factor 0',
  'cluster-allow-replica-migration no',
];

/** The texts by path. */
export type Files = readonly [string, string][];

export type Layout = Pick<Burst, 'seed' | 'shape' | 'fsync' | 'barred'> & {
  readonly slowestSyncMs: number;
  /** The timeout of elections, nodes and sentinels. */
  readonly timeoutMs?: number;
  /** Further directives of the group's servers. */
  readonly directives?: readonly string[];
};

export class Voters extends SimulatedSentinels {
  readonly founders: readonly string[];
  readonly names: string[];
  readonly timeoutMs: number;

  constructor(private readonly layout: Layout) {
    const { seed, shape, slowestSyncMs } = layout;
    super({ seed, latency: { minMs: 0.2, maxMs: 3 }, syncLatency: { minMs: 1, maxMs: slowestSyncMs } });
    this.timeoutMs = layout.timeoutMs ?? TIMEOUT_MS;
    this.founders =
      shape === 'five' ? ['a', 'b', 'c', 'd', 'e'] : ['a', 'b', shape === 'witness' ? WITNESS : 'c'];
    this.names = [...this.founders];
    for (const name of this.names) {
      if (name === WITNESS) this.startWitness();
      else this.startServer(name, name === 'a' || shape === 'shard' ? null : 'a', this.linesOf(name), QUIET);
    }
    if (shape === 'shard') this.formCluster();
    if (shape === 'sentinels') this.startWatching();
  }

  get hasTimer(): boolean {
    return !['directed', 'sentinels', 'shard'].includes(this.layout.shape);
  }

  get masters(): string[] {
    return this.names.filter((name) => this.stateOf(name)?.isLeading);
  }

  stateOf(name: string) {
    return name === WITNESS ? undefined : this.member(name).dataService?.replication.group;
  }

  describe(): string {
    return this.names
      .map(
        (name) =>
          `${name}: ${this.stateOf(name)?.stateName ?? 'no server'} (${this.stateOf(name)?.status().refusal ?? ''})`,
      )
      .join('; ');
  }

  start(name: string): void {
    if (name !== WITNESS) this.restart(name);
    else if (!this.processOf(name).isAlive) this.startWitness();
  }

  /** One of the sentinels, or of the further masters of the cluster. */
  restartDecider(): void {
    if (!this.runningNames.includes('x')) return;
    this.losePower('x');
    this.restart('x');
  }

  join(): void {
    const name = `new-${this.names.length}`;
    this.startServer(name, this.masters.at(-1) ?? 'a', this.linesOf(name), QUIET);
    this.names.push(name);
  }

  filesOf(name: string, path = `/${name}`): Files {
    const { disk } = this.virtualWorld.host(name);
    if (disk.status(path)?.isDirectory !== true) return [[path, disk.text(path) ?? '']];
    return disk.list(path).flatMap((entry) => this.filesOf(name, `${path}/${entry}`));
  }

  /** An empty server starts as a replica. */
  replaceDisk(name: string, files: Files): void {
    const host = this.virtualWorld.host(name);
    if (name === WITNESS) {
      host.powerLoss({ torn: false });
      host.disk.removeTree(`/${name}`);
      host.disk.makeDirectory(`/${name}`);
    } else {
      this.member(name).replaceMachine();
      this.member(name).appendConfiguration([`replicaof ${this.hostAndPort(name === 'a' ? 'b' : 'a')}`]);
    }
    for (const [path, text] of files) host.disk.put(path, text);
  }

  private linesOf(name: string): string[] {
    const { shape, fsync, barred, directives = [] } = this.layout;
    const peers = this.names
      .filter((each) => each !== name && each !== WITNESS)
      .map((each) => this.hostAndPort(each));
    const listing = [`durable-peers ${peers.join(' ')}`, `replica-announce-ip ${this.address(name)}`];
    return [
      `min-replicas-to-acknowledge ${this.founders.length >> 1}`,
      `durable-election-timeout ${this.hasTimer ? this.timeoutMs : 0}`,
      'appendonly yes',
      `appendfsync ${fsync}`,
      'repl-backlog-size 16384',
      ...(this.hasTimer && shape !== 'unlisted' ? listing : []),
      ...(shape === 'shard' ? this.nodeLines : []),
      ...(shape === 'witness'
        ? [`durable-witness ${this.hostAndPort(WITNESS)}`, 'masteruser default', 'masterauth any']
        : [`replica-priority ${name === barred ? 0 : 100}`]),
      ...directives,
    ];
  }

  private get nodeLines(): string[] {
    return [...NODE_LINES, `cluster-node-timeout ${this.timeoutMs}`];
  }

  private startWatching(): void {
    const sentinels = ['x', 'y'];
    this.advance(500);
    for (const name of sentinels)
      this.startSentinel(name, {
        master: 'a',
        downAfterMs: this.timeoutMs,
        failoverTimeoutMs: 2000,
        ...QUIET,
      });
    this.untilHolds(
      () => this.published.filter(({ channel }) => channel === '+sentinel').length >= sentinels.length,
    );
  }

  /** Two further masters have one slot each. */
  private formCluster(): void {
    for (const [slot, name] of ['x', 'y'].entries()) {
      this.startServer(name, null, this.nodeLines, QUIET);
      this.order(name, 'ADDSLOTS', slot);
    }
    this.order('a', 'ADDSLOTSRANGE', 2, 16_383);
    for (const name of 'bcxy') this.order('a', 'MEET', this.address(name), SERVER_PORT);
    for (const name of 'bc') this.order(name, 'REPLICATE', String(this.call('a', 'CLUSTER', 'MYID')));
    for (const name of 'abcxy')
      this.untilHolds(() => String(this.call(name, 'CLUSTER', 'NODES')).split('slave').length === 3);
    this.untilHolds(() => this.call('a', 'GET', 'key') === null);
  }

  private order(name: string, ...args: (string | number)[]): void {
    this.untilHolds(() => this.call(name, 'CLUSTER', ...args) === 'OK');
  }

  private hostAndPort(name: string): string {
    return `${this.address(name)} ${SERVER_PORT}`;
  }

  /** Only the vote of a member, without its sentinel and its reports. */
  private startWitness(): void {
    const platform = this.virtualWorld.createProcess(WITNESS);
    const ignore = (): void => undefined;
    const witness = new Witness({
      machine: { platform },
      settings: { self: WITNESS, list: { names: this.founders, witnesses: [WITNESS], isCluster: false } },
      memberDirectory: { configPath: () => `/${WITNESS}/sentinel.conf` },
      users: { loginOf: () => ({ username: 'default' }), accepts: () => true },
      log: { warning: ignore },
      onChange: ignore,
    } as never);
    const port = new PeerPort(platform.timers, ignore, Infinity, () => witness);
    platform.network.listen(
      { host: '0.0.0.0', port: SERVER_PORT },
      {},
      (connection) => port.accept(connection),
      (error) => {
        if (error !== null) throw error;
      },
    );
  }
}
