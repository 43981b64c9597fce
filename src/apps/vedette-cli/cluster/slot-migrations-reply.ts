/** Parses the reply of CLUSTER GETSLOTMIGRATIONS. Pure. */
import type { Reply } from '../../../client/reply.js';

/** An outgoing slot migration of the node that replies. */
export interface SlotExportEntry {
  readonly name: string;
  readonly ranges: string;
  readonly state: string;
  readonly message: string;
}

export function parseSlotExports(reply: Reply): SlotExportEntry[] {
  return (Array.isArray(reply) ? reply : []).flatMap((fields) => {
    if (!Array.isArray(fields)) return [];
    const valueOf = (name: string): string => String(fields[fields.indexOf(name) + 1]);
    if (valueOf('operation') !== 'EXPORT') return [];
    return {
      name: valueOf('name'),
      ranges: valueOf('slot_ranges'),
      state: valueOf('state'),
      message: valueOf('message'),
    };
  });
}

export function isRunning({ state }: SlotExportEntry): boolean {
  return state !== 'success' && state !== 'failed' && state !== 'cancelled';
}

export function lacksMemory({ message }: SlotExportEntry): boolean {
  return /\bOOM\b/.test(message);
}
