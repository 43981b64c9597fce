/**
 * The operator's cluster manager: moves slots key by key, and repairs open slots by the plan of `vedette-cli --cluster fix`.
 * The program itself uses promises, so its steps are repeated here with callbacks.
 */
import {
  classifyClaims,
  decideOpenSlot,
  withMostKeys,
  type SlotClaim,
} from '../../../src/apps/vedette-cli/cluster/plan/open-slot-repair-plan.js';
import type { Slot } from '../../../src/cluster/view/slots.js';
import type { DataService } from '../../../src/instance/launch/data-server.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import {
  ALL_STEPS,
  ownerOf,
  SlotOperator,
  targetOf,
  type SlotMove,
  type SlotMoveStage,
} from './slot-move.js';

/** The operator gives up a command without a reply after this time, and may work on its slot again. */
const COMMAND_TIMEOUT_MS = 15_000;

export class ClusterManager {
  private readonly operators = new Map<number, SlotOperator>();

  /** @param acceptsLoss plain shards lose writes in failovers, so the operator overwrites keys that are on two nodes */
  constructor(
    private readonly world: SimulatedCluster,
    private readonly acceptsLoss: () => boolean,
  ) {}

  /** The slots that are open on any node. */
  get openSlots(): Set<Slot> {
    const views = this.world.members.flatMap(({ dataService }) => dataService?.cluster?.view ?? []);
    return new Set(
      views.flatMap(({ migratingTo, importingFrom }) => [...migratingTo.keys(), ...importingFrom.keys()]),
    );
  }

  /** Begins a move, unless it is not possible now. */
  move(move: SlotMove, onStage: (stage: SlotMoveStage) => void): void {
    const source = ownerOf(this.world, move.slot);
    const target = targetOf(this.world, move);
    if (source === null || target === null || source === target) return;
    // A resharding checks the cluster first.
    if (move.orItsMaster === true && (!this.isReady(move.slot) || this.openSlots.has(move.slot as Slot)))
      return;
    this.operate(move, onStage).move(source, target);
  }

  fix(): void {
    for (const slot of this.openSlots) if (this.isReady(slot)) this.fixSlot(slot);
  }

  /** No other work on the slot is under way, and every master that may have keys of it can be asked. */
  private isReady(slot: number): boolean {
    const { world } = this;
    if (world.nowMs - (this.operators.get(slot)?.activeMs ?? -Infinity) < COMMAND_TIMEOUT_MS) return false;
    const masterIds = new Set(this.masters.map((name) => world.id(name)));
    return this.masters.every((name) => {
      const { nodes, migratingTo, importingFrom } = world.cluster(name).view;
      const owners = [...nodes].filter(({ slots }) => slots.size > 0);
      return [...owners, ...migratingTo.values(), ...importingFrom.values()].every(({ id }) =>
        masterIds.has(id),
      );
    });
  }

  /** The masters that answer CLUSTER COUNTKEYSINSLOT, and that no node holds to have failed. The program gives up at any other. */
  private get masters(): string[] {
    const { world } = this;
    const running = world.members.filter(({ dataService, isPaused }) => dataService !== null && !isPaused);
    const nodes = running.flatMap(({ name }) => [...world.cluster(name).view.nodes]);
    const failed = new Set<string>(nodes.filter(({ health }) => health === 'failed').map(({ id }) => id));
    return running
      .filter(({ dataService }) => dataService !== null && countsKeys(dataService))
      .map(({ name }) => name)
      .filter((name) => world.cluster(name).view.myself.isMaster && !failed.has(world.id(name)));
  }

  private fixSlot(slot: Slot): void {
    const { world } = this;
    const claims = this.masters.map((name) => this.claimOf(name, slot));
    const { owner, owners, migrating, importing } = classifyClaims(claims);
    const operator = this.operate(
      { slot, steps: ALL_STEPS, ...(this.acceptsLoss() && { replaces: true }) },
      () => undefined,
    );
    const close = (names: readonly string[]): void =>
      names.forEach((name) => operator.setSlot(name, ['STABLE']));
    if (owner === null || owners.length > 1) {
      // The bus decides between two claims. A slot without any claim goes to the node with the most keys.
      const chosen = claims.some(({ ownsSlot }) => ownsSlot) ? null : withMostKeys(claims);
      if (chosen !== null) operator.setSlot(chosen, ['NODE', world.id(chosen)]);
      return;
    }
    const targetHost =
      migrating.length === 0 ? undefined : world.cluster(migrating[0]).view.migratingTo.get(slot)?.host;
    const decision = decideOpenSlot({
      owner,
      migrating,
      importing,
      intendedTarget: targetHost === undefined ? null : world.nameOf(targetHost),
      keyCount: (name) => claims.find(({ node }) => node === name)?.keyCount ?? 0,
    });
    switch (decision.kind) {
      case 'finish-move':
        return operator.move(decision.source, decision.target);
      case 'finish-move-and-close':
        return operator.move(decision.source, decision.target, () => close(decision.close));
      case 'gather-at-owner':
        for (const name of decision.from) {
          const gather = (): void => operator.moveKeys(name, owner, () => close([name]));
          operator.setSlot(name, ['IMPORTING', world.id(owner)], gather);
        }
        return;
      case 'close-everywhere':
        return close(decision.nodes);
      case 'close-at-source':
        return close([decision.node]);
      case 'unknown':
        // The keys of the importing nodes go to the owner in the next round.
        return close(this.acceptsLoss() ? migrating : []);
      case 'done':
        return;
    }
  }

  private claimOf(name: string, slot: Slot): SlotClaim<string> {
    const { view } = this.world.cluster(name);
    return {
      node: name,
      ownsSlot: view.myself.slots.has(slot),
      keyCount: this.world.service(name).server.keyspace.slotIndex?.countIn(slot) ?? 0,
      isMigrating: view.migratingTo.has(slot),
      isImporting: view.importingFrom.has(slot),
    };
  }

  private operate(options: Omit<SlotMove, 'target'>, onStage: (stage: SlotMoveStage) => void): SlotOperator {
    const operator = new SlotOperator(this.world, options, onStage);
    this.operators.set(options.slot, operator);
    return operator;
  }
}

/** A node refuses to count its keys before it has loaded them, and while it does not lead its durable group. */
function countsKeys({ replication: { group } }: DataService): boolean {
  return group.hasStarted && group.isLeading;
}
