/**
 * Servers and sentinels on virtual machines, composed like the executables from their configuration files up. The test
 * controls the network, the disks and the clock.
 */
import { CommandLink } from '../../src/client/command-link.js';
import type { Reply } from '../../src/client/reply.js';
import type { WorldOptions } from '../../src/base/platform/virtual/index.js';
import {
  MASTER_NAME,
  SimulatedSentinels,
  type SentinelSettings,
} from '../simulator/world/simulated-sentinels.js';

export {
  MASTER_NAME,
  SENTINEL_PORT,
  SERVER_PORT,
  type Published,
  type SentinelSettings,
} from '../simulator/world/simulated-sentinels.js';

export class SentinelWorld extends SimulatedSentinels {
  /** Starts a master, replicas and sentinels, and waits until all sentinels know the whole group. */
  static of(
    servers: number,
    sentinels: number,
    settings: SentinelSettings = {},
    options: WorldOptions = {},
  ): SentinelWorld {
    const group = new SentinelWorld(options);
    for (let i = 1; i <= servers; i++) group.startServer(`server-${i}`, i === 1 ? null : 'server-1');
    for (let i = 1; i <= sentinels; i++) group.startSentinel(`sentinel-${i}`, settings);
    group.untilReady(servers - 1, sentinels - 1);
    return group;
  }

  /** Sends commands on one connection, and returns the last reply. */
  callInOrder(name: string, commands: readonly (readonly string[])[]): Reply {
    const { address: host, port } = this.member(name);
    const owner = { onConnect: () => undefined, onClose: () => undefined };
    const client = this.virtualWorld.createProcess('client');
    const link = new CommandLink(client.network, { host, port }, {}, owner);
    const replies: Reply[] = [];
    for (const command of commands) link.send(command, (reply) => replies.push(reply));
    this.until(() => replies.length === commands.length);
    client.kill();
    return replies[commands.length - 1];
  }

  /** Calls a SENTINEL subcommand that replies with a map, and returns an object. */
  map(name: string, ...args: (string | number)[]): Record<string, string> {
    return mapOf(this.call(name, 'SENTINEL', ...args));
  }

  maps(name: string, ...args: (string | number)[]): Record<string, string>[] {
    const reply = this.call(name, 'SENTINEL', ...args);
    if (!Array.isArray(reply)) throw new Error(`not an array: ${String(reply)}`);
    return reply.map(mapOf);
  }

  /** The name of the server that a sentinel reports as master. */
  masterAt(name: string): string {
    const reply = this.call(name, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', MASTER_NAME);
    const ip = Array.isArray(reply) ? String(reply[0]) : '';
    return this.nameOf(ip);
  }

  role(name: string): string {
    const reply = this.call(name, 'ROLE');
    return Array.isArray(reply) ? String(reply[0]) : String(reply);
  }

  /** The content of a sentinel's configuration file. */
  file(name: string): string {
    return this.processOf(name).disk.readFileSync(this.member(name).configPath).toString('latin1');
  }

  /** The log lines of a process. */
  linesOf(name: string): string[] {
    return this.processOf(name).output;
  }

  /** The channels that a sentinel has published on, in order. */
  channelsOf(sentinel: string, sinceMs = 0): string[] {
    return this.published
      .filter((each) => each.sentinel === sentinel && each.atMs >= sinceMs)
      .map(({ channel }) => channel);
  }

  /** The time of the first message on a channel, from `sinceMs` on. */
  firstAt(channel: string, sinceMs = 0, sentinel: string | null = null): number {
    const found = this.published.find(
      (each) =>
        each.channel === channel && each.atMs >= sinceMs && (sentinel === null || each.sentinel === sentinel),
    );
    if (found === undefined) throw new Error(`no sentinel has published ${channel}`);
    return found.atMs;
  }

  has(channel: string, sinceMs = 0): boolean {
    return this.published.some((each) => each.channel === channel && each.atMs >= sinceMs);
  }

  untilPublished(channel: string, sinceMs = this.nowMs): number {
    this.until(() => this.has(channel, sinceMs));
    return this.firstAt(channel, sinceMs);
  }

  /** The leaders elected for a master in each epoch, without forced failovers. */
  leaders(masterName = MASTER_NAME): Map<bigint, Set<string>> {
    const leaders = new Map<bigint, Set<string>>();
    for (const event of this.failoverEvents) {
      if (event.kind !== 'elected' || event.forced || event.master.name !== masterName) continue;
      leaders.set(event.electedEpoch, (leaders.get(event.electedEpoch) ?? new Set()).add(event.node));
    }
    return leaders;
  }
}

function mapOf(reply: Reply): Record<string, string> {
  if (!Array.isArray(reply)) throw new Error(`not a map: ${String(reply)}`);
  const map: Record<string, string> = {};
  for (let i = 0; i + 1 < reply.length; i += 2) map[String(reply[i])] = String(reply[i + 1]);
  return map;
}
