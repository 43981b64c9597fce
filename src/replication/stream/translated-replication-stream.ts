/**
 * A second stream, for the replicas of a replica that cannot execute the stream of its master: Valkey behind a master of Redis,
 * or the reverse. It has the writes in the form in which this server propagates them, so its id and offsets are its own.
 *
 * It exists from the first snapshot for such a replica until none has been connected for `repl-backlog-ttl`, or until the
 * dataset is replaced or this server is promoted.
 */
import type { StreamPosition } from '../../engine/persistence/snapshot/snapshot-frame.js';
import type { Server } from '../../engine/server/server.js';
import { History } from './history.js';
import type { Replicas } from '../master/replicas.js';

export class TranslatedReplicationStream {
  private current: History | null = null;
  private lastUsedMs = 0;

  constructor(
    private readonly server: Pick<Server, 'config' | 'platform' | 'propagation' | 'steadyNowMs'>,
    private readonly replicas: Replicas,
    private readonly onAppend: () => void,
  ) {}

  /** The history of the translated stream; null while no replica needs it. */
  get history(): History | null {
    return this.current;
  }

  /** Begins the stream if necessary. Must be called between two execution units. */
  open(): History {
    const { server } = this;
    this.lastUsedMs = server.steadyNowMs;
    if (this.current !== null) return this.current;
    const history: History = new History(
      (length) => server.platform.random.hex(length),
      () => server.config.values['repl-backlog-size'],
      {
        onAppend: this.onAppend,
        onBarrier: (kind, barrier) => this.replicas.stopBefore(history, kind, barrier),
        // The AOF has only the master's own stream.
        onNewBacklog: () => undefined,
        firstOffsetOnDisk: () => Infinity,
      },
    );
    history.keepBacklog();
    server.propagation.addSink(history.stream);
    this.current = history;
    return history;
  }

  /** The position for a snapshot that begins now. */
  get position(): StreamPosition {
    const { identity, offset, stream } = this.open();
    return { replid: identity.replid, offset, streamDatabase: stream.selectedDatabase };
  }

  /**
   * Sends a PING to the replicas of the translated stream, which lacks the master's PINGs. Ends the stream if it has had no replicas for
   * `repl-backlog-ttl`.
   */
  keepAlive(nowMs: number): void {
    const { current } = this;
    if (current === null) return;
    const ttlSeconds = this.server.config.values['repl-backlog-ttl'];
    if (this.replicas.list.some(({ history }) => history === current)) {
      this.lastUsedMs = nowMs;
      current.stream.appendPing();
    } else if (ttlSeconds > 0 && nowMs - this.lastUsedMs > ttlSeconds * 1000) {
      this.close();
    }
  }

  /** The replicas of the translated stream are already disconnected. */
  close(): void {
    if (this.current !== null) this.server.propagation.removeSink(this.current.stream);
    this.current = null;
  }
}
