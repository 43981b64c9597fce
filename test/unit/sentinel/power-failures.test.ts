/** Power failures during failovers: a sentinel's disk must hold all that it has told others. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { MASTER_NAME, SentinelWorld } from '../../support/sentinel-world.js';

const SENTINELS = ['sentinel-1', 'sentinel-2', 'sentinel-3'];

/** The candidates that each sentinel has voted for, by sentinel and epoch. */
function votesTold(group: SentinelWorld): Map<string, Set<string>> {
  const votes = new Map<string, Set<string>>();
  for (const { channel, payload, sentinel } of group.published) {
    if (channel !== '+vote-for-leader') continue;
    const [candidate, epoch] = payload.split(' ');
    const key = `${sentinel} in ${epoch}`;
    votes.set(key, (votes.get(key) ?? new Set()).add(candidate));
  }
  return votes;
}

/** Makes the file a mount, which a rename cannot replace. */
function mountFile(group: SentinelWorld, name: string): void {
  group.virtualWorld.host(name).disk.faults.add({ operation: 'rename', code: 'EBUSY' });
}

describe('sentinels that lose power at any moment of a failover', () => {
  it('they restart from a whole file, vote once per epoch, and end with one master', async () => {
    const crash = fc.record({
      victim: fc.constantFrom(...SENTINELS),
      afterMs: fc.double({ min: 990, max: 1060, noNaN: true }),
      downForMs: fc.integer({ min: 10, max: 3000 }),
    });
    await fc.assert(
      fc.property(
        fc.nat(),
        fc.array(crash, { minLength: 1, maxLength: 3 }),
        fc.boolean(),
        (seed, crashes, areMounts) => {
          const group = SentinelWorld.of(3, 3, {}, { seed, syncLatency: { minMs: 0.5, maxMs: 20 } });
          if (areMounts) SENTINELS.forEach((name) => mountFile(group, name));
          const faultMs = group.nowMs;
          group.kill('server-1');
          const steps = crashes
            .flatMap(({ victim, afterMs, downForMs }) => [
              {
                atMs: faultMs + afterMs,
                run: () => group.sentinelNames().includes(victim) && group.losePower(victim),
              },
              {
                atMs: faultMs + afterMs + downForMs,
                run: () => !group.sentinelNames().includes(victim) && group.restart(victim),
              },
            ])
            .sort((a, b) => a.atMs - b.atMs);
          for (const { atMs, run } of steps) {
            group.advance(Math.max(0, atMs - group.nowMs));
            run();
          }
          const settled = (): boolean =>
            group.sentinelNames().length === 3 &&
            new Set(SENTINELS.map((name) => group.sentinel(name).masters.get(MASTER_NAME)?.currentAddress.ip))
              .size === 1 &&
            group.sentinel('sentinel-1').masters.get(MASTER_NAME)?.currentAddress.ip !==
              group.address('server-1');
          group.until(settled, 120_000);
          group.advance(15_000);
          for (const [key, candidates] of votesTold(group)) expect([...candidates], key).toHaveLength(1);
          for (const [epoch, leaders] of group.leaders())
            expect([...leaders], `leaders of ${epoch}`).toHaveLength(1);
          const roles = ['server-2', 'server-3'].map((name) => group.role(name)).sort();
          expect(roles).toEqual(['master', 'slave']);
          for (const name of SENTINELS) {
            expect(group.file(name)).toContain('# how this sentinel came about\n');
            expect(group.file(name)).toMatch(/^sentinel myid [0-9a-f]{40}$/m);
          }
        },
      ),
      { numRuns: 40 },
    );
  });
});

