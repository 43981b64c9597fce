/** Functions for all subcommands of SENTINEL: their declaration, finding a master, delayed replies. */
import type { Client } from '../../engine/server/clients/client.js';
import type { CommandHandler, CommandSpec } from '../../engine/server/dispatch/command.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Sentinel } from '../sentinel.js';

export const NO_SUCH_MASTER = 'ERR No such master with that name';
export const SAVE_FAILED = 'ERR Failed to save config file. Check server logs.';

export type SubcommandGroup = (sentinel: Sentinel) => CommandSpec[];

/** The syntax, the arity and the summary of each subcommand. */
const SUBCOMMANDS = {
  masters: ['', 2, 'Shows all monitored masters.'],
  master: ['master-name', 3, 'Shows one monitored master.'],
  replicas: ['master-name', 3, 'Shows the replicas of a master.'],
  slaves: ['master-name', 3, 'Shows the replicas of a master.'],
  sentinels: ['master-name', 3, 'Shows the other sentinels of a master.'],
  'get-master-addr-by-name': ['master-name', 3, 'Shows the address of a master.'],
  history: ['', 2, 'Shows the steps of the last failovers.'],
  myid: ['', 2, 'Tells the id of this sentinel.'],
  ckquorum: ['master-name', 3, 'Checks whether quorum and majority can be reached.'],
  ckfailover: [
    'master-name [timeout:integer]',
    -3,
    'Checks whether this sentinel could save its vote and promote each replica.',
  ],
  ranking: [
    'master-name',
    3,
    'Shows the order in which replicas would be promoted now, and why the others would not.',
  ],
  'info-cache': ['nodename...', -3, 'Shows the last INFO of masters and their replicas.'],
  'pending-scripts': ['', 2, 'Shows scripts that run or wait.'],
  monitor: ['name ip port:integer quorum:integer', 6, 'Begins to monitor a master.'],
  remove: ['master-name', 3, 'Stops monitoring a master.'],
  reset: ['pattern:pattern', 3, 'Forgets replicas, sentinels and state of matching masters.'],
  forget: ['master-name host port:integer', 5, 'Forgets a replica or a sentinel of a master.'],
  set: ['master-name data{option value}...', -5, 'Changes the settings of a master.'],
  config: [
    'action<SET=set{parameter value}...|GET=parameter...>',
    -4,
    'Shows or changes global sentinel settings.',
  ],
  flushconfig: ['', 2, 'Rewrites the configuration file.'],
  'is-master-down-by-addr': [
    'ip port:integer current-epoch:integer runid',
    6,
    'Tells whether this sentinel holds a master to be down, and votes.',
  ],
  standing: ['ip port:integer runid', 5, 'Takes the announcement of another candidate.'],
  'stand-down': [
    'ip port:integer current-epoch:integer runid',
    6,
    'Takes the report that another sentinel gave up its attempt to lead a failover.',
  ],
  failover: [
    'master-name',
    -3,
    'Replaces the master, without a loss if it answers. ACCEPT-LOSS also promotes a replica that lacks writes.',
  ],
  debug: ['[data{parameter value}...]', -2, 'Shows or changes periods and limits in milliseconds.'],
  'simulate-failure': [
    '[mode<CRASH-AFTER-ELECTION|CRASH-AFTER-PROMOTION|HELP>...]',
    -3,
    'Makes the process crash at a step of the next failover.',
  ],
} as const;

export type SubcommandName = keyof typeof SUBCOMMANDS;

/** Every subcommand has the flag `admin`, as in Redis. */
export function subcommand(name: SubcommandName, handler: CommandHandler): CommandSpec {
  const [syntax, arity, summary] = SUBCOMMANDS[name];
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
 * Replies when the outcome is known: immediately, or later. The client is blocked until then, so its replies stay in order.
 * @param begin starts the work and calls back once with the outcome
 */
export function replyWhenReady<Outcome>(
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

export function okWhenSaved(client: Client, sentinel: Sentinel): void {
  replyWhenReady<boolean>(
    client,
    (ready) => sentinel.store.save(ready),
    (saved) => {
      if (saved) client.reply.ok();
      else client.reply.error(SAVE_FAILED);
    },
  );
}
