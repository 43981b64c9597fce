/**
 * Guards the script of a client that reaches a cluster through a proxy, and so sees it as one server. A call that needs other shards aborts
 * the script, even in `pcall`, and the script's writes are rolled back.
 *
 * That needs a copy of each key before its first write. Large values are only frozen, and only at their first write that has no undo
 * commands. Ordinary scripts must not pay for this, so if the source shows that it makes no such call, copying begins with the first write
 * outside the script's own slot.
 *
 * While the script's slot migrates key by key, copies are always made. A call that may need the other node, or that could not be rolled
 * back, postpones the script: its writes are rolled back, and the proxy resends it until the migration is over.
 */
import type { Entry } from '../../data/keyspace/entry.js';
import type { DetachedValue } from '../../data/keyspace/value.js';
import { StreamCheckpoint } from '../../data/value-types/stream/stream-checkpoint.js';
import {
  ALL_SHARD_NAMES,
  allShardCallError,
  ANY_ALL_SHARD_NAME,
  NO_SLOTS,
  scopeOfCall,
} from '../../base/resp/cluster-wide-script-commands.js';
import { BytesMap } from '../../base/resp/bytes-map.js';
import { slotOfRange } from '../../base/resp/key-slot.js';
import type { Request } from '../../base/resp/request.js';
import { MAX_STRING_BYTES } from '../../base/resp/string-limits.js';
import type { Client } from '../server/clients/client.js';
import type { Command } from '../server/dispatch/command.js';
import type { SlotRules, SlotState } from '../server/dispatch/cluster-slot-rules.js';
import { onlyAppends, undoCommandsOf, type UndoCommands } from './undo-commands.js';

/**
 * Matches the harmless parts of a source: a comment line, a call with the literal name of a single-shard command, and the members of the
 * API that call nothing.
 */
const HARMLESS = new RegExp(
  `^[ \\t]*--[^\\]\\r\\n]*$|\\b(?:redis|server)\\.(?:p?call\\s*\\(\\s*['"](?!(?:${ANY_ALL_SHARD_NAME})['"])\\w+['"]\\s*[,)]|(?!p?call)\\w)`,
  'gim',
);
/** The names by which a script can reach the API. */
const REACHES_API = /\b(?:redis|server|_G|getfenv|load|loadstring)\b/;
/** RESTORE needs the value as a payload, as a text, in its request, and decoded. */
const COPIES_IN_RESTORE = 4;
/** Limits the memory of a script's undo commands. For more writes than these, freezing is cheap in comparison. */
const MAX_UNDO_COMMANDS = 256;

/** A script, or the library of a function. */
export interface ScriptOrigin {
  readonly source: string;
}

export interface Undoer {
  /** Returns false if the command has failed. */
  repair(args: readonly string[]): boolean;
}

/** A key as it was before the script's first write to it that has no undo commands. */
interface Original {
  /** Null if the key did not exist. */
  readonly value: DetachedValue | null;
  readonly sizeBytes: number;
  readonly expiresAtMs: number | null;
}

const MISSING: Original = { value: null, sizeBytes: 0, expiresAtMs: null };

const suspicions = new WeakMap<ScriptOrigin, boolean>();
/**
 * The scripts that were postponed before. They are postponed at their first call, so that further attempts write nothing and cause no
 * keyspace events.
 */
const postponed = new WeakSet<ScriptOrigin>();

export class CrossShardGuard {
  /** Whether the script has ended with the error that makes the proxy resend it. */
  isPostponed = false;
  /** Null while no copies are made. */
  private originals: BytesMap<Original> | null = null;
  private readonly copies: DetachedValue[] = [];
  /** The undo commands in the order of the writes. Those of a key precede its copy. */
  private undoLog: { readonly key: string; readonly reversal: UndoCommands }[] = [];
  /** Checkpoints of large streams before the script's first append. They are older than the copies of their keys. */
  private streamCheckpoints: BytesMap<StreamCheckpoint> | null = null;
  private undoCommandCount = 0;
  private hasLastingEffects = false;
  private readonly slot: number;
  private readonly state: SlotState;

  constructor(
    private readonly caller: Client,
    private readonly rules: SlotRules,
    private readonly origin: ScriptOrigin,
    private readonly undoer: Undoer,
  ) {
    const { request } = caller;
    this.slot = request.safeInteger(2) > 0 ? slotOfArgument(request, 3) : NO_SLOTS;
    this.state = this.slot === NO_SLOTS ? 'elsewhere' : rules.stateOf(this.slot);
    if (this.isSlotOpen || isSuspect(origin)) this.originals = new BytesMap();
  }

  release(): void {
    if (this.originals === null) return;
    for (let copy; (copy = this.copies.pop()) !== undefined;) copy.free();
    this.originals = this.streamCheckpoints = null;
    this.undoLog = [];
  }

  /** Called before a command that nothing else refuses. Returns the error that ends the script, or null. */
  admit(command: Command, request: Request): string | null {
    const { name } = command.parent ?? command;
    const { isSlotOpen } = this;
    if (isSlotOpen && (postponed.has(this.origin) || this.mayMissKey(command, request)))
      return this.postpone();
    if (ALL_SHARD_NAMES.has(name)) {
      const scope = scopeOfCall([name, ...request.texts(1)]);
      if (isSlotOpen && scope === this.slot) return this.postpone();
      if (scope !== NO_SLOTS && !this.rules.hasAllKeysOf(scope))
        return this.end(allShardCallError(command.fullName));
    }
    if (command.isWrite) this.copyKeys(command, request);
    else if (command.mayReplicate && command.isPubSub) this.hasLastingEffects = true;
    if (!isSlotOpen || !this.hasLastingEffects) return null;
    // Only this call would have a lasting effect, and it does not run.
    this.hasLastingEffects = false;
    return this.postpone();
  }

