/**
 * A real server on a real disk is killed with SIGKILL during writes. After the restart it has all writes that it had
 * acknowledged. The kills come at random moments, also during a rewrite of the log, a rename or a sync.
 * VEDETTE_CRASH_ROUNDS sets their number.
 */
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Member } from '../../src/apps/topologies/member.js';
import { CLOSED, RawClient } from '../support/raw-client.js';
import { RealServers } from '../support/real-servers.js';

const ROUNDS = Number(process.env.VEDETTE_CRASH_ROUNDS ?? 4);
const START_LIMIT_MS = 60_000;
const MAX_LIFE_MS = 400;
/** Writes sent before the replies arrive, so that many of them share an fsync. */
const PIPELINE = 8;
/** The writes that `everysec` may lose when the process is killed: those that waited for a running fsync. */
const MAX_LOSS_MS = 2000;

/** Writes numbers in order until the server is killed. */
async function writeUntilKilled(
  server: Member,
  from: number,
): Promise<{ readonly sent: number; readonly acknowledgedAtMs: readonly number[] }> {
  let sent = from;
  const acknowledgedAtMs: number[] = [];
  const client = new RawClient(server.address.port);
  for (let i = 0; i < PIPELINE; i++) client.send(['RPUSH', 'numbers', ++sent]);
  setTimeout(() => void server.kill(), Math.random() * MAX_LIFE_MS);
  for (let reply = await client.next(); reply !== CLOSED; reply = await client.next()) {
    if (typeof reply !== 'number') continue;
    acknowledgedAtMs[reply] = Date.now();
    client.send(['RPUSH', 'numbers', ++sent]);
  }
  await server.kill();
  return { sent, acknowledgedAtMs };
}

describe.each(['always', 'everysec'])('appendfsync %s', (policy) => {
  it(
    `after ${ROUNDS} kills only writes are missing that the policy allows to lose`,
    async () => {
      const servers = new RealServers();
      onTestFinished(() => servers.close());
      const logging = ['appendonly yes', `appendfsync ${policy}`, 'auto-aof-rewrite-min-size 20kb'];
      const server = await servers.start('vedette', logging);
      let count = 0;
      for (let round = 0; round < ROUNDS; round++) {
        const { sent, acknowledgedAtMs } = await writeUntilKilled(server, count);
        const killedAtMs = Date.now();
        await server.restart(START_LIMIT_MS);
        const numbers = (await server.call('LRANGE', 'numbers', '0', '-1')) as string[];
        await server.restart(START_LIMIT_MS);

        const bound = policy === 'always' ? Infinity : killedAtMs - MAX_LOSS_MS;
        let promised = acknowledgedAtMs.length - 1;
        while (promised > count && (acknowledgedAtMs[promised] ?? 0) > bound) promised--;
        expect(numbers).toEqual(numbers.map((_, index) => String(index + 1)));
        expect(numbers.length).toBeGreaterThanOrEqual(promised);
        expect(numbers.length).toBeLessThanOrEqual(sent);
        count = numbers.length;
      }
    },
    30_000 + ROUNDS * 20_000,
  );
});
