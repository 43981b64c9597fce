/**
 * Moves slots between simulated nodes, with random orders of events and failures at any command. No key is lost or
 * duplicated, the steps keep their order, and the reported open slots are correct.
 */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ReplyError, type Reply } from '../../../../../src/client/reply.js';
import { NodeReplyError } from '../../../../../src/apps/vedette-cli/cluster/errors.js';
import type { MovingNode, SlotMove } from '../../../../../src/apps/vedette-cli/cluster/key-transfer.js';
import type { MoveProgress } from '../../../../../src/apps/vedette-cli/cluster/move-progress.js';
import type { CommandArgs } from '../../../../../src/apps/vedette-cli/cluster/node.js';
import { Report } from '../../../../../src/apps/vedette-cli/cluster/report.js';
import { MoveFailed, SlotMover } from '../../../../../src/apps/vedette-cli/cluster/slot-mover.js';
import { SlotSet } from '../../../../../src/cluster/view/slots.js';
import { ScriptedTerminal } from '../../../../support/scripted-terminal.js';

type SlotState = { readonly kind: 'importing' | 'migrating'; readonly peer: string };

/** All nodes of a cluster, with a log of the executed commands. */
class World {
  readonly nodes: FakeNode[] = [];
  readonly log: string[] = [];
  /** MIGRATEs without a reply. */
  migratesUnderWay = 0;
  mostMigratesUnderWay = 0;
  /** The number of the command that fails, counted over all nodes. */
  failAt = Infinity;
  private count = 0;

  constructor(private readonly pick: (bound: number) => number) {}

  add(name: string): FakeNode {
    const node = new FakeNode(name, this, this.pick(2) === 0);
    this.nodes.push(node);
    return node;
  }

  node(id: string): FakeNode {
    return this.nodes.find((node) => node.id === id)!;
  }

  /** @throws when this is the command that fails */
  beforeCommand(node: FakeNode, what: string): void {
    this.log.push(`${node.id} ${what}`);
    if (++this.count === this.failAt) throw new NodeReplyError(node.address, 'ERR injected');
  }

  /** Lets other tasks run first, at random. */
  async delay(): Promise<void> {
    for (let turns = this.pick(8); turns > 0; turns--) await Promise.resolve();
  }
}

/** Executes commands in the order in which they were sent, each after a delay. */
class FakeNode implements MovingNode {
  readonly host = 'host';
  readonly port: number;
  readonly slots = new SlotSet();
  readonly keys = new Map<string, number>();
  readonly states = new Map<number, SlotState>();
  private last: Promise<unknown> = Promise.resolve();

  constructor(
    readonly id: string,
    private readonly world: World,
    /** Vedette has several connections, Redis has one. */
    readonly servesDuringMigrate: boolean,
  ) {
    this.port = world.nodes.length + 1;
  }

  get address(): string {
    return this.id;
  }

  migrateConnections(count: number): Promise<readonly MovingNode[]> {
    return Promise.resolve(
      Array.from({ length: count }, () => (this.servesDuringMigrate ? this.way() : this)),
    );
  }

  /** Another connection to the same node. Commands on different connections are executed in any order. */
  private way(): FakeNode {
    const way = Object.create(this) as FakeNode;
    way.last = Promise.resolve();
    return way;
  }

  setSlot(slot: number, state: 'IMPORTING' | 'MIGRATING' | 'NODE', { id }: { id: string }): Promise<void> {
    return this.run(`${state} ${slot} ${id}`, () => {
      if (state === 'IMPORTING') this.states.set(slot, { kind: 'importing', peer: id });
      else if (state === 'MIGRATING') this.states.set(slot, { kind: 'migrating', peer: id });
      else {
        const isLeaving = this.states.get(slot)?.kind === 'migrating';
        if (isLeaving && this.keysOf(slot).length > 0) throw new NodeReplyError(this.id, 'ERR keys are left');
        this.states.delete(slot);
      }
    });
  }

  keysInSlot(slot: number, limit: number): Promise<string[]> {
    return this.run(`KEYS ${slot}`, () => this.keysOf(slot).slice(0, limit));
  }

  request(...words: CommandArgs): Promise<Reply> {
    const args = words.flat();
    const target = this.world.nodes[Number(args[2]) - 1]!;
    const keys = args.slice(args.indexOf('KEYS') + 1);
    const { world } = this;
    world.mostMigratesUnderWay = Math.max(world.mostMigratesUnderWay, ++world.migratesUnderWay);
    return this.run(`MIGRATE ${keys.length} to ${target.id}`, () => this.migrate(target, keys))
      .catch((error: NodeReplyError) => new ReplyError(error.reply))
      .finally(() => world.migratesUnderWay--);
  }

  views(): never {
    throw new Error('is not asked');
  }

  private migrate(target: FakeNode, keys: readonly string[]): string {
    for (const key of keys) {
      const slot = this.keys.get(key);
      if (slot === undefined) continue;
      if (this.states.get(slot)?.kind !== 'migrating')
        throw new Error(`${key} leaves a slot that is not migrating`);
      if (target.states.get(slot)?.kind !== 'importing')
        throw new Error(`${key} arrives at a slot that is closed`);
      if (target.keys.has(key)) throw new Error(`${key} is at both`);
      target.keys.set(key, slot);
      this.keys.delete(key);
    }
    return 'OK';
  }

  private keysOf(slot: number): string[] {
    return [...this.keys].filter(([, of]) => of === slot).map(([key]) => key);
  }

  private run<Result>(what: string, action: () => Result): Promise<Result> {
    const result = this.last.then(async () => {
      await this.world.delay();
      this.world.beforeCommand(this, what);
      return action();
    });
    this.last = result.catch(() => undefined);
    return result.then(async (value) => {
      await this.world.delay();
      return value;
    });
  }
}

