/** `vedette verify` and `vedette group resync` with real members. */
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { masterOf, newMembers, THREE } from '../support/counting-client.js';
import { needs } from '../support/programs.js';

const LOCAL_WRITE = "redis.set_repl(redis.REPL_NONE) redis.call('SET', KEYS[1], 9000)";

test(
  'a master with other data is named, shown, and repaired by the printed command',
  { timeout: 300_000 },
  async () => {
    needs('loopback-addresses');
    const members = await newMembers();
    for (const number of THREE) members.start(number, THREE);
    await members.untilReady(...THREE);
    const client = new Redis({ host: members.hostOf(2), port: members.port, password: 'secret' });
    onTestFinished(() => client.disconnect());
    const master = members.nameOf((await masterOf(members, 1)).number);
    await client.set('café', 1000);
    await client.eval(LOCAL_WRITE, 1, 'café');

    const { status, output } = await members.run('verify', members.nameOf(2), '--json');
    expect([status, JSON.parse(output)]).toMatchObject([
      1,
      {
        outcome: 'inconsistent',
        shards: [
          {
            differences: [{ member: master, key: 'café' }],
            commands: [expect.stringContaining(`group resync ${master}`)],
          },
        ],
      },
    ]);
    // The member that differs gives up the master's role.
    await expect.poll(() => client.get('café'), { timeout: 60_000 }).toBe('1000');
    await expect
      .poll(async () => (await members.run('status', master)).output, { timeout: 60_000 })
      .toMatch(/^AT RISK.*Consistency:.*group resync/s);
    const metrics = await fetch(`http://${members.hostOf(2)}:${members.port + 2000}/metrics`, {
      headers: { authorization: `Basic ${btoa('prometheus:secret')}` },
    });
    expect(await metrics.text()).toContain('vedette_consistency{name="mymaster"} 2');

    const repair = await members.run('group', 'resync', master);
    expect([repair.status, repair.output]).toEqual([
      0,
      expect.stringMatching(/is copying the data.*\nCONSISTENT/s),
    ]);
    expect(await client.get('café')).toBe('1000');
    expect((await members.run('status', master)).output).toContain('found no difference');

    await members.stop(3);
    const partial = await members.run('verify', master);
    expect([partial.status, partial.output]).toEqual([
      2,
      expect.stringContaining(`${members.nameOf(3)} was not compared`),
    ]);
  },
);
