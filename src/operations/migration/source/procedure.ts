/** Runs a procedure that talks to several servers. Procedures are generators, because members run them too and have no promises. */
import type { HostAndPort } from '../../../client/address.js';
import { ClientConnection, type ClientPlatform } from '../../../client/connection.js';
import type { Credentials } from '../../../client/credentials.js';
import { reasonOf } from '../../../client/errors.js';
import { ReplyError, type Reply } from '../../../client/reply.js';

export interface Call {
  readonly address: HostAndPort;
  readonly commands: readonly (readonly string[])[];
}

/** Yields calls that run in parallel, and gets the replies of each. A failed connection gives error replies. */
export type Procedure<Result> = Generator<readonly Call[], Result, readonly (readonly Reply[])[]>;

export interface Connector {
  readonly platform: ClientPlatform;
  readonly credentials: Credentials;
  readonly timeoutMs: number;
}

export function runProcedure<Result>(
  connector: Connector,
  procedure: Procedure<Result>,
  done: (result: Result) => void,
  replies: readonly Reply[][] = [],
): void {
  const step = procedure.next(replies);
  if (step.done === true) return done(step.value);
  const { platform, credentials, timeoutMs } = connector;
  const next = step.value.map((): Reply[] => []);
  let pending = next.length;
  if (pending === 0) return runProcedure(connector, procedure, done);
  for (const [index, { address, commands }] of step.value.entries()) {
    const timeouts = { connectTimeoutMs: timeoutMs, callTimeoutMs: timeoutMs };
    const connection = new ClientConnection(platform, {
      address,
      isOptional: true,
      ...credentials,
      ...timeouts,
    });
    for (const command of commands) {
      connection.ask(command, (error, reply) => {
        if (next[index].push(error === null ? reply : new ReplyError(reasonOf(error))) < commands.length)
          return;
        connection.close();
        if (--pending === 0) runProcedure(connector, procedure, done, next);
      });
    }
  }
}
