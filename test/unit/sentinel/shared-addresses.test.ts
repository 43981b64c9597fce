/** A sentinel that has got the address of another one answers for two peers, and counts once. */
import { expect, it } from 'vitest';
import { MASTER_NAME, SentinelWorld } from '../../support/sentinel-world.js';

/** Only the first two sentinels run, the second one at the address of the third. Then the master dies. */
function failMaster(sentinels: number, quorum: number): SentinelWorld {
  const group = SentinelWorld.of(2, sentinels, { quorum });
  const address = group.address('sentinel-3');
  for (let i = 2; i <= sentinels; i++) group.losePower(`sentinel-${i}`);
  group.virtualWorld.changeAddress('sentinel-3');
  group.virtualWorld.changeAddress('sentinel-2', address);
  group.restart('sentinel-2');
  // The first sentinel needs this time to give up its connection to the third one.
  group.advance(20_000);
  group.kill('server-1');
  group.advance(5000);
  return group;
}

it('its report counts once for the quorum, also at that sentinel itself', () => {
  const group = failMaster(3, 3);
  for (const name of ['sentinel-1', 'sentinel-2']) expect(group.channelsOf(name)).not.toContain('+odown');
});

it('its vote counts once for the majority', () => {
  const group = failMaster(5, 2);
  expect(group.has('+odown')).toBe(true);
  expect(group.leaders().size).toBe(0);
});

it('two of three sentinels still fail over', () => {
  const group = failMaster(3, 2);
  for (const name of ['sentinel-1', 'sentinel-2']) expect(group.masterAt(name)).toBe('server-2');
});

it('CKQUORUM counts it once', () => {
  const group = failMaster(5, 2);
  group.advance(30_000);
  for (const name of ['sentinel-1', 'sentinel-2'])
    expect(String(group.call(name, 'SENTINEL', 'CKQUORUM', MASTER_NAME))).toContain('NOQUORUM 2 usable');
});
