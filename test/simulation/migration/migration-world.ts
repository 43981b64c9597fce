/** A migration in virtual time, with the checker of its rule `one-writable-side`. */
import { setImmediate } from 'node:timers/promises';
import { expect } from 'vitest';
import type { SimulatedWorld } from '../../simulator/world/simulated-world.js';
import { requestOf } from '../../../src/base/resp/command-writer.js';
import type { MigrationContext, MigrationEvent } from '../../../src/operations/migration/context.js';
import { Cutover } from '../../../src/operations/migration/cutover.js';
import { MigrationFollower } from '../../../src/operations/migration/migration-follower.js';
import { Rollback } from '../../../src/operations/migration/rollback.js';
import { MigrationSide } from '../../../src/operations/migration/migration-side.js';
import { basicServerLines, SERVER_PORT } from '../../simulator/world/simulated-sentinels.js';
import { PORT } from '../../support/cluster-world.js';
import { ReshardingWorld } from '../../support/resharding.js';

const LIMIT_MS = 120_000;
const KEYS = [...'abcdef'];
const KEYLESS_WRITE = requestOf(['FLUSHALL']);
const FENCING = { areWritersStopped: false, ignoresUnreachable: false };

export const STEPS = {
  follow: (context: MigrationContext) => new MigrationFollower(context).run(new AbortController().signal),
  replace: (context: MigrationContext) =>
    new MigrationFollower(context, { replacesCopy: true }).run(new AbortController().signal),
  cutover: (context: MigrationContext, isSourceLost = false) =>
    new Cutover(context, { verifies: false, isSourceLost, ...FENCING }).run(),
  rollback: (context: MigrationContext) => new Rollback(context, FENCING, () => Promise.resolve()).run(),
};

type Step = (context: MigrationContext) => Promise<unknown>;
type SideName = 'source' | 'target';

/** One side is a cluster of three shards with a replica each. The other one is the server `single` with its replica `spare`. */
export class MigrationWorld {
  readonly world = ReshardingWorld.withReplicas(1, ['repl-diskless-sync-delay 0']);
  readonly events: MigrationEvent[] = [];
  /** The appended texts that either side has acknowledged, by key. */
  readonly acknowledged = new Map(KEYS.map((key) => [key, [] as string[]]));
  private readonly names: Record<SideName, readonly string[]>;
  private isChecked = false;
  private count = 0;

  constructor(private readonly clusterSide: SideName) {
    const { world } = this;
    const [nodes, servers] = [world.names, ['single', 'spare']];
    this.names =
      clusterSide === 'source' ? { source: nodes, target: servers } : { source: servers, target: nodes };
    for (const name of servers) {
      const lines = [
        ...basicServerLines(name === 'single' ? null : world.hostOf('single')),
        'repl-diskless-sync-delay 0',
      ];
      world.add({ name, kind: 'server', port: SERVER_PORT, lines });
    }
    world.advance(2000);
  }

  /** Runs a step in a process of its own. */
  start(step: Step) {
    const platform = this.world.virtualWorld.createProcess(`migrate-${this.count++}`, { host: 'operator' });
    const open = (side: SideName): Promise<MigrationSide> => {
      const [mode, port] =
        side === this.clusterSide ? (['cluster', PORT] as const) : (['server', SERVER_PORT] as const);
      const seeds = this.names[side].map((name) => ({ host: this.world.address(name), port }));
      return MigrationSide.open(platform, side, {
        mode,
        seeds,
        name: null,
        serverCredentials: {},
        sentinelCredentials: {},
        timeoutMs: 1000,
      });
    };
    const onEvent = (event: MigrationEvent): void => void this.events.push(event);
    const result = Promise.all([open('source'), open('target')]).then(([source, target]) =>
      step({ platform, source, target, onEvent, waitMs: 15_000 }),
    );
    const running = { result, hasEnded: false, kill: () => platform.kill() };
    void Promise.allSettled([result]).then(() => (running.hasEnded = true));
    return running;
  }

