/**
 * One run of `vedette serve`: a formation under faults, and then events and an operator's procedures, all drawn from a seed.
 * The operator follows the manual, so each procedure waits for /ready.
 */
import type { SeededRandom } from '../../platform/virtual/index.js';
import { between, oneOf } from '../plan/draw.js';
import type { Coverage } from '../report/coverage.js';
import type { RunOptions } from '../run/run.js';
import { ServedClient } from './served-client.js';
import { findLostWrite, findSecondGroup } from './served-rules.js';
import { ServedWorld, type ServedOptions } from './served-world.js';

const LIMIT_MS = 90_000;
const CHECK_MS = 10;
/** A write that is this much older than a fault has reached every healthy member. */
const REPLICATED_MS = 500;
const KEYS = ['b', 'c', 'a'];
const ZONES = 3;

export const SERVED_SHAPES = ['three', 'five', 'witness', 'cluster'] as const;
export const SERVED_EVENTS = [
  'fault',
  'all stop',
  'all lose power',
  'lost disk',
  'two lost disks',
  'rolling restart',
  'replacement',
  'other size',
  'new password',
] as const;

export interface ServedChoice {
  readonly shape?: (typeof SERVED_SHAPES)[number];
  readonly events?: readonly (typeof SERVED_EVENTS)[number][];
}

export interface ServedOutcome {
  /** Null if all rules have held. */
  readonly violation: { readonly rule: string; readonly text: string } | null;
  readonly story: readonly string[];
  readonly coverage: Coverage;
  readonly virtualMs: number;
}

class BrokenRule extends Error {
  constructor(
    readonly rule: string,
    message: string,
  ) {
    super(message);
  }
}

/** @param choice replaces a part of what the seed would draw */
export function runServed(seed: string, options: RunOptions = {}, choice: ServedChoice = {}): ServedOutcome {
  const run = new ServedRun(seed, options, choice);
  let violation: ServedOutcome['violation'] = null;
  try {
    run.execute();
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    violation =
      error instanceof BrokenRule
        ? { rule: error.rule, text: error.message }
        : { rule: 'unexpected-error', text: error.stack ?? '' };
  }
  return { violation, story: run.story, coverage: run.coverage, virtualMs: run.world.nowMs };
}

class ServedRun {
  readonly world: ServedWorld;
  readonly story: string[] = [];
  readonly coverage: Coverage = new Map();
  private readonly random: SeededRandom;
  private readonly shape: NonNullable<ServedChoice['shape']>;
  private hostCount = 0;
  /** The machines with data, and the witness. */
  private members: string[];
  private readonly witnesses: string[];
  private password = 'secret';
  private clients: ServedClient[] = [];
  /** The periods whose acknowledged writes the group need not keep. */
  private readonly losses: { readonly fromMs: number; toMs: number }[] = [];

  constructor(
    seed: string,
    { logLevel, onLogLine }: RunOptions,
    private readonly choice: ServedChoice,
  ) {
    const conditions = {
      latency: { minMs: 0.1, maxMs: 3 },
      syncLatency: { minMs: 1, maxMs: 20 },
      shuffleTies: true,
    };
    this.world = new ServedWorld({ seed: `serve/${seed}`, ...conditions }, logLevel);
    const { virtualWorld } = this.world;
    if (onLogLine !== undefined)
      virtualWorld.onLogLine = ({ name }, line) => onLogLine(virtualWorld.nowMs, name, line);
    this.random = virtualWorld.randomFor('operator');
    const drawn = oneOf(this.random, [
      'three',
      'three',
      'three',
      'three',
      'five',
      'witness',
      'witness',
      'cluster',
    ] as const);
    this.shape = choice.shape ?? drawn;
    this.members = this.newHosts({ three: 3, five: 5, witness: 2, cluster: 9 }[this.shape]);
    this.witnesses = this.newHosts(this.shape === 'witness' ? 1 : 0);
  }

