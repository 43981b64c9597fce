/**
 * Queries a server for the status of clients' links, on the proxy's control connection: a Vedette server with SESSION LINKS, others with
 * CLIENT LIST. The requests of all clients are batched.
 */
import { isDenial, type Reply } from '../../client/reply.js';
import type { ProxyContext } from '../context.js';
import type { ServerIncarnation, MonitoredServer } from '../servers/monitored-server.js';
import type { LinkStatus, ServerEvidence } from './link-diagnosis.js';

const IDS_PER_BATCH = 1000;
const NO_ID = Number.MAX_SAFE_INTEGER;
const COUNT_INTERVAL_MS = 5000;
/** Events that are this close together are treated as one. */
const COINCIDENCE_WINDOW_MS = 1000;
const DISCONNECTIONS =
  /^(?:cmdstat_(?:client\|kill|acl\|(?:deluser|setuser|load)):calls=|evicted_clients:|client_\w+_limit_disconnections:)\d+/gm;

interface StatusRequest {
  readonly id: number | null;
  readonly callback: (linkStatus: LinkStatus) => void;
}

const inspectors = new WeakMap<ServerIncarnation, LinkStatusQuery>();

/** Each server process has its own inspector, because client ids mean nothing to another process. */
export function inspectorOf(context: ProxyContext, server: MonitoredServer): LinkStatusQuery {
  return inspectors.getOrInsertComputed(server.incarnation, () => new LinkStatusQuery(context, server));
}

export class LinkStatusQuery {
  private dialect: 'unknown' | 'sessions' | 'stock' = 'unknown';
  private requests: StatusRequest[] = [];
  private isRequestInFlight = false;
  private disconnections: string | null = null;
  private countedAtMs = -Infinity;
  private disconnectedAtMs = -Infinity;
  private isCounting = false;
  private waitingForCount: (() => void)[] = [];

  constructor(
    private readonly context: ProxyContext,
    private readonly server: MonitoredServer,
  ) {}

  /** Refreshes a stock server's count of disconnections, so that a change can be dated. */
  refresh(): void {
    if (this.nowMs() - this.countedAtMs < COUNT_INTERVAL_MS) return;
    this.countedAtMs = this.nowMs();
    if (this.dialect === 'stock') this.count(() => undefined);
    else if (this.dialect === 'unknown')
      this.queryStatus(null, () => this.dialect === 'stock' && this.count(() => undefined));
  }

  /** @param id null if the link does not know its id */
  queryStatus(id: number | null, callback: (linkStatus: LinkStatus) => void): void {
    this.requests.push({ id, callback });
    this.requestNext();
  }

  collectEvidence(
    id: number | null,
    createdAtMs: number,
    endedAtMs: number,
    callback: (result: ServerEvidence) => void,
  ): void {
    this.queryStatus(id, (linkStatus) => {
      const isStock = this.dialect === 'stock';
      const finish = (): void =>
        callback({
          linkStatus,
          isStock,
          isExact: this.dialect === 'sessions' && id !== null,
          hasSparedProxy:
            linkStatus.is !== 'no answer' &&
            this.server.connectedAtMs <= Math.max(createdAtMs, endedAtMs - COINCIDENCE_WINDOW_MS),
          hasDisconnected: this.disconnectedAtMs >= Math.max(createdAtMs, endedAtMs - COINCIDENCE_WINDOW_MS),
        });
      if (isStock) this.count(finish);
      else finish();
    });
  }

  private requestNext(): void {
    if (this.isRequestInFlight || this.requests.length === 0) return;
    this.isRequestInFlight = true;
    const requests = this.requests.splice(0, IDS_PER_BATCH);
    this.request(
      requests.map(({ id }) => String(id ?? NO_ID)),
      (statusAt) => {
        this.isRequestInFlight = false;
        for (const [index, { id, callback }] of requests.entries()) {
          const linkStatus = statusAt(index);
          callback(id === null && linkStatus.is !== 'no answer' ? { is: 'hidden' } : linkStatus);
        }
        this.requestNext();
      },
    );
  }

  private request(ids: readonly string[], callback: (statusAt: (index: number) => LinkStatus) => void): void {
    const { server } = this;
    if (this.dialect === 'stock') {
      server.request(['CLIENT', 'LIST', 'ID', ...ids], (reply) => {
        server.warnOfDenial('CLIENT LIST', reply, 'Dead links are noticed later.');
        if (typeof reply !== 'string')
          return callback(() => ({ is: isDenial(reply) ? 'hidden' : 'no answer' }));
        const lines = new Map(reply.split('\n').map((line) => [fieldOf(line, 'id'), line]));
        callback((index) => statusInList(lines.get(ids[index])));
      });
      return;
    }
    server.request(['SESSION', 'LINKS', ...ids], (reply) => {
      if (Array.isArray(reply)) {
        this.dialect = 'sessions';
        callback((index) => statusInLinks(reply[index]));
      } else if (isDenial(reply)) {
        this.dialect = 'stock';
        this.request(ids, callback);
      } else {
        callback(() => ({ is: 'no answer' }));
      }
    });
  }

  /** Calls back when statistics that were requested after this call have arrived. */
  private count(callback: () => void): void {
    this.waitingForCount.push(callback);
    this.countNext();
  }

  private countNext(): void {
    if (this.isCounting || this.waitingForCount.length === 0) return;
    this.isCounting = true;
    const callbacks = this.waitingForCount.splice(0);
    this.server.request(['INFO', 'all'], (reply) => {
      if (typeof reply === 'string') {
        const disconnections = reply.match(DISCONNECTIONS)?.join() ?? '';
        if (disconnections !== (this.disconnections ?? disconnections)) this.disconnectedAtMs = this.nowMs();
        this.disconnections = disconnections;
      }
      this.isCounting = false;
      for (const callback of callbacks) callback();
      this.countNext();
    });
  }

  private nowMs(): number {
    return this.context.platform.clock.monotonicMs();
  }
}

function statusInLinks(entry: Reply | undefined): LinkStatus {
  const [arg, ...rest] = typeof entry === 'string' ? entry.split(' ') : [];
  if (arg === 'waiting') return { is: arg, isQueued: rest[0] === 'queued' };
  if (arg === 'gone') return { is: arg };
  if (arg === 'open') return { is: arg, input: rest.join(' ') };
  return arg === 'dismissed' ? { is: arg, reason: rest.join(' ') } : { is: 'hidden' };
}

function statusInList(line: string | undefined): LinkStatus {
  if (line === undefined) return { is: 'gone' };
  const isHeld = fieldOf(line, 'obl') !== '0' && !fieldOf(line, 'events').includes('w');
  if (isHeld || fieldOf(line, 'flags').includes('b')) return { is: 'waiting' };
  return { is: 'open', input: `${fieldOf(line, 'qbuf')} ${fieldOf(line, 'argv-mem')}` };
}

function fieldOf(line: string, name: string): string {
  return new RegExp(`(?:^| )${name}=(\\S*)`).exec(line)?.[1] ?? '';
}
