/** `sentinel down-when-refused` in virtual time. The timeout is so long that every failover here is an early one. */
import { describe, expect, it } from 'vitest';
import { ReplyError } from '../../../../src/client/reply.js';
import {
  CHAIN_LENGTH,
  LINK_REPORT_TIMEOUT_MS,
} from '../../../../src/failover/detection/early-failure-detection.js';
import { MASTER_NAME, SentinelWorld } from '../../../support/sentinel-world.js';

const DOWN_AFTER_MS = 30_000;
const SENTINELS = ['sentinel-1', 'sentinel-2', 'sentinel-3'];
const SETTING = `sentinel down-when-refused ${MASTER_NAME} yes`;

function groupOf(servers: number, lines = [SETTING]): SentinelWorld {
  return SentinelWorld.of(servers, 3, { downAfterMs: DOWN_AFTER_MS, lines });
}

/** Kills the master. Returns the time until a replica is promoted. */
function failoverMs(group: SentinelWorld): number {
  const killedMs = group.nowMs;
  group.kill(group.masterAt('sentinel-1'));
  return group.untilPublished('+promoted-slave') - killedMs;
}

function set(group: SentinelWorld, sentinel: string, value: string) {
  return group.call(sentinel, 'SENTINEL', 'SET', MASTER_NAME, 'down-when-refused', value);
}

describe('a dead master', () => {
  it('is replaced at once', () => {
    const group = groupOf(3);
    expect(failoverMs(group)).toBeLessThan(70);
    expect(group.has('+down-when-refused')).toBe(true);
  });

  it('leaves no sentinel with an old view of the other replica', () => {
    const group = groupOf(3);
    failoverMs(group);
    group.advance(1500);
    for (const sentinel of SENTINELS) {
      const links = group
        .maps(sentinel, 'REPLICAS', MASTER_NAME)
        .map((fields) => fields['master-link-status']);
      expect(links).toContain('ok');
    }
  });

  it('is replaced after a short wait if one replica hangs', () => {
    const group = groupOf(3);
    group.pause('server-3');
    const tookMs = failoverMs(group);
    expect(tookMs).toBeGreaterThan(LINK_REPORT_TIMEOUT_MS);
    expect(tookMs).toBeLessThan(LINK_REPORT_TIMEOUT_MS + 150);
  });

  it('is replaced as fast as the quorum suspects it', () => {
    const group = groupOf(3, []);
    set(group, 'sentinel-1', 'yes');
    expect(failoverMs(group)).toBeGreaterThanOrEqual(DOWN_AFTER_MS);
    group.advance(3000);
    set(group, 'sentinel-2', 'yes');
    expect(failoverMs(group)).toBeLessThan(100);
  });

  it('is replaced behind a firewall too, when its replicas lose it', () => {
    const group = groupOf(3);
    group.virtualWorld.network.reject(SENTINELS, 'server-1');
    group.advance(10_000);
    expect(group.has('+sdown')).toBe(false);
    expect(failoverMs(group)).toBeLessThan(1100);
  });
});

describe('the timeout applies', () => {
  it.each<[string, (group: SentinelWorld) => void]>([
    ['to a frozen master', (group) => group.pause('server-1')],
    ['to a machine without power', (group) => group.losePower('server-1')],
    [
      'behind a firewall for the sentinels',
      (group) => group.virtualWorld.network.reject(SENTINELS, 'server-1'),
    ],
    [
      'while one replica still has its link',
      (group) => group.virtualWorld.network.reject([...SENTINELS, 'server-2'], 'server-1'),
    ],
    [
      'if no replica answers',
      (group) => {
        group.pause('server-2');
        group.pause('server-3');
        group.kill('server-1');
      },
    ],
  ])('%s', (_, fault) => {
    const group = groupOf(3);
    const startMs = group.nowMs;
    fault(group);
    expect(group.untilPublished('+sdown') - startMs).toBeGreaterThan(DOWN_AFTER_MS - 200);
  });

  it('to a chain of failovers, until the chain has ended', () => {
    const group = groupOf(CHAIN_LENGTH + 4);
    for (let count = 0; count < CHAIN_LENGTH; count++) {
      expect(failoverMs(group)).toBeLessThan(100);
      group.advance(2000);
    }
    expect(failoverMs(group)).toBeGreaterThanOrEqual(DOWN_AFTER_MS);
    expect(group.channelsOf('sentinel-1').filter((name) => name === '-down-when-refused')).toHaveLength(1);
    group.advance(2000);
    expect(failoverMs(group)).toBeLessThan(100);
  });

  it('to a master that dies right after its promotion and has only one replica', () => {
    const group = groupOf(3);
    failoverMs(group);
    group.advance(400);
    expect(failoverMs(group)).toBeGreaterThanOrEqual(DOWN_AFTER_MS);
  });
});

describe('a replaced master that is back', () => {
  function correctionMs(group: SentinelWorld): number {
    const startMs = group.nowMs;
    group.restart('server-1');
    return group.untilPublished('+convert-to-slave') - startMs;
  }

  it.each([0, 100, 5000])('after %d ms is made a replica at once', (awayMs) => {
    const group = groupOf(3);
    failoverMs(group);
    group.advance(awayMs);
    expect(correctionMs(group)).toBeLessThan(200);
    group.advance(100);
    expect(group.role('server-1')).toBe('slave');
  });

  it('waits for hellos if no majority confirms the configuration', () => {
    const group = groupOf(3);
    failoverMs(group);
    group.advance(1000);
    group.pause('sentinel-2');
    group.pause('sentinel-3');
    expect(correctionMs(group)).toBeGreaterThan(8000);
  });
});

it('SENTINEL SET changes the setting, and the file has a line only while it is on', () => {
  const group = groupOf(2, []);
  const shown = (): string | undefined => group.map('sentinel-1', 'MASTER', MASTER_NAME)['down-when-refused'];
  expect(group.file('sentinel-1')).not.toContain('down-when-refused');
  expect(set(group, 'sentinel-1', 'maybe')).toBeInstanceOf(ReplyError);
  expect(set(group, 'sentinel-1', 'YES')).toBe('OK');
  expect(group.file('sentinel-1')).toContain(SETTING);
  expect(shown()).toBe('yes');
  expect(set(group, 'sentinel-1', 'no')).toBe('OK');
  expect(group.file('sentinel-1')).not.toContain('down-when-refused');
  expect(shown()).toBeUndefined();
});
