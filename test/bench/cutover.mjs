/**
 * Measures what a BullMQ service notices of a migration: its longest wait for a reply without a step, during the cutover, and during the
 * rollback. It uses the address of one of three members, and the source is Redis 8.8 with a replica and three sentinels.
 *
 *   npm run bench -- cutover [--rounds 5]
 */
import { spawn } from 'node:child_process';
import { loadavg } from 'node:os';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { startSentinelTopology } from '../../dist/apps/topologies/sentinel-topology.js';
import { oracleProgramPath } from '../../scripts/oracles.ts';
import { MovingService } from '../support/moving-service.ts';
import { ServedMembers } from '../support/served-members.ts';
import { platform, printTable, readOptions, run, until, using } from './support/harness.mjs';

const VEDETTE = resolve(import.meta.dirname, '../../bin/vedette');
const MEMBER_PORT = 6579;
const NUMBERS = [1, 2, 3];
const options = readOptions({ rounds: 5 });

async function measure(source, members) {
  const { host, port } = source.sentinels[0].address;
  const sides = ['--from', `redis://:secret@${host}:${port}`, '--to', `redis://:secret@${members.nameOf(1)}`];
  const step = (...words) => run(VEDETTE, 'migrate', ...words, ...sides);
  const follow = async () => {
    const child = spawn(VEDETTE, ['migrate', 'follow', ...sides], { stdio: ['ignore', 'pipe', 'inherit'] });
    process.once('exit', () => child.kill());
    let output = '';
    child.stdout.on('data', (text) => (output += text));
    await until(() => output.includes('Following'));
  };
  await follow();
  await step('forward');
  const connection = { host: members.hostOf(2), port: MEMBER_PORT, password: 'secret' };
  return await using(new MovingService(connection), async (service) => {
    const rows = [];
    await service.longestWaitDuring(() => sleep(1000));
    for (let round = 1; round <= options.rounds; round++) {
      if (round > 1) await step('abort', '--yes').then(follow);
      rows.push({
        round,
        'no step ms': await service.longestWaitDuring(() => sleep(2000)),
        'cutover ms': await service.longestWaitDuring(() => step('cutover')),
        'rollback ms': await service.longestWaitDuring(() => step('rollback', '--yes')),
        errors: service.problems.length,
      });
    }
    for (const problem of service.problems) console.error(problem);
    return rows;
  });
}

const engine = {
  server: oracleProgramPath('redis8', 'server'),
  sentinel: oracleProgramPath('redis8', 'sentinel'),
};
const source = await startSentinelTopology(platform, {
  servers: [engine, engine],
  sentinels: [engine, engine, engine],
  password: 'secret',
  downAfterMs: 20_000,
  serverDirectives: ['repl-diskless-sync-delay 0'],
});
const rows = await using(source, () =>
  using(new ServedMembers(MEMBER_PORT), async (members) => {
    for (const number of NUMBERS) members.start(number, NUMBERS);
    await members.untilReady(...NUMBERS);
    return await measure(source, members);
  }),
);
printTable(`Longest wait for a reply, load ${loadavg()[0].toFixed(1)}`, rows);
