/** The operator's commands at whole members with `--shards`, in virtual time. */
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { PASSWORD, ServedWorld } from '../../../../simulator/serve/served-world.js';
import { reshard, type ReshardFlags } from '../../../../../src/apps/vedette/reshard/reshard.js';
import { OutputPrinter } from '../../../../../src/apps/vedette/output-printer.js';
import { MemberClient } from '../../../../../src/apps/vedette/serve/member-client.js';
import { PLAIN_COMMANDS } from '../../../../../src/operations/monitoring/model/managed/admin-command-advice.js';
import { readStatus } from '../../../../../src/apps/vedette/status/status.js';
import { accessToMembers } from '../../../../../src/apps/vedette/target-flags.js';
import { resync } from '../../../../../src/apps/vedette/verify/resync.js';
import { verify } from '../../../../../src/apps/vedette/verify/verify.js';
import { keySlot } from '../../../../../src/base/resp/key-slot.js';
import { parseMemberName } from '../../../../../src/member/model/member-list.js';
import { printed } from '../../../../support/printed-status.js';
import { ScriptedTerminal } from '../../../../support/scripted-terminal.js';
import { call, connect, formed, THREE, untilReady } from '../../../../support/served-calls.js';

const A = parseMemberName('a');
/** One in each quarter of the slots. */
const TAGS = ['b', 'c', 'd', 'a'];

/** Resolves to the output and the error. @param onStep gets the output so far, and returns true to kill the command */
async function run(
  world: ServedWorld,
  command: (access: MemberClient, terminal: ScriptedTerminal) => Promise<unknown>,
  onStep: (output: string) => unknown = () => false,
): Promise<string> {
  const process = world.virtualWorld.createProcess(`operator-${Math.round(world.nowMs)}`);
  const terminal = new ScriptedTerminal(false);
  const ending = command(new MemberClient(process, { password: PASSWORD }), terminal).then(() => '', String);
  for (;;) {
    const error = await Promise.race([ending, setImmediate(null)]);
    if (error !== null || onStep(terminal.output) === true) {
      process.exit(0);
      return terminal.output + (error ?? '');
    }
    world.advance(10);
  }
}

function change(
  world: ServedWorld,
  flags: ReshardFlags,
  onStep?: (output: string) => unknown,
): Promise<string> {
  return run(world, (access, terminal) => reshard(access, terminal, A, flags), onStep);
}

async function status(world: ServedWorld): Promise<string> {
  const text = await run(world, async ({ machine }, terminal) => {
    const access = await accessToMembers(machine, { password: PASSWORD, timeout: 1500 }, [A], 'show');
    terminal.write(printed(await readStatus(access)));
  });
  return text.replace(/\s+/g, ' ');
}

function fill(world: ServedWorld, tag: string, count: number, bytes: number): void {
  const script = `for i = 1, ${count} do redis.call('SETRANGE', KEYS[1] .. i, ${bytes}, 'x') end`;
  expect(call(world, 'b', 'EVAL', script, '1', `{${tag}}`)).toBeNull();
}

function inZones(zones: Record<string, string>, shardCount: number): ServedWorld {
  const [world, members] = [new ServedWorld(), Object.keys(zones)];
  for (const host of members) world.start(host, { members, shardCount, zone: zones[host] });
  untilReady(world, members);
  return world;
}

test('a resharding continues after an interruption, and ends although the named member is lost', async () => {
  const world = formed({ ...THREE, shardCount: 1 });
  for (const tag of TAGS) fill(world, tag, 10, 10);
  call(
    world,
    'b',
    'FUNCTION',
    'LOAD',
    "#!lua name=keys\nredis.register_function('first', function(keys) return keys[1] end)",
  );
  expect(await change(world, { shards: 3, dryRun: true })).toMatch(
    /shard-3: add on.*Would move 5461 slots.*Nothing was changed/s,
  );
  expect(await status(world)).not.toContain('shard-2');

  expect(await change(world, { shards: 3 }, (output) => output.includes('Moved'))).not.toContain('100%');
  const output = await change(world, { shards: 3 }, (text) => {
    if (text.includes('Moved') && world.isRunning('a')) world.kill('a');
  });
  expect(output).toMatch(/100%.*The group has 3 shards on 3 machines\.\n$/s);
  expect(call(world, 'b', 'DBSIZE')).toBe(40);
  expect(TAGS.map((tag) => call(world, 'b', 'FCALL', 'first', '1', tag))).toEqual(TAGS);
});

test('a machine without power does not delay each step, and no status calls it running', async () => {
  const world = formed({ ...THREE, shardCount: 2, downAfterMs: 3000, watchesMachines: true });
  world.losePower('c');
  world.advance(5000);
  // As with "No route to host", the tool's connections fail immediately.
  const stopRejecting = world.virtualWorld.network.reject([`operator-${Math.round(world.nowMs)}`], 'c');
  expect(await status(world)).not.toContain('is running');
  stopRejecting();
  const startMs = world.nowMs;
  expect(await change(world, { shards: 1 })).toContain('The group has 1 shard');
  expect(world.nowMs - startMs).toBeLessThan(15_000);
});

