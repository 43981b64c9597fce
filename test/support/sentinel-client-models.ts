/** Models of the reconnect logic of libraries that the tests do not run. None of them checks ROLE. The time is virtual. */
import { ClientConnection } from '../../src/client/connection.js';
import { ReplyError } from '../../src/client/reply.js';
import type { VirtualProcess, VirtualWorld } from '../../src/base/platform/virtual/index.js';

const LIBRARIES = {
  /** Asks a sentinel only when its one connection has closed, and always the first one that accepts its handshake. */
  Lettuce: { subscriptions: 0, cachesAddress: false, closesOnReadOnly: false },
  /** Its pool keeps the address until `+switch-master`, or until it has to subscribe again. */
  Jedis: { subscriptions: Infinity, cachesAddress: true, closesOnReadOnly: false },
  /** Asks for each new connection, and drops connections at `+switch-master` and after READONLY. */
  'go-redis': { subscriptions: 1, cachesAddress: false, closesOnReadOnly: true },
};
type Library = keyof typeof LIBRARIES;
const WRITE_PERIOD_MS = 200;
const RETRY_MS = 100;

export class ModelClient {
  readonly name: string;
  lastWriteMs = -Infinity;
  private readonly process: VirtualProcess;
  private master: { host: string; port: number } | null = null;
  private connection: ClientConnection | null = null;

  /** One client of each library for each sentinel. */
  static startAll(world: VirtualWorld, sentinels: readonly string[], password?: string): ModelClient[] {
    return (Object.keys(LIBRARIES) as Library[]).flatMap((library) =>
      sentinels.map((sentinel) => new ModelClient(world, library, [sentinel], password)),
    );
  }

  constructor(
    private readonly world: VirtualWorld,
    private readonly library: Library,
    private readonly sentinels: readonly string[],
    private readonly password: string | undefined,
  ) {
    this.name = `${library}-at-${sentinels.join('-')}`;
    this.process = world.createProcess(this.name);
    for (const sentinel of sentinels.slice(0, LIBRARIES[library].subscriptions)) this.subscribe(sentinel);
    this.connect();
    this.process.timers.every(WRITE_PERIOD_MS, () => this.write());
  }

  private open(host: string, port: number): ClientConnection {
    return new ClientConnection(this.process, { address: { host, port }, password: this.password });
  }

  private querySentinel(then: () => void, index = 0): void {
    const connection = this.open(this.sentinels[index % this.sentinels.length], 26379);
    let next = index + 1;
    if (this.library === 'Lettuce')
      connection.ask(['HELLO', '2'], (_error, reply) => {
        if (Array.isArray(reply)) next = 0;
      });
    connection.ask(['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster'], (_error, reply) => {
      connection.close();
      if (!Array.isArray(reply))
        return void this.process.timers.after(RETRY_MS, () => this.querySentinel(then, next));
      this.switchTo(String(reply[0]), Number(reply[1]));
      then();
    });
  }

  private switchTo(host: string, port: number): void {
    const hasChanged = this.master?.host !== host;
    this.master = { host, port };
    if (hasChanged) this.connection?.close();
  }

  private subscribe(sentinel: string): void {
    const connection = this.open(sentinel, 26379);
    connection.on('ready', () => this.querySentinel(() => connection.subscribe(['+switch-master'])));
    connection.on('message', (reply) => {
      if (!Array.isArray(reply) || reply[0] !== 'message') return;
      const [host, port] = String(reply[2]).split(' ').slice(3);
      this.switchTo(host, Number(port));
    });
    connection.on('close', () => this.process.timers.after(RETRY_MS, () => this.subscribe(sentinel)));
  }

  private connect(): void {
    const dial = (): void => {
      let delayMs = RETRY_MS;
      this.connection = this.open(this.master!.host, this.master!.port);
      this.connection.on('ready', () => (delayMs = 0));
      this.connection.on('close', () => {
        this.connection = null;
        this.process.timers.after(delayMs, () => this.connect());
      });
    };
    if (LIBRARIES[this.library].cachesAddress && this.master !== null) dial();
    else this.querySentinel(dial);
  }

  private write(): void {
    const { connection } = this;
    if (connection === null || connection.hasQuestions) return;
    connection.ask(['INCR', 'visits'], (_error, reply) => {
      if (typeof reply === 'number') this.lastWriteMs = this.world.nowMs;
      const isReadOnly = reply instanceof ReplyError && reply.code === 'READONLY';
      if (isReadOnly && LIBRARIES[this.library].closesOnReadOnly) connection.close();
    });
  }
}

/** The names of the clients that write nothing in the next second. */
export function strandedAmong(world: VirtualWorld, clients: readonly ModelClient[]): string[] {
  const sinceMs = world.nowMs;
  world.advance(1000);
  return clients.filter(({ lastWriteMs }) => lastWriteMs < sinceMs).map(({ name }) => name);
}
