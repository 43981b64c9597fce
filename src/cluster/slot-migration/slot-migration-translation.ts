/**
 * Translates the slot migration commands that Redis 8 and Valkey masters replicate into slot move records (slot-move-records.ts). A replica then
 * hides the keys of an import, and knows the state of each move if it is promoted. Pure.
 *
 * These masters delete the keys of a failed import themselves, before or right after they announce its end.
 */
import { VALKEY_IMPORT_FIELD } from '../../engine/persistence/rdb/reader.js';
import { REDIS_MOVE_FIELD } from '../../engine/persistence/snapshot/snapshot-frame.js';
import { isWord, toLowerAscii } from '../../base/resp/ascii.js';

/** The final states of a Redis migration task. */
const FINAL_STATES: ReadonlySet<string> = new Set(['completed', 'failed', 'canceled']);
/** A snapshot of Valkey does not name the source of an import. */
const UNKNOWN_SOURCE = '-';

/**
 * The records for CLUSTER SYNCSLOTS. Only the start and the end of a move produce records.
 * @param args the arguments after SYNCSLOTS
 */
export function syncSlotsRecords(args: readonly string[]): string[] {
  const valueOf = (name: string): string => args[args.findIndex((word) => isWord(word, name)) + 1];
  switch (toLowerAscii(args[0])) {
    case 'conf':
      return isWord(args[1] ?? '', 'asm-task') ? redisTaskRecords(args[2] ?? '') : [];
    case 'establish': {
      const bounds = args.slice(args.findIndex((word) => isWord(word, 'slotsrange')) + 1);
      const ranges = bounds.flatMap((first, at) => (at % 2 === 0 ? [`${first}-${bounds[at + 1]}`] : []));
      return [`begin ${valueOf('name')} ${valueOf('source')} ${ranges.join(' ')}`];
    }
    case 'finish':
      return [endOf(valueOf('name'), isWord(valueOf('state') ?? '', 'success'))];
    default:
      return [];
  }
}

/**
 * The records for CLUSTER SETSLOT, which Valkey propagates to its replicas. The new owner of a slot is announced on the bus.
 * @param peerId the node that the command names, if any
 */
export function setSlotRecords(masterId: string, slot: number, action: string, peerId: string): string[] {
  const kind = toLowerAscii(action);
  const isOpen = kind === 'migrating' || kind === 'importing';
  return [`author ${masterId}`, isOpen ? `${kind} ${peerId} ${slot}-${slot}` : `closed ${slot}-${slot}`];
}

/** The records for the imports that were running when a snapshot was taken. */
export function snapshotRecords(fields: ReadonlyMap<string, string>): string[] {
  const imports = fields.get(VALKEY_IMPORT_FIELD)?.split('\n') ?? [];
  return [
    ...imports.map((line) => `begin ${line.replace(' ', ` ${UNKNOWN_SOURCE} `)}`),
    ...redisTaskRecords(fields.get(REDIS_MOVE_FIELD) ?? ''),
  ];
}

/** @param task `id:source:target:operation:state:ranges` */
function redisTaskRecords(task: string): string[] {
  const [name, sourceId, , operation, state, ranges] = task.split(':');
  if (operation !== 'import') return [];
  return [
    FINAL_STATES.has(state) ? endOf(name, state === 'completed') : `begin ${name} ${sourceId} ${ranges}`,
  ];
}

function endOf(name: string, hasSucceeded: boolean): string {
  return `${hasSucceeded ? 'taken' : 'dropped'} ${name}`;
}
