/**
 * Watches a script of a client that reaches a cluster through a proxy, and takes it for one server. A call that needs other shards ends
 * the script, also in `pcall`, and the script's writes are taken back.
 *
 * That needs a copy of each key before its first write. Ordinary scripts must not pay for it. So copies are made only if the source looks
 * as if it could make such a call, or from the first write outside the script's own slot on.
 *
 * While the script's slot moves key by key, copies are always made. A call that may need the other node, or that could not be taken back,
 * postpones the script: its writes are taken back, and the proxy sends it again until the move is over.
 */
import {
  ALL_SHARD_NAMES,
  allShardCallError,
  ANY_ALL_SHARD_NAME,
  NO_SLOTS,
  scopeOfCall,
} from '../resp/all-shard-calls.js';
import { toLowerAscii } from '../resp/ascii.js';
import { BytesMap } from '../resp/bytes-map.js';
import { slotOfRange } from '../resp/key-slot.js';
import type { Request } from '../resp/request.js';
import type { Client } from '../server/clients/client.js';
import type { Command } from '../server/dispatch/command.js';
import type { SlotRules, SlotState } from '../server/dispatch/slot-rules.js';

/** The copies of one run take this much at most, because each run of a suspect script pays for them. */
const MOST_COPIED_BYTES = 1024 * 1024;
const LONGEST_NAME_BYTES = 10;
/** Such a name as the first argument of a call, in a table or in a variable; or a name that is put together. */
const NAMES_CALL = new RegExp(
  `(?:[({]|[^=~]=|call\\s*,)\\s*(?:['"]|\\[\\[)(?:${ANY_ALL_SHARD_NAME})['"\\]]|call\\s*\\(\\s*['"]\\w*['"]\\s*\\.\\.`,
  'i',
);
const COMPUTES_NAME = /call\s*(?:\(\s*[^\s'"]|,)/;

/** A script, or the library of a function. */
export interface ScriptOrigin {
  readonly source: string;
}

/** Runs the commands that take writes back. */
export interface Undoer {
  /** The result of DUMP for a key that exists; null if there is none. */
  dump(key: string): string | null;
  /** Returns false if the command has failed. */
  repair(words: readonly string[]): boolean;
}

type Suspicion = 'none' | 'by arguments' | 'always';

const suspicions = new WeakMap<ScriptOrigin, Suspicion>();
/** These are postponed at their first call, so that the further attempts write nothing and make no keyspace events. */
const postponed = new WeakSet<ScriptOrigin>();

export class ShardGuard {
  /** The script has ended with the error that makes the proxy send it again. */
  isPostponed = false;
  /** For each key, the command that makes it as it was. Null while no copies are made. */
  private repairs: BytesMap<readonly string[]> | null = null;
  private copiedBytes = 0;
  private hasLastingEffects = false;
  private isExamined = false;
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
    if (this.isSlotOpen) this.repairs = new BytesMap();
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
    // Only this call would have such an effect, and it does not run.
    this.hasLastingEffects = false;
    return this.postpone();
  }

  /** Called for a command whose keys this node does not serve. Returns the error that ends the script, or null if the script may go on. */
  onForeignKeys(command: Command, request: Request, error: string): string | null {
    if (this.leavesSlot(command, request)) return this.end(`${error}.`);
    return this.isSlotOpen ? this.postpone() : null;
  }

  private get isSlotOpen(): boolean {
    return this.state === 'migrating' || this.state === 'importing';
  }

  /** Whether a key that the target of the slot lacks may be at the source. The source has looked only for the declared keys. */
  private mayMissKey({ routingKeys }: Command, request: Request): boolean {
    if (this.state !== 'importing') return false;
    const { database, request: call } = this.caller;
    const declared = Array.from({ length: call.safeInteger(2) }, (_, at) => call.text(3 + at));
    const { positions, count } = routingKeys.find(request);
    for (let i = 0; i < count; i++) {
      const key = request.text(positions[i]);
      const isKnown =
        database.get(key) !== undefined || this.repairs?.has(key) === true || declared.includes(key);
      if (!isKnown && slotOfArgument(request, positions[i]) === this.slot) return true;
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
    for (const words of this.repairs?.values() ?? [])
      if (!this.undoer.repair(words)) this.hasLastingEffects = true;
    this.repairs = null;
    return `${error} ${this.hasLastingEffects ? 'Earlier calls of the script have taken effect.' : 'Nothing was changed.'}`;
  }

  private leavesSlot({ routingKeys }: Command, request: Request): boolean {
    const { positions, count } = routingKeys.find(request);
    for (let i = 0; i < count; i++) if (slotOfArgument(request, positions[i]) !== this.slot) return true;
    return false;
  }

  private copyKeys(command: Command, request: Request): void {
    if (this.repairs === null) {
      const isSuspect = (!this.isExamined && this.isSuspect()) || this.leavesSlot(command, request);
      this.isExamined = true;
      if (isSuspect) this.repairs = new BytesMap();
      else this.hasLastingEffects = true;
    }
    const { repairs } = this;
    if (repairs === null) return;
    const { positions, count } = command.keys.find(request);
    const keys = Array.from({ length: count }, (_, at) => request.text(positions[at]));
    for (const key of keys) {
      const repair = repairs.has(key) ? undefined : this.repairOf(key);
      if (repair === null) this.hasLastingEffects = true;
      else if (repair !== undefined) repairs.set(key, repair);
    }
  }

  /** Null if the key cannot be copied. */
  private repairOf(key: string): readonly string[] | null {
    const entry = this.caller.database.get(key);
    const exists = entry !== undefined && !entry.isExpired;
    this.copiedBytes += exists ? entry.memoryBytes : key.length;
    if (this.copiedBytes > MOST_COPIED_BYTES) return null;
    if (!exists) return ['DEL', key];
    const expiry = String(entry.expiresAtMs ?? 0);
    const payload = this.undoer.dump(key);
    return payload === null ? null : ['RESTORE', key, expiry, payload, 'REPLACE', 'ABSTTL'];
  }

  private isSuspect(): boolean {
    const { origin } = this;
    const { request } = this.caller;
    let suspicion = suspicions.get(origin);
    if (suspicion === undefined) {
      const { source } = origin;
      suspicion = NAMES_CALL.test(source) ? 'always' : COMPUTES_NAME.test(source) ? 'by arguments' : 'none';
      suspicions.set(origin, suspicion);
    }
    if (suspicion !== 'by arguments') return suspicion === 'always';
    for (let i = 3; i < request.count; i++) {
      const isShort = request.endOf(i) - request.startOf(i) <= LONGEST_NAME_BYTES;
      if (isShort && ALL_SHARD_NAMES.has(toLowerAscii(request.text(i)))) return true;
    }
    return false;
  }
}

function slotOfArgument(request: Request, index: number): number {
  return slotOfRange(request.buffer, request.startOf(index), request.endOf(index));
}
