/** The machines of a plan in a simulated world, and the connections of clients and the operator to them. */
import { CommandLink } from '../../../src/client/command-link.js';
import type { Reply } from '../../../src/client/reply.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import { SimulatedCluster } from '../world/simulated-cluster.js';
import { SENTINEL_PORT, SERVER_PORT } from '../world/simulated-sentinels.js';
import { WINDOW_MS } from './comparison.js';
import { sentinelLines, serverLines } from './configuration.js';
import { Machine } from './machine.js';
import { rolesOf, votersOf, type Role, type Setup, type Voter } from './plan.js';

export type Command = readonly (string | number)[];

const REQUEST_TIMEOUT_MS = 100;
/** Sentinels need one INFO period and a few hellos to know a group. */
const INTRODUCTION_MS = 15_000;
/** After this time the failover for an earlier restart is over, and sentinels may begin another. */
const FAILOVER_COOLDOWN_MS = 30_000;

export class Site {
  /** Its methods for clusters are used only if the plan has one. */
  readonly world: SimulatedCluster;
  readonly servers: readonly Machine[];
  readonly voters: readonly Machine[];
  isolated: Machine | null = null;
  healedAtMs = -Infinity;
  private readonly client: VirtualProcess;
  /** The servers in the order of {@link rolesOf}. */
  private byRole: readonly Machine[];

  constructor(
    readonly setup: Setup,
    readonly hasGuards: boolean,
    seed: string,
    private readonly logLevel: 'notice' | 'nothing',
  ) {
    this.world = new SimulatedCluster({ seed, latency: 0.5 });
    this.client = this.world.virtualWorld.createProcess('client');
    const firstMaster = this.world.address('server-1');
    const hasRolesInFiles = setup.roles === 'files' && setup.topology !== 'cluster';
    this.servers = this.byRole = rolesOf(setup).map((_, index) => {
      const isStock = setup.stock === 'all' || (setup.stock === 'first-master' && index === 0);
      return this.addServer(
        `server-${index + 1}`,
        setup,
        isStock,
        index > 0 && hasRolesInFiles ? firstMaster : null,
      );
    });
    this.voters = votersOf(setup).map((name) => {
      if (setup.topology === 'cluster') return this.addServer(name, setup, setup.stock === 'all', null);
      const lines = sentinelLines(setup, !hasGuards, firstMaster);
      const member = this.world.register({ name, kind: 'sentinel', port: SENTINEL_PORT, lines, logLevel });
      return new Machine(member, !hasGuards);
    });
    this.world.onStartFailure = ({ name }, problem) => {
      const machine = this.machines.find(({ member }) => member.name === name);
      if (machine === undefined) throw new Error(`${name}: ${problem}`);
      machine.startFailure = problem;
    };
  }

  get nowMs(): number {
    return this.world.nowMs;
  }

  get machines(): Machine[] {
    return [...this.servers, ...this.voters];
  }

  get runningSentinels(): Machine[] {
    return this.voters.filter(({ member }) => member.kind === 'sentinel' && member.isRunning);
  }

  /** For how long no server has started or been cut off. */
  get calmMs(): number {
    if (this.isolated !== null) return 0;
    return (
      this.nowMs - this.servers.reduce((max, { startedAtMs }) => Math.max(max, startedAtMs), this.healedAtMs)
    );
  }

  addServer(name: string, setup: Setup, isStockInPlan: boolean, masterHost: string | null): Machine {
    const isStock = isStockInPlan || !this.hasGuards;
    const lines = serverLines(setup, isStock, masterHost);
    const member = this.world.register({
      name,
      kind: 'server',
      port: SERVER_PORT,
      lines,
      logLevel: this.logLevel,
    });
    return new Machine(member, isStock);
  }

  /** Gives the roles of the next routine. */
  assignRoles(masterName: string): void {
    this.byRole = this.servers.toSorted(
      (a, b) => Number(b.name === masterName) - Number(a.name === masterName),
    );
  }

  machine(target: Role | Voter): Machine {
    return (
      this.voters.find(({ name }) => name === target) ??
      this.byRole[rolesOf(this.setup).findIndex((role) => role === target)]
    );
  }

  serverAt(host: Reply | undefined): Machine | undefined {
    return this.servers.find(({ member }) => member.address === host);
  }

  start(machine: Machine): void {
    if (machine.isStock) machine.removeAofAnnotations();
    machine.shouldRun = true;
    machine.startFailure = null;
    machine.hasBeenReplica = false;
    machine.disturbedAtMs = this.nowMs;
    machine.startsMs.push(this.nowMs);
    machine.member.start();
  }

  /** Whether nothing kept the voters from promoting this replica within the window of the master's latest start. */
  couldReplace(master: Machine, replica: Machine): boolean {
    const { startedAtMs, startsMs } = master;
    const isSteady = ({ shouldRun, disturbedAtMs }: Machine): boolean =>
      shouldRun && disturbedAtMs <= startedAtMs - INTRODUCTION_MS;
    const wasQuiet =
      Math.max(this.healedAtMs, startsMs.at(-2) ?? Infinity) <= startedAtMs - FAILOVER_COOLDOWN_MS;
    const hasVoters = this.voters.length > 0 && this.voters.every(isSteady);
    // A replica that was without its master for long is too old for Redis's own rules.
    const wasBriefly = startedAtMs - master.stoppedAtMs <= WINDOW_MS;
    return (
      hasVoters && isSteady(replica) && wasQuiet && wasBriefly && this.isolated === null && !master.isStranger
    );
  }

  /** Sends commands over a new connection. The callback gets the replies that have arrived in time. */
  send(
    { member }: Machine,
    commands: readonly Command[],
    callback: (replies: readonly Reply[]) => void = () => undefined,
  ): void {
    const replies: Reply[] = [];
    const finish = (): void => {
      timer.cancel();
      link.close();
      callback(replies);
    };
    const timer = this.client.timers.after(REQUEST_TIMEOUT_MS, finish);
    const address = { host: member.address, port: member.port };
    const link = new CommandLink(
      this.client.network,
      address,
      {},
      { onConnect: () => undefined, onClose: finish },
    );
    for (const command of commands) {
      link.send(command.map(String), (reply) => {
        if (replies.push(reply) === commands.length) finish();
      });
    }
  }

  /** As {@link send}, but lets time pass until the replies are there. */
  call(machine: Machine, ...commands: Command[]): readonly (Reply | undefined)[] {
    const results: (readonly Reply[])[] = [];
    this.send(machine, commands, (replies) => results.push(replies));
    this.world.until(() => results.length > 0);
    return results[0];
  }

  after(ms: number, run: () => void): void {
    this.client.timers.after(ms, run);
  }
}
