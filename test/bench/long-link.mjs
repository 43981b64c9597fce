/**
 * Sends more than 4 GB in each direction of one client's connection to a member, and checks every reply and the replicas' data. So the
 * positions of the proxy's shared link, of the session, of the replication links and of the AOF all pass 2^32. It needs Linux.
 *
 *   npm run bench -- long-link [--gigabytes 4.5]
 */
import { randomBytes } from 'node:crypto';
import { Redis } from 'ioredis';
import { ServedMembers } from '../support/served-members.mjs';
import { readOptions, using } from './support/harness.mjs';

const options = readOptions({ gigabytes: 4.5 });
const PORT = 7379;
const MEMBERS = [1, 2, 3];
const VALUE_BYTES = 250_001;
const KEYS = 16;
const SOURCE = randomBytes(2 * VALUE_BYTES);

const valueOf = (number) => SOURCE.subarray(number % VALUE_BYTES, (number % VALUE_BYTES) + VALUE_BYTES);

function check(isRight, text) {
  console.log(`${isRight ? 'ok' : 'WRONG'}: ${text}`);
  if (!isRight) process.exitCode = 1;
}

await using(new ServedMembers(PORT), async (members) => {
  for (const number of MEMBERS) members.start(number, MEMBERS);
  await members.untilReady(...MEMBERS);
  const password = members.environment.VEDETTE_PASSWORD;
  const connect = (number, port) =>
    new Redis({ host: members.hostOf(number), port, password, retryStrategy: null });
  const client = connect(1, PORT);
  const servers = MEMBERS.map((number) => connect(number, PORT + 10_000));
  const field = async (name) => Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(await servers[0].info())[1]);
  const links = async () =>
    [await client.client('ID'), await field('sync_full'), await field('sync_partial_ok')].join();
  try {
    const before = await links();
    const count = KEYS * Math.ceil((options.gigabytes * 2 ** 30) / VALUE_BYTES / KEYS);
    let wrongReplies = 0;
    for (let first = 0; first < count; first += KEYS) {
      const numbers = Array.from({ length: KEYS }, (_, index) => first + index);
      const replies = await Promise.all(
        numbers.flatMap((number) => [
          client.set(`k${number % KEYS}`, valueOf(number)),
          client.getBuffer(`k${number % KEYS}`),
        ]),
      );
      wrongReplies += numbers.filter(
        (number, index) => !valueOf(number).equals(replies[2 * index + 1]),
      ).length;
    }
    check(
      wrongReplies === 0,
      `${count} values of ${VALUE_BYTES} bytes were read back, ${wrongReplies} of them wrong`,
    );
    check((await links()) === before, 'no link to the master was made again');
    check(
      (await client.wait(2, 30_000)) === 2,
      `both replicas have the offset ${await field('master_repl_offset')}`,
    );
    const last = await Promise.all(servers.map((server) => server.getBuffer(`k${KEYS - 1}`)));
    check(
      last.every((value) => value.equals(valueOf(count - 1))),
      'all servers have the last value',
    );
  } finally {
    for (const connection of [client, ...servers]) connection.disconnect();
  }
});
