/** The options of the cluster manager on the command line of vedette-cli. */
import { describe, expect, test } from 'vitest';
import type { ClusterCommandLine } from '../../../../../src/apps/vedette-cli/cluster/command-line.js';
import { parseCommandLine } from '../../../../../src/apps/vedette-cli/options.js';

function parse(...args: string[]): ClusterCommandLine {
  const parsed = parseCommandLine(args);
  if (parsed.kind !== 'run') throw new Error(`parsed as ${parsed.kind}`);
  return parsed.options.cluster;
}

describe('a subcommand', () => {
  test('the words of a subcommand end at the next option', () => {
    const { subcommand, subcommandArgs, options } = parse(
      '--cluster',
      'create',
      'a:1',
      'b:2',
      '--cluster-replicas',
      '1',
    );
    expect({ subcommand, words: subcommandArgs, replicas: options.replicas }).toEqual({
      subcommand: 'create',
      words: ['a:1', 'b:2'],
      replicas: 1,
    });
  });

  test("a subcommand's options may precede its words", () => {
    expect(
      parse('--cluster', 'create', '--cluster-replicas', '1', 'a:1', 'b:2', '--cluster-yes'),
    ).toMatchObject({
      subcommand: 'create',
      subcommandArgs: ['a:1', 'b:2'],
      options: { replicas: 1, alwaysYes: true },
    });
  });

  test('a subcommand may stand between other options', () => {
    expect(parse('-a', 'secret', '--cluster', 'check', 'a', '1', '--no-auth-warning').subcommandArgs).toEqual(
      ['a', '1'],
    );
  });

  test('words of a subcommand in two places are refused', () => {
    expect(() => parse('--cluster', 'create', 'a:1', '--cluster-replicas', '1', 'b:2')).toThrow(/'b:2'/);
  });
});

describe('options', () => {
  test('the defaults are those of redis-cli', () => {
    expect(parse('--cluster', 'help').options).toMatchObject({
      replicas: 0,
      timeoutMs: 60_000,
      thresholdPercent: 2,
      alwaysYes: false,
    });
  });

  test('an option accepts several weights', () => {
    const line = parse(
      '--cluster',
      'rebalance',
      'a:1',
      '--cluster-weight',
      'x=1.5',
      'y=0',
      '--cluster-simulate',
    );
    expect(line.options).toMatchObject({ weights: ['x=1.5', 'y=0'], simulates: true });
    expect(line.subcommandArgs).toEqual(['a:1']);
  });

  test.each([[['--cluster-slots']], [['--cluster-nonsense', '1']], [['--cluster']]])(
    '%j is refused',
    (args) => {
      expect(() => parse('--cluster', 'reshard', 'a:1', ...args)).toThrow(/Unrecognized option/);
    },
  );

  test('a MIGRATE without keys is refused', () => {
    expect(() => parse('--cluster', 'reshard', 'a:1', '--cluster-pipeline', '0')).toThrow(
      /--cluster-pipeline/,
    );
  });
});
