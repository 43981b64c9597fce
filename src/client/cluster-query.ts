/** Asks one node of a cluster for CLUSTER NODES. The connection is kept for the next query; a failure closes it. */
import type { HostAndPort } from './address.js';
import { parseClusterNodes, type NodeView } from './cluster-nodes.js';
import type { ClientPlatform } from './connection.js';
import type { Credentials } from './credentials.js';
import { ClientError } from './errors.js';
import { ReusableConnection } from './reusable-connection.js';
import { ReplyError, type Reply } from './reply.js';

export class ClusterQuery {
  private readonly connection: ReusableConnection;

  constructor(
    platform: ClientPlatform,
    address: HostAndPort,
    credentials: Credentials,
    /** The timeout for the connection and the reply together. */
    private readonly timeoutMs: number,
  ) {
    this.connection = new ReusableConnection(platform, address, credentials, timeoutMs);
  }

  /** Calls back exactly once. */
  query(callback: (response: Error | readonly NodeView[]) => void): void {
    this.connection
      .open()
      .ask(['CLUSTER', 'NODES'], (error, reply) => callback(error ?? readView(reply)), this.timeoutMs);
  }

  close(): void {
    this.connection.close();
  }
}

function readView(reply: Reply): Error | readonly NodeView[] {
  if (reply instanceof ReplyError) return reply;
  const views = typeof reply === 'string' ? parseClusterNodes(reply) : [];
  const isPlausible = views.every(({ configEpoch }) => Number.isSafeInteger(configEpoch) && configEpoch >= 0);
  if (views.length > 0 && isPlausible) return views;
  return new ClientError('BAD_ANSWER', 'The reply to CLUSTER NODES has an unknown format');
}
