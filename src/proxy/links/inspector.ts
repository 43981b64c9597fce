/**
 * Queries a server for the status of clients' links, on the proxy's control connection: a Vedette server with SESSION LINKS, others with
 * CLIENT LIST. The requests of all clients are batched.
 */
import { ReplyError, type Reply } from '../../client/reply.js';
import type { ProxyContext } from '../context.js';
import type { Term, WatchedServer } from '../servers/watched-server.js';
import type { Sighting, Testimony } from './verdicts.js';

const IDS_AT_ONCE = 1000;
/** An id that no connection has. */
const NO_ID = Number.MAX_SAFE_INTEGER;
const COUNT_INTERVAL_MS = 5000;
/** Events that are this close together are treated as one. */
const SAME_MOMENT_MS = 1000;
const DISCONNECTIONS =
  /^(?:cmdstat_(?:client\|kill|acl\|(?:deluser|setuser|load)):calls=|evicted_clients:|client_\w+_limit_disconnections:)\d+/gm;

interface Question {
  readonly id: number | null;
  readonly callback: (sighting: Sighting) => void;
}

const inspectors = new WeakMap<Term, Inspector>();

/** The inspector of a server's current process. Client ids mean nothing to another process. */
export function inspectorOf(context: ProxyContext, server: WatchedServer): Inspector {
  const inspector = inspectors.get(server.term) ?? new Inspector(context, server);
  inspectors.set(server.term, inspector);
  return inspector;
}

export class Inspector {
  private dialect: 'unknown' | 'sessions' | 'stock' = 'unknown';
  private questions: Question[] = [];
  private isAsking = false;
  private disconnections: string | null = null;
  private countedAtMs = -Infinity;
  private disconnectedAtMs = -Infinity;
  private isCounting = false;
  private waitingForCount: (() => void)[] = [];

  constructor(
    private readonly context: ProxyContext,
    private readonly server: WatchedServer,
  ) {}

  /** Refreshes a stock server's count of disconnections, so that a change can be dated. */
  refresh(): void {
    if (this.nowMs() - this.countedAtMs < COUNT_INTERVAL_MS) return;
    this.countedAtMs = this.nowMs();
    if (this.dialect === 'stock') this.count(() => undefined);
    else if (this.dialect === 'unknown')
      this.look(null, () => this.dialect === 'stock' && this.count(() => undefined));
  }

  /** @param id null if the link does not know its id */
  look(id: number | null, callback: (sighting: Sighting) => void): void {
    this.questions.push({ id, callback });
    this.askNext();
  }

  /** Collects what the server knows about a link that has just ended. */
  testify(
    id: number | null,
    createdAtMs: number,
    endedAtMs: number,
    callback: (result: Testimony) => void,
  ): void {
    this.look(id, (sighting) => {
      const isStock = this.dialect === 'stock';
      const finish = (): void =>
        callback({
          sighting,
          isStock,
          isExact: this.dialect === 'sessions' && id !== null,
          hasSparedProxy:
            sighting.is !== 'no answer' &&
            this.server.connectedAtMs <= Math.max(createdAtMs, endedAtMs - SAME_MOMENT_MS),
          hasDisconnected: this.disconnectedAtMs >= Math.max(createdAtMs, endedAtMs - SAME_MOMENT_MS),
        });
      if (isStock) this.count(finish);
      else finish();
    });
  }

  private askNext(): void {
    if (this.isAsking || this.questions.length === 0) return;
    this.isAsking = true;
    const questions = this.questions.splice(0, IDS_AT_ONCE);
    this.ask(
      questions.map(({ id }) => String(id ?? NO_ID)),
      (sightingAt) => {
        this.isAsking = false;
        for (const [index, { id, callback }] of questions.entries()) {
          const sighting = sightingAt(index);
          callback(id === null && sighting.is !== 'no answer' ? { is: 'hidden' } : sighting);
        }
        this.askNext();
      },
    );
  }

  private ask(ids: readonly string[], callback: (sightingAt: (index: number) => Sighting) => void): void {
    const { server } = this;
    if (this.dialect === 'stock') {
      server.ask(['CLIENT', 'LIST', 'ID', ...ids], (reply) => {
        server.noteDenial('CLIENT LIST', reply, 'Dead links are noticed later.');
        if (typeof reply !== 'string')
          return callback(() => ({ is: isDenial(reply) ? 'hidden' : 'no answer' }));
        const lines = new Map(reply.split('\n').map((line) => [fieldOf(line, 'id'), line]));
        callback((index) => sightingInList(lines.get(ids[index])));
      });
      return;
    }
    server.ask(['SESSION', 'LINKS', ...ids], (reply) => {
      if (Array.isArray(reply)) {
        this.dialect = 'sessions';
        callback((index) => sightingInLinks(reply[index]));
      } else if (isDenial(reply)) {
        this.dialect = 'stock';
        this.ask(ids, callback);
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
    this.server.ask(['INFO', 'all'], (reply) => {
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

/** Whether the server does not know the command, or does not permit it. */
function isDenial(reply: Reply): reply is ReplyError {
  return reply instanceof ReplyError && (reply.code === 'ERR' || reply.code === 'NOPERM');
}

function sightingInLinks(entry: Reply | undefined): Sighting {
  const [word, ...rest] = typeof entry === 'string' ? entry.split(' ') : [];
  if (word === 'waiting') return { is: word, isQueued: rest[0] === 'queued' };
  if (word === 'gone') return { is: word };
  if (word === 'open') return { is: word, input: rest.join(' ') };
  return word === 'dismissed' ? { is: word, reason: rest.join(' ') } : { is: 'hidden' };
}

function sightingInList(line: string | undefined): Sighting {
  if (line === undefined) return { is: 'gone' };
  const isHeld = fieldOf(line, 'obl') !== '0' && !fieldOf(line, 'events').includes('w');
  if (isHeld || fieldOf(line, 'flags').includes('b')) return { is: 'waiting' };
  return { is: 'open', input: `${fieldOf(line, 'qbuf')} ${fieldOf(line, 'argv-mem')}` };
}

function fieldOf(line: string, name: string): string {
  return new RegExp(`(?:^| )${name}=(\\S*)`).exec(line)?.[1] ?? '';
}
