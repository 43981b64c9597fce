/**
 * Replies that are written later while the client's next commands run. The later output of the client waits for them.
 *
 * A candidate sends the vote requests for many masters over one connection. If each blocked the connection until its vote is
 * on disk, each would need a write of its own.
 */
import { pushAll } from '../../base/platform/arrays.js';
import type { Client } from '../../engine/server/clients/client.js';

interface Deferred {
  /** The client's output between the previous deferred reply and this one. */
  readonly before: Buffer;
  /** Writes the reply; null while its outcome is unknown. */
  write: (() => void) | null;
}

interface Queue {
  readonly replies: Deferred[];
  /** Ends the hold on the client's output. */
  readonly release: () => void;
}

export class DeferredReplies {
  readonly #queues = new WeakMap<Client, Queue>();

  /** @param begin starts the work and calls back once with the outcome, synchronously or later */
  replyWhenReady<Outcome>(
    client: Client,
    begin: (ready: (outcome: Outcome) => void) => void,
    write: (outcome: Outcome) => void,
  ): void {
    const progress: { isKnown: boolean; deferred: Deferred | null } = { isKnown: false, deferred: null };
    const { isMuted } = client.reply;
    begin((outcome) => {
      progress.isKnown = true;
      if (progress.deferred === null) {
        write(outcome);
        return;
      }
      progress.deferred.write = isMuted ? () => undefined : () => write(outcome);
      this.#sendReady(client);
    });
    if (!progress.isKnown) progress.deferred = this.#defer(client);
  }

  #defer(client: Client): Deferred {
    const queue = this.#queues.get(client) ?? { replies: [], release: client.holdReplies() };
    this.#queues.set(client, queue);
    const deferred = { before: Buffer.concat(client.reply.take()), write: null };
    client.heldBytes += deferred.before.length;
    queue.replies.push(deferred);
    return deferred;
  }

  /** Sends the output up to the first reply whose outcome is unknown. */
  #sendReady(client: Client): void {
    const queue = this.#queues.get(client);
    if (queue === undefined) return;
    const { reply } = client;
    const { replies } = queue;
    const later = reply.take();
    const ready: Buffer[] = [];
    while (replies.length > 0 && replies[0].write !== null) {
      replies[0].write();
      client.heldBytes += reply.pendingBytes;
      pushAll(ready, [replies[0].before, ...reply.take()]);
      replies.shift();
    }
    for (const piece of later) reply.append(piece);
    const bytes = Buffer.concat(ready);
    if (bytes.length > 0) client.release([bytes], null, bytes.length);
    if (replies.length > 0) return;
    this.#queues.delete(client);
    queue.release();
  }
}
