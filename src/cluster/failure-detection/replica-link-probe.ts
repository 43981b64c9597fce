/**
 * Asks one replica whether it is still connected to its master. Bus messages do not carry that, so the probe sends ROLE to the replica's
 * client port, with the replication credentials. Stock nodes support this too.
 */
import { CommandLink } from '../../client/command-link.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import { nextProbeMs, type ReplicaLinkReport } from '../../failover/detection/early-failure-detection.js';
import type { Network } from '../../base/platform/platform.js';
import { describeNode } from '../events/failover-event-publisher.js';
import type { NodeContext } from '../node-context.js';
import type { KnownNode } from '../view/node.js';
import { replicationPortOf } from '../view/ports.js';
import type { WorkScheduler } from '../work-scheduler.js';

/** The states in the reply to ROLE in which a replica has no connection to its master. */
const UNCONNECTED_STATES: readonly Reply[] = ['connect', 'connecting'];

export interface LinkProbeDependencies {
  readonly context: NodeContext;
  /** The network that replication connections use. */
  readonly network: Network;
  readonly scheduler: WorkScheduler;
}

export class ReplicaLinkProbe {
  linkState: ReplicaLinkReport = 'awaited';
  private link: CommandLink | null = null;
  /** The time of the next probe; Infinity while one is in flight. */
  private nextMs = -Infinity;
  private hasWarned = false;

  constructor(
    private readonly dependencies: LinkProbeDependencies,
    private readonly replica: KnownNode,
    private readonly evidenceSinceMs: number,
  ) {}

  /** Returns the next deadline. */
  runDue(nowMs: number): number {
    if (nowMs < this.nextMs) return this.nextMs;
    this.nextMs = Infinity;
    this.link ??= this.connect();
    this.link.send(['ROLE'], (reply) => this.record(this.linkStateIn(reply)));
    return Infinity;
  }

  close(): void {
    this.link?.close();
  }

  private connect(): CommandLink {
    const { context, network } = this.dependencies;
    const { masteruser, masterauth, 'bind-source-addr': sourceAddress } = context.values;
    const address = { host: this.replica.host, port: replicationPortOf(this.replica, context.view) };
    const link = new CommandLink(network, address, sourceAddress === '' ? {} : { sourceAddress }, {
      onConnect: () => undefined,
      onClose: () => {
        this.link = null;
        // A connection closed by CLIENT KILL or `maxclients` does not invalidate the replica's earlier `linked` response.
        this.record(this.linkState === 'linked' ? 'linked' : 'none');
      },
    });
    if (masterauth !== '') link.send(['AUTH', ...(masteruser === '' ? [] : [masteruser]), masterauth], null);
    return link;
  }

  private linkStateIn(reply: Reply): ReplicaLinkReport {
    if (!Array.isArray(reply)) {
      this.warnOnce(reply instanceof ReplyError ? reply.message : 'malformed reply');
      return 'linked';
    }
    if (reply[0] !== 'slave') return 'none';
    if (!UNCONNECTED_STATES.includes(reply[3])) return 'linked';
    // If this replica never fails over, an early FAIL would only take the slots out of service.
    return this.replica.neverFailsOver ? 'none' : 'lost';
  }

  private record(linkState: ReplicaLinkReport): void {
    this.linkState = linkState;
    this.nextMs = Math.ceil(nextProbeMs(this.evidenceSinceMs, this.dependencies.context.nowMs));
    this.dependencies.scheduler.wake();
  }

  private warnOnce(error: string): void {
    if (this.hasWarned) return;
    this.hasWarned = true;
    this.dependencies.context.log.warning(
      `Replica ${describeNode(this.replica)} does not answer ROLE, so cluster-node-timeout applies to its master: ${error}`,
    );
  }
}
