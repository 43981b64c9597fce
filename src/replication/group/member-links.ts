/** The connections on which this server sends REPLCONF PREPARE to other members of its durable group. */
import type { CommandLink } from '../../client/command-link.js';
import { GIVE_UP_MS } from '../../failover/durable/timeouts.js';
import { announcedReplicationPort } from '../announced-port.js';
import { parseVoterStatus, type ReceivedStatus } from '../../failover/durable/voter-status.js';
import {
  formatAddress,
  type GroupRecord,
  type MemberAddress,
} from '../../failover/durable/membership-record.js';
import { storedTerm } from '../../failover/durable/history-position.js';
import { onlyInSyncServerOf } from '../../failover/durable/quorum.js';
import type { PollResult } from '../../failover/durable/state-machine-types.js';
import type { Term } from '../../failover/durable/term.js';
import { formatVoteRequest } from '../../failover/durable/voter.js';
import type { Aof } from '../../engine/persistence/aof/aof.js';
import type { Timer } from '../../base/platform/platform.js';
import type { Server } from '../../engine/server/server.js';
import { openPeerLink } from '../peer-link.js';

type ResponseCallback = (result: ReceivedStatus | Extract<PollResult, string>, peerHost?: string) => void;

interface MemberLink {
  readonly link: CommandLink;
  readonly waiting: ResponseCallback[];
  /** The timer that closes a link whose handshake is slow; null for any other link. */
  expiry: Timer | null;
}

export class MemberLinks {
  private readonly links = new Map<string, MemberLink>();

  constructor(
    private readonly server: Server,
    private readonly aof: Aof | null = null,
  ) {}

  poll(address: MemberAddress, term: Term, leading: GroupRecord | null, done: ResponseCallback): void {
    const { link, waiting } = this.links.get(formatAddress(address)) ?? this.connect(address);
    waiting.push(done);
    const port = announcedReplicationPort(this.server.config.values);
    const syncedOffset = leading === null ? undefined : this.syncedOffsetIn(leading);
    link.send(
      ['REPLCONF', 'PREPARE', ...formatVoteRequest({ term, leading, syncedOffset, port })],
      (reply) => {
        waiting.shift()?.(
          (typeof reply === 'string' ? parseVoterStatus(reply) : null) ?? 'refused',
          link.remoteAddress,
        );
      },
    );
  }

  /**
   * Ends a poll. On a busy machine, or to a distant member, a handshake can take longer than any poll. Such a link is kept for the next
   * polls, because no election would ever end otherwise. It may still deliver responses to its old requests.
   */
  endPoll(): void {
    for (const [name, member] of this.links) {
      if (member.link.isShakingHands)
        member.expiry ??= this.server.platform.timers.after(GIVE_UP_MS, () => this.lose(name));
      else if (member.expiry === null) this.drop(name);
    }
  }

  /** The callbacks of pending requests are not called. */
  close(): void {
    for (const name of this.links.keys()) this.drop(name);
  }

  private syncedOffsetIn(record: GroupRecord): number | undefined {
    const mark = onlyInSyncServerOf(record) === null ? null : this.aof?.syncedMark;
    return mark?.term === storedTerm(record) ? mark.offset : undefined;
  }

  private lose(name: string): void {
    for (const done of this.drop(name)) done('unreachable');
  }

  /** Closes a link, and returns the callbacks of its pending requests. */
  private drop(name: string): readonly ResponseCallback[] {
    const member = this.links.get(name);
    this.links.delete(name);
    member?.expiry?.cancel();
    member?.link.close();
    return member?.waiting ?? [];
  }

  private connect(address: MemberAddress): MemberLink {
    const name = formatAddress(address);
    const link = openPeerLink(this.server, address, () => this.lose(name));
    const member = { link, waiting: [], expiry: null };
    this.links.set(name, member);
    return member;
  }
}
