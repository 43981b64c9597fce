/** A master and replicas with a simple group in the place of the one that members agree on. */
import type { GroupRecord } from '../../src/failover/durable/membership-record.js';
import { requirementsOf } from '../../src/failover/durable/quorum.js';
import type { MemberId } from '../../src/failover/durable/term.js';
import type { AcknowledgingGroup } from '../../src/replication/group/write-quorum-wait.js';
import type { WorldOptions } from '../../src/base/platform/virtual/index.js';
import { ReplicationWorld, type ReplicatedServer } from './replication-world.js';

type Changeable<T> = { -readonly [K in keyof T]: T[K] };

export function memberId(number: number): MemberId {
  return String(number).repeat(40) as MemberId;
}

/** The master has id 0, the replicas have the ids after it. */
export function recordOf(replicas: number, acknowledgements: number): GroupRecord {
  const ids = Array.from({ length: replicas + 1 }, (_, number) => memberId(number));
  return {
    group: memberId(9),
    term: { number: 1, owner: memberId(0) },
    version: 1,
    master: memberId(0),
    acknowledgements,
    members: ids.map((id) => ({ id, host: '', port: 0 })),
    former: null,
    rules: 2,
    witnesses: [],
    away: [],
    since: null,
  };
}

export class DurableWorld {
  readonly world: ReplicationWorld;
  readonly master: ReplicatedServer;
  readonly replicas: readonly ReplicatedServer[];
  readonly group: Changeable<AcknowledgingGroup>;

  constructor(
    options: {
      readonly replicas?: number;
      readonly acknowledgements?: number;
      readonly directives?: Readonly<Record<string, string>>;
      readonly world?: WorldOptions;
    } = {},
  ) {
    const { replicas = 2, acknowledgements = 1, directives = {} } = options;
    this.world = new ReplicationWorld(options.world);
    const start = (name: string): ReplicatedServer => this.world.start(name, directives);
    this.master = start('master');
    this.replicas = Array.from({ length: replicas }, (_, index) => start(`replica${index + 1}`));
    this.group = {
      isEnabled: true,
      isLeading: true,
      isCampaigningMaster: false,
      limitOffset: Infinity,
      awaitsWitness: false,
      requirements: requirementsOf(recordOf(replicas, acknowledgements), []),
      isBlockedByDisk: false,
      expectsReplicas: false,
      isIsolated: false,
      requestsReplacement: false,
      disconnectsClients: false,
      servesAlone: false,
      record: recordOf(replicas, acknowledgements),
    };
    for (const { replication } of [this.master, ...this.replicas])
      Object.defineProperty(replication.quorumWait, 'group', { value: this.group });
    for (const replica of this.replicas) this.world.follow(replica, this.master);
    this.nameMembers();
  }

  /** Tells the master which replica has which id. Needed again after a replica has reconnected. */
  nameMembers(): void {
    this.world.advance(1000);
    for (const session of this.master.replication.replicas.all()) {
      const index = this.replicas.findIndex(({ host }) => host === session.address);
      session.memberId = memberId(index + 1);
    }
    this.master.server.scheduleTurnEnd();
    this.world.advance(0);
  }

  /** Changes the state of the group on the master. */
  change(change: Partial<AcknowledgingGroup>): void {
    Object.assign(this.group, change);
    if (change.record) this.group.requirements = requirementsOf(change.record, []);
    this.master.replication.quorumWait.update();
  }

  /** Nothing arrives at these replicas and nothing from them arrives at the master. */
  cutOff(...replicas: readonly ReplicatedServer[]): void {
    for (const { process } of replicas) this.world.world.network.partition('master', process.host.name);
  }
}
