/** An oracle as the replica of a Vedette master, and the reverse, have the master's dataset after random writes of every type. */
import * as fc from 'fast-check';
import type { Arbitrary } from 'fast-check';
import { afterEach, describe, expect, test } from 'vitest';
import { comparableDataset } from '../support/dataset.js';
import { ORACLES, oracleProgram } from '../support/oracles.js';
import { needs } from '../support/programs.js';
import { OUR_SERVER, RunningServer, type RawClient } from '../support/running-server.js';
import { GROUPS } from './random/groups.js';
import { sequencesFor } from './random/sequences.js';
import type { RandomCommand } from './random/arguments.js';

const SEQUENCES_PER_GROUP = 20;
const OPTIONS = ['--enable-debug-command', 'yes', '--repl-diskless-sync-delay', '0'];
const LIMIT_MS = 20_000;
/** A stock master extends the string even if all of these writes fail, and then replicates nothing. */
const LOST_BY_STOCK = /^bitfield .*overflow fail/i;

describe.each(ORACLES)('with %s, after random commands to the master', (oracle) => {
  needs(oracle);
  const running: RunningServer[] = [];

  afterEach(async () => {
    for (const server of running.splice(0)) await server.stop();
  });

  async function started(program: string): Promise<{ server: RunningServer; client: RawClient }> {
    const server = await RunningServer.start(program, ...OPTIONS);
    running.push(server);
    return { server, client: await server.connect() };
  }

  const PROGRAMS = { Vedette: OUR_SERVER, stock: oracleProgram(oracle) };

  for (const [masterProgram, replicaProgram] of [
    ['Vedette', 'stock'],
    ['stock', 'Vedette'],
  ] as const) {
    test(
      `a ${replicaProgram} replica has the dataset of its ${masterProgram} master`,
      { timeout: 120_000 },
      async () => {
        const { server, client: master } = await started(PROGRAMS[masterProgram]);
        const { client: replica } = await started(PROGRAMS[replicaProgram]);
        await replica.call('replicaof', '127.0.0.1', server.port);
        await until(async () => `${String(await replica.call('role'))}`.includes('connected'));
        const property = (command: Arbitrary<RandomCommand>): Promise<void> =>
          fc.assert(
            fc.property(sequencesFor(oracle, command), async (drawn) => {
              const commands = drawn.filter(
                (each) => masterProgram === 'Vedette' || !LOST_BY_STOCK.test(each.join(' ')),
              );
              // Each sequence begins with an empty dataset and outside a transaction.
              await master.bytesOf([['reset'], ['flushall'], ...commands, ['reset']]);
              expect(await master.call('wait', '1', String(LIMIT_MS))).toBe(1);
              const [wanted, found] = await Promise.all(
                [master, replica].map((client) => comparableDataset((...request) => client.call(...request))),
              );
              expect(found).toEqual(wanted);
            }),
            { numRuns: SEQUENCES_PER_GROUP },
          );
        for (const command of Object.values(GROUPS)) await property(command);
        expect(await replica.call('dbsize')).toEqual(await master.call('dbsize'));
      },
    );
  }
});

async function until(condition: () => Promise<boolean>): Promise<void> {
  const deadline = Date.now() + LIMIT_MS;
  while (!(await condition())) {
    if (Date.now() > deadline) throw new Error('waited too long');
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}
