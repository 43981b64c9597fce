/** Forms real members of `vedette serve` for a test, and writes to them with a client without retries. */
import { Redis, type RedisOptions } from 'ioredis';
import { expect, onTestFinished } from 'vitest';
import { freeMemberPort } from './ports.js';
import { ServedMembers } from './served-members.ts';
import { pauseWriter } from './steady-writer.js';

export const THREE = [1, 2, 3];

export async function newMembers(shardCount = 1): Promise<ServedMembers> {
  const members = new ServedMembers(await freeMemberPort(1, shardCount));
  onTestFinished(() => members.close(), 60_000);
  return members;
}

export async function formed(list = THREE, ...flags: string[]): Promise<ServedMembers> {
  const members = await newMembers();
  for (const number of list) members.start(number, list, ...flags);
  await members.untilReady(...list);
  return members;
}

export function clientAt(members: ServedMembers, number: number, options: RedisOptions = {}): Redis {
  const client = new Redis({
    ...{ host: members.hostOf(number), port: members.port, password: 'secret' },
    ...{ retryStrategy: null, autoResendUnfulfilledCommands: false },
    ...options,
  });
  client.on('error', () => undefined);
  onTestFinished(() => client.disconnect());
  return client;
}

/** Increments a counter at one member while `act` runs. Each reply must be the next number. */
export async function whileCounting(client: Redis, act: () => Promise<unknown>): Promise<void> {
  let count = await client.incr('counter');
  let isOver = false;
  const counting = (async () => {
    for (let left = 3; left > 0; left -= Number(isOver)) {
      expect(await client.incr('counter')).toBe(++count);
      await pauseWriter();
    }
  })();
  await Promise.all([counting, act().finally(() => (isOver = true))]);
}

/** Restarts the members one by one, each while a client writes at another. */
export async function restartEach(
  members: ServedMembers,
  numbers: readonly number[],
  list: readonly number[],
): Promise<void> {
  for (const number of numbers) {
    await whileCounting(
      clientAt(
        members,
        list.find((other) => other !== number)!,
      ),
      async () => {
        expect(await members.stop(number)).toBe(0);
        members.start(number, list);
        await members.untilReady(number);
      },
    );
  }
}

export async function masterOf(
  members: ServedMembers,
  number: number,
): Promise<{ number: number; pid: number }> {
  const client = clientAt(members, number);
  const pid = Number(/process_id:(\d+)/.exec(await client.info('server'))![1]);
  const running = [...members.members].filter(
    ([, { child }]) => child.exitCode === null && child.signalCode === null,
  );
  return { pid, number: running.find(([each]) => members.pidsOf(each).includes(pid))![0] };
}
