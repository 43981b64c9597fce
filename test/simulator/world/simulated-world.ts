/**
 * Servers and sentinels on virtual machines, addressed by name: the product's code on a virtual network with virtual
 * disks and clocks. The simulator and the unit tests of timed behavior use it.
 *
 * The caller chooses the members, the faults and the checks. Network faults go through {@link VirtualWorld.network},
 * disk faults through `virtualWorld.host(name).disk.faults`.
 */
import type { Cluster } from '../../../src/cluster/cluster.js';
import { CommandLink } from '../../../src/client/command-link.js';
import type { Reply } from '../../../src/client/reply.js';
import { storeChecks } from '../../../src/data/keyspace/store/memory-checks.js';
import type { DataService } from '../../../src/instance/launch/data-server.js';
import {
  VirtualWorld,
  type VirtualProcess,
  type WorldOptions,
} from '../../../src/base/platform/virtual/index.js';
import type { Proxy } from '../../../src/proxy/proxy.js';
import type { Sentinel } from '../../../src/sentinel/sentinel.js';
import { SimulatedMember, type MemberDefinition } from './simulated-member.js';
import type { MemberService } from './simulated-service.js';

const DEFAULT_LIMIT_MS = 60_000;
/** Interval between two evaluations of an expensive condition. */
const POLL_INTERVAL_MS = 20;

export class SimulatedWorld {
  readonly virtualWorld: VirtualWorld;
  /** Whether the members that start from now on are known by host names. */
  usesNames = false;
  /** The password that clients send; null: they need none. */
  clientPassword: string | null = null;
  /** Called for every process as soon as it is composed, before it runs. */
  readonly onComposed: ((member: SimulatedMember, service: MemberService) => void)[] = [];
  /** Called for every process that has loaded its data and serves clients. */
  readonly onStarted: ((member: SimulatedMember) => void)[] = [];
  /** Called for every process that is about to exit by itself. */
  readonly onExit: ((member: SimulatedMember) => void)[] = [];
  /** Called for every component of `vedette serve` that is about to be killed from outside. */
  readonly onKill: ((member: SimulatedMember, how: 'kill' | 'power-loss' | 'replacement') => void)[] = [];
  /** Called when a member cannot start. */
  onStartFailure: (member: SimulatedMember, problem: string) => void = (member, problem) => {
    throw new Error(`${member.name}: ${problem}`);
  };
  /** By host: the latest process that runs a proxy. */
  readonly proxyOwners = new Map<string, { readonly proxy: Proxy | null }>();
  private readonly membersByName = new Map<string, SimulatedMember>();
  private readonly operator: VirtualProcess;

  constructor(options: WorldOptions = {}) {
    storeChecks.areOn = true;
    this.virtualWorld = new VirtualWorld({ seed: 1, syncLatency: 2, diskLatency: 0.1, ...options });
    this.virtualWorld.onExit = (process) => {
      const member = this.members.find((each) => each.isRunning && each.process === process);
      // A process that could not be composed was never reported as a member.
      if (member !== undefined) this.onExit.forEach((listener) => listener(member));
    };
    this.operator = this.virtualWorld.createProcess('operator');
  }

  /** Virtual milliseconds since the start of the simulation. */
  get nowMs(): number {
    return this.virtualWorld.nowMs;
  }

  /** All members, in the order of their first start. */
  get members(): readonly SimulatedMember[] {
    return [...this.membersByName.values()];
  }

  /** Adds a member and starts it. */
  add(definition: MemberDefinition): SimulatedMember {
    const member = this.register(definition);
    member.start();
    return member;
  }

  /** Adds a member that the caller starts. */
  register(definition: MemberDefinition): SimulatedMember {
    const member = new SimulatedMember(this.virtualWorld, definition, {
      composed: (which, service) => this.onComposed.forEach((listener) => listener(which, service)),
      started: (which) => this.onStarted.forEach((listener) => listener(which)),
      failed: (which, problem) => this.onStartFailure(which, problem),
    });
    this.membersByName.set(definition.name, member);
    return member;
  }

  /** Removes a member permanently. */
  remove(name: string): void {
    const member = this.membersByName.get(name);
    if (member?.isRunning === true) member.kill();
    this.membersByName.delete(name);
  }

