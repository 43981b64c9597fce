/**
 * Resolves and caches host names for all connections of one process.
 *
 * Callers share the lookup of a name. A name that has resolved before keeps its last addresses while its lookups fail or are slow, because
 * an outage of the name server is not an outage of the server behind the name. An address book supplies the addresses of names that this
 * process has never resolved.
 */
import { isLinkLocal, isNumericAddress } from './ip-address.js';
import type { AddressBook, Clock, Network, Resolution, ResolveCallback, Timer, Timers } from './platform.js';

/** Queries the system's resolver. It calls back once, asynchronously, with an error or with at least one address. */
export type LookUp = (
  name: string,
  callback: (error: Error | null, addresses: readonly string[]) => void,
) => void;

export type AddressesCallback = Parameters<LookUp>[1];

type ResultCallback = (error: Error | null, addresses: readonly string[], isLastKnown: boolean) => void;

/** How long a caller waits for a fresh result before it gets the last known addresses. */
export const FRESH_RESULT_WAIT_MS = 200;
/** A result is reused for this long, because in a failover each process makes many connections to the same few names. */
export const CACHE_TTL_MS = 500;
/** How long a caller waits for the first result for a name. The system usually gives up earlier. */
const FIRST_RESULT_TIMEOUT_MS = 120_000;
/** A lookup may hang although the name server is back. Another one starts after this time, and then at doubling intervals. */
const FIRST_RETRY_MS = 2000;
/** Peers and clients can send any number of names. Beyond this number, the least recently used names are dropped. */
const MAX_KNOWN_NAMES = 10_000;

interface Caller {
  readonly callback: ResultCallback;
  readonly onMoved: () => void;
  /** The timeout of the wait; null once the caller has its result. It also keeps a real process alive while the caller waits. */
  timer: Timer | null;
}

interface PendingLookup {
  readonly callers: Set<Caller>;
  retryAtMs: number;
  retryAfterMs: number;
}

interface KnownName {
  addresses: readonly string[];
  readonly resolvedAtMs: number;
  /** The address book's entry at the time of the result. Only a later entry can be better than this process's own result. */
  bookEntry: string | undefined;
  /** The last lookup failed or was late, so callers do not wait for the next one. */
  isUnreliable: boolean;
}

export class DnsCache {
  book: AddressBook | null = null;
  /** The least recently used name comes first. */
  private readonly known = new Map<string, KnownName>();
  /** The names that are being looked up. The first result wins. */
  private readonly pendingLookups = new Map<string, PendingLookup>();

  constructor(
    private readonly lookUp: LookUp,
    private readonly timers: Timers,
    private readonly clock: Pick<Clock, 'monotonicMs'>,
  ) {}

  /**
   * Calls back once, asynchronously. The error of a lookup is passed on only if the name has never resolved.
   * @param onMoved called if the caller got the last known addresses, and the lookup then finds that they are wrong
   */
  resolve(name: string, callback: ResultCallback, onMoved: () => void = () => undefined): Resolution {
    const listed = this.book?.replacesLookUps === true ? this.book.lastAddresses(name) : null;
    if (listed !== null) return this.timers.after(0, () => callback(null, listed, false));
    const known = this.lastResult(name);
    if (known !== undefined && this.clock.monotonicMs() < known.resolvedAtMs + CACHE_TTL_MS)
      return this.timers.after(0, () => callback(null, known.addresses, false));
    const caller: Caller = { callback, onMoved, timer: null };
    const callers = this.startLookup(name);
    callers.add(caller);
    if (known === undefined) {
      caller.timer = this.timers.after(FIRST_RESULT_TIMEOUT_MS, () => {
        callers.delete(caller);
        callback(Object.assign(new Error(`getaddrinfo EAI_AGAIN ${name}`), { code: 'EAI_AGAIN' }), [], false);
      });
    } else {
      caller.timer = this.timers.after(known.isUnreliable ? 0 : FRESH_RESULT_WAIT_MS, () => {
        caller.timer = null;
        callback(null, this.fallBack(name, known).addresses, true);
      });
    }
    return {
      cancel: () => {
        caller.timer?.cancel();
        callers.delete(caller);
      },
    };
  }

  /** As {@link resolve}, for a caller that needs one address. */
  resolveOne(name: string, callback: ResolveCallback): Resolution {
    return this.resolve(name, (error, addresses, isLastKnown) =>
      callback(error, addresses[0] ?? '', isLastKnown, addresses),
    );
  }

  private lastResult(name: string): KnownName | undefined {
    const addresses = this.known.has(name) ? null : (this.book?.lastAddresses(name) ?? null);
    if (addresses !== null) this.remember(name, this.newResult(name, addresses, -Infinity));
    return this.known.get(name);
  }

  private newResult(name: string, addresses: readonly string[], resolvedAtMs: number): KnownName {
    return {
      addresses,
      resolvedAtMs,
      bookEntry: this.book?.lastAddresses(name)?.join(),
      isUnreliable: false,
    };
  }

  /** Falls back to the last known addresses, because a lookup has failed or is late. */
  private fallBack(name: string, known: KnownName): KnownName {
    const entry = this.book?.lastAddresses(name) ?? null;
    if (entry !== null && entry.join() !== known.bookEntry) {
      known.addresses = entry;
      known.bookEntry = entry.join();
    }
    known.isUnreliable = true;
    return known;
  }

  private startLookup(name: string): Set<Caller> {
    const nowMs = this.clock.monotonicMs();
    const pending = this.pendingLookups.get(name) ?? {
      callers: new Set(),
      retryAtMs: nowMs,
      retryAfterMs: FIRST_RETRY_MS,
    };
    const { callers } = pending;
    if (nowMs < pending.retryAtMs) return callers;
    pending.retryAtMs = nowMs + pending.retryAfterMs;
    pending.retryAfterMs *= 2;
    this.pendingLookups.set(name, pending);
    this.lookUp(name, (error, found) => {
      if (this.pendingLookups.get(name) !== pending) return;
      this.pendingLookups.delete(name);
      // Link-local addresses go last, because other machines cannot use them, and they come without their interface.
      const addresses = found.toSorted((a, b) => Number(isLinkLocal(a)) - Number(isLinkLocal(b)));
      const last = this.lastResult(name);
      const hasMoved = error === null && last !== undefined && !addresses.includes(last.addresses[0]);
      const known =
        error === null
          ? this.newResult(name, addresses, this.clock.monotonicMs())
          : last && this.fallBack(name, last);
      if (known !== undefined) this.remember(name, known);
      for (const caller of callers) {
        if (caller.timer === null) {
          if (hasMoved) caller.onMoved();
          continue;
        }
        caller.timer.cancel();
        if (known === undefined) caller.callback(error, [], false);
        else caller.callback(null, known.addresses, error !== null);
      }
    });
    return callers;
  }

  private remember(name: string, known: KnownName): void {
    this.known.delete(name);
    this.known.set(name, known);
    for (const oldest of this.known.keys()) {
      if (this.known.size <= MAX_KNOWN_NAMES) return;
      this.known.delete(oldest);
    }
  }
}

/** Resolves a name before it is needed, so that the process has a last known address if later lookups fail. */
export function prefetchAddress(network: Network, host: string): void {
  if (host !== '' && !isNumericAddress(host)) network.resolve(host, () => undefined);
}

/** The error of a connection attempt to which {@link DnsCache} had given an outdated address. */
export function movedError(name: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`${name} has another address now`), { code: 'ECONNABORTED' });
}
