/** One server, for a test. */
import type { Reply } from '../../client/reply.js';
import type { MemberState } from '../topologies/member.js';
import type { IoredisOptions, NodeRedisOptions } from './client-library-options.js';
import type { TopologyEnvironment } from './topology-environment.js';
import { SingleRoles, type SingleServer } from './single-server.js';
import { StartedTopology } from './started-topology.js';
import type { TopologyMember } from './topology-member.js';

/** The result of {@link startServer}: a topology with one member, whose methods are available here as well. */
export class StartedServer extends StartedTopology {
  /** The server as a member. */
  readonly server: TopologyMember;

  /** @internal */
  constructor(environment: TopologyEnvironment, inner: SingleServer) {
    super(environment, inner, new SingleRoles(inner.server));
    this.server = this.handleOf(inner.server);
  }

  get host(): string {
    return this.server.host;
  }

  get port(): number {
    return this.server.port;
  }

  get url(): string {
    return this.server.url;
  }

  get state(): MemberState {
    return this.server.state;
  }

  /** See {@link TopologyMember.kill}. */
  kill(): Promise<void> {
    return this.server.kill();
  }

  /** See {@link TopologyMember.pause}. */
  pause(): void {
    this.server.pause();
  }

  /** See {@link TopologyMember.resume}. */
  resume(): void {
    this.server.resume();
  }

  /** See {@link TopologyMember.restart}. */
  restart(): Promise<void> {
    return this.server.restart();
  }

  /** See {@link TopologyMember.call}. */
  call(...args: readonly (string | number)[]): Promise<Reply> {
    return this.server.call(...args);
  }

  /** For `new Redis(...)` of ioredis. */
  ioredis(): IoredisOptions {
    return this.server.ioredis();
  }

  /** For `new Redis(...)` of iovalkey. */
  iovalkey(): IoredisOptions {
    return this.server.iovalkey();
  }

  /** For `createClient(...)` of node-redis. */
  nodeRedis(): NodeRedisOptions {
    return this.server.nodeRedis();
  }
}
