/**
 * Reads the hello messages that sentinels publish on this server. They show where the sentinels are, and when they announce a new master to
 * clients.
 *
 * After a switchover the old master keeps its paused clients waiting for that announcement. Each client then finds the new master at its
 * first attempt.
 */
import type { Timer } from '../../base/platform/platform.js';
import { HELLO_CHANNEL } from '../../engine/server/hello-channel.js';
import type { PubSub } from '../../engine/server/pubsub.js';
import type { MemberAddress } from '../../failover/durable/membership-record.js';
import type { Server } from '../../engine/server/server.js';
import type { DemotedMasterClients } from '../role/demoted-master-clients.js';

/** The maximum wait for a sentinel to announce the new master. It is longer than sentinels need to agree. */
const MAX_WAIT_MS = 1000;
/** Sentinels publish a hello at least every six seconds. */
const HELLO_VALID_MS = 15_000;
/** Any client may publish a hello, so their number and their size need a limit. */
const MAX_SENTINELS = 16;
const MAX_HELLO_BYTES = 2048;
/** The address of the sentinel, its run id and epoch, then name, host, port and epoch of the master. */
const HELLO = /^([^,]+),([0-9]{1,5}),[^,]+,[0-9]+,(.+),([^,]+),([0-9]{1,5}),([0-9]+)$/;

export interface HeardSentinel {
  readonly address: MemberAddress;
  readonly masterName: string;
  readonly master: MemberAddress;
  readonly heardMs: number;
}

/** Tells sentinels, which are subscribed to the hello channel, to query the servers' state now. */
export function announceChange(pubsub: PubSub): void {
  pubsub.publish(HELLO_CHANNEL, 'durable-group-changed');
}

export class SentinelAnnouncements {
  private readonly heard = new Map<string, HeardSentinel>();
  private awaited: {
    readonly master: MemberAddress;
    readonly timer: Timer;
    readonly then: () => void;
  } | null = null;
  /** A sentinel has announced the master of the last {@link waitFor}. */
  isAnnounced = false;

  constructor(
    private readonly server: Pick<Server, 'platform' | 'pubsub' | 'steadyNowMs'>,
    private readonly misdirectedClients: DemotedMasterClients,
  ) {
    server.pubsub.observe(HELLO_CHANNEL, (message) => this.onHello(message));
  }

  /** The sentinels that have published a hello lately. */
  get sentinels(): HeardSentinel[] {
    const sinceMs = this.server.steadyNowMs - HELLO_VALID_MS;
    return [...this.heard.values()].filter(({ heardMs }) => heardMs > sinceMs);
  }

  /** Calls back when a sentinel has announced the master, after a second at the latest, and immediately without sentinels. */
  waitFor(master: MemberAddress, then: () => void): void {
    this.cancel();
    const { pubsub, platform } = this.server;
    if (pubsub.countSubscribers(HELLO_CHANNEL) === 0) then();
    else
      this.awaited = {
        master,
        then,
        timer: platform.timers.after(MAX_WAIT_MS, () => this.finish(false)),
      };
  }

  cancel(): void {
    this.awaited?.timer.cancel();
    this.awaited = null;
    this.isAnnounced = false;
  }

  private finish(isAnnounced: boolean): void {
    const { awaited } = this;
    this.cancel();
    this.isAnnounced = isAnnounced;
    awaited?.then();
  }

  private onHello(message: string): void {
    const fields = message.length > MAX_HELLO_BYTES ? null : HELLO.exec(message);
    if (fields === null) return;
    const [, host, port, masterName, masterHost, masterPort] = fields;
    if (Number(port) === 0 || Number(port) > 65535) return;
    const master = { host: masterHost, port: Number(masterPort) };
    const key = `${host},${port},${masterName}`;
    const before = this.heard.get(key)?.master;
    this.heard.delete(key);
    const address = { host, port: Number(port) };
    this.heard.set(key, { address, masterName, master, heardMs: this.server.steadyNowMs });
    for (const oldest of this.heard.keys()) if (this.heard.size > MAX_SENTINELS) this.heard.delete(oldest);
    const hasChanged = before !== undefined && (before.host !== master.host || before.port !== master.port);
    if (before === undefined) this.misdirectedClients.onSentinelFound();
    else if (hasChanged) this.misdirectedClients.onSentinelSwitched();
    // A sentinel may know the new master by another host than this server does, so any change of its master's address also counts.
    const awaited = this.awaited?.master;
    if (awaited?.port !== master.port) return;
    if (hasChanged || awaited.host === master.host) this.finish(true);
  }
}
