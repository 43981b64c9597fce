/** A group in virtual time in which each member runs the code of this checkout, or the build of the last release. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'vitest';
import { ServedClient } from '../simulator/serve/served-client.js';
import { PASSWORD, ServedWorld, type ServedOptions } from '../simulator/serve/served-world.js';
import { builtRelease } from '../support/builds.ts';
import { connect, LIMIT_MS } from '../support/served-calls.js';

const loadReleased = async (path: string) =>
  import(pathToFileURL(join(await builtRelease(), 'dist', path)).href);
export const { ServedWorld: ReleasedWorld } = (await loadReleased('simulator/serve/served-world.js')) as {
  ServedWorld: typeof ServedWorld;
};

/** The machine of a released `--proxy-only`, through which the application writes. */
const FRONT = 'front';

export class MixedGroup {
  readonly current = new ServedWorld({}, 'notice');
  readonly released: ServedWorld;
  readonly hosts: readonly string[];
  private readonly worlds = new Map<string, ServedWorld>();
  private readonly writer: ServedClient;

  /** Forms the group with the release, and begins to write. */
  constructor(private readonly options: ServedOptions) {
    this.released = new ReleasedWorld({}, 'notice');
    const { current, released } = this;
    const { virtualWorld } = current;
    const listeners = [current, released].map((world) => world.virtualWorld.onExit!);
    virtualWorld.onExit = (process, code) => listeners.forEach((listener) => listener(process, code));
    for (const user of [released, released.components]) Object.assign(user, { virtualWorld });
    this.hosts = [...options.members, ...(options.witnesses ?? [])];
    for (const host of this.hosts) this.start(host, released);
    this.untilReady();
    released.startSidecarProxy(FRONT, options);
    this.writer = new ServedClient(current, 'numbers', () => [FRONT]);
    this.untilWritten();
  }

  /** The member that takes the writes. */
  get master(): string {
    const { shardCount } = this.options;
    const shards =
      shardCount === undefined ? [undefined] : Array.from({ length: shardCount }, (_, index) => index + 1);
    const leads = (host: string): boolean => {
      const world = this.worldOf(host);
      return shards.some(
        (shard) =>
          world.mastersOf(shard).includes(host) &&
          world.serverOf(host, shard)!.server.keyspace.databases[0].exists('numbers'),
      );
    };
    return this.hosts.find(leads)!;
  }

  worldOf(host: string): ServedWorld {
    return this.worlds.get(host)!;
  }

  start(host: string, world: ServedWorld, options = this.options): void {
    this.worlds.set(host, world);
    world.start(host, options);
  }

  stop(host: string): void {
    const world = this.worldOf(host);
    world.terminate(host);
    this.until(() => !world.isRunning(host));
  }

  /** One step of the manual: the operator waits only for the restarted member. */
  restart(host: string, world = this.current): void {
    this.stop(host);
    this.start(host, world);
    this.untilReady([host]);
  }

  untilReady(hosts = this.hosts): void {
    this.until(() => hosts.every((host) => this.worldOf(host).isReady(host)));
  }

  untilWritten(): void {
    const { acknowledged } = this.writer;
    const count = acknowledged.size + 3;
    this.until(() => acknowledged.size >= count);
  }

  /** Sends one command with the group's password. */
  ask(host: string, port: number, ...command: string[]) {
    const ask = connect(this.current, host, port);
    ask('AUTH', PASSWORD);
    return ask(...command);
  }

  /** No write has failed, and the group has each one once. */
  expectAllWrites(): void {
    const { writer } = this;
    this.untilWritten();
    expect(writer.errors, this.logs).toEqual([]);
    const numbers = [...writer.acknowledged.keys()].map(String);
    expect(this.ask(FRONT, 6379, 'LRANGE', 'numbers', '0', String(numbers.length - 1))).toEqual(numbers);
  }

  until(condition: () => boolean): void {
    if (!this.current.holdsWithin(condition, LIMIT_MS))
      throw new Error(`${condition.toString()}\n${this.logs}`);
  }

  private get logs(): string {
    const logOf = (host: string): string => {
      const world = this.worldOf(host);
      const lines = world.machine(host).process.output.slice(-10);
      return [`${host}, ${world === this.current ? 'upgraded' : 'released'}:`, ...lines].join('\n  ');
    };
    return this.hosts.map(logOf).join('\n');
  }
}
