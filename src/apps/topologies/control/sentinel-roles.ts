/** The roles in a topology with sentinels. The master is the server that most running sentinels name. */
import { elementsOf, fieldsOf, type Reply } from '../../../client/reply.js';
import { maxOf } from '../../../base/platform/arrays.js';
import { majorityOf } from '../../../failover/voting/vote-count.js';
import { acknowledgingProblem, membershipProblem } from '../durability.js';
import { LabError } from '../errors.js';
import type { Member } from '../member.js';
import { replicationProblem, sentinelProblem } from '../readiness.js';
import type { SentinelTopology } from '../sentinel-topology.js';
import { lagOf } from './replica-lag.js';
import { flushMasters, running, type Roles } from './roles.js';

export class SentinelRoles implements Roles {
  /** The recorded master, and the epoch of that configuration. */
  private known: { readonly master: Member; readonly epoch: number };

  constructor(private readonly inner: SentinelTopology) {
    this.known = { master: inner.firstMaster, epoch: 0 };
  }

  async master(): Promise<Member> {
    const found = await this.namedMaster();
    if (found === null) throw new LabError('NOT_READY', 'Most sentinels do not name one of the servers');
    return found.master;
  }

  async masters(): Promise<readonly Member[]> {
    const found = await this.namedMaster();
    return found === null ? [] : [found.master];
  }

  replicasOf(master: Member): Promise<readonly Member[]> {
    return Promise.resolve(this.inner.servers.filter((server) => server !== master));
  }

  async successor(): Promise<Member | string> {
    const found = await this.namedMaster();
    if (found === null) return 'most sentinels do not agree about the master';
    const { master, epoch } = found;
    if (master === this.known.master && epoch === this.known.epoch)
      return `the master is still ${master.name}`;
    if (master.state !== 'running') return `the master ${master.name} is ${master.state}`;
    const [role] = elementsOf(await master.call('ROLE'));
    if (role !== 'master') return `${master.name} is ${String(role)}`;
    return (await acknowledgingProblem(master)) ?? master;
  }

  async requestSwitchover(): Promise<void> {
    const [sentinel] = running(this.inner.sentinels);
    if (sentinel === undefined) throw new LabError('WRONG_STATE', 'No sentinel is running');
    await sentinel.call('SENTINEL', 'FAILOVER', this.inner.masterName);
  }

  flush(): Promise<void> {
    return flushMasters([this.inner.firstMaster]);
  }

  async recordMasters(): Promise<void> {
    this.known = (await this.namedMaster()) ?? this.known;
  }

  async initialRolesProblem(): Promise<string | null> {
    const [master, ...replicas] = this.inner.servers as [Member, ...Member[]];
    const named = await this.namedMaster();
    if (named?.master !== master) return `${master.name} is not the master`;
    const expected = {
      masterName: this.inner.masterName,
      replicas: replicas.length,
      sentinels: this.inner.sentinels.length,
    };
    const problems = await Promise.all([
      replicationProblem(master, replicas),
      ...this.inner.sentinels.map((sentinel) => sentinelProblem(sentinel, expected)),
    ]);
    return problems.find((problem) => problem !== null) ?? null;
  }

  async convergenceProblem(): Promise<string | null> {
    const sentinels = running(this.inner.sentinels);
    const named = await this.namedMaster();
    if (named === null) return 'most sentinels do not agree about the master';
    const { master } = named;
    if (master.state !== 'running') return `the master ${master.name} is ${master.state}`;
    const replicas = running(this.inner.servers).filter((server) => server !== master);
    const views = await Promise.all(
      sentinels.map((sentinel) => this.viewProblem(sentinel, master, replicas, sentinels)),
    );
    const lags = await Promise.all(replicas.map((replica) => lagOf(master, replica)));
    const problem = [...views, ...lags].find((each) => each !== null) ?? null;
    return problem ?? membershipProblem([master, ...replicas]);
  }

  /**
   * The first wrong entry in a sentinel's view, as text. The state of members that are not running does not matter.
   */
  private async viewProblem(
    sentinel: Member,
    master: Member,
    replicas: readonly Member[],
    sentinels: readonly Member[],
  ): Promise<string | null> {
    const [asMaster, asReplicas, asSentinels] = await Promise.all([
      sentinel.call('SENTINEL', 'MASTER', this.inner.masterName),
      sentinel.call('SENTINEL', 'REPLICAS', this.inner.masterName),
      sentinel.call('SENTINEL', 'SENTINELS', this.inner.masterName),
    ]);
    const others = sentinels.filter((other) => other !== sentinel);
    return (
      firstUnhealthy(sentinel, [asMaster], [master], 'master') ??
      firstUnhealthy(sentinel, elementsOf(asReplicas), replicas, 'slave') ??
      firstUnhealthy(sentinel, elementsOf(asSentinels), others, 'sentinel')
    );
  }

  /** The server that most running sentinels name, with the greatest epoch among them; null without a majority. */
  private async namedMaster(): Promise<{ readonly master: Member; readonly epoch: number } | null> {
    const { inner } = this;
    const { masterName } = inner;
    const sentinels = running(inner.sentinels);
    const votes = await Promise.all(
      sentinels.map(async (sentinel) => {
        const [reply, epoch] = await Promise.all([
          sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', masterName),
          inner.epochOf(sentinel),
        ]);
        const port = Number(elementsOf(reply)[1]);
        const master = inner.servers.find(({ announced }) => announced.port === port);
        return { master, epoch };
      }),
    ).catch(() => []);
    const needed = majorityOf(sentinels.length);
    for (const { master } of votes) {
      const agreeing = votes.filter((vote) => vote.master === master);
      if (master === undefined || agreeing.length < needed) continue;
      return { master, epoch: maxOf(agreeing.map(({ epoch }) => epoch)) };
    }
    return null;
  }
}

/** The first member that is missing or unhealthy among a sentinel's instances, as text. */
function firstUnhealthy(
  sentinel: Member,
  instances: readonly Reply[],
  members: readonly Member[],
  role: 'master' | 'slave' | 'sentinel',
): string | null {
  const known = instances.map((instance) => fieldsOf(instance));
  for (const { name, announced } of members) {
    const fields = known.find((candidate) => candidate?.get('port') === String(announced.port));
    // Valkey keeps `master_down` on the other sentinels after a failover, although the flag was about the former master.
    const flags = fields?.get('flags')?.replace(',master_down', '');
    if (flags === undefined) return `${sentinel.name} does not know ${name}`;
    if (flags !== role) return `${sentinel.name} sees ${name} as ${flags}`;
  }
  return null;
}
