/** After a cutover nobody uses the source by mistake, and a rollback undoes that. */
import { describe, expect, test } from 'vitest';
import { migration } from './scripted-migration.js';

const SHOP = 'ACL SETUSER shop on >word ~shop:* &news +@read +@write +publish (~other:* +get)';

describe('the fence', () => {
  test('stops reads and messages at every server, also after a restart, until the rollback', async () => {
    const { deployments, world, call, run } = migration();
    const names = ['s1', 's2'];
    for (const name of names) call(name, SHOP);
    const users = call('s1', 'ACL LIST');
    await run(null, 'follow');
    expect(await run(0, 'cutover')).not.toContain('Warning');
    for (const name of names) world.kill(name);
    deployments.startSources(names);
    for (const name of names) {
      for (const line of [
        'GET key:1',
        'KEYS *',
        'SCAN 0',
        'PUBLISH news 1',
        "EVAL return(redis.call('get','a')) 0",
      ])
        expect(String(call(name, line))).toMatch(/NOPERM|ACL failure/);
      for (const line of ['GET shop:1', 'GET other:1', 'PUBLISH news 1'])
        expect(call(name, `ACL DRYRUN shop ${line}`)).not.toBe('OK');
    }
    expect(String(call('s1', 'SET a 1'))).toContain('NOREPLICAS');
    await run(0, 'rollback');
    for (const name of names) world.kill(name);
    deployments.startSources(names);
    for (const name of names) expect([call(name, 'ACL LIST'), call(name, 'GET key:1')]).toEqual([users, '1']);
  });

  test.each(['cutover', 'rollback'] as const)(
    'keeps the users of a server that restarts between the ACL commands of a %s',
    async (step) => {
      const { deployments, world, operator, call, run } = migration();
      const users = call('s2', 'ACL LIST');
      const hasBackupAndReads = (): boolean =>
        String(call('s2', 'ACL USERS')).includes('unfenced') && call('s2', 'GET key:1') === '1';
      await run(null, 'follow');
      if (step === 'rollback') await run(0, 'cutover');
      const running = operator.start(step);
      await operator.pass(60_000, hasBackupAndReads);
      expect(hasBackupAndReads()).toBe(true);
      world.kill('s2');
      deployments.startSources(['s2']);
      await operator.finish(running);
      expect(running.status, running.output).toBe(0);
      if (step === 'cutover') await run(0, 'rollback');
      expect(call('s2', 'ACL LIST')).toEqual(users);
    },
  );

  test('gives blocked consumers an error', async () => {
    const { world, run } = migration();
    const replies: string[] = [];
    await run(null, 'follow');
    world.send('s1', ['BLPOP', 'jobs', '0'], (reply) => void replies.push(String(reply)));
    await run(0, 'cutover');
    world.advance(20);
    expect(replies).toEqual([expect.stringContaining('UNBLOCKED')]);
  });

  test('lets a verification read, also with another login', async () => {
    const { deployments, call, run } = migration();
    for (const name of ['s1', 's2']) call(name, 'ACL SETUSER admin on >word ~* &* +@all');
    await run(null, 'follow');
    await run(0, 'cutover');
    await run(0, 'verify');
    await run(0, 'verify', { from: `redis://admin:word@${deployments.addressOf('s1')}` });
  });

  test('does not reach the users of the target when an interrupted cutover continues', async () => {
    const { deployments, operator, call, run } = migration();
    call('s1', SHOP);
    await run(null, 'follow');
    const cutover = operator.start('cutover');
    await operator.pass(60_000, () => String(call('s1', 'GET a')).includes('NOPERM'));
    cutover.kill();
    await operator.pass(100);
    expect(deployments.record().phase).toBe('importing');
    await run(0, 'cutover', { verify: true });
    expect([call('t1', 'ACL USERS'), call('t1', 'ACL DRYRUN shop GET shop:1')]).toEqual([
      ['default', 'shop'],
      'OK',
    ]);
  });

  test('needs consent if a server cannot save it', async () => {
    const { deployments, call, run } = migration();
    call('s2', 'ACL SETUSER default -config|rewrite');
    await run(null, 'follow');
    expect(await run(1, 'cutover')).toMatch(/A restart would remove the fence.*--allow-weak-fence/);
    expect([deployments.unfenced(), call('s1', 'GET key:1')]).toEqual([['s1', 's2'], '1']);
    expect(await run(0, 'cutover', { allowWeakFence: true })).toContain('a restart removes the fence');
  });

  test('needs consent if the command line of a server may override it', async () => {
    const { call, run } = migration();
    call('s1', 'CONFIG SET min-replicas-to-write 1');
    await run(null, 'follow');
    expect(await run(1, 'cutover')).toMatch(/A restart may remove the fence.*--allow-weak-fence/);
    await run(0, 'cutover', { allowWeakFence: true });
  });

  test.each(['s1', 's2'])('needs consent if %s would go on serving reads', async (name) => {
    const { deployments, call, run } = migration();
    const flags = { allowWiderDefault: true } as const;
    call(name, 'ACL SETUSER default -acl|setuser');
    expect(await run(0, 'check', flags)).toMatch(/refuses ACL SETUSER.*cannot stop its reads/);
    await run(null, 'follow', flags);
    expect(await run(1, 'cutover', flags)).toMatch(/refuses ACL SETUSER.*--allow-weak-fence\.\s*$/);
    expect(deployments.unfenced()).toEqual(['s1', 's2']);
    expect(await run(0, 'cutover', { ...flags, allowWeakFence: true })).toContain('still serves stale reads');
    await run(0, 'rollback');
  });

  test('is not set while two servers are masters', async () => {
    const { deployments, world, call, run } = migration('sentinel');
    await run(null, 'follow');
    call('s2', 'REPLICAOF NO ONE');
    expect(await run(1, 'cutover', { ignoreUnreachable: true })).toContain('are both masters');
    expect(deployments.unfenced()).toEqual(['s1', 's2']);
    world.advance(20_000);
    await run(0, 'cutover');
  });

  test('can be removed without the target, after a confirmation', async () => {
    const { world, invariants, call, run } = migration();
    await run(null, 'follow');
    await run(0, 'cutover');
    for (const name of ['t1', 't2']) world.kill(name);
    invariants.isAborting = true;
    expect(await run(1, 'unfence', { yes: undefined })).toMatch(/without the writes.*--yes/);
    await run(0, 'unfence');
    expect([call('s1', 'INCR key:1'), call('s2', 'EXISTS key:1'), call('s2', 'ACL USERS')]).toEqual([
      2,
      1,
      ['default'],
    ]);
  });
});

