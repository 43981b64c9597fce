/**
 * The rules of cluster mode that the server's own components need. The cluster sets them on the server. Without them a script may use any
 * key.
 */
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../clients/client.js';
import type { Command } from './command.js';

export interface ScriptSlots {
  /** True if the script is an EVAL without declared flags, or if its flags allow keys of several slots. */
  readonly allowsCrossSlotKeys: boolean;
  /** The slot of the keys used so far, -1 before the first one. The rules set it. */
  slot: number;
}

/** `migrating`: this node owns the slot, and some of its keys may be at the target. */
export type SlotState = 'owned' | 'migrating' | 'importing' | 'elsewhere';

export interface SlotRules {
  readonly nodeId: string;
  stateOf(slot: number): SlotState;
  /** Whether no other node can have keys of a slot. A negative number stands for all slots. */
  hasAllKeysOf(slot: number): boolean;
  /** The error that sends a client to the owner of a slot, or from the owner to the target. */
  redirectionFor(client: Client, slot: number): string;
  /** The error that makes a proxy send the command again later, because the keys of its slot are on two nodes. */
  postponementFor(client: Client): string;
  /** Called when keys have migrated to another node, before the clients that wait for their deletion are served. */
  onKeysMoved(): void;
  /** The error, with its code, for a command of a script that may not use its keys on this node; otherwise null. */
  scriptRefusal(caller: Client, command: Command, request: Request, script: ScriptSlots): string | null;
}
