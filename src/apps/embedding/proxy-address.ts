/** The public object for the proxy of a started topology. */
import type { HostAndPort } from '../../client/address.js';
import type { ClientAccess } from './client-access.js';
import {
  ioredisOptions,
  nodeRedisOptions,
  urlOf,
  type IoredisOptions,
  type NodeRedisOptions,
} from './client-library-options.js';

/** The address of a topology's proxy. Clients connect to it as to a single server, and it never changes. */
export class ProxyAddress {
  readonly host: string;
  readonly port: number;
  /** `redis://127.0.0.1:12345`, with the password when there is one; `rediss://` with TLS. */
  readonly url: string;

  /** @internal */
  constructor(
    address: HostAndPort,
    private readonly access: ClientAccess,
  ) {
    this.host = address.host;
    this.port = address.port;
    this.url = urlOf(address, access);
  }

  /** For `new Redis(...)` of ioredis. */
  ioredis(): IoredisOptions {
    return ioredisOptions(this, this.access);
  }

  /** For `new Redis(...)` of iovalkey. */
  iovalkey(): IoredisOptions {
    return this.ioredis();
  }

  /** For `createClient(...)` of node-redis. */
  nodeRedis(): NodeRedisOptions {
    return nodeRedisOptions(this, this.access);
  }
}
