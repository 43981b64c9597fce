/** Sets up the group of a plan, and performs the steps of its routines. */
import { elementsOf, fieldsOf } from '../../../src/client/reply.js';
import { SERVER_PORT } from '../world/simulated-sentinels.js';
import type { Application } from './application.js';
import {
  BACKLOG_BYTES,
  FAILOVER_TIMEOUT_MS,
  masterNamesOf,
  QUORUM,
  sentinelLines,
  serverLines,
} from './configuration.js';
import { isLinkUp } from './group-state.js';
import { keyOf, type Ledger } from './ledger.js';
import type { Machine } from './machine.js';
import type { Action, Ending, Setup } from './plan.js';
import type { Site } from './site.js';

const LARGE_VALUE_BYTES = 4096;
const SMALL_DISK_FACTOR = 2.6;
const STRANGER_KEYS = 20;
/** A service manager kills a process whose shutdown takes longer. */
const GRACE_MS = 12_000;
const RETRY_MS = 500;
const SETUP_LIMIT_MS = 60_000;

export class Operator {
  private strangerFiles: readonly [path: string, text: string][] = [];
  private heal: () => void = () => undefined;

  constructor(
    private readonly site: Site,
    private readonly ledger: Ledger,
    private readonly application: Application,
  ) {}

  /** Ends with a synchronized group that has its first keys, and that all voters know. */
  setUp(needsStranger: boolean): void {
    const { site } = this;
    const { setup, world } = site;
    const [master, ...replicas] = site.servers;
    for (const server of site.servers) {
      if (setup.hasSmallDisks)
        server.disk.capacityBytes = Math.round(SMALL_DISK_FACTOR * setup.keys * LARGE_VALUE_BYTES);
      site.start(server);
    }
    if (setup.topology === 'cluster') {
      for (const voter of site.voters) site.start(voter);
      world.advance(RETRY_MS);
      const masters = [master, ...site.voters].map(({ name }) => name);
      world.form(masters, new Map(replicas.map(({ name }) => [name, master.name])));
    } else if (setup.roles === 'run-time') for (const replica of replicas) this.replicate(replica, master);
    this.until('the replicas are connected', () => replicas.every((replica) => isLinkUp(site, replica)));
    this.fill(master);
    if (setup.topology === 'sentinel') {
      for (const voter of site.voters) site.start(voter);
      this.until('the sentinels know the group', () => site.voters.every((voter) => this.knowsGroup(voter)));
    }
    if (needsStranger) this.prepareStranger();
  }

  /** @param name makes the names of the step's keys unique */
  perform(action: Action, name: string): void {
    const { site, application } = this;
    switch (action.kind) {
      case 'stop':
        return this.stop(site.machine(action.target), action.how);
      case 'start':
        return this.start(action);
      case 'clients': {
        const { target } = action;
        application.target = target === 'idle' || target === 'discovered' ? target : site.machine(target);
        return;
      }
      case 'write':
        return application.write(site.machine(action.target), numbered(name, action.keys));
      case 'overwrite': {
        const keys = numbered('first', (2 * BACKLOG_BYTES) / LARGE_VALUE_BYTES).map(keyOf);
        return site.send(
          site.machine(action.target),
          keys.map((key) => ['SET', key, 'y'.repeat(LARGE_VALUE_BYTES), 'XX']),
        );
      }
      case 'save':
        return site.send(site.machine(action.target), [['SAVE']]);
      case 'back-up': {
        const machine = site.machine(action.target);
        machine.restoreVolume = machine.disk.snapshot();
        return;
      }
      case 'replicaof':
        return this.replicate(site.machine(action.target), site.machine(action.master));
      case 'isolate':
        return this.isolate(site.machine(action.target));
      case 'heal':
        return this.heal();
      case 'swap-addresses':
        return this.swapAddresses(site.machine(action.target), site.machine(action.other));
      case 'reuse-address':
        return this.reuseAddress(site.machine(action.target));
      case 'reset':
      case 'monitor-again':
        for (const sentinel of site.runningSentinels) {
          sentinel.disturbedAtMs = site.nowMs;
          if (action.kind === 'reset') site.send(sentinel, [['SENTINEL', 'RESET', '*']]);
          else this.monitorAgain(sentinel);
        }
        return;
      case 'repeat-replicaof':
        for (const server of site.servers)
          if (server.masterHost !== null) site.send(server, [['REPLICAOF', server.masterHost, SERVER_PORT]]);
    }
  }

  private fill(master: Machine): void {
    const { site } = this;
    const { keys, hasSmallDisks } = site.setup;
    this.until(
      'the master is writable',
      () => site.call(master, ['SET', keyOf('probe'), 1], ['DEL', keyOf('probe')])[0] === 'OK',
    );
    if (keys > 0)
      this.application.write(
        master,
        numbered('first', keys),
        'x'.repeat(hasSmallDisks ? LARGE_VALUE_BYTES : 1),
      );
    this.until('all servers have the first keys', () =>
      site.servers.every(({ database }) => database?.size === keys),
    );
  }

  private knowsGroup(sentinel: Machine): boolean {
    const { site } = this;
    return masterNamesOf(site.setup).every((name) => {
      const fields = fieldsOf(site.call(sentinel, ['SENTINEL', 'MASTER', name])[0] ?? null);
      return (
        fields?.get('num-slaves') === String(site.setup.replicas) &&
        fields.get('num-other-sentinels') === String(site.voters.length - 1)
      );
    });
  }