const SILENT: MoveProgress = {
  sent: () => undefined,
  started: () => undefined,
  keysMoved: () => undefined,
  finished: () => undefined,
  end: () => undefined,
};

/** Two sources with a few slots each, one target, and a master without a part in the moves. */
function build(seed: number, keysPerSlot: number) {
  let state = (seed % 2147483646) + 1;
  const world = new World((bound) => (state = (state * 48271) % 2147483647) % bound);
  const [first, second, target] = [world.add('first'), world.add('second'), world.add('target')];
  world.add('witness');
  const moves: SlotMove[] = [];
  for (const [index, source] of [first, second, first, second, first].entries()) {
    const slot = index + 1;
    source.slots.add(slot);
    for (let key = 0; key < keysPerSlot; key++) source.keys.set(`${slot}:${key}`, slot);
    moves.push({ slot, source, target });
  }
  const clock = { nowMs: () => 0, monotonicMs: () => 0, utcOffsetMs: () => 0 };
  const settings = {
    timeoutMs: 1000,
    keysPerMigrate: 3,
    replaces: false,
    assignsUnservedSlot: false,
    credentials: {},
  };
  const mover = new SlotMover(world.nodes, settings, new Report(new ScriptedTerminal(false), false), clock);
  return { world, target, moves, mover };
}

function allKeys(world: World): string[] {
  return world.nodes.flatMap(({ keys }) => [...keys.keys()]).sort();
}

const anySeed = fc.integer({ min: 1 });

describe('moving slots', () => {
  test('every key arrives at the target and every slot is closed, for any timing', async () => {
    await fc.assert(
      fc.property(anySeed, fc.integer({ min: 0, max: 20 }), async (seed, keysPerSlot) => {
        const { world, target, moves, mover } = build(seed, keysPerSlot);
        const before = allKeys(world);
        await mover.move(moves, SILENT);
        expect(allKeys(world)).toEqual(before);
        expect(target.keys.size).toBe(before.length);
        expect(target.slots.size).toBe(moves.length);
        expect(world.nodes.every(({ states }) => states.size === 0)).toBe(true);
      }),
      { numRuns: 100 },
    );
  });

  test('the slot is opened at the target first, and the target, the source and then the others learn the new owner', async () => {
    await fc.assert(
      fc.property(anySeed, async (seed) => {
        const { world, moves, mover } = build(seed, 7);
        await mover.move(moves, SILENT);
        for (const { slot, source } of moves) {
          const at = (event: string) => world.log.indexOf(event);
          const order = [
            at(`target IMPORTING ${slot} ${source.id}`),
            at(`${source.id} MIGRATING ${slot} target`),
            world.log.lastIndexOf(`${source.id} KEYS ${slot}`),
            at(`target NODE ${slot} target`),
            at(`${source.id} NODE ${slot} target`),
            at(`witness NODE ${slot} target`),
          ];
          expect(order).toEqual([...order].sort((a, b) => a - b));
          expect(order).not.toContain(-1);
        }
      }),
      { numRuns: 50 },
    );
  });

  test('a failure at any command loses no key, and the open slots are reported', async () => {
    await fc.assert(
      fc.property(anySeed, fc.integer({ min: 1, max: 60 }), async (seed, failAt) => {
        const { world, moves, mover } = build(seed, 7);
        const before = allKeys(world);
        world.failAt = failAt;
        const failure: unknown = await mover.move(moves, SILENT).catch((error: unknown) => error);
        expect(allKeys(world)).toEqual(before);
        if (failure === undefined) return;
        expect(failure).toBeInstanceOf(MoveFailed);
        const { openSlots } = failure as MoveFailed;
        const open = new Set(world.nodes.flatMap(({ states }) => [...states.keys()]));
        for (const slot of open) expect(openSlots).toContain(slot);
        // After the failure no further commands are running.
        const { length } = world.log;
        for (let turn = 0; turn < 100; turn++) await Promise.resolve();
        expect(world.log.length).toBe(length);
      }),
      { numRuns: 200 },
    );
  });

  test('many slots move at the same time but with few MIGRATEs, because those delay writers', async () => {
    let mostOpen = 0;
    const { world, moves, mover } = build(1, 4);
    const [first, , target] = world.nodes as [FakeNode, FakeNode, FakeNode];
    const many = Array.from({ length: 40 }, (_, index): SlotMove => {
      const slot = 100 + index;
      for (let key = 0; key < 4; key++) first.keys.set(`${slot}:${key}`, slot);
      return { slot, source: Object.assign(first, { servesDuringMigrate: true }), target };
    });
    const noteOpen = () => (mostOpen = Math.max(mostOpen, target.states.size));
    await mover.move([...moves, ...many], { ...SILENT, started: noteOpen });
    expect(target.keys.size).toBe(allKeys(world).length);
    // The other source has as many.
    expect(world.mostMigratesUnderWay).toBeLessThanOrEqual(6);
    expect(mostOpen).toBeGreaterThan(6);
  });

  test('a source that became a replica after giving its last slot is not a failure', async () => {
    const { world, target, moves, mover } = build(1, 2);
    const first = world.node('first');
    const setSlot = first.setSlot.bind(first);
    first.setSlot = async (slot, state, node) => {
      await setSlot(slot, state, node);
      if (state === 'NODE') throw new NodeReplyError('first', 'ERR Please use SETSLOT only with masters.');
    };
    await mover.move(moves, SILENT);
    expect(target.slots.size).toBe(moves.length);
  });
});
