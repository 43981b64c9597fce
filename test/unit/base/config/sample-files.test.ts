/** The sample files in conf/ are valid, and the defaults that they show are correct. */

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { loadConfig } from '../../../../src/base/config/config-file.js';
import { DIRECTIVES } from '../../../../src/base/config/directives/index.js';
import type { Directive } from '../../../../src/base/config/directive.js';
import { ServerConfig, directiveNameOf } from '../../../../src/base/config/server-config.js';
import type { ConfigMode } from '../../../../src/base/config/server-config.js';
import { splitArgs } from '../../../../src/base/resp/ascii.js';
import { FakeProcess, MemoryDisk } from './memory-disk.js';

function sample(name: string): string {
  return readFileSync(new URL(`../../../../conf/${name}`, import.meta.url), 'utf8');
}

/** Reads a text as a configuration file. */
function load(text: string, mode: ConfigMode = 'server'): ServerConfig {
  const config = new ServerConfig(new FakeProcess(), mode);
  loadConfig(config, new MemoryDisk({ '/x.conf': text, '/etc/vedette/common.conf': '' }), {
    path: '/x.conf',
    standardInput: null,
    options: '',
  });
  return config;
}

/** Examples are lines like `#port 1`. Comments have a blank after the `#`. */
function examples(text: string): string[] {
  return text.split('\n').flatMap((line) => (/^#[a-z]/.test(line) ? [line.slice(1)] : []));
}

describe('conf/redis.conf', () => {
  const text = sample('redis.conf');

  it('conf/redis.conf sets every directive to its default', () => {
    expect(load(text).get(['*'])).toEqual(load('').get(['*']));
  });

  it('the examples in conf/redis.conf are valid', () => {
    for (const example of examples(text)) expect(() => load(example), example).not.toThrow();
  });

  it('conf/redis.conf has every public directive with an effect', () => {
    const lines = [...text.split('\n'), ...examples(text)];
    const shown = new Set(lines.map((line) => directiveNameOf(splitArgs(line)?.[0] ?? '')));
    const table: Record<string, Directive<unknown>> = DIRECTIVES;
    const expected = Object.entries(table).filter(
      ([, { hidden, isInternal, effect }]) => hidden !== true && isInternal !== true && effect !== 'none',
    );
    expect(expected.map(([name]) => name).filter((name) => !shown.has(directiveNameOf(name)))).toEqual([]);
  });
});

describe('conf/sentinel.conf', () => {
  const text = sample('sentinel.conf');

  it("conf/sentinel.conf sets the server's directives to a sentinel's defaults, but listens only on loopback", () => {
    expect(load(text, 'sentinel').get(['*'])).toEqual(load('bind 127.0.0.1 -::1', 'sentinel').get(['*']));
  });

  it('the examples in conf/sentinel.conf are valid', () => {
    for (const example of examples(text)) expect(() => load(example, 'sentinel'), example).not.toThrow();
  });
});
