/**
 * A client of the proxy that waits in XREAD with `$` or `+`, each time for a new stream. When a server has blocked it, a second
 * connection adds entries until the reader has one. Some entries are large, so that they take the further connections of a shared link.
 */
import type { CommandLink } from '../../../src/client/command-link.js';
import { ReplyError, type Reply } from '../../../src/client/reply.js';
import { oneOf } from '../plan/draw.js';
import { keptByProxyBytes } from '../plan/knobs.js';
import type { Span } from '../run/loss-windows.js';
import { ProxyUser } from './proxy-user.js';

export interface BlockedRead extends Span {
  readonly args: readonly string[];
  /** The first entry that was added while the reader was blocked, and acknowledged; null if the read has its reply before that. */
  readonly awaitedId: number | null;
  /** The first entry in the reply. */
  readonly id: number;
}

/** The id of the entry that a stream may have before the read. */
export const OLD_ID = 1;
const VALUE_BYTES = [1, 1, 1, 1, 1, 1, 5000, 40_000];

interface Round {
  readonly key: string;
  readonly sentMs: number;
  phase: 'preparing' | 'sent' | 'blocked' | 'answered';
  lastId: number;
  awaitedId: number | null;
}

export class BlockedReader extends ProxyUser {
  private reader: CommandLink | null = null;
  private round: Round | null = null;
  private roundCount = 0;

  override get awaitsLastReplies(): boolean {
    const { round, scene } = this;
    if (super.awaitsLastReplies) return true;
    if (!scene.areClientsStopped || round?.phase !== 'blocked' || round.awaitedId === null) return false;
    return scene.lossWindows.judge()({ sentMs: round.sentMs, repliedAtMs: scene.nowMs }) === null;
  }

  protected send(writer: CommandLink): void {
    const { round } = this;
    if (writer.pendingCount > 0) return;
    if (round === null) return this.begin(writer);
    if (round.phase === 'answered') {
      this.round = null;
      writer.send(['DEL', round.key], null);
    } else if (round.phase === 'blocked') {
      this.add(writer, round);
    } else if (this.isBlocked(round.key) && this.process.random.fraction() < 0.2) {
      round.phase = 'blocked';
    }
  }

  private begin(writer: CommandLink): void {
    const { random } = this.process;
    const key = `${oneOf(random, this.tags)}stream-${++this.roundCount}`;
    const round: Round = (this.round = {
      key,
      sentMs: this.scene.nowMs,
      phase: 'preparing',
      lastId: OLD_ID,
      awaitedId: null,
    });
    if (random.fraction() < 0.5) return this.read(round, oneOf(random, ['$', '+']));
    writer.send(['XADD', key, String(OLD_ID), 'field', 'old'], () => this.read(round, '$'));
  }

  private read(round: Round, sign: string): void {
    const args = ['XREAD', 'BLOCK', '0', 'STREAMS', round.key, sign];
    round.phase = 'sent';
    (this.reader ??= this.connect()).send(args, (reply) => {
      round.phase = 'answered';
      // An error tells the client that it may have missed something.
      if (!(reply instanceof ReplyError))
        this.scene.emit('blocked-read', {
          args,
          awaitedId: round.awaitedId,
          id: firstIdIn(reply),
          sentMs: round.sentMs,
          repliedAtMs: this.scene.nowMs,
        });
    });
  }

  private add(writer: CommandLink, round: Round): void {
    const id = ++round.lastId;
    const value = 'x'.repeat(
      Math.min(oneOf(this.process.random, VALUE_BYTES), keptByProxyBytes(this.scene.plan) / 2),
    );
    writer.send(['XADD', round.key, String(id), 'field', value], (reply) => {
      if (reply instanceof ReplyError) return;
      this.acknowledgedCount++;
      round.awaitedId ??= id;
    });
  }

  private isBlocked(key: string): boolean {
    return this.scene.dataServers.some(
      ({ service: { server } }) =>
        server.blocking.blockedClients > 0 &&
        [...server.clients.all()].some(({ blocked }) => blocked?.keys[0] === key),
    );
  }
}

/** NaN for a reply without an entry. */
function firstIdIn(reply: Reply): number {
  const [stream] = (reply ?? []) as [string, [string, unknown][]][];
  return parseInt(stream?.[1][0][0]);
}