  execute(): void {
    const { random, world } = this;
    this.tell(`formation (${this.shape})`);
    this.watchGroups();
    this.form();
    this.clients = KEYS.slice(0, this.isCluster ? 3 : 2).map(
      (key) => new ServedClient(world, key, () => this.members),
    );
    this.settle();
    const drawn = Array.from({ length: between(random, 1, 4) }, () => oneOf(random, SERVED_EVENTS));
    for (const event of this.choice.events ?? drawn) {
      this.tell(event);
      // Without durable mode every failover may lose the writes around it.
      const loss = this.shape === 'witness' ? this.allowLoss() : null;
      this.perform(event);
      this.settle();
      if (loss !== null) loss.toMs = world.nowMs;
      this.checkWrites();
    }
  }

  private perform(event: (typeof SERVED_EVENTS)[number]): void {
    const { world, random, hosts } = this;
    switch (event) {
      case 'fault':
        return this.injectFault(oneOf(random, random.chance(0.6) ? world.masters : hosts));
      case 'all stop':
        for (const host of hosts) this.later(200, () => world.terminate(host));
        this.expect(
          'clean-stop',
          () => hosts.every((host) => !world.isRunning(host)),
          'members still run after SIGTERM to all',
          15_000,
        );
        return this.startAll();
      case 'all lose power':
        for (const host of hosts) world.losePower(host);
        if (random.chance(0.5)) for (const host of hosts) world.virtualWorld.changeAddress(host);
        return this.startAll();
      case 'lost disk':
        return this.loseDisks([oneOf(random, random.chance(0.5) ? world.masters : hosts)]);
      case 'two lost disks':
        return this.shape === 'three' || this.isCluster ? this.loseTwoDisks() : undefined;
      case 'rolling restart':
        return this.restartOneByOne(hosts);
      case 'replacement':
        return this.replace(oneOf(random, this.members));
      case 'other size':
        return this.resize();
      case 'new password':
        return this.rotatePassword();
    }
  }

  /** Members start, die and lose their disks at random times. No client has written yet. */
  private form(): void {
    const { world, random, hosts } = this;
    const untouched = oneOf(random, this.members);
    for (const host of hosts) this.later(1500, () => this.start(host));
    let mayLoseDisk = !this.isCluster;
    for (let left = between(random, 0, 6); left > 0; left--) {
      world.advance(between(random, 1, oneOf(random, [30, 300, 1000])));
      const host = oneOf(random, hosts);
      if (!world.isRunning(host)) continue;
      if (mayLoseDisk && host !== untouched && random.chance(0.4)) {
        mayLoseDisk = false;
        this.tell(`${host} loses its disk`, 'disks lost in a formation');
        world.loseDisk(host);
        this.later(300, () => this.start(host));
      } else {
        this.injectFault(host, 400);
      }
    }
    world.advance(1500);
    // A founder that has lost its disk before anybody had copied it leaves a group without data, which waits for an operator.
    if (!mayLoseDisk && !world.until(() => this.areReady(hosts), 20_000)) this.acceptLoss();
  }

  private injectFault(host: string, longestMs = 5000): void {
    const { world, random } = this;
    const kind = oneOf(random, [
      'server killed',
      'sentinel killed',
      'killed',
      'without power',
      'frozen',
      'cut off',
    ] as const);
    const forMs = between(random, 1, oneOf(random, [200, longestMs]));
    this.tell(`${host} is ${kind} for ${forMs} ms`, `faults: ${kind}`);
    let undo = (): void => this.start(host);
    if (kind === 'server killed') world.killPart(host, 'server');
    else if (kind === 'sentinel killed') world.killPart(host, 'sentinel');
    else if (kind === 'killed') world.kill(host);
    else if (kind === 'without power') world.losePower(host);
    else if (kind === 'frozen') undo = world.freeze(host);
    else undo = world.virtualWorld.network.partition([host]);
    world.advance(forMs);
    undo();
  }

  private loseDisks(hosts: readonly string[]): void {
    const { world, random } = this;
    this.tell(`${hosts.join(' and ')} lose their disks`, null);
    for (const host of hosts) {
      world.loseDisk(host);
      if (random.chance(0.5)) world.virtualWorld.changeAddress(host);
      this.later(oneOf(random, [50, 3000]), () => this.start(host));
    }
    world.advance(3000);
  }

