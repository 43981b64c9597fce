/**
 * The replicas that may take over from a master that shuts down.
 *
 * The master probes each one on a separate connection. That shows before any change of role that the master can reach the replica and log
 * in, reveals its `replica-priority`, and shows immediately when the replica's process exits.
 */
import type { CommandLink } from '../../client/command-link.js';
import { infoFields } from '../../client/info.js';
import { ReplyError, type Reply } from '../../client/reply.js';

import type { MemberAddress } from '../../failover/durable/group-record.js';
import type { Server } from '../../engine/server/server.js';
import type { ReplicaSession } from '../master/replica-session.js';
import { openPeerLink } from '../peer-link.js';

/** A replica that has not responded after this time delays no other one. */
export const ANSWER_MS = 100;
/** A replica with a better priority or a lower election penalty has this long to catch up. */
export const PREFERENCE_MS = 1000;
/** A replica that this server has disconnected is back within this time. */
const RETURN_MS = 2000;
/** The priority of a replica that is not permitted to report it. Such a replica comes last. */
const UNKNOWN_PRIORITY = Number.MAX_SAFE_INTEGER;

export interface Successor {
  /** As {@link ReplicaSession.name}. */
  readonly name: string;
  readonly address: MemberAddress;
  link: CommandLink | null;
  /** The replica's `replica-priority`; null until it has responded. */
  priority: number | null;
  /** The replica's `durable-handicap`; lower is better. */
  handicap: number;
  /** Why the replica cannot take over; null if nothing blocks it. */
  obstacle: string | null;
  /** When the replica last had a link to this server. */
  linkedMs: number;
}

export class Successors {
  readonly all: Successor[] = [];
  /** A replica that has become a master without this server's doing. */
  promoted: Successor | null = null;
  private readonly askedMs: number;
  private readonly asked = new Set<ReplicaSession>();

  constructor(
    private readonly server: Server,
    private readonly onChange: () => void,
  ) {
    this.askedMs = server.steadyClock.nowMs();
  }

  /**
   * Probes a replica once. It is probed again only if it has not responded, or has exited, and has come back with a new link.
   * @param blocker a reason against the replica that is known before the probe
   */
  ask(session: ReplicaSession, address: MemberAddress, obstacle: string | null): void {
    if (this.asked.has(session)) return;
    this.asked.add(session);
    const { name } = session;
    const former = this.all.find((each) => each.name === name);
    if (former !== undefined) {
      if (former.link !== null && former.priority !== null) return;
      former.link?.close();
      this.all.splice(this.all.indexOf(former), 1);
    }
    const successor: Successor = {
      name,
      address,
      link: null,
      priority: null,
      handicap: 0,
      obstacle,
      linkedMs: this.server.steadyClock.nowMs(),
    };
    this.all.push(successor);
    this.connect(successor);
  }

  get remaining(): Successor[] {
    return this.all.filter(({ obstacle }) => obstacle === null);
  }

  /** The reasons against the replicas, for the log. */
  get obstacles(): string {
    return this.all.map(({ name, obstacle }) => `${name} ${obstacle ?? 'has not caught up'}`).join(', ');
  }

  /** Whether further responses are not worth waiting for. */
  haveAnswered(waitedMs: number): boolean {
    const answers = this.remaining.map(({ priority }) => priority !== null);
    return !answers.includes(false) || waitedMs >= (answers.includes(true) ? ANSWER_MS : PREFERENCE_MS);
  }

  /** Whether a replica that has all writes may take over now, or a better one is worth waiting for. */
  accepts({ name }: ReplicaSession): boolean {
    const { remaining } = this;
    const { priority: own = null, handicap = 0 } = remaining.find((each) => each.name === name) ?? {};
    const hasFitterRival = remaining.some((each) => each.priority === own && each.handicap < handicap);
    const waitedMs = this.server.steadyClock.nowMs() - this.askedMs;
    return (
      own !== null &&
      (!hasFitterRival || waitedMs >= PREFERENCE_MS) &&
      remaining.every(({ priority }) =>
        priority === null ? waitedMs >= ANSWER_MS : priority >= own || waitedMs >= PREFERENCE_MS,
      )
    );
  }

  /** Finds out what has become of the replicas that have no link to this server any more. */
  noteLinked(names: ReadonlySet<string>): void {
    const nowMs = this.server.steadyClock.nowMs();
    for (const successor of this.remaining) {
      if (names.has(successor.name)) successor.linkedMs = nowMs;
      else if (nowMs - successor.linkedMs > RETURN_MS) {
        successor.obstacle = 'has left this master';
        this.onChange();
      } else {
        successor.link?.send(['INFO', 'replication'], (reply) => {
          if (infoFields(reply).get('role') === 'master') this.notePromoted(successor);
        });
      }
    }
  }

  close(): void {
    for (const { link } of this.all) link?.close();
  }

  private notePromoted(successor: Successor): void {
    this.server.beginTurn();
    if (successor.obstacle === null) this.promoted = successor;
    this.onChange();
  }

  private connect(successor: Successor): void {
    let hasAnswered = false;
    const settle = (change: Partial<Successor>): void => {
      this.server.beginTurn();
      Object.assign(successor, change, { obstacle: successor.obstacle ?? change.obstacle ?? null });
      this.onChange();
    };
    const takePriority = (priority: number): void =>
      settle({ priority, obstacle: priority === 0 ? 'has priority 0' : null });
    const takeError = (reply: Reply): void => {
      if (reply instanceof ReplyError && reply.code !== 'NOPERM')
        settle({ obstacle: `replies ${reply.message}` });
    };
    const onClose = (): void => {
      // Sentinels disconnect the clients of a replica whenever they reconfigure it.
      if (hasAnswered && successor.obstacle === null) this.connect(successor);
      else settle({ link: null, obstacle: 'cannot be reached' });
    };
    const link = openPeerLink(this.server, successor.address, onClose, takeError);
    successor.link = link;
    link.send(['PING'], takeError);
    if (this.server.config.values['min-replicas-to-acknowledge'] > 0) {
      link.send(['REPLCONF', 'handicap', '?'], (told) => {
        if (typeof told === 'number') successor.handicap = told;
      });
    }
    link.send(['INFO', 'replication'], (reply) => {
      hasAnswered = true;
      const fields = infoFields(reply);
      if (fields.get('role') === 'slave') takePriority(priorityIn(fields.get('slave_priority')));
      else if (fields.has('role')) this.notePromoted(successor);
      // The user for replication is often allowed nothing but PING, REPLCONF and PSYNC.
      else link.send(['REPLCONF', 'replica-priority', '?'], (told) => takePriority(priorityIn(told)));
    });
  }
}

function priorityIn(value: Reply | undefined): number {
  return /^[0-9]{1,10}$/.test(String(value)) ? Number(value) : UNKNOWN_PRIORITY;
}
