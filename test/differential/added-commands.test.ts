/** The commands about the server and its connections that Redis 8.8 or Valkey 9.1 have added, compared with these servers. */
import { afterEach, describe, expect, test } from 'vitest';
import { CURRENT_ORACLES, oracleProgram, type Oracle } from '../support/oracles.js';
import { freePort } from '../support/ports.js';
import { ErrorReply, type TestReply } from '../support/resp.js';
import { OUR_SERVER, RunningServer } from '../support/running-server.js';
import { expectSame } from './differences.js';

const running: RunningServer[] = [];

afterEach(async () => {
  await Promise.all(running.splice(0).map((server) => server.stop()));
});

/** Starts this server and the oracle, and returns a function that compares their replies to requests. */
async function compared(
  oracle: Oracle,
  optionsOf: () => Promise<string[]> = () => Promise.resolve([]),
): Promise<(requests: string, shape?: (reply: TestReply) => unknown) => Promise<void>> {
  for (const program of [oracleProgram(oracle), OUR_SERVER]) {
    running.push(await RunningServer.start(program, ...(await optionsOf())));
  }
  const clients = await Promise.all(running.map((server) => server.connect()));
  return async (requests, shape = (reply) => reply) => {
    for (const request of requests.trim().split(/\s*[;\n]\s*/)) {
      const [theirs, ours] = await Promise.all(clients.map((client) => client.call(...request.split(' '))));
      expectSame(oracle, request, shape(ours), shape(theirs));
    }
  };
}

describe.each(CURRENT_ORACLES)('this server and %s', (oracle) => {
  test('reply equally to CLUSTER SLOT-STATS and to CLIENT KILL MAXAGE', async () => {
    const expectSameReplies = await compared(oracle, async () => [
      ...['--cluster-enabled', 'yes', '--cluster-port', String(await freePort())],
      ...['--cluster-require-full-coverage', 'no'],
    ]);
    await expectSameReplies('cluster addslotsrange 0 9000');
    for (const server of running) {
      const client = await server.connect();
      await expect
        .poll(() => client.call('cluster', 'info'), { timeout: 30_000 })
        .toContain('cluster_state:ok');
    }
    await expectSameReplies(`mset {b}1 1 {b}2 2; set c 1
      client kill maxage x; client kill maxage 0; client kill maxage -1; client kill maxage 1000`);
    const forms = `slotsrange 3299 3301; slotsrange 8999 9002; slotsrange 2 1; slotsrange 0 99999; slotsrange x 1
      slotsrange 0; slotsrange 0 1 2; foo bar; orderby foo; orderby cpu-usec; orderby key-count; orderby key-count limit 3
      orderby key-count asc limit 3; orderby key-count limit 2 desc; orderby key-count limit 0; orderby key-count limit x
      orderby key-count limit 16385; orderby key-count limit; orderby key-count limit 1 limit 2
      orderby key-count asc desc; orderby key-count foo`;
    await expectSameReplies(forms.replace(/(^|[;\n])\s*/g, '$1cluster slot-stats '));
  });
});

describe('this server and valkey9', () => {
  test('restrict a user to the same databases', async () => {
    const expectSameReplies = await compared('valkey9');
    await expectSameReplies(`acl setuser u db=; acl setuser u db=1,; acl setuser u db=x; acl setuser u db=-1
      acl setuser u db=99999999999; acl setuser u db+=1; acl setuser u on nopass ~* &* +@all DB=2,01,2,16
      acl getuser u; acl dryrun u select 3; acl dryrun u select 2; acl setuser none resetdbs; acl getuser none; auth u x
      ping; get a; dbsize; keys *; randomkey; scan 0; flushdb; watch a; memory usage a; eval return 0; publish a b
      swapdb 1 2; multi; select 1; get a; exec; select 3; select 99; select x; set a 1; move a 3; move a 2; set a 1
      copy a b db 3; copy a b db 2; swapdb 1 3; flushdb; flushall; multi; select 2; select 3; exec
      eval return(redis.acl_check_cmd('select','3')) 0; eval redis.call('select',2)return(redis.call('dbsize')) 0`);
    const isDenied = (reply: TestReply): boolean =>
      reply instanceof ErrorReply && reply.text.includes('No permissions to access database');
    await expectSameReplies("eval redis.call('select',3) 0", isDenied);
  });

  test('refuse the same filters of clients', async () => {
    const expectSameReplies = await compared('valkey9');
    const filters = `maxage x; idle 0; idle x; flags Q; db x; db 99; db -1; not-db 99; capa z; not-type foo; not-user zz
      not-idle 1; not-maxage 1; name a b; id 99998 99999 name a; id 99998 0 name a; type primary; capa r; ip 127.0.0.1 skipme yes`;
    for (const subcommand of ['list', 'kill']) {
      await expectSameReplies(filters.replace(/(^|[;\n])\s*/g, `$1client ${subcommand} `));
    }
    await expectSameReplies('client capa; client capa foo; bgsave cancel; bgsave schedule cancel');
  });

  test('redirect the same commands from a replica', async () => {
    const expectSameReplies = await compared('valkey9');
    await expectSameReplies(`client capa redirect; replicaof 127.0.0.1 ${await freePort()}
      get a; set a 1; dbsize; keys *; ping; eval return 1 a; publish a b; multi; get a; exec
      readonly; get a; set a 1; multi; get a; exec; readwrite; get a; reset; get a; replicaof no one; get a`);
  });

  test('log the same large and slow commands', async () => {
    const expectSameReplies = await compared('valkey9');
    await expectSameReplies(`commandlog get -2 slow; commandlog len x; commandlog get 1
      config set commandlog-request-larger-than 200 commandlog-reply-larger-than 200
      set k ${'v'.repeat(300)}; get k; rpush l ${'e '.repeat(40)}e; auth default ${'p'.repeat(300)}
      config set commandlog-request-larger-than -1 commandlog-reply-larger-than -1; get k`);
    const sizesAndArguments = (reply: TestReply): unknown =>
      (reply as TestReply[][]).map((entry) => entry.slice(2, 4));
    await expectSameReplies(
      'commandlog get -1 large-request; commandlog get 5 LARGE-REPLY',
      sizesAndArguments,
    );
    await expectSameReplies(`commandlog len large-request
      commandlog reset large-reply; commandlog len large-reply; config set commandlog-execution-slower-than 0
      slowlog reset; commandlog len slow; config get slowlog-log-slower-than`);
  });
});
