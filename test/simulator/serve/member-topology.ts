/** What the runs of `vedette serve` have in common, with `--shards` and without. */
import type { LogLevel } from '../../../src/base/log/logger.js';
import { maxOf } from '../../../src/base/platform/arrays.js';
import { CLIENT_PORT } from '../../../src/member/model/member-list.js';
import type { Injection } from '../faults/injection.js';
import { between } from '../plan/draw.js';
import { worldOptionsOf } from '../plan/knobs.js';
import type { ServedPlan } from '../plan/plan.js';
import { PROXY } from '../plan/server-names.js';
import type { Scene } from '../run/scene.js';
import type { SimulatedTopology } from '../run/topology.js';
import { AdminClient } from '../workload/admin-client.js';
import type { RunClient } from '../workload/client.js';
import { LocalClient } from '../workload/local-client.js';
import { ProxyClients } from '../workload/proxy-clients.js';
import type { SimulatedWorld } from '../world/simulated-world.js';
import { MemberRoster } from './member-roster.js';
import { ServedInjection } from './served-injection.js';
import { ServedWorld } from './served-world.js';
import type { ServedMachines } from './served-machines.js';

const FORMATION_LIMIT_MS = 20_000;

export abstract class MemberTopology implements SimulatedTopology {
  readonly served: ServedWorld;
  readonly world: SimulatedWorld;
  readonly recoveryLimitMs = 45_000;
  protected readonly roster: MemberRoster;
  protected scene: Scene | null = null;
  protected injection: ServedInjection | null = null;
  private proxyClients: ProxyClients | null = null;
  protected abstract readonly group: ServedMachines;

  constructor(
    protected readonly plan: ServedPlan,
    logLevel: LogLevel,
  ) {
    const { splitsChunks } = plan;
    this.served = new ServedWorld(worldOptionsOf(plan), logLevel);
    this.world = this.served.components;
    this.world.virtualWorld.network.splitChunks = splitsChunks;
    this.roster = new MemberRoster(this.served, plan);
  }

  createInjection(scene: Scene): Injection {
    this.scene = scene;
    this.injection = new ServedInjection(scene, this, this.group);
    return this.injection;
  }

  abstract build(scene: Scene): void | Promise<void>;
  abstract clients(scene: Scene): RunClient[];
  abstract repair(scene: Scene): void;
  abstract master(): string | null;

  findProblem(): string | null {
    const unready = this.roster.hosts.find((host) => !this.served.isReady(host));
    if (unready !== undefined) return `${unready} is not ready`;
    return this.findServerProblem() ?? this.proxyClients?.findProblem() ?? null;
  }

  manualFailover(): void {
    throw new Error('members choose their master themselves');
  }

  promote(): void {
    throw new Error('members choose their master themselves');
  }

  moveReplica(): void {
    throw new Error('members choose their master themselves');
  }

  addReplica(): void {
    throw new Error('members join by their list');
  }

  moveSlot(): void {
    throw new Error('the slots of members follow their layout');
  }

  moveSlotsAtomically(): void {
    throw new Error('the slots of members follow their layout');
  }

  protected get clientNames(): string[] {
    return Array.from({ length: this.plan.workload.clients }, (_, index) => `client-${index + 1}`);
  }

  protected abstract findServerProblem(): string | null;

  /** Returns when the faults of the formation have ended. */
  protected startMembers(): void {
    const { served, roster } = this;
    const { topology, faults } = this.plan;
    const { virtualWorld } = served;
    const random = virtualWorld.randomFor('formation');
    for (const host of roster.hosts)
      virtualWorld.scheduleAt(between(random, 0, topology.startSpreadMs), null, () => roster.start(host));
    const early = faults.filter(({ isFromStart }) => isFromStart);
    served.advance(
      maxOf(
        early.map(({ atMs, forMs }) => atMs + forMs),
        topology.startSpreadMs,
      ),
    );
  }

  protected formsInTime(scene: Scene): boolean {
    return this.served.holdsWithin(
      () => scene.violations.length > 0 || this.findProblem() === null,
      FORMATION_LIMIT_MS,
    );
  }

  protected expectFormation(scene: Scene): void {
    if (!this.formsInTime(scene))
      scene.violate('liveness', `the group does not form: ${this.findProblem()}${this.group.describe()}`);
  }

  /** The administrator and the clients of a sidecar proxy, if the plan has them. */
  protected furtherClients(scene: Scene, tags?: readonly string[]): RunClient[] {
    const { proxyClients, changeEveryMs } = this.plan;
    const { roster } = this;
    const direct: RunClient[] = [];
    if (changeEveryMs !== undefined) {
      const process = this.world.virtualWorld.createProcess('administrator');
      direct.push(new AdminClient(scene, process, () => roster.members, changeEveryMs));
    }
    if (proxyClients === undefined) return direct;
    const front = this.served.startSidecarProxy(PROXY, roster.optionsOf(PROXY), {
      passwords: () => [roster.password],
      proxy: { maxTotalBytes: this.world.virtualWorld.knobs.proxyTotalBytes, splitCommands: true },
    });
    if (!this.served.holdsWithin(() => front.isReady, FORMATION_LIMIT_MS))
      scene.violate('liveness', 'the further proxy is not ready');
    this.proxyClients = new ProxyClients(
      scene,
      { address: { host: this.world.address(PROXY), port: CLIENT_PORT } },
      proxyClients,
      tags,
    );
    return [...direct, ...this.proxyClients.pipelining];
  }

  protected startLocalClients(scene: Scene): void {
    const { group, served } = this;
    // A witness has no proxy.
    const copies = group.machines.filter(({ isWitness }) => !isWitness);
    group.localClients = copies.map(({ name }) => new LocalClient(served, name));
    group.onPoll.push(() => {
      if (!scene.isHealed) for (const client of group.localClients) client.write();
    });
  }
}
