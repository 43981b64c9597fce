/**
 * Writes keys of every type in rounds, with the newest commands that the master of the moment has. Each round has keys of its
 * own, and is repeated until all of its commands were acknowledged. So the same rounds on one server give the expected dataset.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished } from 'vitest';
import type { Reply } from '../../src/client/reply.js';
import type { Member } from '../../src/apps/topologies/member.js';
import { DATASET_REQUEST, datasetOf } from './dataset.js';
import { oracleEngine, type Oracle } from './oracles.js';
import { RealServers } from './real-servers.js';

const PAUSE_MS = 40;
/** The pause while nothing depends on the writes. It keeps the dataset small. */
const IDLE_PAUSE_MS = 1000;
const LIMIT_MS = 30_000;
/** The first day of 2100. */
export const LATER_MS = 4_102_444_800_000;
const NOT_KNOWN = /unknown command|syntax error/;
const NAMES =
  'string counter bits diff list set integers zset union hash expiring large copy copy2 stream stream2 places logs gone m1 m2';

/** Runs one round of writes on a master. Its keys have the hash tag `{round}`. */
export async function writeRound(server: Pick<Member, 'call'>, round: number): Promise<void> {
  const atMs = LATER_MS + round;
  const send = (line: string): Promise<Reply> =>
    server.call(...line.replaceAll('@', `{${round}}`).split(' '));
  /** Sends the first of these equivalent commands that the server supports. */
  const sendOneOf = async (line: string, ...others: string[]): Promise<unknown> =>
    send(line).catch((error: unknown) => {
      if (others.length === 0 || !NOT_KNOWN.test(String(error))) throw error;
      return sendOneOf(others[0]!, ...others.slice(1));
    });
  const restore = async (from: string, to: string): Promise<void> => {
    await server.call('RESTORE', `{${round}}${to}`, '0', String(await send(`DUMP @${from}`)));
  };
  await send(`DEL ${NAMES.replace(/\w+/g, '@$&')}`);
  await send('SET @string old');
  await send(`SET @string new IFEQ old PXAT ${atMs}`);
  await sendOneOf('SET @bits ab IFNE x', 'SET @bits ab');
  await sendOneOf('BITOP ONE @diff @bits @string', 'BITOP XOR @diff @bits @string');
  await sendOneOf('INCREX @counter BYINT 5', 'INCRBY @counter 5');
  await send(`MSETEX 2 @m1 a @m2 b PXAT ${atMs}`);
  await send('SET @gone x');
  await sendOneOf('DELEX @gone IFEQ x', 'DELIFEQ @gone x');
  await send('RPUSH @list a b 3');
  await send('LMOVE @list @list LEFT RIGHT');
  await send('SADD @set a b c');
  await send('SADD @integers 1 2 300000');
  await send('ZADD @zset 1 a 1 b');
  await sendOneOf('ZUNIONSTORE @union 1 @zset AGGREGATE COUNT', 'ZUNIONSTORE @union 1 @zset');
  await send('GEOADD @places 13.361389 38.115556 Palermo');
  await send('HSET @hash a 1 b 2 c 3');
  await send('HINCRBYFLOAT @hash a 0.5');
  await send('HGETDEL @hash FIELDS 1 c');
  await send(`HSETEX @expiring PXAT ${atMs} FIELDS 3 a 1 b 2 c 3`);
  await send('HSET @expiring d 4 brief 5');
  await send('HPEXPIRE @expiring 20 FIELDS 1 brief');
  await send(`HPEXPIREAT @expiring ${atMs + 7} GT FIELDS 1 a`);
  await send('HPERSIST @expiring FIELDS 1 b');
  await send('HINCRBY @expiring c 1');
  await send('HINCRBYFLOAT @expiring a 0.5');
  await send(`HSET @large long ${'x'.repeat(100)} other 1`);
  await send(`HGETEX @large PXAT ${atMs} FIELDS 1 long`);
  await restore('large', 'copy');
  await restore('set', 'copy2');
  for (const id of [1, 2, 3]) await send(`XADD @stream ${id}-0 f ${id}`);
  await send('XGROUP CREATE @stream readers 0');
  await send('XREADGROUP GROUP readers alice COUNT 2 STREAMS @stream >');
  await send('XACK @stream readers 1-0');
  await sendOneOf('XDELEX @stream KEEPREF IDS 1 3-0', 'XDEL @stream 3-0');
  await restore('stream', 'stream2');
  await server.call(
    'EVAL',
    "redis.call('rpush', KEYS[1], 'a') redis.call('pexpireat', KEYS[1], ARGV[1])",
    '1',
    `{${round}}logs`,
    String(atMs),
  );
}

