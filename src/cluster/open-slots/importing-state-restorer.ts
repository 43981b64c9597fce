/**
 * Sets migrating slots to IMPORTING at their target again after a failover at either end, because a successor's dataset can be older than
 * the other end's. A target that is not importing replies to each ASK redirection with MOVED, so clients could not write new keys.
 */
import type { Server } from '../../engine/server/server.js';
import type { NodeContext } from '../node-context.js';
import { TargetNodeLink } from '../slot-migration/target-node-link.js';
import type { KnownNode } from '../view/node.js';
import { SlotSet } from '../view/slots.js';

/** The retry delay. A target refuses while it is loading, and until it has learned of the source's failover. */
export const RETRY_MS = 200;
/** After this many refusals the cause is assumed to be lasting, such as missing permissions of `masteruser`. */
const QUICK_RETRIES = 25;
export const SLOW_RETRY_MS = 5000;

export class ImportingStateRestorer {
  /** The slots that their target has not confirmed yet. */
  readonly slots = new SlotSet();
  private readonly links = new Map<KnownNode, TargetNodeLink>();
  private dueMs = -Infinity;
  private refusals = 0;

  constructor(
    private readonly server: Server,
    private readonly context: NodeContext,
  ) {}

  /** Returns the next deadline. */
  runDue(nowMs: number): number {
    if (this.slots.size === 0 && this.links.size === 0) return Infinity;
    if (nowMs < this.dueMs) return this.dueMs;
    const { view, nodeTimeoutMs } = this.context;
    const shares = view.migratingTo.byPeer(this.slots);
    const silentSinceMs = this.server.steadyClock.nowMs() - nodeTimeoutMs;
    for (const [target, { lastContactMs }] of this.links)
      if (!shares.has(target) || lastContactMs < silentSinceMs) this.end(target);
    this.slots.clear();
    for (const [target, slots] of shares) {
      this.slots.addAll(slots);
      if (target.isMaster && target.isUsable && !this.links.has(target)) this.connect(target);
    }
    if (shares.size === 0) this.refusals = 0;
    this.dueMs = nowMs + (this.refusals > QUICK_RETRIES ? SLOW_RETRY_MS : RETRY_MS);
    return this.dueMs;
  }

  close(): void {
    for (const target of this.links.keys()) this.end(target);
  }

  private connect(target: KnownNode): void {
    const end = (): void => this.end(target);
    const onRefused = (text: string): void => {
      if (this.refusals++ === QUICK_RETRIES)
        this.context.log.warning(
          `Node ${target.id} does not import the open slots: ${text}. Use --cluster fix.`,
        );
      end();
    };
    const owner = {
      onReady: () => this.sendSetSlotImporting(target),
      onRefused,
      onLost: end,
      onDrain: () => undefined,
    };
    this.links.set(target, new TargetNodeLink(this.server, target, owner));
  }

  private sendSetSlotImporting(target: KnownNode): void {
    const { migratingTo, myself } = this.context.view;
    const link = this.links.get(target);
    for (const slot of migratingTo.byPeer(this.slots).get(target) ?? [])
      link?.send(['CLUSTER', 'SETSLOT', String(slot), 'IMPORTING', myself.id], () => this.slots.delete(slot));
  }

  private end(target: KnownNode): void {
    this.links.get(target)?.close();
    this.links.delete(target);
  }
}
