/** The tasks that run before replies are written: their order, and its effect in a complete server. */
import { describe, expect, test } from 'vitest';
import { ServerConfig } from '../../../../src/base/config/server-config.js';
import { composeDataServer } from '../../../../src/instance/launch/data-server.js';
import { createLogger } from '../../../../src/base/log/logger.js';
import { VirtualWorld } from '../../../../src/base/platform/virtual/index.js';
import { PreReplyHooks, BeforeRepliesRank } from '../../../../src/engine/server/pre-reply-hooks.js';
import { TestClient, type ServerUnderTest } from '../../../support/test-server.js';

const LOG_FILE = '/server/appendonlydir/appendonly.aof.1.incr.aof';
const START_LIMIT_MS = 10_000;

describe('the order of the tasks', () => {
  test('tasks run in the order of their ranks, not of their registration', () => {
    const order: string[] = [];
    const tasks = new PreReplyHooks();
    tasks.add(BeforeRepliesRank.SlotRedirection, () => order.push('redirection'));
    tasks.add(BeforeRepliesRank.ReplicationStream, () => order.push('replicas'));
    tasks.add(BeforeRepliesRank.AppendOnlyLog, () => order.push('log'));
    tasks.run();
    expect(order).toEqual(['log', 'replicas', 'redirection']);
  });

  test('a second task of the same rank is refused', () => {
    const tasks = new PreReplyHooks();
    tasks.add(BeforeRepliesRank.AppendOnlyLog, () => undefined);
    expect(() => tasks.add(BeforeRepliesRank.AppendOnlyLog, () => undefined)).toThrow('AppendOnlyLog');
  });
});

/** A data server composed as the executable composes it, without listeners. */
class ComposedServer implements ServerUnderTest {
  readonly logLines: string[] = [];
  readonly world = new VirtualWorld({ seed: 1 });
  readonly server;

  constructor(directives: Readonly<Record<string, string>>) {
    const platform = this.world.createProcess('server');
    const config = new ServerConfig(platform.processes);
    for (const [name, value] of Object.entries(directives)) {
      const problem = config.configure(name, [value]);
      if (problem !== null) throw new Error(`${name}: ${problem}`);
    }
    const log = createLogger({ platform, level: 'warning', file: '', role: 'M', format: 'redis' });
    const service = composeDataServer({
      platform,
      config,
      log,
      lines: { users: [], renamedCommands: [], sentinel: [], annotations: [], warnings: [] },
      onRoleChange: () => undefined,
      exit: () => undefined,
    });
    this.server = service.server;
    let problem: string | null | undefined;
    service.start((outcome) => (problem = outcome));
    this.world.runUntil(() => problem !== undefined, START_LIMIT_MS);
    if (problem !== null) throw new Error(problem);
  }

  endTurn(): void {
    this.world.advance(0);
  }

  get log(): string {
    return this.world.host('server').disk.text(LOG_FILE) ?? '';
  }
}

describe.each(['standalone', 'cluster'])('a complete server in %s mode', (mode) => {
  test('the server writes to the log, then to its replicas, then the reply to the client', () => {
    const server = new ComposedServer({
      appendonly: 'yes',
      'repl-diskless-sync-delay': '0',
      'cluster-enabled': mode === 'cluster' ? 'yes' : 'no',
    });
    const client = TestClient.connect(server);
    if (mode === 'cluster') {
      client.call('CLUSTER', 'ADDSLOTSRANGE', 0, 16383);
      server.world.runUntil(
        () => String(client.call('CLUSTER', 'INFO')).includes('state:ok'),
        START_LIMIT_MS,
      );
    }
    const replica = TestClient.connect(server);
    replica.send('PSYNC', '?', -1);
    server.world.runUntil(() => replica.client.outputSource !== null, START_LIMIT_MS);
    server.world.advance(1000);
    replica.send('REPLCONF', 'ACK', 0);
    client.call('SET', 'first', 'value');

    const trace: string[] = [];
    const logHas = (key: string): string => (server.log.includes(key) ? 'in the log' : 'not in the log');
    replica.onWrite((bytes) => {
      if (bytes.includes('second')) trace.push(`sent to the replica, ${logHas('second')}`);
    });
    client.onWrite((bytes) => trace.push(`client: ${bytes.trim()}, ${logHas('second')}`));
    client.deliver('SET second value\r\n');
    expect(server.log).not.toContain('second');
    server.endTurn();
    expect(trace).toEqual(['sent to the replica, in the log', 'client: +OK, in the log']);
  });
});