  async run(step: Step): Promise<unknown> {
    const running = this.start(step);
    await this.until(() => running.hasEnded, 1);
    running.kill();
    return await running.result;
  }

  async follow() {
    const follower = this.start(STEPS.follow);
    await this.untilFollowing();
    this.isChecked = true;
    return follower;
  }

  async untilFollowing(): Promise<void> {
    const { length } = this.events;
    await this.until(() =>
      this.events.slice(length).some((each) => each.event === 'following' && each.lagMs === 0),
    );
  }

  /** Advances the time under writes to both sides, and checks the rule after each step. */
  async until(condition: () => boolean, stepMs = 10): Promise<void> {
    const { world } = this;
    for (const endMs = world.nowMs + LIMIT_MS; !condition(); await setImmediate()) {
      if (world.nowMs > endMs) throw new Error(`not in time: ${JSON.stringify(this.events.slice(-5))}`);
      if (this.count++ % 5 === 0) this.write();
      world.advance(stepMs);
      if (this.isChecked && this.writable('source').length > 0 && this.writable('target').length > 0)
        throw new Error(
          `one-writable-side: ${this.writable('source').join()} and ${this.writable('target').join()} accept writes`,
        );
    }
  }

  pass(ms: number, stepMs?: number): Promise<void> {
    const endMs = this.world.nowMs + ms;
    return this.until(() => this.world.nowMs >= endMs, stepMs);
  }

  /** The rule holds from the first copy until the target is released. */
  release(): void {
    this.isChecked = false;
    this.world.advance(20);
  }

  masters(side: SideName): string[] {
    return this.names[side].filter((name) => this.world.member(name).dataService?.server.role === 'master');
  }

  writable(side: SideName): string[] {
    return this.masters(side).filter((name) => acceptsWrites(this.world, name));
  }

  dataOf(side: SideName): Record<string, string> {
    const data: Record<string, string> = {};
    for (const name of this.masters(side))
      this.world
        .service(name)
        .server.keyspace.databases[0].forEach(
          (entry) => void (data[entry.key] = entry.bytes.latin1Slice(entry.start, entry.end)),
        );
    return data;
  }

  /** The side accepts writes at all its masters, and has each acknowledged write exactly once. */
  expectServing(side: SideName): void {
    this.world.advance(20);
    expect(this.writable(side)).toEqual(this.masters(side));
    const data = this.dataOf(side);
    for (const [key, texts] of this.acknowledged) expect(data[key]).toBe(texts.join(''));
  }

  private write(): void {
    const [key, text] = [KEYS[this.count % KEYS.length], `${this.count},`];
    for (const name of [...this.masters('source'), ...(this.isChecked ? this.masters('target') : [])])
      this.world.send(
        name,
        ['APPEND', key, text],
        (reply) => typeof reply === 'number' && this.acknowledged.get(key)?.push(text),
      );
  }
}

function acceptsWrites(world: SimulatedWorld, name: string): boolean {
  const { gates, clients, commands } = world.service(name).server;
  return (
    gates.refusal(clients.createInternal('normal'), commands.find('flushall')!, KEYLESS_WRITE, true) === null
  );
}

/** A target shard loses its master with writes that its replica lacks, and the follower is killed. Then comes the cutover. */
export async function cutoverAfterTargetFailover(): Promise<MigrationWorld> {
  const migration = new MigrationWorld('target');
  const { world } = migration;
  const follower = await migration.follow();
  world.cutFromReplicas(1);
  await migration.pass(400);
  world.kill('m1');
  world.heal();
  await migration.until(() => migration.masters('target').includes('r1-1'));
  await migration.untilFollowing();
  follower.kill();
  await migration.pass(300);
  await migration.follow();
  await migration.run(STEPS.cutover);
  world.call('spare', 'REPLICAOF', 'NO', 'ONE');
  await migration.pass(100);
  return migration;
}
