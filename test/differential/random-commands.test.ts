/**
 * Sends random sequences of data commands to this server and to a stock redis-server 7.0. The replies and the
 * digests of the resulting datasets must be equal. Replies with intended differences are compared by rules,
 * which give the reasons. A failing sequence is shrunk to a short one.
 */
import fc, { type Arbitrary } from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { needs } from '../support/programs.js';
import type { RandomCommand } from './random/arguments.js';
import { ComparedServers } from './random/compared-servers.js';
import { GROUPS } from './random/groups.js';
import { blocking, lists } from './random/lists.js';
import { sortedSets } from './random/sorted-sets.js';
import { BEFORE_CLAIMS, claims } from './random/streams.js';

/** The environment can ask for more runs: `DIFFERENTIAL_RUNS=5000`. */
const RUNS = Number(process.env.DIFFERENTIAL_RUNS ?? 200);
const DEFAULT_RUNS = 200;
const LEAST_COMMANDS = 200_000;
const TIME_LIMIT_MS = 240_000;

describe(
  'random commands to this server and a stock one get equal replies',
  { timeout: TIME_LIMIT_MS },
  () => {
    needs('redis');
    let servers: ComparedServers;

    beforeAll(async () => {
      servers = await ComparedServers.start();
    });

    afterAll(async () => {
      await servers?.stop();
    });

    function check(
      sequences: Arbitrary<RandomCommand[]>,
      protocol: 2 | 3,
      before: readonly RandomCommand[] = [],
    ): Promise<void> {
      return fc.assert(
        fc.asyncProperty(sequences, (commands) => servers.compare(protocol, [...before, ...commands])),
        { numRuns: RUNS },
      );
    }

    function sequencesOf(command: Arbitrary<RandomCommand>): Arbitrary<RandomCommand[]> {
      return fc.array(command, { minLength: 1, maxLength: 120, size: 'max' });
    }

    for (const [name, command] of Object.entries(GROUPS)) {
      for (const protocol of [2, 3] as const) {
        test(`for ${name} in RESP${protocol}`, () => check(sequencesOf(command), protocol));
      }
    }

    test('for claims of pending entries', () => check(sequencesOf(claims), 2, BEFORE_CLAIMS));

    test('for blocking commands inside transactions', () => {
      const inTransactions = sequencesOf(fc.oneof(blocking, lists, sortedSets)).map((commands) => [
        ['multi'],
        ...commands.filter(([name]) => !/^(multi|exec)$/i.test(name)),
        ['exec'],
      ]);
      return check(inTransactions, 2);
    });

    test('for at least the expected number of commands', () => {
      const least = RUNS < DEFAULT_RUNS ? 1 : LEAST_COMMANDS;
      expect(servers.comparedCommands).toBeGreaterThan(least);
    });
  },
);
