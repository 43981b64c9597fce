/** A client never gets the reply of another command, even if the proxy and the master disagree about the commands. */
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ShardConnection } from '../../../src/proxy/cluster/lanes/shard-connection.js';
import { ReplyOrder } from '../../../src/proxy/cluster/order/reply-order.js';
import type { Output } from '../../../src/proxy/framing/output.js';
import { CommandSequence } from '../../../src/proxy/links/command-sequence.js';
import { LinkWriter } from '../../../src/proxy/links/link-writer.js';
import { matchOutcome } from '../../../src/proxy/sessions/stored-reply-verification.js';
import { CommandQueue } from '../../../src/proxy/state/command-queue.js';
import { NO_TAG, tagOf } from '../../../src/base/resp/reply-tags.js';
import { patch, type Patch } from '../../simulation/mutations/patch.js';
import { ProxiedCluster, type VirtualClient } from '../../support/proxied-cluster.js';
import { MASTER, ProxiedGroup } from '../../support/proxied-group.js';
import { encodeRequest, ErrorReply } from '../../support/resp.js';

function untilTestEnds(patches: Patch[]): void {
  onTestFinished(() => patches.forEach((each) => each.remove()));
}

/** Puts a command in front of the client's next ones, past the numbering. */
function injectCommand(...words: string[]): void {
  let isPending = true;
  untilTestEnds(
    patch(
      LinkWriter,
      'sendUpTo',
      (original) =>
        function (this: LinkWriter, end) {
          if (isPending) (this as unknown as { output: Output }).output.add(encodeRequest(words));
          isPending = false;
          original.call(this, end);
        },
    ),
  );
}

function expectMismatch(
  { proxy, logLines }: ProxiedGroup | ProxiedCluster,
  client: VirtualClient,
  commands: number,
): void {
  const codes = client
    .take(commands + 1)
    .map((reply) => (reply instanceof ErrorReply ? reply.text.split(' ')[0] : reply));
  expect(codes).toEqual(new Array(commands).fill('UNCONFIRMED'));
  expect([client.isClosed, proxy.counters.replyMismatches]).toEqual([true, 1]);
  expect(logLines.filter((line) => line.includes('Reply mismatch'))).toHaveLength(1);
}

it('a keep-alive during the opening of a session shifts no reply', () => {
  const group = new ProxiedGroup({ maxClientBytes: 64 * 1024 });
  const { world } = group;
  const [client, operator] = [group.connect(), group.connect(MASTER)];
  operator.pipeline('SET lock theirs', 'CLIENT PAUSE 1500 WRITE');
  const upload = encodeRequest(['SET', 'large', 'x'.repeat(200_000)]);
  client.connection.write(upload.subarray(0, 100_000));
  world.advance(2000);
  client.connection.write(upload.subarray(100_000));
  expect([...client.take(1), client.call('SET first 1')]).toEqual(['OK', 'OK']);

  group.network.partitionOneWay(['proxy'], [MASTER]);
  client.send('SET lock mine NX', 'INCRBY n 7');
  world.advance(20);
  world.losePower(MASTER);
  expect(client.take(2)).toEqual([null, 7]);
  expect(group.proxy.counters.replyMismatches).toBe(0);
});

it('a command after an EXEC that has lost its WATCH is not queued if the user may not call DISCARD', () => {
  const group = new ProxiedGroup();
  const [admin, client] = [group.connect(MASTER), group.connect()];
  admin.call('ACL SETUSER app on nopass ~* +@all -discard');
  client.pipeline('AUTH app any', 'WATCH k', 'MULTI');
  admin.call('CLIENT KILL TYPE normal');
  expect(client.pipeline('SET k v', 'EXEC', 'INCR n', 'GET k')).toEqual(['QUEUED', null, 1, null]);
});

it('a recovered SELECT applies to the next link, although an earlier command is sent again', () => {
  const group = new ProxiedGroup();
  const client = group.connect();
  client.pipeline('WATCH k', 'MULTI');
  // With its link the transaction loses its WATCH, so its EXEC has no effect and can be repeated.
  group.connect(MASTER).call('CLIENT KILL TYPE normal');
  client.call('SET k v');
  group.network.partitionOneWay([MASTER], ['proxy']);
  client.send('EXEC', 'INCR n', 'SELECT 1', 'INCRBY n 7');
  group.world.advance(20);
  group.world.losePower(MASTER);
  expect(client.take(4)).toEqual([null, 1, 'OK', 7]);
  expect(client.call('GET n')).toBe('7');
});

it('inline, rewritten, blocked and subscribing commands match their tags', () => {
  const group = new ProxiedGroup();
  const client = group.connect();
  client.call('SET k v');
  client.connection.write(Buffer.from('ping\n\r\nINCR   n\r\n'));
  expect(client.take(2)).toEqual(['PONG', 1]);
  expect(client.call('BLPOP list 0.0100')).toBeNull();
  expect(client.call('XREAD BLOCK 10 STREAMS stream $')).toBeNull();
  client.send('CLIENT REPLY SKIP', 'INCR n', 'SUBSCRIBE a b', 'UNSUBSCRIBE', 'NONSENSE', 'INCR n');
  expect(client.take(6).at(-1)).toBe(3);
  expect(group.proxy.counters.replyMismatches).toBe(0);
});

