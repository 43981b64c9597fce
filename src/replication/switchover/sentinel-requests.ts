/**
 * Requests to the sentinels of a master that shuts down, or that its replica refuses: detects whether they are Vedette's or stock ones, and
 * sends SENTINEL FAILOVER to a stock one.
 *
 * Sentinels of Redis and Valkey do not notice a switchover between the servers. They name the former master for 20 seconds longer than a
 * dead one. So the master sends SENTINEL FAILOVER instead, while its writes are paused and its replicas have all of them. It sends no
 * password, because any client can publish the hello that names a sentinel.
 */
import type { CommandLink } from '../../client/command-link.js';
import { fieldsOf, ReplyError } from '../../client/reply.js';
import type { Timer } from '../../base/platform/platform.js';
import type { MemberAddress } from '../../failover/durable/membership-record.js';
import type { Server } from '../../engine/server/server.js';
import { openLink } from '../peer-link.js';
import type { HeardSentinel } from './sentinel-announcements.js';
import { SentinelTypeDetector } from './sentinel-type-detector.js';
import { RESPONSE_TIMEOUT_MS, PREFERRED_REPLICA_WAIT_MS } from './successor-candidates.js';

const POLL_INTERVAL_MS = 20;

interface StockSentinel {
  readonly link: CommandLink;
  readonly masterName: string;
  /** The master's address, as the sentinel knows it. */
  readonly master: string;
  /** The sentinel with the lowest rank gets SENTINEL FAILOVER, so that all replicas choose the same one. */
  readonly rank: string;
}

/** Only Vedette knows this subcommand, and the error about its arguments needs no login. */
const KIND_PROBE = ['SENTINEL', 'STANDING'];
const SUPPORTED_SUBCOMMAND_REPLY = /^ERR wrong number of arguments for 'sentinel\|standing'/;

export class SentinelRequests {
  private readonly links: CommandLink[] = [];
  private readonly awaited = new Set<CommandLink>();
  private found: StockSentinel | null = null;
  private hasVedetteSentinel = false;
  private hasResponse = false;
  private timer: Timer | null = null;
  private onLost: (() => void) | null = null;
  private hasStockSentinel = false;
  private readonly typeDetector: SentinelTypeDetector;

  /** Probes the sentinels for their kind. */
  constructor(
    private readonly server: Server,
    sentinels: readonly HeardSentinel[],
    private readonly onChange: () => void,
    /** Recognizes the master by the fields of SENTINEL MASTER. */
    private readonly isMaster = (fields: ReadonlyMap<string, string>) => fields.get('runid') === server.runId,
  ) {
    for (const sentinel of sentinels) this.query(sentinel);
    this.typeDetector = new SentinelTypeDetector(server, onChange);
  }

  /** Whether further responses are not worth waiting for. Without any response the wait is longer, because a wrong guess costs more. */
  isSettled(waitedMs: number): boolean {
    if (this.hasVedetteSentinel || waitedMs >= PREFERRED_REPLICA_WAIT_MS) return true;
    if (this.hasResponse) return this.awaited.size === 0 || waitedMs >= RESPONSE_TIMEOUT_MS;
    const { result } = this.typeDetector;
    return result === 'own' || (this.awaited.size === 0 && result !== 'open');
  }

  /** Stock sentinels watch this server, and no sentinel is known that notices a switchover between the servers. */
  get needsFailoverCommand(): boolean {
    return this.hasResponse
      ? this.hasStockSentinel && !this.hasVedetteSentinel
      : this.typeDetector.result === 'stock';
  }

  /** A stock sentinel is reachable that accepts commands about the master. */
  get acceptsFailoverCommand(): boolean {
    return this.found !== null;
  }

  /** Checks whether the chosen stock sentinel reaches enough others for a failover by vote. */
  checkQuorum(done: (hasQuorum: boolean) => void): void {
    this.found?.link.send(['SENTINEL', 'CKQUORUM', this.found.masterName], (reply) =>
      done(!(reply instanceof ReplyError && reply.code === 'NOQUORUM')),
    );
  }

  /** @param done gets the new master, or the reason why the sentinel names none */
  requestFailover(done: (outcome: MemberAddress | string) => void): void {
    const { found, server } = this;
    if (found === null) return done('it cannot be reached');
    const { link, masterName, master } = found;
    this.onLost = () => done('the connection was lost');
    const pollMaster = (): void =>
      link.send(['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', masterName], (reply) => {
        if (!Array.isArray(reply)) done('it does not know this master any more');
        else if (reply.join(' ') !== master) done({ host: String(reply[0]), port: Number(reply[1]) });
        else this.timer = server.platform.timers.after(POLL_INTERVAL_MS, pollMaster);
      });
    link.send(['SENTINEL', 'FAILOVER', masterName], (reply) => {
      if (reply instanceof ReplyError && reply.code !== 'INPROG') done(reply.message);
      else pollMaster();
    });
  }

  close(): void {
    this.timer?.cancel();
    this.typeDetector.close();
    for (const link of this.links) link.close();
  }

  private query({ address, masterName }: HeardSentinel): void {
    const onResponse = (): void => {
      this.server.beginTurn();
      this.awaited.delete(link);
      this.onChange();
    };
    const link = openLink(this.server, address, () => {
      if (this.found?.link === link) {
        this.found = null;
        this.onLost?.();
      }
      onResponse();
    });
    this.links.push(link);
    this.awaited.add(link);
    let isVedette = false;
    link.send(
      KIND_PROBE,
      (reply) => (isVedette = reply instanceof ReplyError && SUPPORTED_SUBCOMMAND_REPLY.test(reply.message)),
    );
    link.send(['SENTINEL', 'MASTER', masterName], (reply) => {
      this.hasResponse = true;
      const fields = fieldsOf(reply);
      this.hasStockSentinel ||= !isVedette;
      const isMine = fields !== null && this.isMaster(fields);
      // A sentinel with a password only replies with an error, but its hello has arrived here, so it watches this server.
      if (isVedette)
        this.hasVedetteSentinel ||= isMine || fields?.get('runid') === '' || reply instanceof ReplyError;
      else if (isMine) {
        // Prefer a sentinel that is already failing over, because a command to another one would start a second failover.
        const isAtWork = fields.get('flags')?.includes('failover_in_progress') === true;
        const rank = isAtWork ? '' : `${address.host} ${address.port}`;
        if (this.found === null || rank < this.found.rank)
          this.found = { link, masterName, master: `${fields.get('ip')} ${fields.get('port')}`, rank };
      }
      onResponse();
    });
  }
}
