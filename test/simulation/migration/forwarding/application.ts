/**
 * An application behind forwarding proxies, and the checker of what it sees. Its clients never resend a command.
 *
 * Only the crash of a source's master excuses anything, because its replication is asynchronous: the writes just before it may be lost,
 * and until the failover has ended a command may be UNCONFIRMED, or its client disconnected.
 */
import { createHash } from 'node:crypto';
import type { VirtualProcess, VirtualWorld } from '../../../../src/base/platform/virtual/index.js';
import { ClientConnection } from '../../../../src/client/connection.js';
import { ReplyError, type Reply } from '../../../../src/client/reply.js';
import { PASSWORD } from '../../../simulator/serve/served-world.js';

export type Rule = 'each-command-once' | 'current-reads' | 'no-errors' | 'open-connections' | 'every-message';

const INTERVAL_MS = 25;
const LOSS_WINDOW_MS = 100;
const FAILOVER_MS = 15_000;
/** It mentions `err`, so a proxy cannot tell from its source that an error is the server's. */
const SCRIPT = "local err = nil return redis.call('RPUSH', KEYS[1], ARGV[1])";
const DIGEST = createHash('sha1').update(SCRIPT).digest('hex');

/** Appends 1, 2, 3 and so on to a list. */
interface Log {
  readonly key: string;
  sentCount: number;
  lastAcknowledged: number;
  /** The times of the replies, by value. */
  readonly acknowledged: Map<number, number>;
}

export class Application {
  violation: string | null = null;
  /** The longest wait for the reply to a write. */
  maxLatencyMs = 0;
  subscriptionCount = 0;
  private readonly process: VirtualProcess;
  private readonly logs: Log[] = [];
  private readonly jobs: number[] = [];
  private readonly crashesMs: number[] = [];
  private readonly message = { published: 0, received: 0 };
  private busyCount = 0;
  private hurriesUntilMs = 0;
  private isStopped = false;

  /** @param hosts the machines of the proxies */
  constructor(
    private readonly world: VirtualWorld,
    hosts: readonly string[],
  ) {
    this.process = world.createProcess('application');
    for (const [index, host] of hosts.entries()) {
      const next = hosts[(index + 1) % hosts.length];
      this.read(next, this.write(host, `log:${host}`));
      this.waitForEntries(host);
    }
    const [first, last] = [hosts[0], hosts[hosts.length - 1]];
    this.write(first, 'jobs');
    this.consume(last);
    this.publish(first);
    this.subscribe(last);
  }

  get isIdle(): boolean {
    return this.busyCount === 0;
  }

  onSourceCrash(): void {
    this.crashesMs.push(this.world.nowMs);
  }

  /** The clients leave no gaps between their commands for a while, so that a switch meets commands in flight. */
  hurry(forMs: number): void {
    this.hurriesUntilMs = this.world.nowMs + forMs;
  }

  stop(): void {
    this.isStopped = true;
  }

  /** @param listAt reads a list at the side that serves now */
  checkData(listAt: (key: string) => readonly number[]): void {
    for (const { key, acknowledged } of this.logs) {
      const values = key === 'jobs' ? listAt('done').concat(listAt(key)) : listAt(key);
      const repeated = values.find((value, index) => index > 0 && value <= values[index - 1]);
      if (repeated !== undefined)
        this.fail('each-command-once', `${key} has ${repeated} twice, or out of order`);
      const present = new Set(values);
      for (const [value, atMs] of acknowledged)
        if (!present.has(value) && !this.mayBeLost(atMs))
          this.fail('each-command-once', `${key} lacks ${value}`);
      if (acknowledged.size === 0) this.fail('no-errors', `${key} has had no write`);
    }
    if (this.crashesMs.length === 0 && String(this.jobs) !== String(listAt('done')))
      this.fail('each-command-once', 'the consumer has not got exactly the jobs that it has taken');
    if (this.message.received !== this.message.published)
      this.fail('every-message', `the subscriber has stopped at ${this.message.received}`);
  }

  private write(host: string, key: string): Log {
    const log: Log = { key, sentCount: 0, lastAcknowledged: 0, acknowledged: new Map() };
    this.logs.push(log);
    this.repeat(host, [['SCRIPT', 'LOAD', SCRIPT]], (send) => {
      const value = String(++log.sentCount);
      const sentAtMs = this.world.nowMs;
      const push = ['RPUSH', key, value];
      const forms = [[push], [['EVALSHA', DIGEST, '1', key, value]], [['MULTI'], push, ['EXEC']]];
      send([...forms[log.sentCount % forms.length], ['LINDEX', key, '-1']], (replies) => {
        log.lastAcknowledged = Number(value);
        log.acknowledged.set(Number(value), this.world.nowMs);
        this.maxLatencyMs = Math.max(this.maxLatencyMs, this.world.nowMs - sentAtMs);
        if (key !== 'jobs' && replies.at(-1) !== value && !this.isExcused)
          this.fail(
            'current-reads',
            `${key} ends with ${String(replies.at(-1))} after the write of ${value}`,
          );
      });
    });
    return log;
  }

