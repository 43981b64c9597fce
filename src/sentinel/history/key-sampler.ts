/** Finds out whether a server without the group's replication ids has its keys, as a stock one after a restart from its AOF does. */
import { infoFields, keyCountsIn } from '../../client/info.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import { NO_DISCLOSURE } from '../configuration/persistent-state.js';
import type { ServerInstance } from '../instances/server-instance.js';
import type { KeySample } from './dataset-history-verdict.js';

/** The names that are sampled in each database. */
const SAMPLE_SIZE = 100;
/** After these the next report begins another sample. */
const TEMPORARY_ERRORS = ['LOADING', 'BUSY'];

interface Sampling {
  readonly runId: string;
  /** The connections to both servers. Their replies are lost if one is replaced. */
  readonly connections: string;
  result: KeySample;
}

export class KeySampler {
  readonly #samplings = new WeakMap<ServerInstance, Sampling>();

  /** @param onResult called when a sample is complete */
  constructor(private readonly onResult: (server: ServerInstance) => void) {}

  /**
   * The result for the server's present process. The first call begins the sample.
   * @param reference a server that has the group's keys; null if none runs
   */
  resultFor(server: ServerInstance, reference: ServerInstance | null): KeySample {
    const known = this.#samplings.get(server);
    if (known?.runId === server.runId && known.result !== 'pending') return known.result;
    if (reference === null) return 'unavailable';
    const connections = `${server.identifiedSinceMs} ${reference.identifiedSinceMs}`;
    if (known?.connections !== connections && server.identifiedSinceMs !== null) {
      const sampling: Sampling = { runId: server.runId, connections, result: 'pending' };
      this.#samplings.set(server, sampling);
      this.#sample(server, reference, [...keyCountsIn(infoFields(server.infoText)).keys()], sampling);
    }
    return 'pending';
  }

  #sample(server: ServerInstance, reference: ServerInstance, databases: number[], sampling: Sampling): void {
    const end = (result: KeySample): void => {
      sampling.result = result;
      this.onResult(server);
    };
    // Each command carries its own SELECT, because other samples use the same connections.
    const call = (target: ServerInstance, [name, ...args]: string[], then: (reply: Reply) => void): void => {
      let error: Reply = null;
      target.send('SELECT', [String(databases[0])], NO_DISCLOSURE, (reply) => (error = reply));
      const isSent = target.send(name, args, NO_DISCLOSURE, (reply) => {
        if (reply instanceof ReplyError) error = reply;
        if (!(error instanceof ReplyError)) then(reply);
        else if (!TEMPORARY_ERRORS.includes(error.code)) end('unavailable');
        else this.#samplings.delete(server);
      });
      if (!isSent) this.#samplings.delete(server);
    };
    if (databases.length === 0) return end('unshared');
    call(server, ['SCAN', '0', 'COUNT', String(SAMPLE_SIZE)], (reply) => {
      const names = Array.isArray(reply) && Array.isArray(reply[1]) ? reply[1].map(String) : [];
      if (names.length === 0) return end('unavailable');
      call(reference, ['EXISTS', ...names], (count) =>
        count === 0 ? this.#sample(server, reference, databases.slice(1), sampling) : end('shared'),
      );
    });
  }
}
