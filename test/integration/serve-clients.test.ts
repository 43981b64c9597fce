/** A real member of `vedette serve` whose clients stall or end its server. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { freeMemberPort } from '../support/ports.js';
import { ServedMembers } from '../support/served-members.ts';

const PATIENTLY = { timeout: 120_000, interval: 100 };

test(
  'the log and the status name a command that stalls or ends a server, and its client',
  { timeout: 600_000 },
  async () => {
    const members = new ServedMembers(await freeMemberPort());
    onTestFinished(() => members.close(), 60_000);
    const config = join(members.directory, 'debug.conf');
    writeFileSync(config, 'enable-debug-command yes\n');
    const member = members.start(1, [1], '--config', config);
    await members.untilReady(1);
    const client = new Redis({
      host: members.hostOf(1),
      port: members.port,
      password: 'secret',
      retryStrategy: null,
    });
    onTestFinished(() => client.disconnect());
    await client.set('key', 'kept');
    const origin = `'debug' of the client ${client.stream.localAddress}:${client.stream.localPort} (through the proxy`;

    const sleeping = client.call('DEBUG', 'SLEEP', '30');
    await expect.poll(() => member.log, PATIENTLY).toContain(`The server is stuck in ${origin}`);
    const stuck = await members.run('status', members.nameOf(1));
    expect([stuck.status, stuck.output.replace(/\s+/g, ' ')]).toEqual([2, expect.stringContaining(origin)]);
    expect(await sleeping).toBe('OK');
    await expect.poll(() => member.log, PATIENTLY).toContain('which has ended');

    await expect(client.eval('while true do end', 0)).rejects.toThrow(/killed by user/);

    await expect(client.call('DEBUG', 'SEGFAULT')).rejects.toThrow(/^UNCONFIRMED /);
    await expect.poll(() => member.log, PATIENTLY).toContain(`The server exited while running ${origin}`);
    expect(await client.get('key')).toBe('kept');

    client.disconnect();
    await members.stop(1);
    expect(await members.run('status', members.nameOf(1))).toEqual({
      status: 2,
      output: expect.stringContaining('DOWN  No member answers'),
    });
  },
);

test('a group waits for a slow command, obeys SCRIPT KILL, and refuses an endless script after one master', async () => {
  const members = new ServedMembers(await freeMemberPort());
  onTestFinished(() => members.close(), 60_000);
  const config = join(members.directory, 'debug.conf');
  writeFileSync(config, 'enable-debug-command yes\n');
  const numbers = [1, 2, 3];
  const started = numbers.map((number) =>
    members.start(number, numbers, '--config', config, '--busy-timeout', '12s'),
  );
  for (const number of numbers) await members.untilReady(number);
  const connect = (number: number): Redis => {
    const client = new Redis({
      host: members.hostOf(number),
      port: members.port,
      password: 'secret',
      retryStrategy: null,
    });
    onTestFinished(() => client.disconnect());
    return client;
  };
  const client = connect(2);
  const masterRun = async () => /run_id:(\w+)/.exec(await client.info('server'))![1];
  const firstRun = await masterRun();

  expect(await client.call('DEBUG', 'SLEEP', '6')).toBe('OK');
  const killed = expect(client.eval('while true do end', 0)).rejects.toThrow(/killed by user/);
  await expect.poll(() => started.map(({ log }) => log).join(), PATIENTLY).toContain("is stuck in 'eval'");
  expect(await connect(3).script('KILL')).toBe('OK');
  await killed;
  expect(await masterRun()).toBe(firstRun);

  const script = "redis.call('INCR', 'n') while ARGV[1] == 'endless' do end";
  await expect(client.eval(script, 0, 'endless')).rejects.toThrow(/^STALLED The server was lost/);
  await expect(connect(3).eval(script, 0, 'endless')).rejects.toThrow(
    /^STALLED .* longer than --busy-timeout/,
  );
  await client.eval(script, 0, 'short');
  expect(await client.get('n')).toBe('1');
});
