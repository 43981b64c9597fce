/** Propagation: execution units, MULTI and EXEC around them, and the database of each command. */
import { beforeEach, describe, expect, test } from 'vitest';
import {
  Propagation,
  type Audience,
  type Destination,
} from '../../../../../src/engine/server/dispatch/propagation.js';
import { showCommand } from '../../../../support/resp.js';
import { TestServer, type TestClient } from '../../../../support/test-server.js';

describe('an execution unit', () => {
  let propagation: Propagation;
  let sent: string[];
  beforeEach(() => {
    propagation = new Propagation({ sessions: null });
    sent = [];
    propagation.addSink({
      destination: 'replicas',
      append: (databaseIndex, bytes, start, end) =>
        sent.push(`${databaseIndex} ${showCommand(bytes.subarray(start, end))}`),
    });
  });

  test('a unit of one command is sent without MULTI', () => {
    propagation.add(3, ['SET', 'a', '1']);
    expect(sent).toEqual([]);
    propagation.endUnit();
    expect(sent).toEqual(['3 SET a 1']);
  });

  test('a unit of several commands is sent between MULTI and EXEC, each with its database', () => {
    propagation.add(0, ['DEL', 'a']);
    propagation.add(1, ['SET', 'b', '2']);
    propagation.endUnit();
    expect(sent).toEqual(['-1 MULTI', '0 DEL a', '1 SET b 2', '-1 EXEC']);
  });

  test('deletions of active expiry are sent without MULTI', () => {
    propagation.add(0, ['DEL', 'a']);
    propagation.add(0, ['DEL', 'b']);
    propagation.endUnit(true);
    expect(sent).toEqual(['0 DEL a', '0 DEL b']);
  });

  test('a unit without writes sends nothing', () => {
    propagation.endUnit();
    expect(sent).toEqual([]);
  });

  test('a new unit is empty', () => {
    propagation.add(0, ['SET', 'a', '1']);
    propagation.endUnit();
    propagation.endUnit();
    expect(propagation.isEmpty).toBe(true);
    expect(sent).toEqual(['0 SET a 1']);
  });

  test('a command is encoded once for all sinks, with arguments of any size and any bytes', () => {
    const encodings: string[] = [];
    propagation.addSink({
      destination: 'replicas',
      append: (_index, bytes, start, end) => encodings.push(bytes.latin1Slice(start, end)),
    });
    const large = '\0\r\n\xff'.repeat(500_000);
    propagation.add(0, ['SET', '', large]);
    propagation.endUnit();
    propagation.add(0, ['SET', 'k'.repeat(100), '']);
    propagation.endUnit();
    expect(encodings[0] === `*3\r\n$3\r\nSET\r\n$0\r\n\r\n$2000000\r\n${large}\r\n`).toBe(true);
    expect(encodings[1]).toBe(`*3\r\n$3\r\nSET\r\n$100\r\n${'k'.repeat(100)}\r\n$0\r\n\r\n`);
  });

  test('commands are not collected without sinks', () => {
    const silent = new Propagation({ sessions: null });
    silent.add(0, ['SET', 'a', '1']);
    expect(silent.isActive).toBe(false);
    expect(silent.isEmpty).toBe(true);
  });
});

describe('a unit with commands for a single destination', () => {
  let propagation: Propagation;
  const sent: Record<Destination, string[]> = { log: [], replicas: [] };
  beforeEach(() => {
    propagation = new Propagation({ sessions: null });
    for (const destination of ['log', 'replicas'] as const) {
      sent[destination].length = 0;
      propagation.addSink({
        destination,
        append: (databaseIndex, bytes, start, end) =>
          sent[destination].push(`${databaseIndex} ${showCommand(bytes.subarray(start, end))}`),
      });
    }
  });

  /** Adds a command for each audience, with the audience as its name. */
  function unitFor(...audiences: Audience[]): void {
    for (const audience of audiences) {
      propagation.audience = audience;
      propagation.add(0, ['SET', audience, '1']);
    }
    propagation.audience = 'all';
    propagation.endUnit();
  }

  test('each sink gets its commands as a unit of its own', () => {
    unitFor('all', 'nobody', 'log', 'all');
    expect(sent.log).toEqual(['-1 MULTI', '0 SET all 1', '0 SET log 1', '0 SET all 1', '-1 EXEC']);
    expect(sent.replicas).toEqual(['-1 MULTI', '0 SET all 1', '0 SET all 1', '-1 EXEC']);
  });

  test('a sink gets a single command without MULTI, and nothing if no command is for it', () => {
    unitFor('all', 'replicas');
    expect(sent.log).toEqual(['0 SET all 1']);
    expect(sent.replicas).toHaveLength(4);
    sent.log.length = 0;
    unitFor('replicas');
    expect(sent.log).toEqual([]);
  });

  test('the next unit goes to all sinks again', () => {
    unitFor('log');
    unitFor('all');
    expect(sent.replicas).toEqual(['0 SET all 1']);
  });
});

