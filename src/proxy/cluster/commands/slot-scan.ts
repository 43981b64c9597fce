/**
 * SCAN in slot order. Its cursor names a slot, so it survives slot moves and failovers. A scan switches to this order when the cluster
 * changes during it (scan.ts). It does not start in this order, because large slots cost a node more here.
 */
import { pushAll } from '../../../base/platform/arrays.js';
import { isWord, toLowerAscii } from '../../../base/resp/ascii.js';
import { matchesGlob } from '../../../base/resp/glob.js';
import { keySlot, SLOT_COUNT } from '../../../base/resp/key-slot.js';
import { Kind } from '../../commands/kinds.js';
import { beginningOf, elementsOf, errorTextOf, isErrorReply } from '../../framing/reply-scanner.js';
import type { Shard } from '../map/shard.js';
import type { MultiStepCommand } from './multi-step-command.js';
import { aggregate, bulk, integerIn, textIn } from './replies.js';

/** A cursor has 14 bits for the slot, and 37 for the position inside it (engine/commands/generic/slot-scan.ts). */
const POSITION_BITS = 37n;
/** No cursor of scan.ts has both of these bits, because the cursors of a Vedette node are even. */
const LOW_MARK = 1n << 21n;
const HIGH_MARK = 1n << 52n;
const DEFAULT_COUNT = 10;
/** The key limit for stock nodes, which can only list an entire slot. */
const MAX_LISTED_KEYS = 100_000;
const MAX_LISTED_SLOTS = 256;

export function isSlotCursor(cursor: bigint): boolean {
  return cursor >> 52n === 1n && (cursor & LOW_MARK) !== 0n;
}

/** One SCAN call of a client. It queries the nodes until they have visited COUNT keys. */
export class SlotScan {
  private slot = 0;
  private position = 0;
  private visited = 0;
  private readonly keys: Buffer[] = [];
  private readonly options = new Map<string, string>();

  /**
   * @param cursor null to start
   * @param giveUp called instead of ending the job if a node cannot list its slots
   */
  constructor(
    private readonly job: MultiStepCommand,
    cursor: bigint | null,
    private readonly giveUp: () => void,
  ) {
    const { args } = job;
    for (let at = 2; at < args.length; at += 2) this.options.set(toLowerAscii(args[at]), args[at + 1] ?? '');
    if (cursor === null) return;
    const value = (((cursor - HIGH_MARK) >> 22n) << 21n) + (cursor & (LOW_MARK - 1n));
    this.slot = Number(value >> POSITION_BITS);
    this.position = Number(value & ((1n << POSITION_BITS) - 1n));
  }

  /** @param width how many slots to list at a node that cannot scan them */
  step(width = 1): void {
    const { owners } = this.job.routing.map;
    while (this.slot < SLOT_COUNT && owners.of(this.slot) === null) this.slot++;
    const owner = this.slot < SLOT_COUNT ? owners.of(this.slot) : null;
    const count = Math.max(1, Number(this.options.get('count') ?? DEFAULT_COUNT));
    if (owner === null || this.visited >= count) this.end();
    else if (owner.supportsProxyFeatures) this.scan();
    else this.list(owner, width);
  }

  private get hasValidOptions(): boolean {
    const isValid = ([name, value]: [string, string]): boolean =>
      name === 'count' ? /^[1-9][0-9]*$/.test(value) : name === 'match' || name === 'type';
    return this.job.args.length % 2 === 0 && [...this.options].every(isValid);
  }

  private end(): void {
    const value = (BigInt(this.slot) << POSITION_BITS) + BigInt(this.position);
    const cursor = HIGH_MARK + ((value >> 21n) << 22n) + LOW_MARK + (value & (LOW_MARK - 1n));
    this.job.end(aggregate([bulk(this.slot === SLOT_COUNT ? '0' : String(cursor)), aggregate(this.keys)]));
  }