describe('a restarted sentinel', () => {
  it('it keeps its id, its epochs and the known instances', () => {
    const group = SentinelWorld.of(3, 3);
    group.kill('server-1');
    group.untilPublished('+failover-end');
    group.advance(1000);
    const before = group.sentinelNames().map((name) => ({ name, id: group.call(name, 'SENTINEL', 'MYID') }));
    const master = group.masterAt('sentinel-1');
    for (const { name } of before) group.losePower(name);
    group.advance(100);
    for (const { name } of before) group.restart(name);
    group.advance(300);
    for (const { name, id } of before) {
      expect(group.call(name, 'SENTINEL', 'MYID')).toBe(id);
      expect(group.masterAt(name)).toBe(master);
      const map = group.map(name, 'MASTER', MASTER_NAME);
      expect(map['config-epoch']).toBe('1');
      expect(map['num-slaves']).toBe('2');
      expect(map['num-other-sentinels']).toBe('2');
      expect(group.sentinel(name).ledger.currentEpoch).toBe(1n);
    }
  });

  it('it does not vote again in the same epoch, and does not name the candidate', () => {
    const group = SentinelWorld.of(1, 1, { quorum: 1 });
    const ask = (epoch: string, candidate: string): unknown =>
      group.call(
        'sentinel-1',
        'SENTINEL',
        'IS-MASTER-DOWN-BY-ADDR',
        group.address('server-1'),
        6379,
        epoch,
        candidate,
      );
    expect(ask('5', 'somebody')).toEqual([0, 'somebody', 5]);
    expect(ask('5', 'another')).toEqual([0, 'somebody', 5]);
    group.losePower('sentinel-1');
    group.restart('sentinel-1');
    group.advance(100);
    expect(ask('5', 'another')).toEqual([0, '*', 5]);
    expect(ask('6', 'another')).toEqual([0, 'another', 6]);
  });
});

describe('a vote', () => {
  it('a vote is sent only when it is on disk', () => {
    const group = SentinelWorld.of(1, 1, { quorum: 1 });
    group.virtualWorld.host('sentinel-1').disk.syncLatency = 100;
    const startMs = group.nowMs;
    group.call(
      'sentinel-1',
      'SENTINEL',
      'IS-MASTER-DOWN-BY-ADDR',
      group.address('server-1'),
      6379,
      5,
      'somebody',
    );
    expect(group.nowMs - startMs).toBeGreaterThan(200);
    // The sentinel continues its other work during the write.
    expect(group.map('sentinel-1', 'MASTER', MASTER_NAME).flags).toBe('master');
  });

  it('a sentinel that reaches itself at the address of a peer gets no second vote', () => {
    const group = SentinelWorld.of(1, 1, { quorum: 1 });
    const id = String(group.call('sentinel-1', 'SENTINEL', 'MYID'));
    const question = ['IS-MASTER-DOWN-BY-ADDR', group.address('server-1'), 6379, 5, id];
    expect(group.call('sentinel-1', 'SENTINEL', ...question)).toEqual([0, '*', 0]);
  });

  it('there is no vote when it cannot be written', () => {
    const group = SentinelWorld.of(1, 1, { quorum: 1 });
    const heal = group.virtualWorld.host('sentinel-1').disk.faults.add({ operation: 'sync', code: 'ENOSPC' });
    const ask = (epoch: number): unknown =>
      group.call(
        'sentinel-1',
        'SENTINEL',
        'IS-MASTER-DOWN-BY-ADDR',
        group.address('server-1'),
        6379,
        epoch,
        'somebody',
      );
    expect(ask(5)).toEqual([0, '*', 5]);
    expect(group.call('sentinel-1', 'SENTINEL', 'FLUSHCONFIG')).toMatchObject({
      message: 'ERR Failed to save config file. Check server logs.',
    });
    heal();
    expect(ask(5)).toEqual([0, '*', 5]);
    expect(ask(6)).toEqual([0, 'somebody', 6]);
  });

  it('a vote request with an invalid epoch is refused and changes nothing', () => {
    const group = SentinelWorld.of(1, 1, { quorum: 1 });
    for (const epoch of ['-1', '9223372036854775808', '18446744073709551615', 'x']) {
      const reply = group.call(
        'sentinel-1',
        'SENTINEL',
        'IS-MASTER-DOWN-BY-ADDR',
        group.address('server-1'),
        6379,
        epoch,
        'x',
      );
      expect(reply).toMatchObject({ message: 'ERR value is not an integer or out of range' });
    }
    expect(group.sentinel('sentinel-1').ledger.currentEpoch).toBe(0n);
    expect(group.linesOf('sentinel-1').some((line) => line.includes('Refused an invalid epoch: -1'))).toBe(
      true,
    );
  });
});

