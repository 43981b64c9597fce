/**
 * The replicas that may take over from a master that shuts down.
 *
 * The master probes each one on a separate connection. That shows before any change of role that the master can reach the replica and log
 * in, reveals its `replica-priority`, and shows immediately when the replica's process exits.
 */
import type { CommandLink } from '../../client/command-link.js';
import { infoFields } from '../../client/info.js';
import { ReplyError, type Reply } from '../../client/reply.js';

import type { MemberAddress } from '../../failover/durable/membership-record.js';
import type { Server } from '../../engine/server/server.js';
import type { ReplicaSession } from '../master/replica-session.js';
import { openPeerLink } from '../peer-link.js';

/** A replica that has not responded after this time delays no other one. */
export const RESPONSE_TIMEOUT_MS = 100;
/** A replica with a better priority or a lower election penalty has this long to catch up. */
export const PREFERRED_REPLICA_WAIT_MS = 1000;
/** A replica that this server has disconnected is back within this time. */
const RECONNECT_TIMEOUT_MS = 2000;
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
  electionPenalty: number;
  blocker: string | null;
  /** When the replica last had a link to this server. */
  linkedMs: number;
}

export class SuccessorCandidates {
  readonly all: Successor[] = [];
  /** A replica that has become a master without this server's doing. */
  promoted: Successor | null = null;
  private readonly probedAtMs: number;
  private readonly probed = new Set<ReplicaSession>();

  constructor(
    private readonly server: Server,
    private readonly onChange: () => void,
  ) {
    this.probedAtMs = server.steadyClock.nowMs();
  }

  /**
   * Probes a replica once. It is probed again only if it has not responded, or has exited, and has come back with a new link.
   * @param blocker a reason against the replica that is known before the probe
   */
  probe(session: ReplicaSession, address: MemberAddress, blocker: string | null): void {
    if (this.probed.has(session)) return;
    this.probed.add(session);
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
      electionPenalty: 0,
      blocker,
      linkedMs: this.server.steadyClock.nowMs(),
    };
    this.all.push(successor);
    this.connect(successor);
  }

  get remaining(): Successor[] {
    return this.all.filter(({ blocker }) => blocker === null);
  }

  get blockersText(): string {
    return this.all.map(({ name, blocker }) => `${name} ${blocker ?? 'has not caught up'}`).join(', ');
  }

  /** Whether further responses are not worth waiting for. */
  haveResponded(waitedMs: number): boolean {
    const responded = this.remaining.map(({ priority }) => priority !== null);
    return (
      !responded.includes(false) ||
      waitedMs >= (responded.includes(true) ? RESPONSE_TIMEOUT_MS : PREFERRED_REPLICA_WAIT_MS)
    );
  }

  /** Whether a replica that has all writes may take over now, or a better one is worth waiting for. */
  accepts({ name }: ReplicaSession): boolean {
    const { remaining } = this;
    const { priority: candidatePriority = null, electionPenalty = 0 } =
      remaining.find((each) => each.name === name) ?? {};
    const hasFitterRival = remaining.some(
      (each) => each.priority === candidatePriority && each.electionPenalty < electionPenalty,
    );
    const waitedMs = this.server.steadyClock.nowMs() - this.probedAtMs;
    return (
      candidatePriority !== null &&
      (!hasFitterRival || waitedMs >= PREFERRED_REPLICA_WAIT_MS) &&
      remaining.every(({ priority }) =>
        priority === null
          ? waitedMs >= RESPONSE_TIMEOUT_MS
          : priority >= candidatePriority || waitedMs >= PREFERRED_REPLICA_WAIT_MS,
      )
    );
  }

  /** Finds out what has become of the replicas that have no link to this server any more. */
  updateLinked(names: ReadonlySet<string>): void {
    const nowMs = this.server.steadyClock.nowMs();
    for (const successor of this.remaining) {
      if (names.has(successor.name)) successor.linkedMs = nowMs;
      else if (nowMs - successor.linkedMs > RECONNECT_TIMEOUT_MS) {
        successor.blocker = 'has left this master';
        this.onChange();
      } else {
        successor.link?.send(['INFO', 'replication'], (reply) => {
          if (infoFields(reply).get('role') === 'master') this.onPromoted(successor);
        });
      }
    }
  }

  close(): void {
    for (const { link } of this.all) link?.close();
  }

  private onPromoted(successor: Successor): void {
    this.server.beginTurn();
    if (successor.blocker === null) this.promoted = successor;
    this.onChange();
  }

  private connect(successor: Successor): void {
    let hasResponded = false;
    const settle = (change: Partial<Successor>): void => {
      this.server.beginTurn();
      Object.assign(successor, change, { obstacle: successor.blocker ?? change.blocker ?? null });
      this.onChange();
    };
    const onPriority = (priority: number): void =>
      settle({ priority, blocker: priority === 0 ? 'has priority 0' : null });
    const onError = (reply: Reply): void => {
      if (reply instanceof ReplyError && reply.code !== 'NOPERM')
        settle({ blocker: `replies ${reply.message}` });
    };
    const onClose = (): void => {
      // Sentinels disconnect the clients of a replica whenever they reconfigure it.
      if (hasResponded && successor.blocker === null) this.connect(successor);
      else settle({ link: null, blocker: 'cannot be reached' });
    };
    const link = openPeerLink(this.server, successor.address, onClose, onError);
    successor.link = link;
    link.send(['PING'], onError);
    if (this.server.config.isDurable) {
      link.send(['REPLCONF', 'handicap', '?'], (reported) => {
        if (typeof reported === 'number') successor.electionPenalty = reported;
      });
    }
    link.send(['INFO', 'replication'], (reply) => {
      hasResponded = true;
      const fields = infoFields(reply);
      if (fields.get('role') === 'slave') onPriority(priorityIn(fields.get('slave_priority')));
      else if (fields.has('role')) this.onPromoted(successor);
      // The user for replication is often allowed nothing but PING, REPLCONF and PSYNC.
      else link.send(['REPLCONF', 'replica-priority', '?'], (reported) => onPriority(priorityIn(reported)));
    });
  }
}

function priorityIn(value: Reply | undefined): number {
  return /^[0-9]{1,10}$/.test(String(value)) ? Number(value) : UNKNOWN_PRIORITY;
}
