/** A healthy group, or the first shard of a cluster, gets a degraded link or a wrong clock (gray-faults.ts). */
import { ClientConnection } from '../../../../src/client/connection.js';
import type { Reply } from '../../../../src/client/reply.js';
import { isDoubtful } from '../../../../src/member/decisions/link-health.js';
import { addressOf, parseMemberName } from '../../../../src/member/model/member-list.js';
import { HEARTBEAT_MS, LINK_WINDOW_MS } from '../../../../src/member/timeouts.js';
import { between } from '../../plan/draw.js';
import { SHARD_SIZE } from '../../plan/server-names.js';
import { impairLink, LINK_FAULTS, stepClock, type GrayTrial, type LinkFaultName } from '../gray-faults.js';
import type { Steps } from './steps.js';

/** A hash tag of the first shard. */
const TAG = '{b}';
/** Longer than a cluster waits before it takes a shard back. */
const OBSERVATION_MS = 15_000;
/** Longer than a retransmission, and too short for the report of a slow command. */
const STALL_MS = 300;
const LARGE_VALUE_BYTES = 500_000;
const LARGE_READ_INTERVAL_MS = 50;
const DETOUR_LIMIT_MS = 2000;
const CLOCK_ERROR_MS = 600_000;
const LOCK_MS = 300_000;
/** The members have compared their clocks, or reported their conditions, after this time. */
const SETTLING_MS = 8000;

export function applyGrayFault(steps: Steps, name: GrayTrial): boolean {
  const trial = new Trial(steps);
  steps.world.advance(between(steps.random, 1000, 2000));
  // The links are judged by their last minute, which may include the run's other faults.
  if (!steps.expect('liveness', () => trial.areLinksSound, 'a link stays bad', 2 * LINK_WINDOW_MS))
    return false;
  trial.run(name);
  return steps.scene.violations.length === 0;
}

class Trial {
  private readonly hosts: readonly string[];

  constructor(private readonly steps: Steps) {
    const { isCluster, members } = steps.roster;
    this.hosts = isCluster ? members.slice(0, SHARD_SIZE) : members;
  }

  get areLinksSound(): boolean {
    return this.hosts.every(
      (host) =>
        this.steps.world.machine(host).member?.report.servers[0].fitness?.links?.some(isDoubtful) === false,
    );
  }

  run(name: GrayTrial): void {
    switch (name) {
      case 'packet loss everywhere':
        return this.keepMaster(this.hosts);
      case 'packet loss at a replica':
        return this.keepMaster(this.replicas.slice(0, 1));
      case 'load that resembles packet loss':
        return this.stallMaster();
      case 'heavy traffic over a lossy link':
        return this.loadImpairedMaster('packet loss', 1, 'sound-master');
      case 'flapping link under heavy traffic':
        return this.loadImpairedMaster('flapping link', 1 / 4, 'sound-master');
      case 'congested link':
        // A queue holds up all packets as a break does, but the throughput stays.
        return this.loadImpairedMaster('flapping link', 1, 'harmless-load');
      case 'proxy cut off from the master':
        return this.cutOffProxy();
      case 'successor with a wrong clock':
        return this.holdLock(() => this.failOverBesideWrongClock());
      case 'restart with a wrong clock':
        return this.holdLock(() => this.restartWithWrongClock());
      case 'clock step at the master':
        return this.holdLock(() => this.withWrongClock(this.master, () => this.expectCondition()));
      case 'clock step everywhere':
        return this.stepAllClocks();
      default:
        return this.replaceMaster(name);
    }
  }

  /** A master that is cut off may not know of its successor. */
  private get master(): string {
    return this.hosts.reduce((a, b) => (this.termLedBy(b) > this.termLedBy(a) ? b : a));
  }

  private get replicas(): string[] {
    return this.hosts.filter((host) => host !== this.master);
  }

  private termLedBy(host: string): number {
    return (
      this.steps.world.serverOf(host)?.replication.group.status().leadership?.committed?.term.number ?? 0
    );
  }

  private isReplaced(former: string): boolean {
    return this.master !== former && this.termLedBy(this.master) > 0;
  }

