/**
 * Distinguishes the server's refusal of a script from an error of the script itself. The error text is not enough, because a script may
 * publish before its first write is refused, and may return any text.
 */
import type { Client } from '../../engine/server/clients/client.js';
import type { Server } from '../../engine/server/server.js';

/** The server's counters from before a script runs. */
export interface ScriptStart {
  readonly effects: number;
  readonly refusals: number;
  readonly plainReplyBytes: number;
}

export function beforeScript({ server, plainReplyBytes }: Client): ScriptStart {
  return { effects: countEffects(server), refusals: server.gates.refusalCount, plainReplyBytes };
}

/** Whether the server has refused the script or one of its commands, and the script has had no effect. */
export function wasRefused({ server }: Client, start: ScriptStart): boolean {
  return server.gates.refusalCount !== start.refusals && countEffects(server) === start.effects;
}

/** Turns the error at the end of the output into a bulk error, which no script can produce. Returns the number of added bytes. */
export function markRefusal(client: Client, start: ScriptStart): number {
  const { reply } = client;
  const { lastError, pendingBytes } = reply;
  reply.truncate(pendingBytes - `-${lastError}\r\n`.length);
  reply.raw(`!${lastError.length}\r\n${lastError}\r\n`);
  const addedBytes = reply.pendingBytes - pendingBytes;
  if (client.plainReplyBytes > start.plainReplyBytes) client.plainReplyBytes += addedBytes;
  return addedBytes;
}

function countEffects({ keyspace, pubsub }: Pick<Server, 'keyspace' | 'pubsub'>): number {
  return keyspace.dirty + pubsub.publishedCount;
}