/** The keys of a master or of a replica, with the pending entries of the streams of {@link writeRound}. */
export async function contentsOf(server: Member): Promise<string[]> {
  const connection = await server.openConnection(LIMIT_MS);
  try {
    if ((await server.info('cluster_enabled', 'cluster')) === '1') await connection.call('READONLY');
    const lines = datasetOf(await connection.call(...DATASET_REQUEST));
    const streams = (await connection.call('KEYS', '{*}stream*')) as string[];
    const pending = streams.map(async (key) =>
      JSON.stringify([key, await connection.call('XPENDING', key, 'readers')]),
    );
    return [...lines, ...(await Promise.all(pending))].sort();
  } finally {
    connection.close();
  }
}

/** Waits until the servers together have these contents. Replicas lag, and a brief field takes a moment to expire. */
export async function expectContents(
  servers: readonly Member[],
  expected: () => Promise<string[]>,
): Promise<void> {
  const differences = async (): Promise<string[]> => {
    const wanted = await expected();
    const found = (await Promise.all(servers.map(contentsOf))).flat();
    const [wantedSet, foundSet] = [new Set(wanted), new Set(found)];
    return [
      ...wanted.filter((line) => !foundSet.has(line)).map((line) => `missing ${line}`),
      ...found.filter((line) => !wantedSet.has(line)).map((line) => `unexpected ${line}`),
      ...(found.length === foundSet.size ? [] : ['a key is on two servers']),
    ].slice(0, 10);
  };
  await expect.poll(differences, { timeout: LIMIT_MS, interval: 500 }).toEqual([]);
}

export class VariedWriter {
  private rounds = 0;
  private lastError: unknown = null;
  private isOver = false;
  private isBusy = false;
  private readonly loop: Promise<void>;

  /** @param servers the present servers; the writer tries them in turn until one takes the round */
  constructor(private readonly servers: () => readonly Member[]) {
    this.loop = this.write();
    onTestFinished(() => this.stop());
  }

  /** Resolves when a round that began after this call is complete. */
  async progress(): Promise<void> {
    const wanted = this.rounds + 2;
    const state = (): unknown => this.rounds >= wanted || this.lastError;
    await this.busyDuring(async () => expect.poll(state, { timeout: LIMIT_MS }).toBe(true));
  }

  /** Writes with short pauses while a step runs. */
  async busyDuring(step: () => Promise<void>): Promise<void> {
    this.isBusy = true;
    await step();
    this.isBusy = false;
  }

  /** Ends the writes after some more. Returns a server of an oracle with the expected dataset. */
  async finish(oracle: Oracle): Promise<Member> {
    await this.progress();
    await this.stop();
    const servers = new RealServers();
    onTestFinished(() => servers.close());
    const reference = await servers.start(oracleEngine(oracle));
    for (let round = 0; round < this.rounds; round++) await writeRound(reference, round);
    return reference;
  }

  private stop(): Promise<void> {
    this.isOver = true;
    return this.loop;
  }

  private async write(): Promise<void> {
    for (let turn = 0; !this.isOver;) {
      const servers = this.servers();
      try {
        await writeRound(servers[turn % servers.length]!, this.rounds);
        this.rounds++;
      } catch (error) {
        if (!/READONLY|MOVED/.test(String(error))) this.lastError = error;
        if (++turn % servers.length !== 0) continue;
      }
      const endMs = Date.now() + IDLE_PAUSE_MS;
      do await sleep(PAUSE_MS);
      while (!this.isBusy && !this.isOver && Date.now() < endMs);
    }
  }
}