describe('propagation by a server', () => {
  let server: TestServer;
  let client: TestClient;
  beforeEach(() => {
    server = new TestServer();
    client = server.connect();
  });

  test('a command that changed the dataset is propagated as the client sent it', () => {
    expect(
      server.propagatedBy(() => {
        client.call('sEt', 'A', '1');
        client.call('del', 'nothing');
        client.call('get', 'A');
        client.call('SADD', 's', 'm');
        client.call('SADD', 's', 'm');
      }),
    ).toEqual(['sEt A 1', 'SADD s m']);
  });

  test('a failed command is not propagated', () => {
    client.call('set', 'text', 'x');
    expect(server.propagatedBy(() => client.call('incr', 'text'))).toEqual([]);
    expect(server.propagatedBy(() => client.call('nonsense'))).toEqual([]);
    expect(server.propagatedBy(() => client.call('set', 'a'))).toEqual([]);
  });

  test('commands without effect are left out of a propagated transaction', () => {
    const writes = server.propagatedBy(() => {
      client.call('multi');
      client.call('get', 'a');
      client.call('set', 'a', 1);
      client.call('del', 'nothing');
      client.call('incr', 'a');
      client.call('exec');
    });
    expect(writes).toEqual(['MULTI', 'set a 1', 'incr a', 'EXEC']);
  });

  test('a transaction with one write is propagated without MULTI, one without writes not at all', () => {
    const transact = (...commands: string[][]): string[] =>
      server.propagatedBy(() => {
        client.call('multi');
        for (const command of commands) client.call(...command);
        client.call('exec');
      });
    expect(transact(['get', 'a'], ['set', 'a', '1'])).toEqual(['set a 1']);
    expect(transact(['get', 'a'], ['del', 'nothing'])).toEqual([]);
    expect(transact()).toEqual([]);
  });

  test('an expiry that a write causes is propagated in the same unit', () => {
    client.call('set', 'a', '1', 'px', 10);
    server.server.activeExpiry.enabled = false;
    server.advance(20);
    expect(server.propagatedBy(() => client.call('append', 'a', 'x'))).toEqual([
      'MULTI',
      'DEL a',
      'append a x',
      'EXEC',
    ]);
  });

  test('an expiry that a read causes is propagated alone, as UNLINK if configured', () => {
    client.call('set', 'a', '1', 'px', 10);
    client.call('set', 'b', '1', 'px', 10);
    server.server.activeExpiry.enabled = false;
    server.advance(20);
    expect(server.propagatedBy(() => client.call('get', 'a'))).toEqual(['DEL a']);
    client.call('config', 'set', 'lazyfree-lazy-expire', 'yes');
    expect(server.propagatedBy(() => client.call('get', 'b'))).toEqual(['UNLINK b']);
  });

  test('expiries that a SCAN causes are propagated one by one', () => {
    for (const key of ['a', 'b', 'c']) client.call('set', key, '1', 'px', 10);
    server.server.activeExpiry.enabled = false;
    server.advance(20);
    const deleted = server.propagatedBy(() => client.call('scan', 0));
    expect(deleted.sort()).toEqual(['DEL a', 'DEL b', 'DEL c']);
  });

  test('published messages are propagated', () => {
    expect(server.propagatedBy(() => client.call('publish', 'channel', 'message'))).toEqual([
      'publish channel message',
    ]);
    expect(server.propagatedBy(() => client.call('spublish', 'channel', 'message'))).toEqual([
      'spublish channel message',
    ]);
  });

  test('the log keeps no published message', () => {
    const logged: string[] = [];
    server.server.propagation.addSink({
      destination: 'log',
      append: (_index, bytes, start, end) => logged.push(showCommand(bytes.subarray(start, end))),
    });
    const replicated = server.propagatedBy(() => {
      client.call('multi');
      client.call('publish', 'channel', 'message');
      client.call('set', 'key', 'value');
      client.call('exec');
    });
    expect(replicated).toEqual(['MULTI', 'publish channel message', 'set key value', 'EXEC']);
    expect(logged).toEqual(['set key value']);
  });

  test("the client records the stream's offset after its last write", () => {
    let offset = 0;
    server.server.propagation.addSink({
      destination: 'replicas',
      append: (_index, _bytes, start, end) => (offset += end - start),
    });
    server.server.propagation.addSink({
      destination: 'replicas',
      append: () => (server.server.propagation.streamOffset = offset),
    });
    client.call('set', 'a', '1');
    expect(client.client.lastWriteOffset).toBe(offset);
    const other = server.connect();
    other.call('get', 'a');
    expect(other.client.lastWriteOffset).toBe(0);
  });
});
