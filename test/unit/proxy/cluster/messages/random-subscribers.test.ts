/** Subscribers of a cluster's proxy change their subscriptions all the time, while slots move, masters change and their proxy stands still. */
import { expect, it } from 'vitest';
import { SeededRandom } from '../../../../../src/base/platform/virtual/index.js';
import { between, oneOf } from '../../../../simulator/plan/draw.js';
import { ProxiedCluster, type VirtualClient } from '../../../../support/proxied-cluster.js';
import { ErrorReply, type TestReply } from '../../../../support/resp.js';

const STEP_MS = 20;
/** Keys in the slots that move. */
const KEYS = ['b', 'c'];
/** Each has numbers that count from 1. The events of a key tell them by their order. */
const SOURCES = ['news', ...KEYS.map((key) => `{${key}}news`), ...KEYS.map((key) => `__keyspace@0__:${key}`)];
/** The writes to a key, with their events. */
const WRITES = ['incrby', 'expire', 'persist', 'set', 'append', 'setrange', 'incrbyfloat'];
const ARGUMENTS = [' 1', ' 9999', '', ' 1', ' 1', ' 0 1', ' 1'];
const CHANGES = [
  ['SUBSCRIBE x y', 'UNSUBSCRIBE y x'],
  ['PSUBSCRIBE x*', 'PUNSUBSCRIBE x*'],
  ['SSUBSCRIBE {b}x', 'SUNSUBSCRIBE {b}x'],
  ['ssubscribe {c}x {c}y', 'sunsubscribe {c}y {c}x'],
];

class Subscriber {
  private readonly counts = new Map<string, number>();
  private readonly commands: string[] = [];
  /** The confirmations that are still to come. */
  readonly awaited: string[] = [];

  constructor(
    readonly client: VirtualClient,
    protocol: number,
  ) {
    client.call(`HELLO ${protocol}`);
    for (const name of SOURCES) client.call(`${name.startsWith('{') ? 'S' : ''}SUBSCRIBE ${name}`);
  }

  get received(): number[] {
    return SOURCES.map((name) => this.counts.get(name) ?? 0);
  }

  change(random: SeededRandom): void {
    if (this.client.isClosed || this.awaited.length > 0) return;
    if (this.commands.length === 0) this.commands.push(...oneOf(random, CHANGES));
    for (const command of this.commands.splice(0, between(random, 1, 2))) {
      const [name, ...channels] = command.toLowerCase().split(' ');
      this.awaited.push(...channels.map((channel) => `${name} ${channel}`));
      this.client.send(command);
    }
  }

  check(): void {
    for (const reply of this.client.received.splice(0)) {
      const words = Array.isArray(reply) ? reply : (reply as { push: TestReply[] }).push;
      const [kind, channel, text] = words as string[];
      if (!kind.endsWith('message')) {
        expect(`${kind} ${channel}`).toBe(this.awaited.shift());
        continue;
      }
      const count = this.counts.get(channel) ?? 0;
      const due = channel.startsWith('__') ? WRITES[count % WRITES.length] : String(count + 1);
      if (text !== due) expect(`${channel} ${text}`).toBe(`${channel} ${due}`);
      this.counts.set(channel, count + 1);
    }
  }
}

/** The next command for a source, after so many. */
function commandFor(source: string, count: number): string {
  if (!source.startsWith('__')) return `${source.startsWith('{') ? 'S' : ''}PUBLISH ${source} ${count + 1}`;
  return `${WRITES[count % WRITES.length]} ${source.at(-1)}${ARGUMENTS[count % WRITES.length]}`;
}

it.each(['1', '2'])(
  'busy subscribers get each reply, and each message once and in order: seed %s',
  (seed) => {
    const random = new SeededRandom(seed);
    const cluster = new ProxiedCluster({ seed, directives: ['notify-keyspace-events K$g'] });
    const { world } = cluster;
    cluster.startProxy('other-proxy');
    const publishers = SOURCES.map(() => ({ client: cluster.connect('other-proxy'), sent: 0 }));
    const subscribers = [2, 3].map((protocol) => new Subscriber(cluster.connect(), protocol));

    const step = (): void => {
      for (const [index, publisher] of publishers.entries()) {
        const { client, sent } = publisher;
        if (client.received.length === sent) client.send(commandFor(SOURCES[index], publisher.sent++));
      }
      for (const subscriber of subscribers) subscriber.change(random);
      world.advance(between(random, 1, 2 * STEP_MS));
      for (const subscriber of subscribers) subscriber.check();
    };
    const runUntil = (isDone: () => boolean): void => {
      for (const endMs = world.nowMs + 30_000; !isDone(); step()) expect(world.nowMs).toBeLessThan(endMs);
      for (let left = between(random, 2, 6); left > 0; left--) step();
    };
    const isMaster = (name: string): boolean => cluster.masters.includes(name);
    const move = (key: string, target: string): void => {
      let isOver = random.integer(2) === 0;
      if (isOver) cluster.moveAtomically(key, target);
      else cluster.moveByKeys(key, target, () => (isOver = true));
      runUntil(() => isOver && cluster.ownerOf(key) === target && world.isConverged());
    };
    const moveTwice = (): void => {
      const key = oneOf(random, KEYS);
      const others = (): string[] => cluster.masters.filter((name) => name !== cluster.ownerOf(key));
      for (let left = 2; left > 0; left--) move(key, oneOf(random, others()));
    };
    const handOver = (): void => {
      const replicas = world.names.filter((name) => !isMaster(name));
      const replica = oneOf(random, replicas);
      world.send(replica, ['CLUSTER', 'FAILOVER'], () => undefined);
      runUntil(() => isMaster(replica) && cluster.isDurable);
    };
    const kill = (): void => {
      const master = cluster.ownerOf(oneOf(random, KEYS));
      world.kill(master);
      runUntil(() => cluster.masters.length === 3);
      world.restart(master);
      runUntil(() => cluster.isDurable);
    };
    const paused = (fault: () => void) => (): void => {
      world.pause('proxy');
      fault();
      world.resume('proxy');
      runUntil(() => true);
    };
    const faults = [moveTwice, handOver, kill, paused(moveTwice), paused(moveTwice), paused(moveTwice)];
    while (faults.length > 0) faults.splice(random.integer(faults.length), 1)[0]();

    world.advance(2000);
    expect(
      publishers.flatMap(({ client }) => client.received.filter((reply) => reply instanceof ErrorReply)),
    ).toEqual([]);
    expect(cluster.logLines.filter((line) => line.includes('Closing the client'))).toEqual([]);
    for (const subscriber of subscribers) {
      subscriber.check();
      expect(subscriber.awaited).toEqual([]);
      expect(subscriber.received).toEqual(publishers.map(({ sent }) => sent));
    }
  },
);