  /** `sound-master`: a master with a bad link is replaced in time, and stays replaced. */
  private replaceMaster(name: LinkFaultName): void {
    const { steps, master, replicas } = this;
    // The links of an idle master are probed rarely.
    const client = steps.client(`${TAG} beside the ${name}`, () => replicas);
    steps.world.advance(2 * HEARTBEAT_MS);
    const leadsAfter = (term: number): boolean => {
      const group = steps.world.serverOf(master)?.replication.group;
      return group?.isLeading === true && group.status().promised.number > term;
    };
    const firstTerm = this.termLedBy(master);
    const repair = impairLink(steps.world, master, name);
    // Over a lossy link a candidate can fail, and the master then has to campaign.
    const isReelected = (): boolean => name === 'port blocked inbound' && leadsAfter(firstTerm);
    const isDecided = (): boolean => this.isReplaced(master) || isReelected();
    if (
      steps.expect(
        'sound-master',
        isDecided,
        `${name}: ${master} stays the master`,
        LINK_FAULTS[name].limitMs,
      )
    ) {
      const nextTerm = this.termLedBy(this.master);
      if (isReelected() || steps.world.holdsWithin(() => leadsAfter(nextTerm), OBSERVATION_MS))
        steps.scene.violate('sound-master', `${name}: ${master} is the master again`);
      if (this.sendCommand(replicas[0], 'SET', `${TAG}large`, 'x'.repeat(5000)) !== 'OK')
        steps.scene.violate('sound-master', `${name}: the successor takes no write`);
      this.expectCondition();
    }
    client.stop();
    repair();
  }

  /** `steady-master`: no replica takes over unless its links are better. Lost heartbeats may still cause an election. */
  private keepMaster(lossy: readonly string[]): void {
    const { steps, master } = this;
    const { world } = steps;
    const repairs = lossy.map((host) => impairLink(world, host, 'packet loss'));
    const isTakenOver = (): boolean =>
      this.isReplaced(master) &&
      world.serverOf(this.master)?.replication.group.status().wasPromotedOnRequest === true;
    if (world.holdsWithin(isTakenOver, LINK_FAULTS['packet loss'].limitMs))
      steps.scene.violate(
        'steady-master',
        `${this.master} has replaced ${master}, whose links were no worse`,
      );
    this.expectCondition();
    for (const repair of repairs) repair();
  }

  /** `harmless-load`: the pauses of a server are not blamed on its links. */
  private stallMaster(): void {
    const { world, scene } = this.steps;
    const { master } = this;
    for (const endMs = world.nowMs + OBSERVATION_MS; world.nowMs < endMs; world.advance(2 * STALL_MS)) {
      this.sendCommand(master, 'EXISTS', TAG);
      world.virtualWorld.process(`${master}/server`)?.stall(STALL_MS);
    }
    if (this.master !== master) scene.violate('harmless-load', `short pauses have replaced ${master}`);
  }

  /** Under heavy traffic a master with a faulty link is replaced (`sound-master`), and one with a full link is not (`harmless-load`). */
  private loadImpairedMaster(
    name: LinkFaultName,
    throughputShare: number,
    rule: 'sound-master' | 'harmless-load',
  ): void {
    const { world, roster, scene } = this.steps;
    const { master } = this;
    const key = `${TAG}large`;
    this.sendCommand(master, 'SET', key, 'x'.repeat(LARGE_VALUE_BYTES));
    // Virtual links have no bandwidth, so the reader runs beside the master and sets the throughput itself.
    const process = world.virtualWorld.createProcess(`reader at ${world.nowMs}`, { host: master });
    const address = addressOf(parseMemberName(master), 'clients');
    const reader = new ClientConnection(process, { address, password: roster.password });
    const read = (): void =>
      reader.ask(['GET', key], (error) => {
        if (error !== null) scene.violate('liveness', `a large read fails: ${error.message}`);
      });
    const atFullRate = process.timers.every(LARGE_READ_INTERVAL_MS, read);
    world.advance(SETTLING_MS);
    atFullRate.cancel();
    process.timers.every(LARGE_READ_INTERVAL_MS / throughputShare, read);
    const repair = impairLink(world, master, name);
    const isReplaced = world.holdsWithin(() => this.isReplaced(master), LINK_FAULTS[name].limitMs);
    if (isReplaced !== (rule === 'sound-master'))
      scene.violate(rule, `under heavy traffic ${master} ${isReplaced ? 'is replaced' : 'stays the master'}`);
    process.exit(0);
    repair();
  }

