/** Runs the steps of `vedette migrate` as real processes, under writes of every type. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished } from 'vitest';
import type { Member } from '../../src/apps/topologies/member.js';
import type { Reply } from '../../src/client/reply.js';
import { RealServers } from './real-servers.js';
import { VEDETTE } from './restores.js';
import { pauseWriter } from './steady-writer.js';

const ROUND_PAUSE_MS = 50;

export const PATIENTLY = { timeout: 60_000, interval: 20 };
export const LIBRARY = "#!lua name=shop\nredis.register_function('price', function() return 7 end)";
export const QUICK_SYNC = ['repl-diskless-sync-delay 0', 'repl-backlog-size 16mb'];

export function newPool(): RealServers {
  const pool = new RealServers();
  onTestFinished(() => pool.close());
  return pool;
}

export class StepProcess {
  output = '';
  hasEnded = false;
  readonly status: Promise<number | null>;
  private readonly child;

  constructor(args: readonly string[], environment: NodeJS.ProcessEnv = {}) {
    this.child = spawn(process.execPath, [VEDETTE, ...args], { env: { ...process.env, ...environment } });
    for (const stream of [this.child.stdout, this.child.stderr])
      stream.on('data', (text) => (this.output += String(text)));
    this.status = once(this.child, 'close').then(
      ([status]) => ((this.hasEnded = true), status as number | null),
    );
    onTestFinished(() => this.kill());
  }

  /** Resolves to the output. */
  async exits(status = 0): Promise<string> {
    expect(await this.status, this.output).toBe(status);
    return this.output;
  }

  async prints(text: string): Promise<this> {
    await expect.poll(() => this.hasEnded || this.output.includes(text) || this.output, PATIENTLY).toBe(true);
    expect(this.output).toContain(text);
    return this;
  }

  async kill(): Promise<void> {
    this.child.kill('SIGKILL');
    await this.status;
  }

  /** Kills the process as soon as a reading changes. */
  async killAtChangeOf(read: () => Promise<unknown>): Promise<void> {
    const first = String(await read());
    while (!this.hasEnded && String(await read()) === first) await pauseWriter();
    await this.kill();
  }
}

/** Sends a command to a target that may be closed. */
export async function readCopy(target: Member, line: string): Promise<Reply> {
  await target.call('MIGRATION', 'READ');
  return await target.call(...line.split(' '));
}

export function stepsBetween(from: string, to: string, ...common: string[]) {
  return (step: string, ...flags: string[]): StepProcess =>
    new StepProcess(['migrate', step, '--from', from, '--to', to, ...common, ...flags]);
}

/** Most of these writes give other data if they are lost or repeated. `@` is a hash tag, and `#` the round. */
const WRITES = [
  ...[
    'INCR @counter',
    'APPEND @text #',
    'PEXPIRE @text 9000000',
    'RPUSH @list # x',
    'LPOP @list',
    'SADD @set # m#',
    'SPOP @set',
  ],
  ...[
    'ZINCRBY @zset 0.1 a',
    'HINCRBYFLOAT @hash f 0.5',
    'SETBIT @bits # 1',
    'PFADD @hll #',
    'PFCOUNT @hll',
    'GEOADD @geo 13 38 p#',
  ],
  ...[
    'XADD @stream MAXLEN ~ 50 * f #',
    'XGROUP CREATE @stream g 0',
    'XREADGROUP GROUP g c STREAMS @stream >',
    'PUBLISH news #',
  ],
  ...[
    'SET @lease # PX 30',
    'PERSIST @lease',
    'SET @brief # PX 1',
    'COPY @list @copy REPLACE',
    "EVAL return(redis.call('incr',KEYS[1])) 1 @script",
  ],
  ...['HSETEX @fields EX 90000 FIELDS 1 f# v', 'HINCRBY @fields f# 1'],
];

/** Writes to all servers that accept it. Returns a function that stops, and resolves to the number of acknowledged writes. */
export function keepWriting(servers: readonly Member[]): () => Promise<number> {
  let [isOver, count] = [false, 0];
  const writing = (async () => {
    for (let round = 0; !isOver; round++) {
      for (const server of servers) {
        const lines = WRITES.map((line) =>
          line
            .replaceAll('@', `{${round % 7}}`)
            .replaceAll('#', String(round))
            .split(' '),
        );
        const [first] = await Promise.allSettled([server.call(...lines[0])]);
        const others =
          first.status === 'fulfilled'
            ? await Promise.allSettled(lines.map((args) => server.call(...args)))
            : [];
        count += others.filter(({ status }) => status === 'fulfilled').length;
      }
      await sleep(ROUND_PAUSE_MS);
    }
    return count;
  })();
  const stop = (): Promise<number> => ((isOver = true), writing);
  onTestFinished(async () => void (await stop()));
  return stop;
}
