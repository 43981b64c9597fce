/**
 * The table's `effect` of each directive must match the code: a directive with an effect is read somewhere, and one
 * without is not.
 */

import { readFileSync, readdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { DIRECTIVES } from '../../../../../src/base/config/directives/index.js';
import type { Directive } from '../../../../../src/base/config/directive.js';

/** The whole effect of this directive is to refuse modules. */
const ONLY_TOLD = [
  'enable-module-command',
  // Monitoring asks servers of release 0.6.0 for it.
  'replica-refuse-empty-master',
];

const SOURCE = fileURLToPath(new URL('../../../../../src', import.meta.url));

function sourceOutsideConfig(): string {
  return (
    readdirSync(SOURCE, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile() && entry.name.endsWith('.ts'))
      .map((entry) => join(entry.parentPath, entry.name))
      .filter((path) => !/^base[/\\]config[/\\](?!conflicts)/.test(relative(SOURCE, path)))
      // A migration reads the directives of its source.
      .filter((path) => !/^operations[/\\]migration/.test(relative(SOURCE, path)))
      .map((path) => readFileSync(path, 'utf8'))
      .join('\n')
  );
}

const source = sourceOutsideConfig();
const table: Record<string, Directive<unknown>> = DIRECTIVES;

function isRead(name: string): boolean {
  return name.includes('-') ? source.includes(`'${name}'`) : new RegExp(`\\b${name}\\b`).test(source);
}

it('every directive with an effect is read by some part of the server', () => {
  const idle = Object.entries(table).filter(
    ([name, { effect = 'full' }]) => effect === 'full' && !isRead(name),
  );
  expect(idle.map(([name]) => name)).toEqual([]);
});

it('no directive without an effect is read', () => {
  const acting = Object.entries(table).filter(
    ([name, { effect = 'full' }]) => effect !== 'full' && name.includes('-') && isRead(name),
  );
  expect(acting.map(([name]) => name).sort()).toEqual(ONLY_TOLD);
});
