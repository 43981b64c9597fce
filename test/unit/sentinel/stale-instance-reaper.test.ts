/** Sentinels that forget replicas and sentinels that are gone (`forget-after-milliseconds`). */
import { describe, expect, it } from 'vitest';
import { MASTER_NAME, SentinelWorld } from '../../support/sentinel-world.js';

const FORGET_MS = 20_000;

function groupOf(sentinels: number, quorum: number, forgetMs = FORGET_MS): SentinelWorld {
  const group = new SentinelWorld();
  for (let i = 1; i <= 3; i++) group.startServer(`server-${i}`, i === 1 ? null : 'server-1');
  const lines = [`sentinel forget-after-milliseconds ${MASTER_NAME} ${forgetMs}`];
  for (let i = 1; i <= sentinels; i++) group.startSentinel(`sentinel-${i}`, { quorum, lines });
  group.untilReady(2, sentinels - 1);
  group.advance(12_000);
  return group;
}

function known(
  group: SentinelWorld,
  kind: 'num-slaves' | 'num-other-sentinels',
  name = 'sentinel-1',
): number {
  return Number(group.map(name, 'MASTER', MASTER_NAME)[kind]);
}

describe('a replica that is gone', () => {
  it('is forgotten after the set time, and is found again when it comes back', () => {
    const group = groupOf(3, 2);
    group.kill('server-3');
    group.advance(FORGET_MS - 1000);
    expect(known(group, 'num-slaves')).toBe(2);
    group.advance(15_000);
    expect(known(group, 'num-slaves')).toBe(1);
    expect(group.has('-slave')).toBe(true);
    expect(group.file('sentinel-1')).not.toContain(group.address('server-3'));
    group.restart('server-3');
    group.advance(12_000);
    expect(known(group, 'num-slaves')).toBe(2);
  });

  it('is never forgotten without the setting', () => {
    const group = groupOf(3, 2, 0);
    group.kill('server-3');
    group.advance(100_000);
    expect(known(group, 'num-slaves')).toBe(2);
  });

  it('is kept if it was the master, so that it follows the new one when it comes back', () => {
    const group = groupOf(3, 2);
    group.kill('server-1');
    group.advance(100_000);
    expect(known(group, 'num-slaves')).toBe(2);
    group.restart('server-1');
    group.until(() => group.role('server-1') === 'slave');
  });
});

describe('a sentinel that is gone', () => {
  it('is forgotten if another one has taken its place, so that failovers stay possible', () => {
    const group = groupOf(3, 2);
    group.kill('sentinel-3');
    group.startSentinel('sentinel-4', {
      quorum: 2,
      lines: [`sentinel forget-after-milliseconds ${MASTER_NAME} ${FORGET_MS}`],
    });
    group.advance(FORGET_MS + 15_000);
    expect(known(group, 'num-other-sentinels')).toBe(2);
    expect(group.has('-sentinel')).toBe(true);
    group.kill('sentinel-2');
    group.kill('server-1');
    group.until(() => group.masterAt('sentinel-1') !== 'server-1');
  });

  it('is kept if three of five are gone, so that the other two never fail over', () => {
    const group = groupOf(5, 3);
    for (const name of ['sentinel-3', 'sentinel-4', 'sentinel-5']) group.kill(name);
    group.advance(FORGET_MS * 3);
    expect(known(group, 'num-other-sentinels')).toBe(4);
    group.kill('server-1');
    group.advance(30_000);
    expect(group.masterAt('sentinel-1')).toBe('server-1');
  });
});

describe('SENTINEL FORGET', () => {
  const forget = (group: SentinelWorld, at: string, name: string, port: number | string) =>
    group.call(at, 'SENTINEL', 'FORGET', MASTER_NAME, group.address(name), port);

  it('lets a failover go on that two lost sentinels of four have held up', () => {
    const group = groupOf(4, 2, 0);
    for (const name of ['sentinel-3', 'sentinel-4', 'server-1']) group.kill(name);
    group.advance(10_000);
    expect(group.has('+switch-master')).toBe(false);
    for (const at of ['sentinel-1', 'sentinel-2']) expect(forget(group, at, 'sentinel-4', 26379)).toBe(1);
    group.advance(1000);
    expect(group.has('+switch-master')).toBe(true);
  });

  it('removes a replica from the file, and never the master', () => {
    const group = groupOf(3, 2, 0);
    group.kill('server-3');
    group.advance(12_000);
    expect(
      ['server-3', 'server-3', 'server-1'].map((name) => forget(group, 'sentinel-1', name, 6379)),
    ).toEqual([1, 0, 0]);
    expect(String(forget(group, 'sentinel-1', 'server-2', 'x'))).toContain('ERR Invalid port');
    group.advance(100);
    expect(group.file('sentinel-1')).not.toContain(group.address('server-3'));
  });
});
