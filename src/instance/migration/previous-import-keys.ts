/**
 * During a new full resynchronization, a migration's target retains the previously imported keys under other names in the same slots. So
 * replicas, the AOF and snapshots keep them like any other keys.
 */
import { keySlot, SLOT_COUNT } from '../../base/resp/key-slot.js';
import type { Keyspace } from '../../data/keyspace/keyspace.js';

const KEYS_PER_STEP = 1000;

export const SWEEP_ACTIONS = ['retain', 'restore', 'delete-retained', 'delete-others'] as const;
export type SweepAction = (typeof SWEEP_ACTIONS)[number];

let tagsBySlot: readonly string[] | null = null;

/** The name that a key had before it was retained; null for any other key. */
export function formerName(id: string, key: string): string | null {
  return key.startsWith(prefixOf(id)) ? key.slice(key.indexOf('}') + 1) : null;
}

/** One pass over all keys, in steps that are short enough for a command. */
export class Sweep {
  private database = 0;
  private cursor = 0;

  constructor(
    private readonly keyspace: Keyspace,
    private readonly action: SweepAction,
    private readonly id: string,
  ) {}

  get isComplete(): boolean {
    return this.database === this.keyspace.databases.length;
  }

  /** The commands for the next keys of the sweep. Unlike SCAN it includes expired keys, which a migration's target keeps. */
  next(): string[][] {
    const commands: string[][] = [];
    for (let left = KEYS_PER_STEP; left > 0 && !this.isComplete;) {
      // A scan may visit a key twice.
      const keys = new Set<string>();
      const database = this.keyspace.databases[this.database];
      this.cursor =
        database.size === 0 ? 0 : database.scan(this.cursor, left, ({ key }) => void keys.add(key));
      if (keys.size > 0) commands.push(['SELECT', String(this.database)]);
      for (const key of keys) {
        const command = this.commandFor(key);
        if (command !== null) commands.push(command);
      }
      if (this.cursor !== 0) break;
      left -= keys.size;
      this.database++;
    }
    return commands;
  }

  private commandFor(key: string): string[] | null {
    const { action, id } = this;
    const former = formerName(id, key);
    if (action === 'retain') return former === null ? ['RENAME', key, retainedName(id, key)] : null;
    if (action === 'restore') return former === null ? null : ['RENAME', key, former];
    return (former !== null) === (action === 'delete-retained') ? ['UNLINK', key] : null;
  }
}

function prefixOf(id: string): string {
  return `vedette:retained:${id}:{`;
}

function retainedName(id: string, key: string): string {
  tagsBySlot ??= findTags();
  return `${prefixOf(id)}${tagsBySlot[keySlot(key)]}}${key}`;
}

function findTags(): string[] {
  const tags = new Array<string>(SLOT_COUNT).fill('');
  for (let [number, missing] = [0, SLOT_COUNT]; missing > 0; number++) {
    const tag = number.toString(36);
    const slot = keySlot(tag);
    if (tags[slot] !== '') continue;
    tags[slot] = tag;
    missing--;
  }
  return tags;
}
