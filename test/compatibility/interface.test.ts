/** Everything that a released version offered to programs and operators is still there. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { describeInterface, type InterfaceDescription } from '../../scripts/released-interface.mjs';
import { RELEASES } from './releases.js';

let present: InterfaceDescription;
beforeAll(async () => {
  present = await describeInterface();
});

/** These parts are recorded since 0.3.0. */
type LaterPart = 'package' | 'clientExports' | 'sites' | 'status' | 'chart';
type Recorded = Omit<InterfaceDescription, LaterPart> & Partial<Pick<InterfaceDescription, LaterPart>>;

/** `vedette migrate` has replaced these. docs/upgrade.md has the step. */
const REMOVED_OPTIONS =
  /^vedette (group take-over |serve (--source-|VEDETTE_SOURCE_)|.*(--replicate-from|VEDETTE_REPLICATE_FROM)$)/;

const pathOf = (release: string): string => join(import.meta.dirname, release, 'interface.json');

describe.each(RELEASES.filter((name) => existsSync(pathOf(name))))(
  'the interface of release %s',
  (release) => {
    const released = JSON.parse(readFileSync(pathOf(release), 'utf8')) as Recorded;

    const modules = [
      { entry: 'vedette', part: 'exports' },
      { entry: 'vedette/client', part: 'clientExports' },
    ] as const;
    const recordedModules = modules.filter(({ part }) => part in released);

    test.each(recordedModules)('has all exports of $entry, with their members and parameters', ({ part }) => {
      const lost = Object.entries(released[part]!).flatMap(([name, before]) => {
        const now = present[part][name];
        if (now === undefined || (before.isValue && !now.isValue)) return [name];
        const members = Object.entries(before.members ?? {}).flatMap(
          ([member, { isOptional, parameters }]) => {
            const current = now.members?.[member];
            if (current === undefined) return [`${name}.${member}`];
            const isNewlyRequired = isOptional && !current.isOptional;
            const isNewlyOptional = !isOptional && current.isOptional;
            const takesLess = parameters !== undefined && !accepts(current.parameters, parameters);
            return isNewlyRequired || isNewlyOptional || takesLess ? [`${name}.${member} (changed)`] : [];
          },
        );
        const required = Object.entries(now.members ?? {}).filter(
          ([member, { isOptional }]) =>
            name.endsWith('Options') && !isOptional && !(member in (before.members ?? {})),
        );
        const signatures = (before.parameters ?? []).filter(
          (signature) => !now.parameters?.some((current) => accepts(current, signature)),
        );
        return [
          ...members,
          ...required.map(([member]) => `${name}.${member} (newly required)`),
          ...signatures.map(() => `${name}(...)`),
          ...missing(before.literals, now.literals).map((literal) => `${name} '${literal}'`),
        ];
      });
      expect(lost).toEqual([]);
    });

    test('has all options and variables of the executables', () => {
      const lost = Object.entries(released.executables).flatMap(([command, options]) =>
        missing(options, present.executables[command]).map((option) => `${command} ${option}`),
      );
      expect(lost.filter((option) => !REMOVED_OPTIONS.test(option))).toEqual([]);
    });

    const { package: manifest, sites, status, chart } = released;
    if (manifest && sites && status && chart) {
      test('has all executables and entries of the package', () => {
        expect(missing(manifest.executables, present.package.executables)).toEqual([]);
        expect(missing(manifest.entries, present.package.entries)).toEqual([]);
      });

      test.each(['member', 'proxy'] as const)('has all routes and metrics of a %s', (kind) => {
        expect(present.sites[kind].routes).toMatchObject(sites[kind].routes);
        expect(missing(sites[kind].metrics, present.sites[kind].metrics)).toEqual([]);
      });

      test('has all fields and codes in the JSON of the status', () => {
        expect(missing(status, present.status)).toEqual([]);
      });

      test('has all values of the chart', () => {
        expect(missing(chart, present.chart)).toEqual([]);
      });
    }

    describe.each(['server', 'sentinel'] as const)('of a %s', (kind) => {
      test('has all commands and subcommands, with their arity', () => {
        const lost = Object.entries(released[kind].commands).flatMap(([name, { arity, subcommands }]) => {
          const now = present[kind].commands[name];
          if (now?.arity !== arity) return [name];
          return missing(subcommands, now.subcommands);
        });
        expect(lost).toEqual([]);
      });

      test('has all directives and INFO fields', () => {
        expect(missing(released[kind].directives, present[kind].directives)).toEqual([]);
        expect(missing(released[kind].infoFields, present[kind].infoFields)).toEqual([]);
      });
    });
  },
);

interface Parameters {
  readonly required: number;
  readonly total: number;
}

/** Whether every call that fitted the released parameters fits the present ones. */
function accepts(now: Parameters | undefined, released: Parameters): boolean {
  return now !== undefined && now.required <= released.required && now.total >= released.total;
}

function missing(released: readonly string[] = [], now: readonly string[] = []): string[] {
  return released.filter((name) => !now.includes(name));
}
