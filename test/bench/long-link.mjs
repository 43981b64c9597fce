/**
 * Sends more than 4 GB in each direction of one client's connection to a member, and checks samples of the replies and the replicas' data.
 * So the positions of the proxy's shared link, of the session and of the replication links all pass 2^32. It needs Linux.
 *
 *   npm run bench -- long-link [--gigabytes 4.1]
 */
import { randomBytes } from 'node:crypto';
import { ServedMembers } from '../support/served-members.ts';
import { Connection, encode } from './support/connection.mjs';
import { readOptions, using } from './support/harness.mjs';

const options = readOptions({ gigabytes: 4.1 });
const PORT = 7379;
const SERVER_PORT = PORT + 10_000;
const MEMBERS = [1, 2, 3];
const VALUE = randomBytes(60_001).toString('latin1');
const KEYS = Array.from({ length: 128 }, (_, number) => `key:${number}`);
const BATCHES = Math.ceil((options.gigabytes * 2 ** 30) / (KEYS.length * VALUE.length));

const bulk = (text) => `$${text.length}\r\n${text}\r\n`;

function check(isRight, text) {
  console.log(`${isRight ? 'ok' : 'WRONG'}: ${text}`);
  if (!isRight) process.exitCode = 1;
}

/** Each batch is followed by a command whose reply shows that none was lost or repeated. */
async function transfer(client, counter, commandOf) {
  const batch = Buffer.from(KEYS.map((key) => encode(commandOf(key))).join(''), 'latin1');
  let wrongReplies = 0;
  for (let number = 1; number <= BATCHES; number++) {
    await new Promise((done) => client.send(batch, KEYS.length, done));
    if ((await client.call('INCR', counter)) !== `:${number}\r\n`) wrongReplies++;
    if ((await client.call('GET', KEYS[number % KEYS.length])) !== bulk(VALUE)) wrongReplies++;
  }
  check(
    wrongReplies === 0,
    `${BATCHES * KEYS.length * VALUE.length} bytes ${counter}, ${wrongReplies} wrong replies`,
  );
}

await using(new ServedMembers(PORT), async (members) => {
  for (const number of MEMBERS) members.start(number, MEMBERS);
  await members.untilReady(...MEMBERS);
  const open = (number, port) =>
    Connection.open(port, [members.environment.VEDETTE_PASSWORD], members.hostOf(number));
  const call = (number, ...words) => using(open(number, SERVER_PORT), (server) => server.call(...words));
  const field = async (name) => new RegExp(`^${name}:(\\d+)`, 'm').exec(await call(1, 'INFO'))[1];
  await using(open(1, PORT), async (client) => {
    const links = async () =>
      [await client.call('CLIENT', 'ID'), await field('sync_full'), await field('sync_partial_ok')].join();
    const before = await links();
    await transfer(client, 'written', (key) => ['SET', key, VALUE]);
    check(
      (await client.call('WAIT', 2, 30_000)) === ':2\r\n',
      `both replicas have the offset ${await field('master_repl_offset')}`,
    );
    const counts = await Promise.all(MEMBERS.map((number) => call(number, 'GET', 'written')));
    check(
      counts.every((reply) => reply === bulk(String(BATCHES))),
      'all servers have the last write',
    );
    await transfer(client, 'read', (key) => ['GET', key]);
    check((await links()) === before, 'no link to the master was made again');
  });
});