  private until(text: string, condition: () => boolean): void {
    const { world } = this.site;
    const endMs = world.nowMs + SETUP_LIMIT_MS;
    do {
      if (world.nowMs > endMs) throw new Error(`the setup has waited in vain until ${text}`);
      world.advance(RETRY_MS);
    } while (!condition());
  }

  private stop(machine: Machine, how: Ending): void {
    const { site } = this;
    const { member } = machine;
    machine.shouldRun = false;
    machine.disturbedAtMs = machine.stoppedAtMs = site.nowMs;
    if (!member.isRunning) return;
    machine.hasStoppedAsMaster = how === 'shutdown' && machine.masterHost === null;
    if (how === 'shutdown') {
      const { process } = member;
      process.signal('SIGTERM');
      return site.after(GRACE_MS, () => {
        if (process.isAlive) this.stop(machine, 'kill');
      });
    }
    this.ledger.recordEnd(machine);
    if (how === 'kill') return member.kill();
    member.losePower(true);
    this.ledger.recordNewVolume(machine);
  }

  private start({ target, volume, template }: Action & { kind: 'start' }): void {
    const { site } = this;
    const { setup } = site;
    const machine = site.machine(target);
    if (machine.member.isRunning) this.stop(machine, 'kill');
    if (volume !== undefined) this.replaceVolume(machine, volume);
    if (template !== undefined) {
      const master = site.machine(template);
      const { address } = master.member;
      machine.writeConfiguration(
        machine.member.kind === 'sentinel'
          ? sentinelLines(setup, machine.isStock, address)
          : serverLines(setup, machine.isStock, master === machine ? null : address),
      );
    }
    site.start(machine);
  }

  private replaceVolume(machine: Machine, volume: 'lost' | 'old'): void {
    if (volume === 'lost') machine.emptyVolume();
    else if (machine.restoreVolume === null) throw new Error(`the plan has no back-up of ${machine.name}`);
    else machine.restoreVolume();
    machine.hasGroupVolume = volume === 'old';
    machine.hasStoppedAsMaster = false;
    this.ledger.recordNewVolume(machine);
  }

  /** Repeats the command until the server accepts it, as a start script does. */
  private replicate(replica: Machine, master: Machine): void {
    const { site } = this;
    site.send(replica, [['REPLICAOF', master.member.address, SERVER_PORT]], ([reply]) => {
      if (typeof reply !== 'string' && replica.shouldRun)
        site.after(RETRY_MS, () => this.replicate(replica, master));
    });
  }

  private isolate(machine: Machine): void {
    const { site } = this;
    const others = site.machines.filter((other) => other !== machine).map(({ member }) => member.name);
    const heal = site.world.virtualWorld.network.partition([machine.member.name], others);
    site.isolated = machine;
    this.heal = () => {
      heal();
      site.isolated = null;
      site.healedAtMs = site.nowMs;
    };
  }

  private swapAddresses(one: Machine, other: Machine): void {
    const { virtualWorld } = this.site.world;
    const [first, second] = [one, other].map((machine) => {
      if (machine.member.isRunning) this.stop(machine, 'kill');
      machine.member.host.switchOff();
      return machine.member.address;
    });
    virtualWorld.changeAddress(one.name);
    one.member.host.switchOff();
    virtualWorld.changeAddress(other.name, first);
    virtualWorld.changeAddress(one.name, second);
  }

  private get strangerSetup(): Setup {
    return { ...this.site.setup, topology: 'replication', persistence: 'aof' };
  }

  /** Runs the unrelated server once at an address of its own, to get its files. */
  private prepareStranger(): void {
    const { site } = this;
    const stranger = site.addServer('elsewhere', this.strangerSetup, site.setup.stock === 'all', null);
    site.start(stranger);
    const command = ['MSET', ...numbered('stranger', STRANGER_KEYS).flatMap((name) => [keyOf(name), 1])];
    this.until('the unrelated server has its keys', () => site.call(stranger, command)[0] === 'OK');
    stranger.member.process.signal('SIGTERM');
    site.world.until(() => !stranger.member.isRunning);
    this.strangerFiles = stranger.readVolume();
  }

  /** The unrelated server has the same paths, as every container of one image does. */
  private reuseAddress(machine: Machine): void {
    if (machine.member.isRunning) this.stop(machine, 'kill');
    this.replaceVolume(machine, 'lost');
    machine.isStranger = true;
    for (const [path, text] of this.strangerFiles) machine.disk.put(path, text);
    machine.writeConfiguration(serverLines(this.strangerSetup, machine.isStock, null));
    this.site.start(machine);
    this.site.after(RETRY_MS, () => {
      for (const key of numbered('stranger', STRANGER_KEYS).map(keyOf)) {
        if (machine.database?.exists(key) === true) this.ledger.acknowledge(key, machine);
      }
    });
  }

  private monitorAgain(sentinel: Machine): void {
    const { site } = this;
    for (const [index, name] of masterNamesOf(site.setup).entries()) {
      site.send(sentinel, [['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', name]], ([reply]) => {
        const host = elementsOf(reply).at(0);
        if (typeof host !== 'string') return;
        const timeouts = [
          'down-after-milliseconds',
          site.setup.downAfterMs[index],
          'failover-timeout',
          FAILOVER_TIMEOUT_MS,
        ];
        site.send(sentinel, [
          ['SENTINEL', 'REMOVE', name],
          ['SENTINEL', 'MONITOR', name, host, SERVER_PORT, QUORUM],
          ['SENTINEL', 'SET', name, ...timeouts],
        ]);
      });
    }
  }
}

function numbered(name: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${name}.${index}`);
}