  /** The node redirects this command like one for a key of the slot. */
  private scan(): void {
    const { job, slot, position, visited } = this;
    const args = ['SCAN', 'SLOTS', ...[slot, position, visited].map(String), ...job.args.slice(2)];
    job.request([{ to: slot, args, kind: Kind.Read, isMovable: false }], ([{ reply, lane }]) => {
      // The slot has moved to a node that cannot scan by slot.
      if (lane !== null && errorTextOf(reply) === 'ERR invalid cursor') return this.listAgain(lane.shard);
      if (isErrorReply(reply)) return job.end(reply);
      const elements = elementsOf(reply);
      [this.slot, this.position, this.visited] = elements.slice(0, 3).map(integerIn);
      pushAll(this.keys, elementsOf(elements[3]));
      this.step();
    });
  }

  private listAgain(shard: Shard): void {
    this.position = 0;
    this.job.withFreshMap(() => this.list(this.job.routing.map.owners.of(this.slot) ?? shard, 1));
  }

  /** Reads whole slots with CLUSTER GETKEYSINSLOT. The result counts for the slots whose keys a fresh map shows nowhere else. */
  private list(owner: Shard, width: number): void {
    const { job } = this;
    const { map } = job.routing;
    // Let a node produce the error for invalid options.
    if (!this.hasValidOptions) return this.giveUp();
    // Start over, because for a node that cannot scan by slot the cursor may be one from scan.ts.
    if (this.position !== 0) this.slot = this.position = 0;
    const holdersOf = (slot: number): Shard[] => [
      map.owners.of(slot) ?? owner,
      ...map.masters.filter(({ importing }) => importing.includes(slot)),
    ];
    const slots = Array.from({ length: Math.min(width, SLOT_COUNT - this.slot) }, (_, at) => this.slot + at);
    const holders = slots.map(holdersOf);
    const found = slots.map((): Buffer[] => []);
    // Keys move from the owner to the target, so they are read in that order.
    const read = (isOwner: boolean, then: () => void): void => {
      const requests = slots.flatMap((slot, at) =>
        (isOwner ? holders[at].slice(0, 1) : holders[at].slice(1)).map((to) => ({
          to,
          args: ['CLUSTER', 'GETKEYSINSLOT', String(slot), String(MAX_LISTED_KEYS)],
          kind: Kind.Read,
          isMovable: false,
        })),
      );
      job.request(requests, (responses) => {
        for (const { request, reply, lane } of responses) {
          if (lane === null) return job.end(reply);
          if (isErrorReply(reply) || parseInt(beginningOf(reply).slice(1)) >= MAX_LISTED_KEYS)
            return this.giveUp();
          pushAll(found[Number(request.args[2]) - slots[0]], elementsOf(reply));
        }
        then();
      });
    };
    const accept = (): void => {
      const moved = slots.findIndex(
        (slot, at) => !holdersOf(slot).every((shard) => holders[at].includes(shard)),
      );
      const valid = moved < 0 ? found : found.slice(0, moved);
      const keys = valid.flat();
      this.slot += valid.length;
      this.visited += keys.length;
      this.filter(keys, () => this.step(Math.min(MAX_LISTED_SLOTS, 2 * width)));
    };
    read(true, () => read(false, () => job.withFreshMap(accept)));
  }

  /** Applies MATCH and TYPE, as SCAN does. */
  private filter(keys: readonly Buffer[], then: () => void): void {
    const { job, options } = this;
    const [pattern, type] = [options.get('match'), options.get('type')];
    const matching = keys.filter((key) => pattern === undefined || matchesGlob(pattern, textIn(key)));
    if (type === undefined) {
      pushAll(this.keys, matching);
      return then();
    }
    const requests = matching
      .map(textIn)
      .map((key) => ({ to: keySlot(key), args: ['TYPE', key], kind: Kind.Read, isMovable: false }));
    job.request(requests, (responses) => {
      if (responses.some(({ reply }) => isErrorReply(reply))) return this.giveUp();
      pushAll(
        this.keys,
        matching.filter((_, at) => isWord(type, errorTextOf(responses[at].reply))),
      );
      then();
    });
  }
}
