/** Runs of quick commands are timed as a whole, without an effect on the statistics that clients see. */
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { TestServer, type TestClient } from '../../../../support/test-server.js';

const GET = '*2\r\n$3\r\nGET\r\n$1\r\nk\r\n';
const INCR = '*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n';

/** A clock that advances by a millisecond with each reading. */
function tickingClock(testServer: TestServer): { readonly reads: number } {
  const state = { reads: 0 };
  vi.spyOn(testServer.server.platform.clock, 'monotonicMs').mockImplementation(() => ++state.reads);
  return state;
}

describe('a pipeline of quick commands', () => {
  let testServer: TestServer;
  let client: TestClient;

  beforeEach(() => {
    testServer = new TestServer({ 'slowlog-log-slower-than': '5000' });
    client = testServer.connect();
  });

  function calls(name: string): number | undefined {
    return testServer.server.commands.find(name)?.calls;
  }

  test('each command of a run is counted, and the clock is read once for sixteen commands', () => {
    client.call('SET', 'k', 'v');
    const clock = tickingClock(testServer);
    client.deliver(GET.repeat(64));
    // One reading at the start of the turn, and one for each of four runs.
    expect(clock.reads).toBe(5);
    expect(calls('get')).toBe(64);
    expect(testServer.server.commands.find('get')?.microseconds).toBe(4000);
    expect(testServer.server.commands.find('get')?.latency?.count).toBe(64);
  });

  test('the duration of a run is recorded before another command reads the statistics', () => {
    client.deliver(GET.repeat(3) + '*2\r\n$4\r\nINFO\r\n$12\r\ncommandstats\r\n');
    testServer.endTurn();
    expect(client.takeBytes()).toContain('cmdstat_get:calls=3,');
  });

  test('a run ends when the command changes', () => {
    const clock = tickingClock(testServer);
    client.deliver((GET + INCR).repeat(4));
    expect(clock.reads).toBe(9);
    expect(calls('get')).toBe(4);
    expect(calls('incr')).toBe(4);
  });

  test('a run ends with its client', () => {
    const other = testServer.connect();
    const clock = tickingClock(testServer);
    client.deliver(GET);
    other.deliver(GET);
    expect(clock.reads).toBe(4);
  });

  test('the errors of each command in a run are counted', () => {
    client.call('LPUSH', 'k', 'v');
    client.deliver(GET.repeat(5));
    expect(testServer.server.commands.find('get')?.failedCalls).toBe(5);
    expect(testServer.server.statistics.totalErrorReplies).toBe(5);
  });

  test('a slow run is in the slow log', () => {
    let nowMs = 0;
    vi.spyOn(testServer.server.platform.clock, 'monotonicMs').mockImplementation(() => (nowMs += 3));
    client.deliver(GET.repeat(16));
    testServer.endTurn();
    expect(testServer.server.commandLogs.slow.length).toBe(0);
    vi.spyOn(testServer.server.platform.clock, 'monotonicMs').mockImplementation(() => (nowMs += 6));
    client.deliver(GET.repeat(16));
    expect(testServer.server.commandLogs.slow.length).toBe(1);
  });

  test('commands are timed one by one if all are to be logged', () => {
    client.call('CONFIG', 'SET', 'slowlog-log-slower-than', '0');
    client.call('SLOWLOG', 'RESET');
    client.deliver(GET.repeat(5));
    expect(testServer.server.commandLogs.slow.length).toBeGreaterThanOrEqual(5);
  });
});
