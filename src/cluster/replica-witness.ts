/**
 * Asks one replica whether it still has its link to its master. The messages of the bus do not tell that, so the question is
 * ROLE at the replica's port for clients, with the credentials of replication. Stock nodes answer it too.
 */
import { CommandLink } from '../client/command-link.js';
import { ReplyError, type Reply } from '../client/reply.js';
import { nextQuestionMs, type Testimony } from '../failover/early-suspicion.js';
import type { Network } from '../base/platform/platform.js';
import { describeNode } from './events.js';
import type { NodeContext } from './node-context.js';
import type { KnownNode } from './view/node.js';
import { replicationPortOf } from './view/ports.js';
import type { WorkScheduler } from './work-scheduler.js';

/** The states in the reply to ROLE in which a replica has no connection to its master. */
const UNCONNECTED_STATES: readonly Reply[] = ['connect', 'connecting'];

export interface WitnessParts {
  readonly context: NodeContext;
  /** The network of replication. */
  readonly network: Network;
  readonly scheduler: WorkScheduler;
}

export class ReplicaWitness {
  testimony: Testimony = 'awaited';
  private link: CommandLink | null = null;
  /** Infinity while a question is under way. */
  private nextMs = -Infinity;
  private hasWarned = false;

  constructor(
    private readonly parts: WitnessParts,
    private readonly replica: KnownNode,
    private readonly evidenceSinceMs: number,
  ) {}

  /** Asks if that is due. Returns the next deadline. */
  runDue(nowMs: number): number {
    if (nowMs < this.nextMs) return this.nextMs;
    this.nextMs = Infinity;
    this.link ??= this.connect();
    this.link.send(['ROLE'], (reply) => this.take(this.testimonyIn(reply)));
    return Infinity;
  }

  close(): void {
    this.link?.close();
  }

  private connect(): CommandLink {
    const { context, network } = this.parts;
    const { masteruser, masterauth, 'bind-source-addr': sourceAddress } = context.values;
    const address = { host: this.replica.host, port: replicationPortOf(this.replica, context.view) };
    const link = new CommandLink(network, address, sourceAddress === '' ? {} : { sourceAddress }, {
      onConnect: () => undefined,
      onClose: () => {
        this.link = null;
        // CLIENT KILL or `maxclients` at the replica does not take back what it has said.
        this.take(this.testimony === 'linked' ? 'linked' : 'none');
      },
    });
    if (masterauth !== '') link.send(['AUTH', ...(masteruser === '' ? [] : [masteruser]), masterauth], null);
    return link;
  }

  private testimonyIn(reply: Reply): Testimony {
    if (!Array.isArray(reply)) {
      this.warnOnce(reply instanceof ReplyError ? reply.message : 'malformed reply');
      return 'linked';
    }
    if (reply[0] !== 'slave') return 'none';
    if (!UNCONNECTED_STATES.includes(reply[3])) return 'linked';
    // An early failure without a successor would only take the slots out of service.
    return this.replica.neverFailsOver ? 'none' : 'lost';
  }

  private take(testimony: Testimony): void {
    this.testimony = testimony;
    this.nextMs = Math.ceil(nextQuestionMs(this.evidenceSinceMs, this.parts.context.nowMs));
    this.parts.scheduler.wake();
  }

  private warnOnce(problem: string): void {
    if (this.hasWarned) return;
    this.hasWarned = true;
    this.parts.context.log.warning(
      `Replica ${describeNode(this.replica)} does not answer ROLE, so cluster-node-timeout applies to its master: ${problem}`,
    );
  }
}
