/**
 * Looks up host names by the system's rules (/etc/hosts, search domains, nsswitch), so that no lookup waits for another.
 *
 * getaddrinfo blocks a thread and cannot be canceled. In this process it would take one of the two threads that libuv gives to lookups,
 * and an exit would wait for it. So it runs in child processes. Another one starts when all threads are busy.
 */
import dns from 'node:dns';
import { basename } from 'node:path';
import type { AddressesCallback, LookUp } from '../dns-cache.js';
import { addressFamily } from '../ip-address.js';
import type { Timer } from '../platform.js';
import { soon } from './event-loop.js';
import { DnsLookupProcess, type Request } from './dns-lookup-process.js';
import { NodeTimers } from './timers.js';

/** The capacities of the first process, the second one, and so on. libuv has at most 1024 threads. */
const CAPACITIES = [32, 128, 512, 512, 512];
/** An idle child process is stopped after this time. */
const IDLE_MS = 60_000;
/** After a process could not start, the next one is tried after this time. */
const START_RETRY_MS = 60_000;

export class SystemDnsResolver {
  /** The processes, oldest first, each with the timer that ends it if it stays without work. */
  private readonly processes = new Map<DnsLookupProcess, Timer | null>();
  private readonly timers = new NodeTimers({ isBackground: true });
  /** In another runtime, or in a program that is packed with Node, the executable does not run scripts as Node does. */
  private mayStart = /^node(js)?[-\d.]*(\.exe)?$/i.test(basename(process.execPath));

  readonly lookUp: LookUp = (name, callback) => {
    // The system resolves `localhost` without a name server.
    const child = name === 'localhost' ? null : this.processWithRoom();
    if (child === null) lookUpInProcess({ name, callback });
    else child.lookUp({ name, callback: inDnsResultOrder(callback) });
  };

  private processWithRoom(): DnsLookupProcess | null {
    for (const child of this.processes.keys()) if (child.hasRoom) return child;
    if (!this.mayStart) return null;
    const capacity = CAPACITIES[Math.min(this.processes.size, CAPACITIES.length - 1)];
    // The oldest process has the lookups that have hung for longest.
    if (this.processes.size === CAPACITIES.length) [...this.processes.keys()][0].kill();
    return this.start(capacity);
  }

  private start(capacity: number): DnsLookupProcess | null {
    let child: DnsLookupProcess;
    try {
      child = new DnsLookupProcess(capacity, {
        onIdle: () => this.endLater(child),
        onEnd: (unstarted) => {
          this.processes.get(child)?.cancel();
          this.processes.delete(child);
          if (unstarted === null) return;
          this.pauseStarts();
          unstarted.forEach(lookUpInProcess);
        },
      });
    } catch {
      // A limit of the system forbids the process. The caller looks the name up without it.
      this.pauseStarts();
      return null;
    }
    this.processes.set(child, null);
    return child;
  }

  private endLater(child: DnsLookupProcess): void {
    this.processes.get(child)?.cancel();
    const timer = this.timers.after(IDLE_MS, () => {
      if (child.isIdle) child.kill();
    });
    this.processes.set(child, timer);
  }

  private pauseStarts(): void {
    this.mayStart = false;
    this.timers.after(START_RETRY_MS, () => (this.mayStart = true));
  }
}

function lookUpInProcess({ name, callback }: Request): void {
  try {
    dns.lookup(name, { all: true }, (error, found) =>
      callback(error, error === null ? found.map(({ address }) => address) : []),
    );
  } catch (error) {
    // Node throws for an invalid name.
    soon(callback, error as Error, []);
  }
}

/** Applies this process's `--dns-result-order`. */
function inDnsResultOrder(callback: AddressesCallback): AddressesCallback {
  const order = dns.getDefaultResultOrder();
  if (order === 'verbatim') return callback;
  const sign = order === 'ipv4first' ? 1 : -1;
  return (error, addresses) =>
    callback(
      error,
      [...addresses].sort((a, b) => sign * (addressFamily(a) - addressFamily(b))),
    );
}
