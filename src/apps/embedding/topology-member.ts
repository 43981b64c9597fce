/** The public object for a member of a started topology. */
import type { HostAndPort } from '../../client/address.js';
import type { Reply } from '../../client/reply.js';
import type { TopologyControl } from '../topologies/control/topology-control.js';
import type { Member, MemberState } from '../topologies/member.js';
import type { MemberRole } from '../topologies/programs.js';
import { bytesFromText } from '../../base/resp/ascii.js';
import type { ClientAccess } from './client-access.js';
import {
  ioredisOptions,
  nodeRedisOptions,
  urlOf,
  type IoredisOptions,
  type NodeRedisOptions,
} from './client-library-options.js';

/** A server, sentinel, cluster node or member of `vedette serve`. Its name, address and port never change. */
export class TopologyMember {
  /** @internal */
  constructor(
    private readonly member: Member,
    private readonly control: TopologyControl,
    private readonly access: ClientAccess,
  ) {}

  /** `server-1`, `sentinel-2`, `node-3`, `member-1`. */
  get name(): string {
    return this.member.name;
  }

  get role(): MemberRole {
    return this.member.role;
  }

  /** The address for clients. */
  get host(): string {
    return this.address.host;
  }

  get port(): number {
    return this.address.port;
  }

  /** `redis://127.0.0.1:12345`, with the password when there is one; `rediss://` with TLS. */
  get url(): string {
    return urlOf(this.address, this.access);
  }

  get state(): MemberState {
    return this.member.state;
  }

  /**
   * Kills the member: its connections are reset, and data that was not on disk is lost. Resolves when the member
   * has ended. It has no effect on a member that is down.
   */
  async kill(): Promise<void> {
    await this.control.kill(this.member);
  }

  /**
   * Pauses the member as SIGSTOP does. The system still accepts connections for it, but the member does not reply.
   * @throws {LabError} WRONG_STATE if the member is not running
   */
  pause(): void {
    this.control.pause(this.member);
  }

  /**
   * Resumes a paused member. It then handles the data that arrived meanwhile.
   * @throws {LabError} WRONG_STATE if the member is not paused
   */
  resume(): void {
    this.control.resume(this.member);
  }

  /**
   * Starts the member with its data on disk, at the same address. A running member is killed first. Resolves when
   * the member replies. It may not have the data of its master yet; see {@link StartedTopology.settled}.
   */
  async restart(): Promise<void> {
    await this.control.restart(this.member);
  }

  /**
   * Sends a command and resolves with the reply. Link faults do not affect it. A member that is paused or down does
   * not reply. Text is sent and received as UTF-8 bytes, one character per byte.
   * @throws {ReplyError} for an error reply
   */
  async call(...args: readonly (string | number)[]): Promise<Reply> {
    return this.member.call(...args.map((arg) => bytesFromText(String(arg))));
  }

  /** The member's log. */
  readLog(): string {
    return this.member.readLog();
  }

  /** For `JSON.stringify`. It leaves out the password. */
  toJSON(): Pick<TopologyMember, 'name' | 'role' | 'host' | 'port' | 'state'> {
    const { name, role, host, port, state } = this;
    return { name, role, host, port, state };
  }

  /** For `new Redis(...)` of ioredis. */
  ioredis(): IoredisOptions {
    return ioredisOptions(this.address, this.access);
  }

  /** For `new Redis(...)` of iovalkey. */
  iovalkey(): IoredisOptions {
    return this.ioredis();
  }

  /** For `createClient(...)` of node-redis. */
  nodeRedis(): NodeRedisOptions {
    return nodeRedisOptions(this.address, this.access);
  }

  private get address(): HostAndPort {
    return this.control.topology.clientAddressOf(this.member);
  }
}
