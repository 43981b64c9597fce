/** Idempotent producers and released entries, compared with Redis 8.8: replies, and payloads in both directions. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { oracleProgram } from '../support/oracles.js';
import { needs } from '../support/programs.js';
import type { TestReply } from '../support/resp.js';
import { OUR_SERVER, RunningServer, type RawClient } from '../support/running-server.js';

describe('this server and redis8', () => {
  needs('redis8');
  const servers: RunningServer[] = [];
  let clients: RawClient[] = [];

  beforeAll(async () => {
    for (const program of [oracleProgram('redis8'), OUR_SERVER])
      servers.push(await RunningServer.start(program));
    clients = await Promise.all(servers.map((server) => server.connect()));
  });

  afterAll(async () => {
    await Promise.all(servers.map((server) => server.stop()));
  });

  /** An underscore stands for an empty argument. */
  async function expectSameReplies(
    requests: string,
    shape = (reply: TestReply): unknown => reply,
  ): Promise<void> {
    for (const request of requests.trim().split(/\s*[;\n]\s*/)) {
      const words = request.split(' ').map((word) => (word === '_' ? '' : word));
      const [theirs, ours] = await Promise.all(clients.map((client) => client.call(...words)));
      expect([request, shape(ours)]).toEqual([request, shape(theirs)]);
    }
  }

  test('reply equally to idempotent producers', async () => {
    // The ids do not depend on the clock, because the first one lies in the future.
    await expectSameReplies(`xadd i 99999999999999-0 a 1; xadd i idmp p m * a 1; xadd i idmp p m * a 2
      xadd i idmp p m 5 a 2; xadd i idmp p m 5-* a 2; xadd i idmp _ m * a 2; xadd i idmp p _ * a 2; xadd i idmpauto _ * a 2
      xadd i idmpauto p idmp p m * a 2; xadd i idmpauto q * a 2 b 3; xadd i idmpauto q * b 3 a 2; xadd i idmpauto q * a 2
      xadd i idmp p m maxlen 0 * a 1; xadd i nomkstream idmp p; xadd none nomkstream idmp p m * a 1; xinfo stream i
      xidmprecord i r m 99999999999999-0; xidmprecord i r m 99999999999999-0; xidmprecord i r m 99999999999999-1
      xidmprecord i r n 7; xidmprecord i r n x; xidmprecord i _ n 5; xidmprecord i r _ 5; xidmprecord none p m 1
      xadd i idmp r m * a 1; xtrim i maxlen 0; xadd i idmp p m * a 2; xcfgset i; xcfgset i idmp-duration
      xcfgset i idmp-duration 0; xcfgset i idmp-maxsize 10001; xcfgset i idmp-maxsize 1 idmp-maxsize 1; xcfgset none foo 1
      xcfgset i idmp-maxsize 100; xinfo stream i; xcfgset i idmp-maxsize 2; xinfo stream i
      xadd i idmp p 1 * a 1; xadd i idmp p 2 * a 1; xadd i idmp p 3 * a 1; xadd i idmp p 2 * a 1; xadd i idmp p 1 * a 1
      xinfo stream i; set s v; xcfgset s idmp-maxsize 1; xidmprecord s p m 1; xadd s idmp p m * a 1`);
  });

  test('refuse the same options', async () => {
    await expectSameReplies(`xgroup create e g 0 mkstream; xnack e g fail x 1 1; xnack e g fail force force force
      xnack e g fail ids 1 1 retrycount; xnack e g fail ids 1 1 retrycount x; xdelex e acked delref ids 1 1
      xdelex e acked keepref ids; xdelex e ids 1 1 acked; xdelex e ids 1 1 ids 2 2 3; xdelex none ids 1 x
      xackdel e g ids 1 x; xackdel e none ids 1 x; xreadgroup group g c claim -1 streams e >
      xreadgroup group g c claim x streams e >; xread claim 1 streams e 0; xreadgroup group g c streams e +
      xadd e acked delref * a 1; xtrim e acked acked maxlen 1; xread streams e none + +`);
  });

  test.each([0, 1])(
    'restore the payload of server %i with producers and released entries',
    async (source) => {
      const key = `k${source}`;
      await expectSameReplies(`xadd ${key} 99999999999999-0 a 1; xcfgset ${key} idmp-duration 500
      xadd ${key} idmp p m * a 2; xadd ${key} idmp p n * b 3; xadd ${key} idmp q m * a 4; xgroup create ${key} g 0
      xreadgroup group g c streams ${key} >; xnack ${key} g fatal ids 1 99999999999999-2
      xnack ${key} g silent ids 2 99999999999999-3 99999999999999-0`);
      const payload = (await clients[source].call('dump', key)) as string;
      expect(await clients[1 - source].call('restore', key, 0, payload, 'replace')).toBe('OK');
      await expectSameReplies(`xinfo stream ${key} full; xadd ${key} idmp p n * b 3`);
      const idsOnly = (reply: TestReply): unknown => (reply as string[][][][])[0][1].map(([id]) => id);
      await expectSameReplies(`xreadgroup group g d claim 100000 streams ${key} >`, idsOnly);
    },
  );
});
