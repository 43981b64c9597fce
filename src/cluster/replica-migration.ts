/**
 * Replica migration: moves this replica to a master that has lost all its replicas, if rules/migration-choice.ts selects it. That discards
 * the replica's data, so with `data-loss-guards` it first needs a working link to its master, and fresh PONGs from the nodes that stay.
 */
import type { Replication } from '../replication/replication.js';
import type { Messenger } from './messenger.js';
import type { NodeContext } from './node-context.js';
import type { OwnRole } from './own-role.js';
import { chooseMigration, keepsDataWithoutMe } from './rules/migration-choice.js';

/** After this time a PONG no longer proves that a node is up, and the nodes are pinged again. */
const ANSWER_MS = 1000;
const CHECK_MS = 100;

export class ReplicaMigration {
  private askedAtMs = -Infinity;

  constructor(
    private readonly context: NodeContext,
    private readonly parts: { readonly messenger: Messenger; readonly role: OwnRole },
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
    this.parts.role.follow(target);
    context.store.saveBinding();
    return nowMs;
  }

  private mayLeave(nowMs: number, barrier: number): boolean {
    const { context } = this;
    const { myself } = context.view;
    const { master } = myself;
    if (master === null || this.replication.role?.link.isUp !== true) return false;
    if (nowMs - this.askedAtMs < ANSWER_MS) return keepsDataWithoutMe(context.view, this.askedAtMs, barrier);
    this.askedAtMs = nowMs;
    for (const node of [master, ...master.replicas]) if (node !== myself) this.parts.messenger.ping(node);
    return false;
  }
}