  /** @throws Error when no member has this name */
  member(name: string): SimulatedMember {
    const member = this.membersByName.get(name);
    if (member === undefined) throw new Error(`no member ${name}`);
    return member;
  }

  /** Names of the members whose processes run, including paused ones. */
  get runningNames(): string[] {
    return this.members.filter(({ isRunning }) => isRunning).map(({ name }) => name);
  }

  /** The address of a host, which is created on the first request. */
  address(name: string): string {
    return this.virtualWorld.host(name).address;
  }

  /** The host under which members and clients know a member: its name or its address. */
  hostOf(name: string): string {
    const address = this.address(name);
    return this.usesNames ? name : address;
  }

  /** The member that has an address or a host name. */
  nameOf(host: string): string {
    const member = this.membersByName.get(host) ?? this.members.find(({ address }) => address === host);
    // The components of `vedette serve` share a machine.
    if (member?.definition.part !== undefined) return member.host.name;
    return member?.name ?? `unknown (${host})`;
  }

  /** Kills a process immediately, as SIGKILL does. Written data stay on the disk. */
  kill(name: string): void {
    this.processOf(name).kill();
  }

  /** A machine loses power. Data that were not synced are lost; with `torn` a part of them survives. */
  losePower(name: string, torn = true): void {
    this.member(name).losePower(torn);
  }

  /** Starts a new process on the data that the disk holds. */
  restart(name: string): void {
    this.member(name).start();
  }

  pause(name: string): void {
    this.processOf(name).pause();
  }

  resume(name: string): void {
    this.processOf(name).resume();
  }

  /** The latest process of a member or of any other host. */
  processOf(name: string): VirtualProcess {
    const process = this.virtualWorld.process(name);
    if (process === null) throw new Error(`no process ${name}`);
    return process;
  }

  /** @throws Error unless the member is a running data server */
  service(name: string): DataService {
    const service = this.member(name).dataService;
    if (service === null) throw new Error(`${name} is not a running server`);
    return service;
  }

  /** @throws Error unless the member is a running sentinel */
  sentinel(name: string): Sentinel {
    const service = this.member(name).sentinelService;
    if (service === null) throw new Error(`${name} is not a running sentinel`);
    return service.sentinel;
  }

  /** @throws Error unless the member is a running cluster node */
  cluster(name: string): Cluster {
    const { cluster } = this.service(name);
    if (cluster === null) throw new Error(`${name} is not a cluster node`);
    return cluster;
  }

  advance(ms: number): void {
    this.virtualWorld.advance(ms);
  }

  /** Lets time pass until the condition holds, which is checked after every event. Returns the time that passed. */
  until(condition: () => boolean, limitMs = DEFAULT_LIMIT_MS): number {
    return this.virtualWorld.runUntil(condition, limitMs);
  }

  /**
   * As {@link until}, for expensive conditions, which are checked every few milliseconds.
   * @param describe the text of the error when the condition does not hold in time
   */
  untilHolds(
    condition: () => boolean,
    limitMs = DEFAULT_LIMIT_MS,
    describe = () => condition.toString(),
  ): void {
    const endMs = this.nowMs + limitMs;
    while (!condition()) {
      if (this.nowMs > endMs)
        throw new Error(`the condition did not hold within ${limitMs} ms:\n${describe()}`);
      this.advance(POLL_INTERVAL_MS);
    }
  }

  /** Sends a command as an operator. `callback` gets the reply, or a text when the connection closed. */
  send(name: string, args: readonly (string | number)[], callback: (reply: Reply) => void): void {
    const { address, port } = this.member(name);
    let isDone = false;
    const finish = (reply: Reply): void => {
      if (isDone) return;
      isDone = true;
      callback(reply);
    };
    const link = new CommandLink(
      this.operator.network,
      { host: address, port },
      {},
      { onConnect: () => undefined, onClose: (error) => finish(`closed: ${error?.message ?? ''}`) },
    );
    link.send(args.map(String), (reply) => {
      link.close();
      finish(reply);
    });
  }

  /** Sends a command as an operator and lets time pass until the reply arrives. */
  call(name: string, ...args: (string | number)[]): Reply {
    let reply: Reply | undefined;
    this.send(name, args, (received) => {
      reply = received;
    });
    this.until(() => reply !== undefined);
    return reply ?? null;
  }
}
