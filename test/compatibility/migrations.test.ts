/** A migration that a released version left in any phase can be finished, after a power failure of both sides. */
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Reply } from '../../src/client/reply.js';
import { connect } from '../support/served-calls.js';
import { runVedetteIn } from '../support/virtual-commands.js';
import { hostOf, installMachine, startedFrom } from './recorded-members.js';
import { contentsOf, filesOf, releasesWith } from './release-archives.ts';

interface RecordedMigrations {
  readonly port: number;
  readonly password: string;
  readonly source: { readonly host: string; readonly port: number };
  /** Each prefix begins the keys of one acknowledged round of writes, on either side. */
  readonly phases: Readonly<Record<string, { readonly prefixes: readonly string[] }>>;
}

type SideName = 'source' | 'target';

/** The steps that an operator runs next, and the side that then serves. */
const CONTINUATIONS: readonly (readonly [phase: string, steps: readonly string[], serving: SideName])[] = [
  ['copying', ['follow', 'cutover'], 'target'],
  ['following', ['follow', 'cutover --verify'], 'target'],
  ['following', ['abort --yes', 'follow', 'cutover'], 'target'],
  ['scanned', ['cutover --writers-stopped'], 'target'],
  ['fenced', ['cutover'], 'target'],
  ['fenced', ['rollback --yes'], 'source'],
  ['complete', ['cutover'], 'target'],
  ['complete', ['rollback --yes'], 'source'],
  ['exporting', ['rollback --yes'], 'source'],
  ['exporting', ['cutover'], 'target'],
  ['releasing', ['rollback --yes'], 'source'],
  ['rolled-back', ['rollback --yes'], 'source'],
  // These releases recorded no position of a rollback, and the source has had writes since.
  ['rolled-back', ['abort --yes --discard-copy', 'follow', 'cutover'], 'target'],
];
const KEYS_OF_A_PREFIX = 4;
const SERVER_DISTANCE = 10_000;

describe.each(releasesWith('migrations'))('a migration of release %s', (release) => {
  const { migrations } = contentsOf<{ migrations: RecordedMigrations }>(release);
  const { port, password, source, phases } = migrations;
  const sides = [
    '--from',
    `${source.host}:${source.port}`,
    '--to',
    `redis://:${password}@${hostOf(1)}:${port}`,
  ];

  test('is continued from each recorded phase', () => {
    expect([...new Set(CONTINUATIONS.map(([phase]) => phase))]).toEqual(Object.keys(phases));
  });

  test.each(CONTINUATIONS)(
    'in the phase %s continues with %j, and the %s serves',
    async (phase, steps, serving) => {
      const directory = join(filesOf(release), 'migrations', phase);
      const world = startedFrom(directory, { port, holders: [1, 2, 3] });
      installMachine(world, source.host, join(directory, 'source'), '/source');
      const part = { processName: source.host, configPath: '/source/redis.conf' };
      const { disk } = world.virtualWorld.host(source.host);
      disk.put(part.configPath, `${disk.text(part.configPath)}dir /source\n`);
      world.components.add({ name: source.host, kind: 'server', port: source.port, lines: [], part });
      world.advance(1000);

      for (const step of steps) {
        const args = ['migrate', ...step.split(' '), ...sides.slice(step.startsWith('abort') ? 2 : 0)];
        const { status, output } = await runVedetteIn(world.virtualWorld, args, /^Following/m);
        expect(status, output).toBe(step === 'follow' ? null : 0);
      }

      const ask: Record<SideName, (...args: string[]) => Reply> = {
        source: connect(world, source.host, source.port),
        target: connect(
          world,
          world.masters.find((host) => host !== source.host)!,
          port + SERVER_DISTANCE,
        ),
      };
      ask.target('AUTH', password);
      const { prefixes } = phases[phase];
      expect(ask[serving]('DBSIZE')).toBe(prefixes.length * KEYS_OF_A_PREFIX);
      for (const prefix of prefixes) {
        expect(ask[serving]('LRANGE', `${prefix}:list`, '0', '-1')).toEqual(['a', 'b', 'c']);
        expect(ask[serving]('PEXPIRETIME', `${prefix}:expiring`)).toBe(4_102_444_800_000);
        expect(ask[serving]('INCR', `${prefix}:counter`)).toBe(4);
      }
      if (serving === 'source') {
        expect(ask.source('CONFIG', 'GET', 'min-replicas-max-lag')).toEqual(['min-replicas-max-lag', '7']);
        expect(ask.target('INCR', 'new')).toBe('MIGRATING');
      } else if (phase !== 'scanned') expect(ask.source('INCR', 'new')).toBe('NOREPLICAS');
    },
  );
});