test('data that would not fit stop a resharding before it starts, or else at the target', async () => {
  const world = formed({ ...THREE, shardCount: 1, directives: ['maxmemory-policy allkeys-lru'] });
  call(world, 'b', 'CONFIG', 'SET', 'maxmemory', '16mb');
  fill(world, 'a', 80, 100_000);
  expect(await change(world, { shards: 2 })).toMatch(
    /^ServeError: .*shard-2 would need about .* MB.* limit of 8 MB/s,
  );
  // Now the numbers of keys suggest that each half of the slots has half of the data.
  fill(world, 'b', 80, 1);
  expect(await change(world, { shards: 2 })).toMatch(/ServeError: .*was undone.*OOM.* 8388608/s);
  expect(call(world, 'b', 'DBSIZE')).toBe(160);
  expect(await change(world, { shards: 1 })).toContain('The group has 1 shard');
  expect(call(world, 'b', 'DBSIZE')).toBe(160);
});

test('a move key by key evicts nothing, and a rebalancing completes it', async () => {
  const world = formed({ ...THREE, shardCount: 2, directives: ['maxmemory-policy allkeys-lru'] });
  call(world, 'b', 'CONFIG', 'SET', 'maxmemory', '12mb');
  fill(world, 'a', 1, 4_000_000);
  fill(world, 'b', 1, 1_200_000);
  const [source, target] = [16_379, 16_399].map((port) => {
    const servers = THREE.members.map((host) => ({ host, ask: connect(world, host, port) }));
    for (const { ask } of servers) ask('AUTH', PASSWORD);
    return servers.find(({ ask }) => String(ask('ROLE')).startsWith('master'))!;
  });
  const slot = String(keySlot('b'));
  expect(target.ask('CLUSTER', 'SETSLOT', slot, 'IMPORTING', String(source.ask('CLUSTER', 'MYID')))).toBe(
    'OK',
  );
  expect(source.ask('CLUSTER', 'SETSLOT', slot, 'MIGRATING', String(target.ask('CLUSTER', 'MYID')))).toBe(
    'OK',
  );
  expect(target.ask('RESTORE-ASKING', '{b}1', '0', String(source.ask('DUMP', '{b}1')))).toBe('OOM');
  call(world, 'b', 'CONFIG', 'SET', 'maxmemory', '100mb');
  expect(await change(world, {})).toContain('The group has 2 shards');
  expect(source.ask('CLUSTER', 'NODES')).not.toContain('[');
  expect(call(world, 'b', 'EXISTS', '{a}1', '{b}1')).toBe(2);
});

test('a rebalancing drains a machine and fills it again, and the verdict follows the zones', async () => {
  const world = inZones({ a: 'east', b: 'east', c: 'west', d: 'north' }, 2);
  for (const tag of TAGS) fill(world, tag, 10, 10);
  expect(await status(world)).toMatch(/^HEALTHY.* any one member or zone\..*shard-2 \(8192 slots\)/);
  expect(await change(world, { members: 'a,b,c,d', only: 'before' })).toBe('No server has to move.\n');
  expect(await change(world, { members: 'a,b,c', only: 'before' })).toMatch(
    /shard-1: move from d to.* on 3 machines/s,
  );
  world.advance(10_000);
  expect(await status(world)).toMatch(
    /^AT RISK: The zone east has the majority of shard-1 and shard-2.* d spare up .*group rebalance a/,
  );
  expect(await change(world, {})).toContain('on 4 machines');
  expect(call(world, 'b', 'DBSIZE')).toBe(40);
});

test('status and verify name shards and machines', async () => {
  const world = formed({ ...THREE, shardCount: 2 });
  const check = (command: typeof verify, host: string): Promise<string> =>
    run(world, (access, terminal) =>
      command(
        access,
        new OutputPrinter(terminal, access.machine, false),
        parseMemberName(host),
        PLAIN_COMMANDS,
      ),
    );
  expect(await status(world)).toMatch(/^HEALTHY.* any one member\. .*b\/shard-2 master up 8192/);
  call(world, 'a', 'EVAL', "redis.set_repl(redis.REPL_NONE) redis.call('SET', KEYS[1], 1)", '1', 'a');
  expect(await check(verify, 'c')).toMatch(/INCONSISTENT.*shard-2.*"a" is extra.*group resync b\n/s);
  expect(await status(world)).toContain('vedette group resync b ');
  expect(await check(resync, 'b')).toMatch(/\bCONSISTENT[^\n]*\n\nshard-2\n/);
  world.kill('c');
  world.advance(10_000);
  expect(await status(world)).toMatch(/^AT RISK: c is down.* is available, but .* for shard-1 and shard-2\./);
});
