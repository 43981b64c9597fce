/**
 * Replica migration: moves this replica to a master that has lost all its replicas, if rules/replica-migration-choice.ts selects it. That discards
 * the replica's data, so with `data-loss-guards` it first needs a working link to its master, and fresh PONGs from the nodes that stay.
 */
import type { Replication } from '../../replication/replication.js';
import type { BusMessageSender } from '../messaging/bus-message-sender.js';
import type { NodeContext } from '../node-context.js';
import type { LocalRole } from './local-role.js';
import { chooseMigration, keepsDataWithoutMe } from '../rules/replica-migration-choice.js';

/** After this time a PONG no longer proves that a node is up, and the nodes are pinged again. */
const RESPONSE_TTL_MS = 1000;
const CHECK_MS = 100;

export class ReplicaMigration {
  private requestedAtMs = -Infinity;

  constructor(
    private readonly context: NodeContext,
    private readonly dependencies: { readonly messenger: BusMessageSender; readonly role: LocalRole },
    private readonly replication: Replication,
  ) {}

  /** Returns when to run again. */
  run(nowMs: number): number {
    const { context } = this;
    const { values, view } = context;
    const barrier = values['cluster-migration-barrier'];
    const { target, againMs } = chooseMigration(view, nowMs, {
      // A durable replica never migrates, because it would discard a copy of acknowledged writes.
      isAllowed: values['cluster-allow-replica-migration'] && !this.replication.group.isEnabled,
      barrier,
    });
    if (target === null) return againMs ?? Infinity;
    if (values['data-loss-guards'] && !this.mayLeave(nowMs, barrier)) return nowMs + CHECK_MS;
    context.log.notice(`Migrating to orphaned master ${target.id}`);
    this.dependencies.role.follow(target);
    context.store.saveBeforeSending();
    return nowMs;
  }

  private mayLeave(nowMs: number, barrier: number): boolean {
    const { context } = this;
    const { myself } = context.view;
    const { master } = myself;
    if (master === null || this.replication.asReplica?.link.isUp !== true) return false;
    if (nowMs - this.requestedAtMs < RESPONSE_TTL_MS)
      return keepsDataWithoutMe(context.view, this.requestedAtMs, barrier);
    this.requestedAtMs = nowMs;
    for (const node of [master, ...master.replicas])
      if (node !== myself) this.dependencies.messenger.ping(node);
    return false;
  }
}