describe('a rollback', () => {
  test.each([
    ['-flushall -@write', '&* +@all -flushall -@write'],
    ['-get', '&* +@all -get'],
    ['-@read', '&* +@all -@read'],
    ['-@all +ping', '&* -@all +ping'],
    ['resetchannels &news', 'resetchannels &news +@all'],
  ])('keeps the change "%s" that a user has had at the fenced source', async (change, expected) => {
    const { call, run } = migration();
    for (const name of ['s1', 's2']) call(name, 'ACL SETUSER shop on nopass ~* &* +@all');
    await run(null, 'follow');
    await run(0, 'cutover');
    call('s1', `ACL SETUSER shop ${change}`);
    await run(0, 'rollback');
    const [, shop] = call('s1', 'ACL LIST') as string[];
    expect(shop.split('~* ')[1]).toBe(expected);
  });

  test.each(['recorded', 'unrecorded'])(
    'revokes the logins that the target has revoked (%s users)',
    async (kind) => {
      const { deployments, world, call, run } = migration();
      const names = ['s1', 's2'];
      for (const name of names)
        for (const user of ['deleted', 'rotated', 'disabled', 'kept'])
          call(name, `ACL SETUSER ${user} on >old ~* +@all`);
      await run(null, 'follow');
      await run(0, 'cutover');
      // Release 0.6.0 recorded only the names of the copied users.
      if (kind === 'unrecorded') call('t1', 'MIGRATION UPDATE {} {"users":""}');
      for (const line of ['DELUSER deleted', 'SETUSER rotated <old >new', 'SETUSER disabled off'])
        call('t1', `ACL ${line}`);
      await run(0, 'rollback');
      for (const name of names) world.kill(name);
      deployments.startSources(names);
      for (const name of names) expect(call(name, 'ACL LIST')).toEqual(call('t1', 'ACL LIST'));
    },
  );

  test('brings the users that were added since the cutover', async () => {
    const { call, run } = migration();
    call('t1', 'ACL SETUSER own on');
    await run(null, 'follow');
    await run(0, 'cutover');
    call('t1', SHOP);
    expect(await run(0, 'rollback')).toContain('does not get the target\'s user "own"');
    expect([call('s1', 'ACL USERS'), call('s1', 'ACL DRYRUN shop GET other:1')]).toEqual([
      ['default', 'shop'],
      'OK',
    ]);
  });

  test('lets a later migration delete a returned user that the source has deleted', async () => {
    const { invariants, call, run } = migration();
    await run(null, 'follow');
    await run(0, 'cutover');
    call('t1', SHOP);
    await run(0, 'rollback');
    call('s1', 'ACL DELUSER shop');
    invariants.isAborting = true;
    await run(0, 'abort');
    await run(null, 'follow');
    expect(call('t1', 'ACL USERS')).toEqual(['default']);
  });

  test('changes no data if it cannot revoke a login', async () => {
    const { deployments, call, run } = migration();
    for (const name of ['s1', 's2']) call(name, 'ACL SETUSER mover on >word ~* &* +@all');
    await run(null, 'follow');
    await run(0, 'cutover');
    for (const line of ['ACL DELUSER mover', 'SET later 1']) call('t1', line);
    const from = `redis://mover:word@${deployments.addressOf('s1')}`;
    expect(await run(1, 'rollback', { from })).toContain('its own login');
    call('s1', 'ACL SETUSER default -acl|deluser');
    expect(await run(1, 'rollback')).toContain('cannot be changed');
    expect([deployments.dataAt(['s1']).size, call('t1', 'INCR later')]).toEqual([1500, 2]);
  });
});

test('the restrictions of the user default block the copy and the cutover, until the target has them too', async () => {
  const { call, run } = migration();
  call('s1', 'ACL SETUSER default -keys');
  expect(await run(2, 'follow')).toMatch(/blocker: .*-keys.*--allow-wider-default/);
  await run(null, 'follow', { allowWiderDefault: true });
  expect(await run(1, 'cutover')).toContain('--allow-wider-default');
  call('t1', 'ACL SETUSER default -keys');
  await run(0, 'cutover');
});
