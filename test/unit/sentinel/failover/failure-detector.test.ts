/** When an instance counts as down: sentinels that watch scripted servers. */
import { beforeEach, describe, expect, it } from 'vitest';
import { MASTER_NAME, SentinelWorld, SERVER_PORT } from '../../../support/sentinel-world.js';
import {
  masterInfo,
  ScriptedInstance,
  serverScript,
  type Script,
} from '../../../support/scripted-instance.js';

let group: SentinelWorld;
let server: ScriptedInstance;
const healthy: Script = serverScript(() => masterInfo());

/** Replies this to PING, and like a healthy server to all other commands. */
function pinging(reply: string): Script {
  return (args) => (args[0] === 'PING' ? reply : healthy(args));
}

function start(lines: readonly string[] = []): void {
  group.startSentinel('sentinel-1', { quorum: 1, downAfterMs: 500, lines });
  group.advance(300);
}

beforeEach(() => {
  group = new SentinelWorld();
  server = new ScriptedInstance(group.virtualWorld, 'server-1', SERVER_PORT, healthy);
});

function suspected(): boolean {
  return group.sentinel('sentinel-1').masters.get(MASTER_NAME)?.suspected ?? false;
}

describe('the reply to PING', () => {
  it.each([
    '+PONG\r\n',
    '-LOADING Redis is loading the dataset in memory\r\n',
    '-MASTERDOWN Link with MASTER is down\r\n',
  ])('%j ends the silence', (reply) => {
    start();
    server.script = pinging(reply);
    group.advance(3000);
    expect(suspected()).toBe(false);
  });

  it.each([
    '-MISCONF Errors writing to the AOF file\r\n',
    '-NOAUTH Authentication required.\r\n',
    '-ERR unknown command\r\n',
    '+OK\r\n',
  ])('%j does not end the silence, and the log shows the reply', (reply) => {
    start();
    server.script = pinging(reply);
    group.advance(499);
    expect(suspected()).toBe(false);
    group.advance(102);
    expect(suspected()).toBe(true);
    const text = reply.slice(1, -2);
    const lines = group
      .linesOf('sentinel-1')
      .filter((line) => line.includes(`to PING is not acceptable: ${text}`));
    expect(lines).toHaveLength(1);
  });

  it('BUSY makes the sentinel kill the script once, when the server is suspected', () => {
    start();
    server.script = pinging('-BUSY Redis is busy running a script.\r\n');
    group.advance(3000);
    expect(server.commands('SCRIPT').map(({ args }) => args)).toEqual([['SCRIPT', 'KILL']]);
    expect(group.map('sentinel-1', 'MASTER', MASTER_NAME).flags).toContain('script_kill_sent');
    server.script = healthy;
    group.advance(200);
    expect(group.map('sentinel-1', 'MASTER', MASTER_NAME).flags).toBe('master');
  });
});

describe('PINGs', () => {
  it('PINGs are frequent enough to notice a freeze within a fraction of down-after, one at a time', () => {
    start();
    const fromMs = group.nowMs;
    group.advance(1000);
    const pings = server.commands('PING').filter(({ atMs }) => atMs >= fromMs);
    expect(pings.length).toBeGreaterThanOrEqual(19);
    expect(pings.length).toBeLessThanOrEqual(21);
    server.script = () => null;
    const frozenMs = group.nowMs;
    group.advance(2000);
    expect(server.commands('PING').filter(({ atMs }) => atMs > frozenMs)).toHaveLength(1);
  });
});

describe('a slow disk at the start of a sentinel', () => {
  it('the time of the first save does not count as silence of the servers', () => {
    group = new SentinelWorld({ syncLatency: 600 });
    server = new ScriptedInstance(group.virtualWorld, 'server-1', SERVER_PORT, healthy);
    start();
    group.advance(3000);
    expect(group.has('+sdown', 0)).toBe(false);
  });
});

describe('a lost connection', () => {
  it('the sentinel reconnects at once and does not suspect the server', () => {
    start();
    const cutMs = group.nowMs;
    group.virtualWorld.network.cut('server-1');
    group.advance(20);
    expect(group.map('sentinel-1', 'MASTER', MASTER_NAME).flags).toBe('master');
    group.advance(1000);
    expect(group.has('+sdown', cutMs)).toBe(false);
  });

  it('after repeated losses the sentinel reconnects ever later, and logs the failure once', () => {
    start();
    server.process.kill();
    group.advance(10_000);
    let attempts = 0;
    const { network } = group.processOf('sentinel-1');
    const connect = network.connect.bind(network);
    network.connect = (...args) => {
      attempts++;
      return connect(...args);
    };
    group.advance(10_000);
    expect(attempts).toBeGreaterThanOrEqual(9);
    expect(attempts).toBeLessThanOrEqual(11);
    expect(group.linesOf('sentinel-1').filter((line) => line.includes('connection:'))).toHaveLength(1);
  });

  it('the silence begins with the loss, not with the last failed attempt', () => {
    start();
    const faultMs = group.nowMs;
    server.process.kill();
    group.untilPublished('+sdown', faultMs);
    expect(group.nowMs - faultMs).toBeGreaterThanOrEqual(500);
    expect(group.nowMs - faultMs).toBeLessThan(503);
  });
});

