/**
 * A client and scripted programs on virtual machines. Their replies come from the test; the connections and timers
 * are the real code in virtual time. The class serves both kinds of discovery, so that the same tests run for both.
 */
import type { HostAndPort } from '../../../src/client/address.js';
import type { ClientConnection } from '../../../src/client/connection.js';
import type { Discovery, DiscoveryOptions, ResolvedMaster } from '../../../src/client/discovery.js';
import { VirtualWorld } from '../../../src/base/platform/virtual/index.js';
import type { ScriptedProgram, ScriptedServer } from './scripted-program.js';

export abstract class DiscoveryWorld<
  Master extends ResolvedMaster,
  Kind extends Discovery<Master>,
  Options extends DiscoveryOptions = DiscoveryOptions,
> {
  readonly world = new VirtualWorld({ seed: 1, latency: 1 });
  readonly client = this.world.createProcess('client');
  /** The events of all discoveries of this world, in order. */
  readonly told: string[] = [];

  /** Translates the real address of the first master to the announced one. */
  abstract announceMasterAs(address: HostAndPort): void;
  /** All servers. The first one is a master. */
  abstract get servers(): readonly ScriptedServer[];
  /** All programs to which a client may connect. */
  abstract get programs(): readonly ScriptedProgram[];
  abstract make(options?: Options): Kind;
  /** Resolves the first master. */
  abstract resolve(discovery: Kind): Promise<Master>;
  abstract connect(discovery: Kind): Promise<ClientConnection>;
  /** Further options besides the addresses. */
  protected abstract describe(master: Master, previous: Master | null): string;

  /** Registers the event log before any other listener. */
  protected recorded(discovery: Kind): Kind {
    discovery.on('master', (master: Master, previous: Master | null) => {
      this.told.push(`master ${this.nameOf(master.address)}${this.describe(master, previous)}`);
    });
    discovery.on('lost', (master, reason) => {
      this.told.push(`lost ${this.nameOf(master.address)}: ${codeOf(reason)}`);
    });
    discovery.on('unresolved', (error) => {
      const codes = new Set(error.refusals.map((refusal) => codeOf(refusal.error)));
      this.told.push(`unresolved ${[...codes].join()}`);
    });
    return discovery;
  }

  /** A started discovery. By default enough time has passed for it to find everything. */
  started(options?: Options, agoMs = 100): Kind {
    const discovery = this.make(options);
    discovery.start();
    this.advance(agoMs);
    return discovery;
  }

  /** The events since the last call. */
  heard(): string[] {
    return this.told.splice(0);
  }

  advance(ms: number): void {
    this.world.advance(ms);
  }

  /** Advances the virtual time until the promise settles. */
  async until<T>(promise: Promise<T>): Promise<T> {
    let isPending = true;
    const settled = promise.finally(() => (isPending = false));
    settled.catch(() => undefined);
    for (let turn = 0; isPending && turn < 1000; turn++) {
      this.advance(10);
      await new Promise(setImmediate);
    }
    return settled;
  }

  protected nameOf({ host, port }: HostAndPort): string {
    const server = this.servers.find(({ address }) => address.host === host);
    return server === undefined ? `${host}:${port}` : server.process.name;
  }
}

function codeOf(error: Error): string {
  return 'code' in error ? String(error.code) : error.message;
}
