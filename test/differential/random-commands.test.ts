/**
 * Sends random sequences of data commands to this server and to each oracle. The replies and the resulting datasets
 * must be equal, apart from random/rules.ts and differences.ts. A failing sequence is shrunk to a short one.
 */
import * as fc from 'fast-check';
import type { Arbitrary } from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ORACLES } from '../support/oracles.js';
import { needs } from '../support/programs.js';
import type { RandomCommand } from './random/arguments.js';
import { ComparedServers } from './random/compared-servers.js';
import { GROUPS } from './random/groups.js';
import { blocking, lists } from './random/lists.js';
import { sequencesFor } from './random/sequences.js';
import { sortedSets } from './random/sorted-sets.js';
import { BEFORE_CLAIMS, BEFORE_LONG_STREAMS, claims, longStreams } from './random/streams.js';

/** The environment can ask for more runs: `DIFFERENTIAL_RUNS=5000`. */
const RUNS = { redis: 200, redis8: 100, valkey9: 100 };
const MIN_COMMANDS_PER_RUN = 700;
const TIME_LIMIT_MS = 240_000;

describe.each(ORACLES)(
  'random commands to this server and to %s get equal replies',
  { timeout: TIME_LIMIT_MS },
  (oracle) => {
    needs(oracle);
    const runs = Number(process.env.DIFFERENTIAL_RUNS ?? RUNS[oracle]);
    let servers: ComparedServers;

    beforeAll(async () => {
      servers = await ComparedServers.start(oracle);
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
        fc.property(sequences, (commands) => servers.compare(protocol, [...before, ...commands])),
        { numRuns: runs },
      );
    }

    function sequencesOf(command: Arbitrary<RandomCommand>): Arbitrary<RandomCommand[]> {
      return sequencesFor(oracle, command);
    }

    for (const [name, command] of Object.entries(GROUPS)) {
      for (const protocol of [2, 3] as const) {
        test(`for ${name} in RESP${protocol}`, () => check(sequencesOf(command), protocol));
      }
    }

    test('for claims of pending entries', () => check(sequencesOf(claims), 2, BEFORE_CLAIMS));

    test('for streams of several nodes', () => check(sequencesOf(longStreams), 2, BEFORE_LONG_STREAMS));

    test('for blocking commands inside transactions', () => {
      const inTransactions = sequencesOf(fc.oneof(blocking, lists, sortedSets)).map((commands) => [
        ['multi'],
        ...commands.filter(([name]) => !/^(multi|exec)$/i.test(name)),
        ['exec'],
      ]);
      return check(inTransactions, 2);
    });

    test('for at least the expected number of commands', () => {
      expect(servers.comparedCommands).toBeGreaterThan(runs * MIN_COMMANDS_PER_RUN);
    });
  },
);