  /** The third member's data must stay, and the group must name the command that goes on with them. */
  private loseTwoDisks(): void {
    const { world, random } = this;
    const layout = world.machine(this.members[0]).member?.report.group?.layout ?? null;
    const copies =
      layout === null ? this.members : oneOf(random, layout.shards).members.map((name) => name.split(':')[0]);
    const survivor = oneOf(random, copies);
    const loss = this.allowLoss();
    this.loseDisks(copies.filter((host) => host !== survivor));
    loss.toMs = world.nowMs;
    const hasServers = (): boolean =>
      copies.every((host) => world.isReady(host) && world.serverOf(host) !== null);
    if (!world.until(hasServers, 20_000)) this.acceptLoss();
  }

  private acceptLoss(): void {
    const notes = this.hosts.flatMap((host) => this.world.notesOf(host));
    const host = notes
      .map((note) => /vedette group accept-loss ([^:]+)/.exec(note)?.[1])
      .find((each) => each !== undefined);
    if (host === undefined) throw new BrokenRule('liveness', `no member names a command: ${this.describe()}`);
    this.tell(`accept-loss at ${host}`, 'losses accepted');
    const refusal = this.world.order(host, 'accept-loss');
    if (refusal !== null)
      throw new BrokenRule('liveness', `${host} refuses the command that the group names: ${refusal}`);
  }

  /** A client at a member that stays sees no error. */
  private restartOneByOne(hosts: readonly string[]): void {
    const { world, random } = this;
    for (const left = [...hosts]; left.length > 0;) {
      const [host] = left.splice(random.integer(left.length), 1);
      const stays = this.members.filter((other) => other !== host && world.isReady(other));
      const client = this.isCluster
        ? null
        : new ServedClient(world, `beside ${host} at ${world.nowMs}`, () => stays);
      if (client !== null) client.password = this.password;
      world.advance(150);
      world.terminate(host);
      this.expect('clean-stop', () => !world.isRunning(host), `${host} still runs after SIGTERM`, 15_000);
      world.advance(between(random, 0, 500));
      this.start(host);
      this.expect('liveness', () => world.isReady(host), `${host} is not ready after its restart`);
      if (client === null) continue;
      client.stop();
      this.clients.push(client);
      if (client.errors.length > 0)
        throw new BrokenRule('no-errors', `while ${host} restarted: ${client.errors[0]}`);
    }
  }

  private replace(old: string): void {
    const { world, random } = this;
    const isGone = random.chance(0.5);
    const [successor] = this.newHosts(1);
    this.tell(`${successor} replaces ${old}, which ${isGone ? 'is gone' : 'runs'}`, null);
    if (isGone) world.loseDisk(old);
    this.changeList(this.members.map((host) => (host === old ? successor : host)));
  }

  private resize(): void {
    const { members, random } = this;
    if (this.shape === 'witness') return;
    const step = this.isCluster ? 3 : 2;
    const isSmall = members.length === (this.isCluster ? 9 : 3);
    // A cluster only gives up a shard that has no slots.
    const first = this.isCluster ? members.length - step : random.integer(members.length - 1);
    this.changeList(isSmall ? [...members, ...this.newHosts(step)] : members.toSpliced(first, step));
  }

  private changeList(members: string[]): void {
    const { world } = this;
    const staying = this.hosts.filter((host) => members.includes(host) || this.witnesses.includes(host));
    const leaving = this.members.filter((host) => !members.includes(host));
    const coming = members.filter((host) => !this.members.includes(host));
    this.tell(`the list becomes ${members.join()}`, 'changes of the list');
    this.members = members;
    for (const host of coming) this.start(host);
    this.expect('liveness', () => this.areReady(coming), 'a new member is not ready');
    this.restartOneByOne(staying);
    const hasLeft = (host: string): boolean =>
      !world.isRunning(host) || (!world.isReady(host) && world.serverOf(host) === null);
    this.expect('liveness', () => leaving.every(hasLeft), 'a member that is not listed has not left');
    for (const host of leaving) world.loseDisk(host);
  }

  private rotatePassword(): void {
    const { world, random } = this;
    this.password += '!';
    for (const host of this.hosts) {
      world.machine(host).passwords = [this.password];
      world.advance(between(random, 0, 1500));
    }
    for (const client of this.clients) client.password = this.password;
  }

