/**
 * An operator's script that fails over a durable group without sentinels: it pings the master, and promotes another server when the master
 * does not respond or reports that it does not lead. It tries the servers in turn until one agrees. It reaches servers only over the
 * network, so it may be wrong about the master.
 */
import { ClientConnection } from '../../../src/client/connection.js';
import type { Reply } from '../../../src/client/reply.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import { SERVER_PORT, type SimulatedSentinels } from '../world/simulated-sentinels.js';

/** The name of the program's process and host. */
export const OPERATOR_PROGRAM = 'failover-operator';

const WATCH_MS = 300;
const PING_TIMEOUT_MS = 500;
const COMMAND_TIMEOUT_MS = 3000;

export class FailoverOperator {
  private readonly process: VirtualProcess;
  private isChanging = false;

  constructor(
    private readonly world: SimulatedSentinels,
    /** The server that clients are told to write to. */
    public masterName: string,
    /** Whether the program also replaces a master that says that it is cut off from its replicas. */
    private readonly readsInfo: boolean,
  ) {
    this.process = world.virtualWorld.createProcess(OPERATOR_PROGRAM);
  }

  start(): void {
    this.process.timers.after(WATCH_MS, () => this.watch());
  }

  /** Tells this server to become master, and tries the others if it refuses. */
  promote(target: string): void {
    if (this.isChanging) return;
    this.isChanging = true;
    const names = this.serverNames();
    const first = Math.max(0, names.indexOf(target));
    this.tryNext([...names.slice(first), ...names.slice(0, first)]);
  }

  /** Makes this server the master although the others may have had data that it has not. */
  acceptLoss(name: string): void {
    this.request(name, [['FAILOVER', 'ACCEPT-LOSS']], COMMAND_TIMEOUT_MS, ([reply]) => {
      if (reply === 'OK') this.masterName = name;
    });
  }

  private watch(): void {
    const probes = [['PING'], ['ROLE'], ...(this.readsInfo ? [['INFO', 'replication']] : [])];
    this.request(this.masterName, probes, PING_TIMEOUT_MS, ([pong, role, info]) => {
      const isIsolated = typeof info === 'string' && info.includes('durable_isolated:1');
      if (pong === 'PONG' && Array.isArray(role) && role[0] === 'master' && !isIsolated)
        this.correctReplicas();
      else this.promote(this.successorOf(this.masterName));
      this.start();
    });
  }

  private tryNext([name, ...others]: readonly string[]): void {
    if (name === undefined) {
      this.isChanging = false;
      return;
    }
    this.request(name, [['REPLICAOF', 'NO', 'ONE']], COMMAND_TIMEOUT_MS, ([reply]) => {
      if (reply !== 'OK') {
        this.tryNext(others);
        return;
      }
      this.masterName = name;
      this.isChanging = false;
      this.correctReplicas();
    });
  }

  /** Redirects every server that does not follow the master, and disconnects that server's clients. */
  correctReplicas(): void {
    const host = this.world.hostOf(this.masterName);
    for (const name of this.serverNames()) {
      const replication = this.world.member(name).dataService?.replication;
      if (name === this.masterName || replication === undefined || replication.asReplica?.link.host === host)
        continue;
      const adminCommand = [
        ['MULTI'],
        ['REPLICAOF', host, String(SERVER_PORT)],
        ['CONFIG', 'REWRITE'],
        ['CLIENT', 'KILL', 'TYPE', 'normal'],
        ['EXEC'],
      ];
      this.request(name, adminCommand, COMMAND_TIMEOUT_MS, () => undefined);
    }
  }

  /** @param done gets the replies; null for those that did not come */
  private request(
    name: string,
    commands: readonly (readonly string[])[],
    timeoutMs: number,
    done: (replies: readonly Reply[]) => void,
  ): void {
    const address = { host: this.world.address(name), port: SERVER_PORT };
    const connection = new ClientConnection(this.process, {
      address,
      connectTimeoutMs: timeoutMs,
      callTimeoutMs: timeoutMs,
    });
    const replies: Reply[] = [];
    commands.forEach((command) => {
      connection.ask(command, (_error, reply) => {
        replies.push(reply);
        if (replies.length < commands.length) return;
        connection.close();
        done(replies);
      });
    });
  }

  private successorOf(name: string): string {
    const names = this.serverNames();
    return names[(names.indexOf(name) + 1) % names.length];
  }

  private serverNames(): string[] {
    return this.world.members.filter(({ kind }) => kind === 'server').map(({ name }) => name);
  }
}
