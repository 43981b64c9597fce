/** Clusters of this server with Redis 8.8 and with Valkey 9.1: slots move, and replicas follow. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { keySlot } from '../../src/base/resp/key-slot.js';
import type { Member } from '../../src/apps/topologies/member.js';
import { runRedisCli, runVedetteCli } from '../support/cluster-cli.js';
import { CURRENT_ORACLES, oracleEngine } from '../support/oracles.js';
import { send, sendAll } from '../support/procedures.js';
import { addressOf, idOf, ownLine, RealCluster } from '../support/real-cluster.js';
import { settle, syncCounts, until } from '../support/real-servers.js';
import { contentsOf, expectContents, writeRound } from '../support/varied-writer.js';

type Program = 'vedette' | (typeof CURRENT_ORACLES)[number];

/** Two rounds whose keys are in slot 0. */
const [ROUND, NEXT_ROUND] = Array.from({ length: 100_000 }, (_, round) => round).filter(
  (round) => keySlot(String(round)) === 0,
) as [number, number];

/** Two masters, and the further nodes as their replicas in turn. */
async function form(programs: readonly Program[]): Promise<RealCluster> {
  const engines = programs.map((program) => (program === 'vedette' ? program : oracleEngine(program)));
  const cluster = await RealCluster.start({ engines, directives: ['cluster-ping-interval 100'] });
  onTestFinished(() => cluster.close());
  await cluster.form(2);
  return cluster;
}

/** The arguments that move the first slot of a master. */
async function reshard(source: Member, target: Member): Promise<string[]> {
  const [from, to] = [await idOf(source), await idOf(target)];
  return `--cluster reshard ${addressOf(source)} --cluster-from ${from} --cluster-to ${to} --cluster-slots 1 --cluster-yes`.split(
    ' ',
  );
}

/** Writes rounds without expire times of keys, which MIGRATE shifts. Returns the contents. */
async function fill(master: Member, ...rounds: number[]): Promise<string[]> {
  for (const round of rounds) await writeRound(master, round);
  for (const key of (await send(master, 'KEYS *')) as string[]) await master.call('PERSIST', key);
  await until(async () => !(await contentsOf(master)).join().includes('brief'), master);
  return contentsOf(master);
}

async function beginWholeMove(oracle: Program, source: Member, target: Member): Promise<void> {
  if (oracle === 'redis8') await send(target, 'CLUSTER MIGRATION IMPORT 0 0');
  else await send(source, `CLUSTER MIGRATESLOTS SLOTSRANGE 0 0 NODE ${await idOf(target)}`);
}

function untilOwner(master: Member): Promise<void> {
  return until(async () => (await ownLine(master)).slots.some((range) => /^0(-|$)/.test(range)), master);
}

async function expectOnShard(
  contents: string[],
  shard: readonly Member[],
  emptyShard: readonly Member[],
): Promise<void> {
  for (const node of shard) await expectContents([node], async () => contents);
  for (const node of emptyShard)
    await until(async () => (await send(node, 'CLUSTER COUNTKEYSINSLOT 0')) === 0, node);
}

