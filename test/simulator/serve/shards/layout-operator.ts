/**
 * Sends the requests of `vedette group reshard` and `rebalance`. The commands themselves use promises, whose order a run cannot control.
 * This operator reads the layout and the owners directly from the processes, and repeats each request until it has taken effect.
 */
import type { SeededRandom, VirtualProcess } from '../../../../src/base/platform/virtual/index.js';
import { SLOT_COUNT } from '../../../../src/base/resp/key-slot.js';
import { ClientConnection } from '../../../../src/client/connection.js';
import type { Cluster } from '../../../../src/cluster/cluster.js';
import {
  isPlaced,
  shardCountOf,
  shardName,
  type NamedShard,
  type ShardedLayout,
} from '../../../../src/member/model/layout.js';
import { parseMemberName, shardPorts } from '../../../../src/member/model/member-list.js';
import type { LayoutGoal } from '../../faults/fault.js';
import { oneOf } from '../../plan/draw.js';
import type { Scene } from '../../run/scene.js';
import { PASSWORD } from '../served-world.js';
import type { ShardedGroup } from './sharded-group.js';

const STEP_MS = 200;
const TIMEOUT_MS = 1000;
const BATCH_SLOTS = 4096;

interface Master {
  readonly shard: NamedShard;
  readonly host: string;
  readonly cluster: Cluster;
}

export class LayoutOperator {
  private readonly process: VirtualProcess;
  private readonly random: SeededRandom;
  private goal: LayoutGoal | null = null;
  private openRequests = 0;
  /** The shard number of each slot's last certain owner. */
  private readonly owners = new Uint8Array(SLOT_COUNT);
  /** The moves that were requested since then. */
  private moves: { readonly first: number; readonly last: number; readonly target: number }[] = [];

  constructor(
    private readonly scene: Scene,
    private readonly group: ShardedGroup,
  ) {
    const { virtualWorld } = group.world;
    this.process = virtualWorld.createProcess('resharder');
    this.random = virtualWorld.randomFor('resharding');
    this.readMasters();
    this.step();
  }

  /** Replaces the goal of an unfinished change, like a second command after an interruption. */
  pursue(goal: LayoutGoal): void {
    this.goal = goal;
  }

  findProblem(): string | null {
    return this.goal === null ? null : `the change to ${JSON.stringify(this.goal)} has not finished`;
  }

  /** The owner of the slot, and the target of a move whose outcome may be open. */
  shardsNeededFor(slot: number): NamedShard[] {
    const moves = this.moves.filter(({ first, last }) => first <= slot && slot <= last);
    return this.group.shards.filter(
      ({ number }) => number === this.owners[slot] || moves.some(({ target }) => target === number),
    );
  }

  private step(): void {
    const {
      goal,
      group: { layout },
    } = this;
    this.process.timers.after(STEP_MS, () => this.step());
    if (goal === null || layout === null || this.openRequests > 0) return;
    const { shardCount } = goal;
    const machines = goal.machines.map((host) => parseMemberName(host)).sort();
    if (shardCountOf(layout) !== shardCount || layout.machines.join() !== machines.join())
      return this.order('change-layout', JSON.stringify({ shardCount, machines }));
    if (layout.isChanging) return this.advance(layout);
    this.goal = null;
    this.scene.emit('counted', 'finished layout changes');
  }

  private advance(layout: ShardedLayout): void {
    if (!layout.shards.every((shard) => shard.isDraining === true || isPlaced(shard))) return;
    const masters = this.readMasters();
    if (masters === null) return;
    const { owners } = this;
    const shardCount = shardCountOf(layout);
    const wantedOwnerOf = (slot: number): number => 1 + Math.floor((slot * shardCount) / SLOT_COUNT);
    if (owners.every((owner, slot) => owner === wantedOwnerOf(slot))) return this.order('finish-layout');
    for (const source of masters) {
      const { number } = source.shard;
      const first = owners.findIndex((owner, slot) => owner === number && owner !== wantedOwnerOf(slot));
      const target = masters.find(({ shard }) => shard.number === wantedOwnerOf(first));
      if (first < 0 || target === undefined) continue;
      let end = first;
      while (
        end - first < BATCH_SLOTS &&
        owners[end] === number &&
        wantedOwnerOf(end) === target.shard.number
      )
        end++;
      this.move(source, target, first, end - 1);
    }
  }

  /** Null unless no slot is in transit, and the masters have all slots. */
  private readMasters(): Master[] | null {
    const { world, shards } = this.group;
    const masters = shards.flatMap((shard) => {
      const [host, ...rivals] = world.mastersOf(shard.number);
      const cluster = world.serverOf(host, shard.number)?.cluster ?? null;
      return cluster === null || rivals.length > 0 ? [] : { shard, host, cluster };
    });
    const slotCount = masters.reduce((sum, { cluster }) => sum + cluster.view.myself.slots.size, 0);
    if (slotCount !== SLOT_COUNT || masters.some(({ cluster }) => isExporting(cluster))) return null;
    for (const { shard, cluster } of masters)
      for (const slot of cluster.view.myself.slots) this.owners[slot] = shard.number;
    this.moves = [];
    return masters;
  }

  private move(source: Master, target: Master, first: number, last: number): void {
    const { scene } = this;
    const [port] = shardPorts(parseMemberName(source.host), source.shard.number);
    const connection = new ClientConnection(this.process, {
      address: { host: scene.world.address(source.host), port },
      password: PASSWORD,
      connectTimeoutMs: TIMEOUT_MS,
      callTimeoutMs: TIMEOUT_MS,
    });
    const range = ['SLOTSRANGE', String(first), String(last)];
    this.moves.push({ first, last, target: target.shard.number });
    this.openRequests++;
    connection.ask(
      ['CLUSTER', 'MIGRATESLOTS', ...range, 'NODE', target.cluster.view.myself.id],
      (error, reply) => {
        connection.close();
        this.openRequests--;
        const ends = [source, target].map(({ host, shard }) => `${host}/${shardName(shard)}`);
        scene.emit(
          'noted',
          `slots ${first}-${last} from ${ends.join(' to ')}: ${error?.message ?? String(reply)}`,
        );
        if (reply === 'OK') scene.emit('slots-leaving', source.host, target.host);
      },
    );
  }

  private order(order: 'change-layout' | 'finish-layout', subject?: string): void {
    const { world, machines } = this.group;
    const { name } = oneOf(this.random, machines);
    this.openRequests++;
    world.sendOrder(this.process, name, { order, subject, timeoutMs: TIMEOUT_MS }, (refusal) => {
      this.openRequests--;
      this.scene.emit('noted', `${order} at ${name}: ${refusal ?? 'OK'}`);
    });
  }
}

function isExporting({ view, actions }: Cluster): boolean {
  return (
    view.slotsInDoubt !== null ||
    actions.slotMigrations.list.some(
      ({ operation, state }) => operation === 'EXPORT' && !['success', 'failed', 'cancelled'].includes(state),
    )
  );
}