  private read(host: string, log: Log): void {
    const { key, acknowledged } = log;
    this.repeat(host, [], (send) => {
      const value = log.lastAcknowledged;
      send([['LINDEX', key, '-1']], ([reply]) => {
        if (Number(reply) < value && !this.mayBeLost(acknowledged.get(value) ?? 0))
          this.fail('current-reads', `${host} reads ${String(reply)} in ${key} after the write of ${value}`);
      });
    });
  }

  private consume(host: string): void {
    const take = ['BLMOVE', 'jobs', 'done', 'LEFT', 'RIGHT', '0.5'];
    this.repeat(host, [], (send) =>
      send([take], ([job]) => {
        if (job !== null) this.jobs.push(Number(job));
      }),
    );
  }

  /** Stays blocked through all switches. */
  private waitForEntries(host: string): void {
    const connection = this.connect(host);
    connection.ask(['XREAD', 'BLOCK', '0', 'STREAMS', 'quiet', '0'], (error, reply) => {
      if (this.isExcused) return this.waitForEntries(host);
      this.fail(
        error === null ? 'no-errors' : 'open-connections',
        `XREAD at ${host}: ${String(error ?? reply)}`,
      );
    });
  }

  private publish(host: string): void {
    this.repeat(host, [], (send) =>
      send([['PUBLISH', 'news', String(++this.message.published)]], () => undefined),
    );
  }

  private subscribe(host: string): void {
    const connection = this.connect(host);
    let last: number | null = null;
    connection.once('ready', () => connection.subscribe(['news']));
    connection.on('message', (reply) => {
      if (!Array.isArray(reply)) return this.fail('no-errors', `SUBSCRIBE: ${String(reply)}`);
      if (reply[0] !== 'message') return void this.subscriptionCount++;
      const number = (this.message.received = Number(reply[2]));
      if (last !== null && number !== last + 1 && !this.isExcused)
        this.fail('every-message', `message ${number} follows ${last}`);
      last = number;
    });
    connection.once('close', () => this.process.timers.after(INTERVAL_MS, () => this.subscribe(host)));
  }

  /** Runs a step again and again on one connection. Its callback gets the replies to a pipeline, unless one is an error. */
  private repeat(
    host: string,
    setup: readonly string[][],
    step: (send: (commands: readonly string[][], then: (replies: Reply[]) => void) => void) => void,
  ): void {
    const connection = this.connect(host);
    const send = (commands: readonly string[][], then: (replies: Reply[]) => void): void => {
      const replies: Reply[] = [];
      this.busyCount++;
      for (const args of commands)
        connection.ask(args, (error, reply) => {
          if (replies.push(reply) < commands.length) return;
          this.busyCount--;
          if (error !== null) {
            if (!this.isExcused) this.fail('open-connections', `${host}: ${error.message}`);
            return void this.process.timers.after(INTERVAL_MS, () => this.repeat(host, setup, step));
          }
          const failure = replies.flat().find((each) => each instanceof ReplyError);
          if (failure === undefined) then(replies);
          else if (!this.isExcused)
            this.fail('no-errors', `${String(commands)} at ${host}: ${failure.message}`);
          const delayMs =
            this.world.nowMs < this.hurriesUntilMs ? this.process.random.integer(2) : INTERVAL_MS;
          this.process.timers.after(delayMs, () => this.isStopped || step(send));
        });
    };
    send([...setup, ['PING']], () => undefined);
  }

  private connect(host: string): ClientConnection {
    return new ClientConnection(this.process, {
      address: { host: this.world.host(host).address, port: 6379 },
      password: PASSWORD,
      connectTimeoutMs: 120_000,
    });
  }

  private get isExcused(): boolean {
    return this.crashesMs.some((atMs) => this.world.nowMs - atMs < FAILOVER_MS);
  }

  private mayBeLost(acknowledgedAtMs: number): boolean {
    return this.crashesMs.some((atMs) => Math.abs(atMs - acknowledgedAtMs) <= LOSS_WINDOW_MS);
  }

  private fail(rule: Rule, text: string): void {
    this.violation ??= `${rule}: ${text}, at ${Math.round(this.world.nowMs)} ms`;
  }
}