  /**
   * Called for a command whose keys this node does not serve. Returns the error that ends the script, or null if the script may continue.
   */
  onForeignKeys(command: Command, request: Request, error: string): string | null {
    if (this.leavesSlot(command, request)) return this.end(`${error}.`);
    return this.isSlotOpen ? this.postpone() : null;
  }

  private get isSlotOpen(): boolean {
    return this.state === 'migrating' || this.state === 'importing';
  }

  /**
   * Whether the source node of the slot may have a key, which is then missing or outdated here. The source has checked only the declared
   * keys.
   */
  private mayMissKey({ routingKeys }: Command, request: Request): boolean {
    if (this.state !== 'importing') return false;
    const { request: call } = this.caller;
    const declared = Array.from({ length: call.safeInteger(2) }, (_, at) => call.text(3 + at));
    const { positions, count } = routingKeys.find(request);
    for (let i = 0; i < count; i++) {
      const key = request.text(positions[i]);
      if (!declared.includes(key) && slotOfArgument(request, positions[i]) === this.slot) return true;
    }
    return false;
  }

  private postpone(): string {
    const error = this.end('ERR The slot of the script is moving, and some of its keys are at another node.');
    if (this.hasLastingEffects) return error;
    postponed.add(this.origin);
    this.isPostponed = true;
    return this.rules.postponementFor(this.caller);
  }

  private end(error: string): string {
    const changed = new BytesMap<true>();
    for (const key of this.streamCheckpoints?.keys() ?? []) {
      if (this.originals?.has(key) === false)
        this.originals.set(key, this.originalOf(this.caller.database.named(key)));
    }
    for (const [key, original] of this.originals ?? [])
      if (!this.restore(key, original)) changed.set(key, true);
    for (const { key, reversal } of this.undoLog.toReversed()) {
      // Undo commands are right only for the state that their write has left.
      for (const [name, ...args] of reversal)
        if (!changed.has(key) && !this.undoer.repair([name, key, ...args])) changed.set(key, true);
    }
    if (changed.size > 0) this.hasLastingEffects = true;
    this.release();
    return `${error} ${this.hasLastingEffects ? 'Earlier calls of the script have taken effect.' : 'Nothing was changed.'}`;
  }

  private leavesSlot({ routingKeys }: Command, request: Request): boolean {
    const { positions, count } = routingKeys.find(request);
    for (let i = 0; i < count; i++) if (slotOfArgument(request, positions[i]) !== this.slot) return true;
    return false;
  }

  private copyKeys(command: Command, request: Request): void {
    if (this.originals === null && !this.leavesSlot(command, request)) {
      this.hasLastingEffects = true;
      return;
    }
    const originals = (this.originals ??= new BytesMap());
    const { positions, count } = command.keys.find(request);
    for (let i = 0; i < count; i++) {
      const key = request.text(positions[i]);
      if (originals.has(key)) continue;
      const entry = this.caller.database.at(request, positions[i]);
      const exists = entry.exists && !entry.isExpired;
      if (exists && onlyAppends(command.fullName, request, entry)) {
        const ends = (this.streamCheckpoints ??= new BytesMap());
        if (!ends.has(key)) ends.set(key, new StreamCheckpoint(entry));
        continue;
      }
      const reversal =
        exists && this.mayUndo(entry) ? undoCommandsOf(command.fullName, request, positions[i], entry) : null;
      if (reversal !== null) {
        if (reversal.length > 0) this.undoLog.push({ key, reversal });
        this.undoCommandCount += reversal.length;
        continue;
      }
      originals.set(key, this.originalOf(entry));
    }
  }

  private originalOf(entry: Entry): Original {
    if (!entry.exists || entry.isExpired) return MISSING;
    const value = entry.freeze();
    this.copies.push(value);
    return { value, sizeBytes: entry.sizeBytes, expiresAtMs: entry.expiresAtMs };
  }

  private mayUndo({ expiresAtMs }: Entry): boolean {
    const { propagation, keyspace } = this.caller.server;
    // The replicas and the AOF get the undo commands, so they must have received the write too.
    if (propagation.audience !== 'all' || this.undoCommandCount >= MAX_UNDO_COMMANDS) return false;
    // Restoring an expire time of this millisecond deletes the key, and the undo commands would create it again.
    return expiresAtMs === null || expiresAtMs > keyspace.nowMs;
  }

  /** Returns false if the key stays changed. */
  private restore(key: string, { value, sizeBytes, expiresAtMs }: Original): boolean {
    if (value === null) return this.undoer.repair(['DEL', key]);
    const { server } = this.caller;
    if (!server.memory.process.tryAllocate(COPIES_IN_RESTORE * sizeBytes)) return false;
    const truncated = this.streamCheckpoints?.get(key)?.truncatedCopyOf(value);
    const payload = server.ports.persistence?.payloadOf(truncated ?? value) ?? null;
    truncated?.free();
    return (
      payload !== null &&
      payload.length <= MAX_STRING_BYTES &&
      this.undoer.repair([
        'RESTORE',
        key,
        String(expiresAtMs ?? 0),
        payload.latin1Slice(),
        'REPLACE',
        'ABSTTL',
      ])
    );
  }
}

/** False only if the source shows the name of each command that it calls, and none is for all shards. */
function isSuspect(origin: ScriptOrigin): boolean {
  let result = suspicions.get(origin);
  if (result === undefined)
    suspicions.set(origin, (result = REACHES_API.test(origin.source.replace(HARMLESS, ' '))));
  return result;
}

function slotOfArgument(request: Request, index: number): number {
  return slotOfRange(request.buffer, request.startOf(index), request.endOf(index));
}
