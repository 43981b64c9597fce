/**
 * The sentinels that members of 0.3.0 run during an upgrade. They may be too few to agree on a new master, so a hello tells them.
 * Their members are ready only when they know this port from a hello, too.
 */
import { reasonOf } from '../../client/errors.js';
import { NO_EPOCH, toEpoch, type Epoch } from '../../failover/epoch.js';
import { toNodeId, type NodeId } from '../../failover/identity.js';
import { formatHello, parseHello } from '../../sentinel/hello.js';
import { HELLO_CHANNEL } from '../../engine/server/hello-channel.js';
import type { GroupView } from '../decisions/group-view.js';
import { addressOf, nameAt, type MemberName } from '../model/member-list.js';
import { MASTER_NAME } from '../components/configuration.js';
import { PEER_TIMEOUT_MS } from '../times.js';
import type { Announcer } from './announcer.js';
import { connectAs, type PortContext } from './context.js';

interface Vote {
  readonly leader: NodeId | null;
  readonly epoch: Epoch;
}

export class OlderSentinels {
  readonly ids = new Map<MemberName, string>();
  private readonly awaited = new Set<MemberName>();
  private lastVote: Vote = { leader: null, epoch: NO_EPOCH };

  constructor(
    private readonly context: PortContext,
    private readonly announcer: Announcer,
  ) {}

  inform({ own, others }: GroupView): void {
    const { epoch } = this.announcer.current;
    for (const { name, sentinel } of others) {
      if (sentinel === null || sentinel.id !== undefined || this.awaited.has(name)) continue;
      if (sentinel.epoch < epoch || !sentinel.sentinels.includes(own.name)) this.sendHello(name);
    }
  }

  takeHello(payload: string, groupView: GroupView): void {
    const hello = parseHello(payload);
    if (hello === null) return;
    const name = nameAt(hello, 'sentinel');
    if (groupView.reportOf(name) !== undefined) this.ids.set(name, hello.runId);
  }

  /** SENTINEL FAILOVER at such a sentinel needs votes. They are not saved, because the servers decide each promotion themselves. */
  vote(leader: NodeId, epoch: Epoch): Vote {
    if (epoch > this.lastVote.epoch) this.lastVote = { leader, epoch };
    return this.lastVote;
  }

  private sendHello(name: MemberName): void {
    const { context, announcer } = this;
    const master = addressOf(announcer.current.master, 'server');
    const epoch = toEpoch(announcer.current.epoch);
    const hello = formatHello({
      runId: toNodeId(announcer.id),
      currentEpoch: epoch,
      masterName: MASTER_NAME,
      masterHost: master.host,
      masterPort: master.port,
      configEpoch: epoch,
      ...addressOf(context.settings.self, 'sentinel'),
    });
    const connection = connectAs(context, 'sentinel', addressOf(name, 'sentinel'));
    const finish = (error: Error | null): void => {
      if (error !== null) context.log.verbose(`The sentinel of ${name} takes no hello: ${reasonOf(error)}`);
      connection.close();
      this.awaited.delete(name);
    };
    this.awaited.add(name);
    connection.ask(['PUBLISH', HELLO_CHANNEL, hello], finish, PEER_TIMEOUT_MS);
  }
}