describe.each(CURRENT_ORACLES)('a cluster with %s', (oracle) => {
  test('replicas of this server follow their masters through both kinds of move', async () => {
    const cluster = await form([oracle, oracle, 'vedette', 'vedette']);
    const [first, second, firstReplica, secondReplica] = cluster.nodes as [Member, Member, Member, Member];
    const contents = await fill(first, ROUND, NEXT_ROUND);

    await beginWholeMove(oracle, first, second);
    await untilOwner(second);
    await cluster.untilUp();
    await expectOnShard(contents, [second, secondReplica], [first, firstReplica]);

    expect((await runRedisCli(await reshard(second, first), {}, oracle)).status).toBe(0);
    await cluster.untilUp();
    await expectOnShard(contents, [first, firstReplica], [second, secondReplica]);
    for (const master of [first, second]) expect(await syncCounts(master)).toEqual({ full: 1, partial: 0 });
    for (const replica of [firstReplica, secondReplica]) expect(replica.readLog()).not.toContain('CRITICAL');

    if (oracle !== 'valkey9') return;
    await send(first, 'CLUSTER FLUSHSLOT 0');
    await expectOnShard([], [], [first, firstReplica]);
  });

  test('a replica that takes over during an import of whole slots deletes what has arrived', async () => {
    const cluster = await form([oracle, oracle, 'vedette', 'vedette']);
    const [source, target, , replica] = cluster.nodes as [Member, Member, Member, Member];
    const contents = await fill(source, ROUND);
    await send(
      source,
      oracle === 'redis8' ? 'CONFIG SET rdb-key-save-delay 2000000' : 'DEBUG SLOTMIGRATION PREVENT-PAUSE 1',
    );
    await beginWholeMove(oracle, source, target);
    const hasKeys = async (): Promise<boolean> => (await send(replica, 'CLUSTER COUNTKEYSINSLOT 0')) !== 0;
    await until(hasKeys, replica);
    expect(await send(replica, 'DBSIZE')).toBe(0);

    // The snapshot of a full resynchronization names the import too.
    await sendAll(target, 'DEBUG CHANGE-REPL-ID', 'CLIENT KILL TYPE replica');
    await until(async () => (await syncCounts(target)).full === 2, target);
    await until(async () => (await replica.info('master_link_status', 'replication')) === 'up', replica);
    expect([await hasKeys(), await send(replica, 'DBSIZE')]).toEqual([true, 0]);

    await target.kill();
    await send(replica, 'CLUSTER FAILOVER TAKEOVER');
    await expectOnShard(contents, [source], [replica]);
    expect((await ownLine(replica)).slots).toEqual(['8192-16383']);
  });

  test('slots move key by key in both directions, with their cluster manager and with ours', async () => {
    const cluster = await form([oracle, 'vedette', 'vedette', oracle]);
    const [theirs, ours, ourReplica, theirReplica] = cluster.nodes as [Member, Member, Member, Member];
    const contents = await fill(theirs, ROUND, NEXT_ROUND);
    const shards = [
      [theirs, ourReplica],
      [ours, theirReplica],
    ];
    for (const run of [runVedetteCli, (words: string[]) => runRedisCli(words, {}, oracle)]) {
      for (const [from, to] of [shards, shards.toReversed()] as Member[][][]) {
        const { status, output } = await run(await reshard(from![0]!, to![0]!));
        expect(status, output).toBe(0);
        await cluster.untilUp();
        await expectOnShard(contents, to!, from!);
      }
    }
    for (const master of [theirs, ours]) expect(await syncCounts(master)).toEqual({ full: 1, partial: 0 });
  });
});

describe('a cluster with Valkey', () => {
  test('a replica that takes over keeps a slot open that its master was importing key by key', async () => {
    const cluster = await form(['valkey9', 'valkey9', 'vedette', 'vedette']);
    const [source, target, , replica] = cluster.nodes as [Member, Member, Member, Member];
    await send(target, `CLUSTER SETSLOT 0 IMPORTING ${await idOf(source)}`);
    await settle(target, replica);
    await target.kill();
    await send(replica, 'CLUSTER FAILOVER TAKEOVER');
    expect((await ownLine(replica)).slots).toContain(`[0-<-${await idOf(source)}]`);
  });

  test('clients get the address that a node announces for them', async () => {
    const [theirs, ours] = (await form(['valkey9', 'vedette'])).nodes as [Member, Member];
    await send(theirs, 'CONFIG SET cluster-announce-client-ipv4 192.0.2.7 cluster-announce-client-port 7777');
    const redirection = (): Promise<unknown> => send(ours, `GET ${ROUND}`).catch(String);
    await expect.poll(redirection, { timeout: 20_000 }).toContain('MOVED 0 192.0.2.7:7777');
    expect(((await send(ours, 'CLUSTER SLOTS')) as unknown[][][])[0]![2]!.slice(0, 2)).toEqual([
      '192.0.2.7',
      7777,
    ]);
    expect(ours.readLog()).not.toContain('unknown extension');
  });

  test('the keys of another database never arrive in database 0', async () => {
    const cluster = await RealCluster.start({ engines: [oracleEngine('valkey9')] });
    onTestFinished(() => cluster.close());
    const theirs = cluster.nodes[0]!;
    await theirs.kill();
    theirs.resetDirectory(['cluster-databases 2']);
    await theirs.start(20_000);
    const [ours, replica] = [await cluster.addNode('vedette'), await cluster.addNode('vedette')];
    await cluster.form(2);
    await send(replica, 'CONFIG SET propagation-error-behavior ignore');
    await sendAll(theirs, 'SELECT 1', `SET ${ROUND} other`);

    await until(async () => replica.readLog().includes('has only database 0'), replica);
    await send(replica, `CLUSTER REPLICATE ${await idOf(theirs)}`);
    await until(async () => replica.readLog().includes('The snapshot has keys in database 1'), replica);
    const { status, output, errors } = await runVedetteCli(await reshard(theirs, ours));
    expect([status, output + errors]).toEqual([1, expect.stringContaining('has keys in database 1')]);
    await send(ours, `CLUSTER SETSLOT 0 IMPORTING ${await idOf(theirs)}`);
    await expect(send(theirs, `MIGRATE 127.0.0.1 ${ours.address.port} ${ROUND} 1 20000`)).rejects.toThrow(
      'SELECT',
    );

    expect(await send(theirs, `GET ${ROUND}`)).toBe('other');
    for (const node of [ours, replica]) expect(await send(node, 'DBSIZE')).toBe(0);
  });
});