describe('a master that reports the role replica', () => {
  it('the master counts as down only after it has reported that for long', () => {
    start();
    group.call('sentinel-1', 'SENTINEL', 'DEBUG', 'info-period', '1000');
    server.script = serverScript(() => 'role:slave\r\nmaster_host:1.2.3.4\r\nmaster_port:1\r\n');
    const changeMs = group.untilPublished('-role-change', 0);
    group.untilPublished('+sdown', changeMs);
    expect(group.nowMs - changeMs).toBeGreaterThanOrEqual(500 + 2 * 1000);
    expect(group.nowMs - changeMs).toBeLessThan(500 + 2 * 1000 + 10);
  });
});

describe('a master that restarts', () => {
  const rebooted = serverScript(() => masterInfo().replace(/a{40}/, 'b'.repeat(40)));

  it('the master counts as down after master-reboot-down-after-period without a reply', () => {
    start([`sentinel master-reboot-down-after-period ${MASTER_NAME} 2000`]);
    group.call('sentinel-1', 'SENTINEL', 'DEBUG', 'info-period', '100');
    server.script = (args) => (args[0] === 'PING' ? '-LOADING\r\n' : rebooted(args));
    const rebootMs = group.untilPublished('+reboot', 0);
    group.untilPublished('+sdown', rebootMs);
    expect(group.nowMs - rebootMs).toBeGreaterThanOrEqual(2000);
    expect(group.nowMs - rebootMs).toBeLessThan(2010);
  });

  it('the master stays up when it replies in time', () => {
    start([`sentinel master-reboot-down-after-period ${MASTER_NAME} 2000`]);
    group.call('sentinel-1', 'SENTINEL', 'DEBUG', 'info-period', '100');
    server.script = rebooted;
    const rebootMs = group.untilPublished('+reboot', 0);
    group.advance(5000);
    expect(group.has('+sdown', rebootMs)).toBe(false);
  });
});

describe('TILT mode', () => {
  it('TILT begins when the clock jumps forward, and no decision is made until it ends', () => {
    start();
    group.call('sentinel-1', 'SENTINEL', 'DEBUG', 'tilt-period', '5000');
    const jumpMs = group.nowMs;
    group.processOf('sentinel-1').wallClockOffsetMs += 60_000;
    group.advance(150);
    expect(group.has('+tilt', jumpMs)).toBe(true);
    server.process.pause();
    group.advance(4000);
    expect(suspected()).toBe(false);
    const question = group.call(
      'sentinel-1',
      'SENTINEL',
      'IS-MASTER-DOWN-BY-ADDR',
      server.host,
      SERVER_PORT,
      0,
      '*',
    );
    expect(question).toEqual([0, '*', 0]);
    expect(String(group.call('sentinel-1', 'INFO', 'sentinel'))).toContain(
      'sentinel_tilt:1\r\nsentinel_tilt_since_seconds:4\r\n',
    );
    group.untilPublished('-tilt', jumpMs);
    expect(group.nowMs - jumpMs).toBeGreaterThanOrEqual(5000);
    group.advance(100);
    expect(suspected()).toBe(true);
  });

  it('TILT begins when the clock goes back', () => {
    start();
    group.processOf('sentinel-1').wallClockOffsetMs -= 1000;
    group.advance(150);
    expect(group.has('+tilt', 0)).toBe(true);
  });

  it('TILT begins after a freeze of the sentinel, so that its own pause does not count as silence of others', () => {
    start();
    group.pause('sentinel-1');
    group.advance(3000);
    const resumeMs = group.nowMs;
    group.resume('sentinel-1');
    group.advance(1000);
    expect(group.has('+tilt', resumeMs)).toBe(true);
    expect(group.has('+sdown', resumeMs)).toBe(false);
  });

  it('a short freeze needs no TILT, because replies in the socket are read before the silence is checked', () => {
    start();
    group.pause('sentinel-1');
    group.advance(1500);
    group.resume('sentinel-1');
    group.advance(1000);
    expect(group.has('+tilt', 0)).toBe(false);
    expect(group.has('+sdown', 0)).toBe(false);
  });
});
