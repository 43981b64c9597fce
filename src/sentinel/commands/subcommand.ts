/** Functions for all subcommands of SENTINEL: their declaration, finding a master, delayed replies. */
import type { Client } from '../../server/clients/client.js';
import type { CommandHandler, CommandSpec } from '../../server/dispatch/command.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Sentinel } from '../sentinel.js';

export const NO_SUCH_MASTER = 'ERR No such master with that name';
export const SAVE_FAILED = 'ERR Failed to save config file. Check server logs.';

/** Declares a group of subcommands for a sentinel. */
export type SubcommandGroup = (sentinel: Sentinel) => CommandSpec[];

/** Declares a subcommand. All of them have the flag `admin`, as in Redis. */
export function subcommand(
  name: string,
  syntax: string,
  arity: number,
  summary: string,
  handler: CommandHandler,
): CommandSpec {
  return { name, syntax, summary, since: '2.8.4', group: 'sentinel', arity, flags: ['admin'], handler };
}

/** Makes a handler that finds the master named by the first argument. */
export function withMaster(
  sentinel: Sentinel,
  handler: (client: Client, master: MonitoredMaster, args: string[]) => void,
): CommandHandler {
  return (client, request) => {
    const args = request.texts();
    const master = sentinel.masters.get(args[2]);
    if (master === undefined) client.reply.error(NO_SUCH_MASTER);
    else handler(client, master, args);
  };
}

/**
 * Replies when the outcome is known: at once, or later. The client is blocked until then, so its replies stay in order.
 * @param begin starts the work and calls back once with the outcome
 */
export function answerWhenReady<Outcome>(
  client: Client,
  begin: (ready: (outcome: Outcome) => void) => void,
  write: (outcome: Outcome) => void,
): void {
  const { blocking } = client.server;
  const progress = { answered: false, blocked: false };
  begin((outcome) => {
    if (progress.answered) return;
    progress.answered = true;
    write(outcome);
    if (progress.blocked) blocking.release(client);
  });
  if (progress.answered) return;
  progress.blocked = true;
  blocking.block(
    client,
    0,
    () => client.reply.error('ERR The answer was not waited for'),
    () => {
      // The client has disconnected or was unblocked, so there is nothing to reply.
      progress.answered = true;
    },
  );
}

/** Saves the configuration, then replies OK or an error. */
export function okWhenSaved(client: Client, sentinel: Sentinel): void {
  answerWhenReady<boolean>(
    client,
    (ready) => sentinel.store.save(ready),
    (saved) => {
      if (saved) client.reply.ok();
      else client.reply.error(SAVE_FAILED);
    },
  );
}