describe('an epoch from another sentinel', () => {
  it('an epoch is published and sent in hellos only when it is on disk', () => {
    const group = SentinelWorld.of(1, 2);
    const sentinel = group.sentinel('sentinel-1');
    group.virtualWorld.host('sentinel-1').disk.syncLatency = 100;
    const sinceMs = group.nowMs;
    const address = group.address('server-1');
    const hello = `10.9.9.9,26379,${'b'.repeat(40)},7,${MASTER_NAME},${address},6379,0`;
    group.call('sentinel-1', 'PUBLISH', '__sentinel__:hello', hello);
    expect(sentinel.ledger.currentEpoch).toBe(7n);
    sentinel.hellos.sendNow(sentinel.masters.get(MASTER_NAME)!);
    const isOnDisk = (): boolean => group.file('sentinel-1').includes('sentinel current-epoch 7\n');
    while (!isOnDisk()) {
      expect(group.has('+new-epoch', sinceMs)).toBe(false);
      expect(group.sentinel('sentinel-2').ledger.currentEpoch).toBe(0n);
      group.advance(1);
    }
    expect(group.nowMs - sinceMs).toBeGreaterThan(90);
    group.until(() => group.sentinel('sentinel-2').ledger.currentEpoch === 7n, 200);
    expect(group.firstAt('+new-epoch', sinceMs)).toBeGreaterThan(sinceMs + 90);
  });
});

describe('a sentinel that cannot save its state', () => {
  const OK = 'OK 1 usable Sentinels. Quorum and failover authorization can be reached';
  const check = (group: SentinelWorld): unknown =>
    group.call('sentinel-1', 'SENTINEL', 'CKQUORUM', MASTER_NAME);
  const linesWith = (group: SentinelWorld, text: string): number =>
    group.linesOf('sentinel-1').filter((line) => line.includes(text)).length;
  const SENTENCE = 'this sentinel can neither vote nor lead a failover';

  it('it logs that at its start, even without a change to save', () => {
    const group = SentinelWorld.of(1, 1, { quorum: 1 });
    group.kill('sentinel-1');
    const heal = group.virtualWorld
      .host('sentinel-1')
      .disk.faults.add({ operation: 'write', code: 'ENOSPC' });
    group.restart('sentinel-1');
    group.advance(10);
    expect(
      linesWith(group, 'not able to save the new configuration on disk!!!: No space left on device'),
    ).toBe(1);
    expect(linesWith(group, SENTENCE)).toBe(1);
    expect(check(group)).toMatchObject({
      message:
        'NOQUORUM 0 usable Sentinels. This Sentinel cannot save its configuration file (No space left on device): ' +
        'it can neither vote nor fail over. Not enough available Sentinels to reach the specified quorum for this ' +
        'master. Not enough available Sentinels to reach the majority and authorize a failover',
    });
    expect(linesWith(group, SENTENCE)).toBe(1);
    heal();
    expect(check(group)).toBe(OK);
  });

  it('it notices during CKQUORUM that its file is no longer writable', () => {
    const group = SentinelWorld.of(1, 1, { quorum: 1 });
    expect(check(group)).toBe(OK);
    const { disk } = group.virtualWorld.host('sentinel-1');
    const { configPath } = group.member('sentinel-1');
    disk.setMode(configPath, 0o444);
    // The file can still be replaced by a rename.
    expect(check(group)).toBe(OK);
    mountFile(group, 'sentinel-1');
    expect(check(group)).toMatchObject({
      message: expect.stringContaining('cannot save its configuration file (Permission denied)') as string,
    });
    disk.setMode(configPath, 0o644);
    expect(check(group)).toBe(OK);
  });
});

describe('sentinels whose files are mounts', () => {
  it('they vote and fail over', () => {
    const group = SentinelWorld.of(3, 3);
    SENTINELS.forEach((name) => mountFile(group, name));
    group.kill('server-1');
    group.untilPublished('+failover-end');
    expect(votesTold(group).size).toBeGreaterThanOrEqual(2);
    expect(group.file('sentinel-1')).toContain(`sentinel leader-epoch ${MASTER_NAME} 1\n`);
  });
});