  /** `detour`: a proxy that reaches any member serves, and executes each command once. */
  private cutOffProxy(): void {
    const { steps, master } = this;
    const { world, roster, scene } = steps;
    const host = `sidecar-${Math.floor(world.nowMs)}`;
    const front = world.startSidecarProxy(host, roster.optionsOf(master), {
      passwords: () => [roster.password],
    });
    const client = steps.client(`${TAG} at the sidecar`, () => [host]);
    if (!steps.expect('liveness', () => client.acknowledged.size > 0, 'a new proxy takes no write')) return;
    client.maxPauseMs = 0;
    // A command still arrives, and its reply is lost.
    const repair = world.virtualWorld.network.partitionOneWay(master, host);
    world.advance(SETTLING_MS);
    client.stop();
    world.advance(DETOUR_LIMIT_MS);
    const { maxPauseMs, errors, acknowledged, key } = client;
    const length = this.sendCommand(master, 'LLEN', key);
    if (maxPauseMs > DETOUR_LIMIT_MS || errors.length > 0 || length !== acknowledged.size)
      scene.violate(
        'detour',
        `${acknowledged.size} of ${String(length)} writes are acknowledged, with a pause of ${maxPauseMs} ms. ${errors.join()}`,
      );
    this.expectCondition();
    repair();
    front.stop();
  }

  /** `timely-expiry`: one wrong clock expires no key early. */
  private holdLock(disturb: () => void): void {
    const key = this.takeLock();
    disturb();
    if (this.sendCommand(this.master, 'EXISTS', key) !== 1)
      this.steps.scene.violate('timely-expiry', 'a lock has expired early');
  }

  /** `timely-expiry`: a step of all clocks is followed. */
  private stepAllClocks(): void {
    const { world, roster, scene } = this.steps;
    const key = this.takeLock();
    for (const host of roster.hosts) stepClock(world, host, CLOCK_ERROR_MS);
    world.advance(SETTLING_MS);
    if (this.sendCommand(this.master, 'EXISTS', key) !== 0)
      scene.violate('timely-expiry', 'a lock outlasts its time on all clocks');
  }

  private failOverBesideWrongClock(): void {
    const { steps, master, replicas } = this;
    const { world } = steps;
    const wrong = replicas[steps.random.integer(replicas.length)];
    this.withWrongClock(wrong, () => {
      this.expectCondition();
      world.terminate(master);
      if (
        !steps.expect(
          'liveness',
          () => this.isReplaced(master) && !world.isRunning(master),
          'no replica takes over',
        )
      )
        return;
      if (this.master === wrong && replicas.length > 1)
        steps.scene.violate('sound-master', `${wrong} has taken over with a wrong clock`);
      world.advance(SETTLING_MS);
      steps.roster.start(master);
    });
  }

  /** The master has the longest history, so it leads again. */
  private restartWithWrongClock(): void {
    const { steps, hosts } = this;
    const { world } = steps;
    const { master } = this;
    for (const host of hosts) world.kill(host);
    this.withWrongClock(master, () => {
      for (const host of hosts) world.start(host);
      steps.expect('liveness', () => hosts.every((host) => world.isReady(host)), 'a member is not ready');
    });
  }

  private withWrongClock(host: string, meanwhile: () => void): void {
    stepClock(this.steps.world, host, CLOCK_ERROR_MS);
    meanwhile();
    stepClock(this.steps.world, host, -CLOCK_ERROR_MS);
  }

  private takeLock(): string {
    const key = `${TAG}lock at ${this.steps.world.nowMs}`;
    const reply = this.sendCommand(this.master, 'SET', key, 'held', 'PX', String(LOCK_MS));
    if (reply !== 'OK') this.steps.scene.violate('liveness', `a lock is refused: ${String(reply)}`);
    return key;
  }

  /** `names-cause`: a member reports a condition to `vedette status`. */
  private expectCondition(): void {
    const { world, roster } = this.steps;
    const hasCondition = (host: string): boolean =>
      world
        .machine(host)
        .member?.report.typedNotes?.some(({ kind }) => kind === 'fault' || kind === 'missing') === true;
    this.steps.expect('names-cause', () => roster.hosts.some(hasCondition), 'no member reports the fault');
  }

  /** Sends a command through the proxy of a member. */
  private sendCommand(host: string, ...args: string[]): Reply | Error | undefined {
    const { world, roster } = this.steps;
    const process = world.virtualWorld.createProcess(`operator at ${world.nowMs}`, { host: 'operator' });
    const address = addressOf(parseMemberName(host), roster.isCluster ? 'proxy' : 'clients');
    let outcome: Reply | Error | undefined;
    new ClientConnection(process, { address, password: roster.password }).ask(
      args,
      (error, reply) => (outcome = error ?? reply),
    );
    this.steps.expect('liveness', () => outcome !== undefined, `${args[0]} gets no reply`);
    process.exit(0);
    return outcome;
  }
}