  /** Waits until all members are ready and the clients write. */
  private settle(): void {
    const { world } = this;
    this.expect('liveness', () => this.areReady(this.hosts), 'not all members are ready');
    const clients = this.clients.filter(({ key }) => KEYS.includes(key));
    const counts = clients.map(({ acknowledged }) => acknowledged.size);
    this.expect(
      'liveness',
      () => clients.every(({ acknowledged }, at) => acknowledged.size > counts[at]),
      'a client cannot write',
    );
    const isWhole = (host: string): boolean => world.machine(host).member?.report.server?.counts !== false;
    world.advance(2 * REPLICATED_MS);
    this.expect(
      'liveness',
      () => this.areReady(this.hosts) && this.hosts.every(isWhole),
      'not all servers count',
    );
    world.advance(2 * REPLICATED_MS);
  }

  private checkWrites(): void {
    const mayBeLost = (atMs: number): boolean =>
      this.losses.some(({ fromMs, toMs }) => atMs >= fromMs && atMs <= toMs);
    const hasMasters = (): boolean => this.isCluster || this.world.masters.length === 1;
    this.expect('liveness', hasMasters, 'the group has not exactly one master');
    for (const client of this.clients) {
      const problem = findLostWrite(this.world, client, mayBeLost);
      if (problem !== null) throw new BrokenRule('kept-data', problem);
    }
  }

  private watchGroups(): void {
    const { virtualWorld } = this.world;
    const problem = findSecondGroup(this.world);
    if (problem !== null) throw new BrokenRule('one-group', problem);
    virtualWorld.scheduleAt(virtualWorld.nowMs + (this.clients.length === 0 ? 1 : 20) * CHECK_MS, null, () =>
      this.watchGroups(),
    );
  }

  private allowLoss(): { toMs: number } {
    const loss = { fromMs: this.world.nowMs - REPLICATED_MS, toMs: Infinity };
    this.losses.push(loss);
    return loss;
  }

  private start(host: string): void {
    const { members, witnesses, isCluster } = this;
    const zone = isCluster ? `zone-${Number(host.slice(1)) % ZONES}` : '';
    const options: ServedOptions = {
      members,
      witnesses,
      isCluster,
      zone,
      directives: ['appendfsync always'],
    };
    this.world.start(host, options, [this.password]);
  }

  private startAll(): void {
    for (const host of this.hosts) this.later(2000, () => this.start(host));
    this.world.advance(2000);
  }

  private later(longestMs: number, act: () => void): void {
    const { virtualWorld } = this.world;
    virtualWorld.scheduleAt(virtualWorld.nowMs + between(this.random, 0, longestMs), null, act);
  }

  private expect(rule: string, condition: () => boolean, problem: string, limitMs = LIMIT_MS): void {
    if (!this.world.until(condition, limitMs)) throw new BrokenRule(rule, `${problem}: ${this.describe()}`);
  }

  private describe(): string {
    const { world } = this;
    const lines = [...world.machines].map(([host, { member, failure }]) => {
      if (!world.isRunning(host)) return `${host} does not run ${failure?.message ?? ''}`;
      const { isReady, hasData, server, sentinel, notes } = member!.report;
      return `${host} ${JSON.stringify({ isReady, hasData, server, sentinel, notes })}`;
    });
    return ['', ...lines].join('\n  ');
  }

  private areReady(hosts: readonly string[]): boolean {
    return hosts.every((host) => this.world.isReady(host));
  }

  /** @param counted the name under which the coverage counts it */
  private tell(text: string, counted: string | null = text): void {
    this.story.push(`${(this.world.nowMs / 1000).toFixed(3).padStart(9)} s  ${text}`);
    if (counted !== null) this.coverage.set(counted, (this.coverage.get(counted) ?? 0) + 1);
  }

  private newHosts(count: number): string[] {
    return Array.from({ length: count }, () => {
      const host = `m${++this.hostCount}`;
      this.world.virtualWorld.host(host);
      return host;
    });
  }

  private get hosts(): string[] {
    return [...this.members, ...this.witnesses];
  }

  private get isCluster(): boolean {
    return this.shape === 'cluster';
  }
}
