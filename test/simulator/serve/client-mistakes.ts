/** Clients that stall or kill a server of a healthy group, or exhaust its connections. Only these clients may be affected. */
import { ClientConnection } from '../../../src/client/connection.js';
import { ReplyError } from '../../../src/client/reply.js';
import { CLIENT_PORT, addressOf, parseMemberName } from '../../../src/member/model/member-list.js';
import { makeHarmful } from '../faults/harmful-commands.js';
import type { ServedWorld } from './served-world.js';

const ENDLESS_MS = 600_000;
const ENDLESS = `slow:${ENDLESS_MS}`;
const RETRIES = 3;
/** The number of connections that are still free when the clients begin to exhaust them. */
const FREE_CONNECTIONS = 5;

export interface ClientMistake {
  /** A word that the status must have in its reasons; null if the group is healthy again immediately. */
  readonly cause: string | null;
  /** The clients have got their replies. */
  readonly isOver: () => boolean;
  /** Describes the guarantee that was violated; null if none was. */
  readonly findViolation: () => string | null;
  /** The clients leave. */
  readonly fix: () => void;
}

/** @param host the member that the clients use */
type MistakeFactory = (world: ServedWorld, host: string) => ClientMistake;

export const CLIENT_MISTAKES = {
  'endless script': harmful(['EVAL', `redis.call('KEYS', '${ENDLESS}')`, '0'], 1, "'eval'", RETRIES),
  'endless command': harmful(['KEYS', ENDLESS], 2, "'keys'", RETRIES),
  'script that takes all memory': harmful(
    ['EVAL', "local all = string.rep('x', 20000000) redis.call('KEYS', 'fatal')", '0'],
    1,
    null,
  ),
  'fatal command': harmful(['KEYS', 'fatal'], 2, null),
  'all connections': exhaustConnections,
} satisfies Record<string, MistakeFactory>;

export type ClientMistakeName = keyof typeof CLIENT_MISTAKES;

export function isClientMistake(name: string): name is ClientMistakeName {
  return Object.hasOwn(CLIENT_MISTAKES, name);
}

/**
 * A client that sends a harmful command through the member's proxy.
 * @param maxServers the number of servers that the command may stall or kill
 */
function harmful(
  args: readonly string[],
  maxServers: number,
  cause: string | null,
  retries = 0,
): MistakeFactory {
  return (world, host) => {
    const hurt: string[] = [];
    const cures = [...world.machines.keys()].flatMap((each) => {
      const server = world.serverOf(each)?.server;
      const crash = (): void => world.killComponent(each, 'server');
      return server === undefined ? [] : makeHarmful(server, 'keys', crash, () => hurt.push(each));
    });
    const connection = connect(world, host, CLIENT_PORT);
    let outcome: string | null = null;
    const send = (retriesLeft: number): void =>
      connection.ask(args, (error, reply) => {
        const result = error?.message ?? (reply instanceof ReplyError ? reply.code : 'a result');
        if (result === 'STALLED' && retriesLeft > 0) send(retriesLeft - 1);
        else outcome = result;
      });
    send(retries);
    const findViolation = (): string | null => {
      if (hurt.length > maxServers) return `it has cost the servers of ${hurt.join(', ')}`;
      return outcome === 'STALLED' ? null : `its client has got ${outcome ?? 'no reply'}`;
    };
    const fix = (): void => {
      connection.close();
      for (const cure of cures) cure();
    };
    return { cause, isOver: () => outcome !== null, findViolation, fix };
  };
}

/** Clients exhaust a server's connections. Then the server of another member restarts, and needs a connection too. */
function exhaustConnections(world: ServedWorld, host: string): ClientMistake {
  const { server } = world.serverOf(host)!;
  const { maxclients } = server.config.values;
  // A lower limit stands for the thousands of clients that were there before.
  server.config.assign('maxclients', server.clients.shownCount + FREE_CONNECTIONS);
  const { port } = addressOf(parseMemberName(host), 'server');
  const connections = Array.from({ length: 2 * FREE_CONNECTIONS }, () => connect(world, host, port));
  const replies: boolean[] = [];
  for (const connection of connections)
    connection.ask(['PING'], (_error, reply) => replies.push(reply === 'PONG'));
  world.until(() => replies.length === connections.length, 5000);
  const { members } = world.machine(host).options;
  const restarted = members.findLast((each) => each !== host && !world.masters.includes(each))!;
  world.killComponent(restarted, 'server');
  return {
    cause: 'maxclients',
    isOver: () => world.serverOf(restarted)?.replication.asReplica?.link.isUp === true,
    findViolation: () => (replies.includes(false) ? null : 'no client was refused'),
    fix() {
      for (const connection of connections) connection.close();
      server.config.assign('maxclients', maxclients);
    },
  };
}

function connect(world: ServedWorld, host: string, port: number): ClientConnection {
  const { virtualWorld } = world;
  let number = 1;
  while (virtualWorld.process(`careless client ${number}`) !== null) number++;
  const process = virtualWorld.createProcess(`careless client ${number}`);
  return new ClientConnection(process, {
    address: { host, port },
    password: world.machine(host).passwords[0],
    // The command is pipelined behind AUTH, so it can delay that reply too, as in Redis. The trial has its own deadline.
    connectTimeoutMs: ENDLESS_MS,
  });
}
