/**
 * The writes that the operator has given up by accepting a message.
 *
 * - `accept-loss` names "the last writes": those that the promoted server lacks, or that a rival master acknowledges later. The
 *   old keys, which every replica had before the first fault, are never among them.
 * - Its line "all keys of slots RANGES" names every write to those slots, and "all keys are lost" every write.
 * - `restore --replace` names all data, unless it says that the target is unchanged. So does `group start-empty`.
 */
import { keySlot } from '../../../../src/base/resp/key-slot.js';
import type { Command } from '../../commands/command-line.js';
import { shardNumberOf } from '../../plan/server-names.js';
import type { Scene } from '../../run/scene.js';
import type { Write } from '../../workload/write-ledger.js';
import type { SimulatedMember } from '../../world/simulated-member.js';
import type { SlotOwners } from '../shards/slot-owners.js';

interface DestructiveCommand {
  readonly command: Command;
  /** Infinity while it runs, and after an interruption, because its last request may still arrive. */
  endMs: number;
}

export class AcceptedLosses {
  readonly oldWrites = new Set<Write>();
  private readonly lastWrites = new Set<Write>();
  private readonly commands: DestructiveCommand[] = [];
  /** By shard: the server that `accept-loss` has promoted last. */
  private readonly promoted = new Map<number, SimulatedMember>();

  constructor(
    private readonly scene: Scene,
    private readonly slotOwners: SlotOwners,
  ) {
    scene.on('command', (command) => this.recordCommand(command));
    scene.on('loss-accepted', (server) => {
      if (!this.commands.some(({ command }) => command.output.includes('the last writes'))) return;
      this.promoted.set(shardNumberOf(server.name), server);
      for (const write of scene.writes.all) this.acceptIfMissing(write);
    });
    scene.on('acknowledged', (write) => this.acceptIfMissing(write));
  }

  has(write: Write): boolean {
    return (
      this.lastWrites.has(write) ||
      this.commands.some(({ command, endMs }) => write.sentMs < endMs && namesLossOf(command, write))
    );
  }

  /** After the recovery no rival master and no request of an interrupted command is left. */
  close(): void {
    this.promoted.clear();
    for (const each of this.commands) each.endMs = Math.min(each.endMs, this.scene.nowMs);
  }

  private recordCommand(command: Command): void {
    if (!command.args.some((word) => ['accept-loss', 'start-empty', '--replace'].includes(word))) return;
    const entry = { command, endMs: Infinity };
    this.commands.push(entry);
    const recordExit = (status: number | null): void => {
      if (status !== null) entry.endMs = this.scene.nowMs;
    };
    command.ended.then(recordExit, () => recordExit(null));
  }

  private acceptIfMissing(write: Write): void {
    if (this.oldWrites.has(write)) return;
    for (const shard of this.slotOwners.shardsNeededFor(write.key)) {
      const database = this.promoted.get(shard)?.dataService?.server.keyspace.databases[0];
      if (database?.exists(write.key) === false) this.lastWrites.add(write);
    }
  }
}

/** The ranges of the slots whose keys a message gives up, such as `0-99` and `100`. */
export function lostRangesIn(output: string): string[] {
  const lists = output.matchAll(/all keys of slots (\d+(?:-\d+)?(?:,\d+(?:-\d+)?)*)/g);
  return [...lists].flatMap(([, list]) => list.split(','));
}

export function isInRanges(key: string, ranges: readonly string[]): boolean {
  const slot = keySlot(key);
  return ranges.some((range) => {
    const [first, last = first] = range.split('-').map(Number);
    return first <= slot && slot <= last;
  });
}

function namesLossOf({ args, output }: Command, { key }: Write): boolean {
  if (args.includes('start-empty')) return true;
  if (args.includes('--replace')) return !output.includes('The target is unchanged');
  return output.includes('all keys are lost') || isInRanges(key, lostRangesIn(output));
}
