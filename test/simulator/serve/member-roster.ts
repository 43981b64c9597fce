/** The operator's list of members and password, and the command line that follows from them. */
import { addressOf, parseMemberName } from '../../../src/member/model/member-list.js';
import { knobLines } from '../plan/knobs.js';
import { eventLines, integrityLines, type PlannedSite, type ServedPlan } from '../plan/plan.js';
import { machineName, machinesOf, SHARD_SIZE, witnessesOf } from '../plan/server-names.js';
import { PASSWORD, type ServedOptions, type ServedWorld } from './served-world.js';

export class MemberRoster {
  /** The machines with data, and the witness. */
  members: readonly string[];
  witnesses: readonly string[];
  readonly isCluster: boolean;
  private machineCount: number;
  /** By machine: `--maxmemory`, if the plan has it. */
  private readonly memoryBytes: Map<string, number>;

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
    this.memoryBytes = new Map(
      plan.topology.site?.memoryBytes.map((bytes, index) => [machineName(index + 1), bytes]),
    );
    this.password = PASSWORD;
  }

  get hosts(): string[] {
    return [...this.members, ...this.witnesses];
  }

  /** The port of a member's proxy. */
  get proxyPort(): number {
    return addressOf(parseMemberName(this.members[0]), this.isCluster ? 'proxy' : 'clients').port;
  }

  get password(): string {
    return this.world.components.clientPassword ?? PASSWORD;
  }

  set password(password: string) {
    this.world.components.clientPassword = password;
  }

  /** How many more machines the careless operator has. */
  get spareCount(): number {
    return this.memoryBytes.size - this.machineCount;
  }

  /** Gives one machine, or else all, the memory of `node-1` at least. Returns whether any had less. */
  raiseMemory(only?: string): boolean {
    const wantedBytes = this.memoryBytes.get(machineName(1)) ?? 0;
    const small = [...this.memoryBytes].filter(
      ([host, bytes]) => host === (only ?? host) && bytes < wantedBytes,
    );
    for (const [host] of small) this.memoryBytes.set(host, wantedBytes);
    return small.length > 0;
  }

  newMachines(count: number): string[] {
    return Array.from(
      { length: count },
      () => this.world.virtualWorld.host(machineName(++this.machineCount)).name,
    );
  }

  /** Without a careless operator the members of a cluster make shards in the order of the list, and those of a shard are in different zones. */
  optionsOf(host: string): ServedOptions {
    const { members, witnesses, isCluster } = this;
    const { topology, clocks } = this.plan;
    const index = members.indexOf(host);
    return {
      members,
      witnesses,
      isCluster,
      shardCount: topology.shardCount,
      ...(isCluster && topology.site === undefined
        ? { zone: `zone-${index % SHARD_SIZE}`, shardLabel: `shard-${Math.floor(index / SHARD_SIZE)}` }
        : {}),
      ...(topology.site && this.siteOptionsOf(host, topology.site)),
      downAfterMs: topology.downAfterMs,
      watchesMachines: topology.watchesMachines,
      clock: clocks.get(host),
      directives: [
        ...(topology.persistence === 'aof-always' ? [] : ['appendfsync everysec']),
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

  private siteOptionsOf(host: string, { zoneCount, hasMembersFile }: PlannedSite): Partial<ServedOptions> {
    const index = [...this.memoryBytes.keys()].indexOf(host);
    return {
      hasMembersFile,
      maxMemoryBytes: this.memoryBytes.get(host),
      zone: zoneCount === 0 ? '' : `zone-${index % zoneCount}`,
    };
  }
}
