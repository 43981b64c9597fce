/** Steps of slot moves in a {@link ClusterWorld}, and a client that follows redirections. */
import { expect } from 'vitest';
import { ReplyError, type Reply } from '../../src/client/reply.js';
import { CommandLink } from '../../src/client/command-link.js';
import { keySlot } from '../../src/base/resp/key-slot.js';
import { ClusterWorld, PORT } from './cluster-world.js';

/** The slot of all keys with this tag belongs to m1 at first. */
export const TAG = '{b}';
export const SLOT = keySlot(TAG);
const MAX_REDIRECTIONS = 5;

export class ReshardingWorld extends ClusterWorld {
  private readonly client = this.virtualWorld.createProcess('client');

  /** The masters m1 and m2 have replicas, and m3 is there to vote. */
  static withReplicas(count: number, directives: readonly string[] = []): ReshardingWorld {
    const world = new ReshardingWorld();
    const replicas = new Map<string, string>();
    for (const shard of [1, 2]) {
      for (let number = 1; number <= count; number++) replicas.set(`r${shard}-${number}`, `m${shard}`);
    }
    const common = ['cluster-node-timeout 500', 'cluster-election-delay fast'];
    for (const name of ['m1', 'm2', ...replicas.keys()]) world.start(name, [...common, ...directives]);
    world.start('m3', common);
    world.form(['m1', 'm2', 'm3'], replicas);
    world.advance(500);
    return world;
  }

  setSlot(at: string, action: string, node: string): void {
    expect(this.call(at, 'CLUSTER', 'SETSLOT', SLOT, action, this.id(node))).toBe('OK');
  }

  open(source: string, target: string): void {
    this.setSlot(target, 'IMPORTING', source);
    this.setSlot(source, 'MIGRATING', target);
  }

  migrateArguments(target: string, keys: readonly string[]): (string | number)[] {
    return ['MIGRATE', this.address(target), PORT, '', 0, 1000, 'KEYS', ...keys];
  }

  migrate(source: string, target: string, ...keys: string[]): void {
    expect(this.call(source, ...this.migrateArguments(target, keys))).toBe('OK');
  }

  /** The steps of a cluster manager after the slot was opened. */
  finish(source: string, target: string): void {
    const keys = this.call(source, 'CLUSTER', 'GETKEYSINSLOT', SLOT, 100) as string[];
    if (keys.length > 0) this.migrate(source, target, ...keys);
    expect(this.call(source, 'CLUSTER', 'COUNTKEYSINSLOT', SLOT)).toBe(0);
    for (const name of [target, source]) this.setSlot(name, 'NODE', target);
  }

  /** Waits until a replica of this shard serves as its master, and returns its name. */
  successorIn(shard: number): string {
    const find = (): string | undefined =>
      this.names.find((name) => name.startsWith(`r${shard}`) && this.cluster(name).view.myself.isMaster);
    this.untilHolds(() => find() !== undefined);
    this.advance(600);
    this.untilHolds(() => this.names.every((name) => this.cluster(name).view.isServing));
    return find()!;
  }

  /** Stops all data between a master and its replicas. */
  cutFromReplicas(shard: number): void {
    const replicas = this.names.filter((name) => name.startsWith(`r${shard}`));
    this.virtualWorld.network.partition(`m${shard}`, replicas);
  }

  /** Sends a command to m3, and follows MOVED and ASK. */
  routed(...command: string[]): Reply {
    let reply = this.call('m3', ...command);
    for (let left = MAX_REDIRECTIONS; left > 0 && reply instanceof ReplyError; left--) {
      const [, code, host] = /^(MOVED|ASK) \d+ (.*):\d+$/.exec(reply.message) ?? [];
      if (host === undefined) break;
      reply = code === 'ASK' ? this.asking(host, command) : this.call(this.nameOf(host), ...command);
    }
    return reply;
  }

  /** Sends commands over one connection, and returns the last reply. */
  pipeline(host: string, ...commands: (readonly string[])[]): Reply {
    const replies: Reply[] = [];
    const events = { onConnect: () => undefined, onClose: () => undefined };
    const link = new CommandLink(this.client.network, { host, port: PORT }, {}, events);
    for (const command of commands) link.send(command, (reply) => replies.push(reply));
    this.until(() => replies.length === commands.length, 2000);
    link.close();
    return replies.at(-1) ?? null;
  }

  private asking(host: string, command: readonly string[]): Reply {
    return this.pipeline(host, ['ASKING'], command);
  }
}
