/** A service with a BullMQ queue, a counter and a subscriber, and with the libraries' default options. It records whatever it notices. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, QueueEvents, Worker } from 'bullmq';
import { Redis } from 'ioredis';

const PAUSE_MS = 10;

export class MovingService {
  /** Each error, wrong reply, repeated job and unnoticed gap in the messages. */
  readonly problems: string[] = [];
  count = 0;
  addedJobs = 0;
  readonly completedJobs = new Set<number>();
  publishedCount = 0;
  lastMessage = 0;
  private maxWaitMs = 0;
  private isStopped = false;
  private readonly loops: Promise<void>[];
  private readonly closers: (() => unknown)[];

  constructor(connection: { host: string; port: number; password: string }) {
    const [counter, publisher, subscriber] = [1, 2, 3].map(() => new Redis(connection));
    const queue = new Queue<number>('orders', { connection });
    const events = new QueueEvents('orders', { connection });
    const worker = new Worker<number>(
      'orders',
      ({ data }) => {
        if (this.completedJobs.has(data)) this.problems.push(`job ${data} ran twice`);
        this.completedJobs.add(data);
        return Promise.resolve();
      },
      { connection, concurrency: 4 },
    );
    const onError = ({ message }: Error): void => void this.problems.push(message);
    for (const client of [counter, publisher, subscriber]) client.on('error', onError);
    queue.on('error', onError);
    events.on('error', onError);
    worker.on('error', onError);
    counter.on('reconnecting', () => this.problems.push('the counter was disconnected'));
    let isContinuous = false;
    subscriber.on('close', () => (isContinuous = false));
    subscriber.on('message', (_channel, text) => {
      if (isContinuous && Number(text) !== this.lastMessage + 1)
        this.problems.push(`message ${text} follows ${this.lastMessage}`);
      [isContinuous, this.lastMessage] = [true, Number(text)];
    });
    subscriber.subscribe('news').catch(onError);
    this.loops = [
      async () => {
        const count = await counter.incr('counter');
        if (count !== ++this.count) this.problems.push(`the counter is ${count} instead of ${this.count}`);
      },
      () => queue.add('order', ++this.addedJobs, { removeOnComplete: true }),
      () => publisher.publish('news', String(++this.publishedCount)),
    ].map((step) => this.repeat(() => step().then(() => undefined, onError)));
    this.closers = [
      ...[worker, events, queue].map((each) => () => each.close()),
      ...[counter, publisher, subscriber].map((client) => () => client.disconnect()),
    ];
  }

  get hasCaughtUp(): boolean {
    return this.completedJobs.size === this.addedJobs && this.lastMessage === this.publishedCount;
  }

  /** Resolves to the longest wait for a reply, from the start of a step until each loop has gone on after it. */
  async longestWaitDuring(step: () => Promise<unknown>): Promise<number> {
    this.maxWaitMs = 0;
    await step();
    const [count, jobs] = [this.count + 20, this.addedJobs + 20];
    while (this.problems.length === 0 && (this.count < count || !this.completedJobs.has(jobs)))
      await sleep(PAUSE_MS);
    return this.maxWaitMs;
  }

  async stopProducing(): Promise<void> {
    this.isStopped = true;
    await Promise.all(this.loops);
  }

  async close(): Promise<void> {
    await this.stopProducing();
    for (const close of this.closers) await close();
  }

  private async repeat(step: () => Promise<void>): Promise<void> {
    while (!this.isStopped) {
      const startMs = performance.now();
      await step();
      this.maxWaitMs = Math.max(this.maxWaitMs, performance.now() - startMs);
      await sleep(PAUSE_MS);
    }
  }
}
