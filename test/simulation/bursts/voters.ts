/** The servers and the witness of a burst on their virtual machines. `a` is the first master. */
import { PeerPort } from '../../../src/serve/peers/peer-port.js';
import { Witness } from '../../../src/serve/witness.js';
import { SERVER_PORT, SimulatedSentinels } from '../../../src/simulator/world/simulated-sentinels.js';
import type { Burst } from './plans.js';

export const WITNESS = 'w';

/** The texts by path. */
export type Files = readonly [string, string][];

export class Voters extends SimulatedSentinels {
  readonly founders: readonly string[];
  readonly names: string[];

  constructor(private readonly burst: Burst) {
    const { seed, shape, slowestSyncMs } = burst;
    super({ seed, latency: { minMs: 0.2, maxMs: 3 }, syncLatency: { minMs: 1, maxMs: slowestSyncMs } });
    this.founders =
      shape === 'five' ? ['a', 'b', 'c', 'd', 'e'] : ['a', 'b', shape === 'witness' ? WITNESS : 'c'];
    this.names = [...this.founders];
    for (const name of this.names) {
      if (name === WITNESS) this.startWitness();
      else this.startServer(name, name === 'a' ? null : 'a', this.linesOf(name), { logLevel: 'nothing' });
    }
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
          `${name}: ${this.stateOf(name)?.stateName ?? 'no server'} (${this.stateOf(name)?.refusal ?? ''})`,
      )
      .join('; ');
  }

  start(name: string): void {
    if (name !== WITNESS) this.restart(name);
    else if (!this.processOf(name).isAlive) this.startWitness();
  }

  join(): void {
    const name = `new-${this.names.length}`;
    this.startServer(name, this.masters.at(-1) ?? 'a', this.linesOf(name), { logLevel: 'nothing' });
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
    const { shape, fsync, barred } = this.burst;
    const peers = this.names
      .filter((each) => each !== name && each !== WITNESS)
      .map((each) => this.hostAndPort(each));
    const listing = [`durable-peers ${peers.join(' ')}`, `replica-announce-ip ${this.address(name)}`];
    return [
      `min-replicas-to-acknowledge ${this.founders.length >> 1}`,
      `durable-election-timeout ${shape === 'directed' ? 0 : 500}`,
      'appendonly yes',
      `appendfsync ${fsync}`,
      'repl-backlog-size 16384',
      ...(shape === 'directed' || shape === 'unlisted' ? [] : listing),
      ...(shape === 'witness'
        ? [`durable-witness ${this.hostAndPort(WITNESS)}`, 'masteruser default', 'masterauth any']
        : [`replica-priority ${name === barred ? 0 : 100}`]),
    ];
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
      folder: { configPath: () => `/${WITNESS}/sentinel.conf` },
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
