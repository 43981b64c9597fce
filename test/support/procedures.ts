/** Helps a test to follow the procedures of a page with real processes. */
import { Redis } from 'ioredis';
import { expect, onTestFinished } from 'vitest';
import { fieldsOf, type Reply } from '../../src/client/reply.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import type { Member } from '../../src/apps/topologies/member.js';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { textOf } from './documentation.js';
import { SteadyWriter } from './steady-writer.js';

export const LIMIT_MS = 60_000;
const platform = createNodePlatform();

/** Returns a function that checks that the page has a text, and returns the text. */
export function quotesOf(page: string): (text: string) => string {
  const pageText = textOf(page);
  return (text) => {
    expect(pageText, page).toContain(text);
    return text;
  };
}

/** Sends a command that is written as one line. */
export function send(member: Member, line: string): Promise<Reply> {
  return member.call(...line.split(' '));
}

export async function sendAll(member: Member, ...lines: string[]): Promise<void> {
  for (const line of lines) await send(member, line);
}

export function waitFor(condition: () => Promise<boolean>): Promise<void> {
  return waitUntil(platform, LIMIT_MS, async () =>
    (await condition()) ? null : `not yet: ${String(condition)}`,
  );
}

/** The fields of each replica that a sentinel knows, by port. */
export async function replicasAt(sentinel: Member): Promise<Map<number, ReadonlyMap<string, Reply> | null>> {
  const replies = (await send(sentinel, 'SENTINEL REPLICAS mymaster')) as Reply[];
  return new Map(replies.map((reply) => [Number(fieldsOf(reply)?.get('port')), fieldsOf(reply)]));
}

/** Waits until all these sentinels name the server as master and have ended their failover. */
export async function waitForMaster(sentinels: readonly Member[], master: Member): Promise<void> {
  for (const sentinel of sentinels) {
    await waitFor(async () => {
      const fields = fieldsOf(await send(sentinel, 'SENTINEL MASTER mymaster'));
      return fields?.get('port') === String(master.address.port) && fields.get('flags') === 'master';
    });
  }
}

/** Starts a client that finds the master through the sentinels and writes until the end of the test. */
export async function writeThrough(sentinels: readonly Member[]): Promise<SteadyWriter> {
  const client = new Redis({
    name: 'mymaster',
    sentinels: sentinels.map(({ address }) => address),
    retryStrategy: () => 50,
    sentinelRetryStrategy: () => 50,
    maxRetriesPerRequest: null,
  });
  const writer = new SteadyWriter(client);
  onTestFinished(() => writer.close());
  await writer.progress();
  return writer;
}