describe.each([[['PING']], [['SET', 'other', 'value']]])('an uncounted %j', (words) => {
  it('is noticed before its reply reaches the client', () => {
    const group = new ProxiedGroup();
    const [client, bystander] = [group.connect(), group.connect()];
    client.call('SET lock theirs');
    injectCommand(...words);
    client.send('SET lock mine NX', 'INCR n');
    expectMismatch(group, client, 2);
    expect(bystander.call('GET lock')).toBe('theirs');
  });

  it('is noticed before a stored reply is used', () => {
    const group = new ProxiedGroup();
    const client = group.connect();
    client.call('SET lock theirs');
    group.network.partitionOneWay([MASTER], ['proxy']);
    injectCommand(...words);
    // The replica does not learn of the last read, so the count of commands alone would fit.
    client.send('SET lock mine NX', 'INCR n', 'GET n');
    group.world.advance(20);
    group.world.losePower(MASTER);
    expectMismatch(group, client, 3);
    expect(group.logLines.join()).toContain('a stored reply');
  });
});

describe('in front of a cluster the client is disconnected', () => {
  it('after an uncounted command at one shard', () => {
    const cluster = new ProxiedCluster({ replicas: 0 });
    const client = cluster.connect();
    client.call('MSET a 1 b 2');
    injectCommand('PING');
    client.send('MGET a b', 'INCR a');
    expectMismatch(cluster, client, 2);
  });

  it.each([
    ['MGET a b', '*0\r\n'],
    ['DEL a b', '+OK\r\n'],
    ['MSET a 1 b 2', ':1\r\n'],
  ])('when a part of %s gets %j', (command, reply) => {
    const cluster = new ProxiedCluster({ replicas: 0 });
    const client = cluster.connect();
    untilTestEnds(
      patch(
        ShardConnection,
        'add',
        (original) =>
          function (this: ShardConnection) {
            original.call(this, Buffer.from(reply));
          },
      ),
    );
    client.send(command);
    expectMismatch(cluster, client, 1);
  });

  it('when a command gets a second reply', () => {
    const cluster = new ProxiedCluster({ replicas: 0 });
    const client = cluster.connect();
    client.call('INCR a');
    untilTestEnds(
      patch(
        ReplyOrder,
        'reply',
        (original) =>
          function (this: ReplyOrder, number, ...reply) {
            original.call(this, number - 1, ...reply);
          },
      ),
    );
    client.send('INCR a');
    expectMismatch(cluster, client, 1);
  });
});

it.each([2, 3])('a SUNSUBSCRIBE that crosses the move of its slot shifts no reply in RESP%i', (protocol) => {
  const cluster = new ProxiedCluster({ replicas: 0 });
  const client = cluster.connect();
  client.pipeline(`HELLO ${protocol}`, 'MSET {f}1 one {f}2 two', 'SSUBSCRIBE b');
  const heal = cluster.network.partitionOneWay(['proxy'], ['m1']);
  client.send('SUNSUBSCRIBE b', 'GET {f}1', 'GET {f}2');
  cluster.world.advance(5);
  cluster.moveAtomically('b', 'm2');
  cluster.world.until(() => cluster.ownerOf('b') === 'm2');
  cluster.world.advance(5);
  heal();
  expect(client.take(3).slice(1)).toEqual(['one', 'two']);
  expect(client.pipeline('GET {f}1', 'SPUBLISH b text')).toEqual(['one', 0]);
});

it('without tags, an outcome with too many commands or replies is a mismatch', () => {
  const queue = new CommandQueue({ usedBytes: 0 });
  const sequence = new CommandSequence(queue);
  queue.append(encodeRequest(['INCR', 'n']));
  sequence.addClientCommands(1);
  const replies = [Buffer.from(':1\r\n')];
  const match = (last: number) => matchOutcome(sequence, { last, writes: 1, replies, tags: [NO_TAG] });
  expect([match(0), match(1), match(2)]).toEqual([
    { mismatch: 'the master has 1 replies for 0 commands' },
    { executedEnd: 1, replies },
    { mismatch: 'the master has run 2 commands of 1' },
  ]);
});

it('a sequence agrees with a plain list of all commands', async () => {
  const step = fc.tuple(fc.constantFrom('client', 'rewritten', 'own', 'reply', 'reply'), fc.nat(50));
  await fc.assert(
    fc.property(fc.array(step, { size: 'medium' }), (steps) => {
      const queue = new CommandQueue({ usedBytes: 0 });
      const sequence = new CommandSequence(queue);
      const pending: { isInternal: boolean; tag: number; answer(): void }[] = [];
      let count = 0;
      for (const [action, size] of steps) {
        if (action === 'reply') {
          pending.shift()?.answer();
        } else if (action === 'own') {
          const command = sequence.addInternal(size);
          pending.push({
            isInternal: true,
            tag: tagOf(++count, size),
            answer: () => sequence.onInternalReplied(command),
          });
        } else {
          const bytes = encodeRequest(['GET', 'k'.repeat(size)]);
          queue.append(bytes);
          if (action === 'client') sequence.addClientCommands(1);
          else sequence.addRewritten(size);
          pending.push({
            isInternal: false,
            tag: tagOf(++count, action === 'client' ? bytes.length : size),
            answer: () => queue.shift(),
          });
        }
        expect(sequence.lastReplied).toBe(count - pending.length);
        expect(sequence.awaitingReply()).toEqual(pending.map(({ isInternal, tag }) => ({ isInternal, tag })));
      }
    }),
  );
});
