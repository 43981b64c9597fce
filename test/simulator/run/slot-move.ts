/**
 * Moves a slot with its keys as a cluster manager does: SETSLOT IMPORTING, SETSLOT MIGRATING, MIGRATE, SETSLOT NODE. The
 * operator may stop after any step, and stops when a node refuses or does not reply.
 */
import { ReplyError, type Reply } from '../../../src/client/reply.js';
import type { Slot } from '../../../src/cluster/view/slots.js';
import { NODE_PORT, type SimulatedCluster } from '../world/simulated-cluster.js';

const DEFAULT_MIGRATE_TIMEOUT_MS = 1000;
const DEFAULT_KEYS_PER_MIGRATE = 1000;
export const ALL_STEPS = 4;

export interface SlotMove {
  readonly slot: number;
  /** Name of the node that shall own the slot. */
  readonly target: string;
  /** If the target is a replica, its master shall own the slot. */
  readonly orItsMaster?: true;
  /** The number of steps to take, of four. */
  readonly steps: number;
  /** The timeout argument of MIGRATE. */
  readonly migrateTimeoutMs?: number;
  readonly keysPerMigrate?: number;
  /** Whether MIGRATE replaces keys that exist at the target. */
  readonly replaces?: true;
}

/** The slot was opened; a MIGRATE succeeded or failed; the slot has its new owner. */
export type SlotMoveStage = 'opened' | 'keys-moved' | 'keys-refused' | 'made';

type CommandArguments = readonly (string | number)[];

/** An operator's work on one slot. Nodes are given by their names. Each step calls back only if it has succeeded. */
export class SlotOperator {
  /** When the last command was sent or answered; -Infinity: the work has ended. */
  activeMs = -Infinity;

  constructor(
    private readonly world: SimulatedCluster,
    private readonly options: Omit<SlotMove, 'target'>,
    private readonly onStage: (stage: SlotMoveStage) => void,
  ) {}

  move(source: string, target: string, then: () => void = () => undefined): void {
    const { steps } = this.options;
    const [fromId, toId] = [this.world.id(source), this.world.id(target)];
    const settle = (): void => {
      if (steps < ALL_STEPS) return;
      this.setSlot(target, ['NODE', toId], () => {
        this.onStage('made');
        this.setSlot(source, ['NODE', toId], then);
      });
    };
    this.setSlot(target, ['IMPORTING', fromId], () => {
      this.onStage('opened');
      if (steps < 2) return;
      this.setSlot(source, ['MIGRATING', toId], () => {
        if (steps >= 3) this.moveKeys(source, target, settle);
      });
    });
  }

  moveKeys(source: string, target: string, then: () => void): void {
    const { slot, replaces, ...options } = this.options;
    const { migrateTimeoutMs = DEFAULT_MIGRATE_TIMEOUT_MS, keysPerMigrate = DEFAULT_KEYS_PER_MIGRATE } =
      options;
    this.sendCommand(source, ['CLUSTER', 'GETKEYSINSLOT', slot, keysPerMigrate], (reply) => {
      const keys = Array.isArray(reply) ? reply.map(String) : [];
      if (keys.length === 0) return then();
      const head = ['MIGRATE', this.world.address(target), NODE_PORT, '', 0, migrateTimeoutMs];
      const moved = (): void => {
        this.onStage('keys-moved');
        this.moveKeys(source, target, then);
      };
      const args = [...head, ...(replaces === true ? ['REPLACE'] : []), 'KEYS', ...keys];
      this.sendCommand(source, args, moved, () => this.onStage('keys-refused'));
    });
  }

  setSlot(name: string, args: readonly string[], then: () => void = () => undefined): void {
    this.sendCommand(name, ['CLUSTER', 'SETSLOT', this.options.slot, ...args], then);
  }

  private sendCommand(
    name: string,
    args: CommandArguments,
    then: (reply: Reply) => void,
    refused: () => void = () => undefined,
  ): void {
    const { world } = this;
    if (!world.member(name).isRunning) return;
    this.activeMs = world.nowMs;
    world.send(name, args, (reply) => {
      this.activeMs = -Infinity;
      if (isRefusal(reply)) refused();
      else then(reply);
    });
  }
}

/** The node that claims a slot; null: there is no such node. */
export function ownerOf(world: SimulatedCluster, slot: number): string | null {
  const owner = world.members.find(({ dataService }) => {
    const myself = dataService?.cluster?.view.myself;
    return myself !== undefined && myself.isMaster && myself.slots.has(slot as Slot);
  });
  return owner?.name ?? null;
}

/** The master that a move is to go to; null: there is none now. */
export function targetOf(
  world: SimulatedCluster,
  { target, orItsMaster }: Pick<SlotMove, 'target' | 'orItsMaster'>,
): string | null {
  const viewOf = (name: string) =>
    world.members.find((member) => member.name === name)?.dataService?.cluster?.view;
  const host = orItsMaster === true ? viewOf(target)?.myself.master?.host : undefined;
  // The target may still know its master at an address that no node has any more.
  const name = host === undefined ? target : world.nameOf(host);
  return viewOf(name)?.myself.isMaster === true ? name : null;
}

/** Whether the reply is an error, or the text by which {@link SimulatedCluster.send} reports a closed connection. */
function isRefusal(reply: Reply): boolean {
  return reply instanceof ReplyError || (typeof reply === 'string' && reply.startsWith('closed: '));
}
