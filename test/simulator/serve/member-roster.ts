/** The operator's list of members and password, and the command line that follows from them. */
import { knobLines } from '../plan/knobs.js';
import { eventLines, integrityLines, type ServedPlan } from '../plan/plan.js';
import { machineName, machinesOf, SHARD_SIZE, witnessesOf } from '../plan/server-names.js';
import { PASSWORD, type ServedOptions, type ServedWorld } from './served-world.js';

export class MemberRoster {
  /** The machines with data, and the witness. */
  members: readonly string[];
  witnesses: readonly string[];
  readonly isCluster: boolean;
  private machineCount: number;

  constructor(
    private readonly world: ServedWorld,
    private readonly plan: ServedPlan,
  ) {
    const machines = machinesOf(plan.topology);
    for (const name of machines) world.virtualWorld.host(name);
    this.witnesses = witnessesOf(plan.topology);
    this.members = machines.filter((name) => !this.witnesses.includes(name));
    this.isCluster = plan.topology.shape === 'cluster';
    this.machineCount = machines.length;
    this.password = PASSWORD;
  }

  get hosts(): string[] {
    return [...this.members, ...this.witnesses];
  }

  get password(): string {
    return this.world.parts.clientPassword ?? PASSWORD;
  }

  set password(password: string) {
    this.world.parts.clientPassword = password;
  }

  newMachines(count: number): string[] {
    return Array.from(
      { length: count },
      () => this.world.virtualWorld.host(machineName(++this.machineCount)).name,
    );
  }

  /** The members of a cluster make shards in the order of the list, and those of a shard are in different zones. */
  optionsOf(host: string): ServedOptions {
    const { members, witnesses, isCluster } = this;
    const { topology, clocks } = this.plan;
    const index = members.indexOf(host);
    return {
      members,
      witnesses,
      isCluster,
      shardCount: topology.shardCount,
      ...(isCluster
        ? { zone: `zone-${index % SHARD_SIZE}`, shardLabel: `shard-${Math.floor(index / SHARD_SIZE)}` }
        : {}),
      downAfterMs: topology.downAfterMs,
      watchesMachines: topology.watchesMachines,
      clock: clocks.get(host),
      directives: [
        ...(topology.persistence === 'aof-always' ? ['appendfsync always'] : []),
        ...(topology.directives ?? []),
        ...eventLines(this.plan),
        ...integrityLines(this.plan),
        ...knobLines(this.plan),
      ],
    };
  }

  start(host: string): void {
    this.world.start(host, this.optionsOf(host), [this.password]);
  }
}
