/**
 * Reads a client's commands in batches, so that their keys can be prefetched together (prefetch.ts). A command counts as consumed
 * only when it is returned, so a client that has to wait leaves the rest of a batch in its input.
 */
import { Decoded } from '../../../base/resp/request-decoder.js';
import { MAX_HASHED_ARGUMENTS, Request } from '../../../base/resp/request.js';
import type { Client } from '../clients/client.js';
import type { Command } from './command.js';
import { prefetchKeys } from './prefetch.js';

const BATCH_COMMANDS = 16;

/** All clients share the pipelines, because a client needs one only while its input is executed. */
const free: Pipeline[] = [];

/** A request for looking at the commands beyond a batch. */
const ahead = new Request();

export class Pipeline {
  private readonly requests = Array.from({ length: BATCH_COMMANDS }, () => {
    const request = new Request();
    request.keyHashes = new Int32Array(MAX_HASHED_ARGUMENTS);
    return request;
  });
  private readonly commands = this.requests.map((): Command | undefined => undefined);
  private count = 0;
  private current = 0;
  /** The number of requests that may refer to a buffer. */
  private usedCount = 0;

  static acquire(): Pipeline {
    return free.pop() ?? new Pipeline();
  }

  /** The command that {@link next} has found. */
  get request(): Request {
    return this.requests[this.current];
  }

  /** The command table's entry for the current request. */
  get command(): Command | undefined {
    return this.commands[this.current];
  }

  next(client: Client): Decoded {
    const { decoder } = client;
    if (++this.current >= this.count || !decoder.authenticated) return this.readBatch(client);
    decoder.skip(this.request);
    return Decoded.Command;
  }

  /**
   * Looks at the commands after the current one, without consuming them. Returns the number of those before the next EXEC; -1 if that has
   * not arrived, or if one of them cannot {@link Command.runsImmediately run immediately}.
   */
  countUntilExec({ decoder, server }: Client): number {
    let position = decoder.nextPosition;
    for (let i = this.current + 1; ; i++) {
      const isInBatch = i < this.count;
      const request = isInBatch ? this.requests[i] : ahead;
      if (!isInBatch && !decoder.peek(ahead, position)) break;
      const command = isInBatch ? this.commands[i] : server.commands.findRequested(ahead);
      position = request.end;
      if (command === undefined || !command.acceptsArgumentCount(request.count)) break;
      if (command.runsImmediately) continue;
      ahead.clear();
      return command.name === 'exec' ? i - this.current - 1 : -1;
    }
    ahead.clear();
    return -1;
  }

  release(): void {
    for (let i = 0; i < this.usedCount; i++) {
      this.requests[i].clear();
      this.commands[i] = undefined;
    }
    this.count = this.usedCount = 0;
    free.push(this);
  }

  private readBatch({ decoder, server, database }: Client): Decoded {
    const { requests, commands } = this;
    // The slow log may need the last request of the run.
    server.dispatcher.timing.endRun();
    this.current = this.count = 0;
    const decoded = decoder.next(requests[0]);
    if (decoded !== Decoded.Command && decoded !== Decoded.TooLong) return decoded;
    let count = 1;
    let position = decoder.nextPosition;
    while (count < BATCH_COMMANDS && decoder.peek(requests[count], position))
      position = requests[count++].end;
    for (let i = 0; i < count; i++) commands[i] = server.commands.findRequested(requests[i]);
    this.count = count;
    this.usedCount = Math.max(this.usedCount, Math.min(count + 1, BATCH_COMMANDS));
    prefetchKeys(database.table, requests, commands, count);
    return decoded;
  }
}
