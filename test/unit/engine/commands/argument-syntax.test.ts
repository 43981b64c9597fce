/** The notation of arguments, what COMMAND DOCS makes of it, and that every entry belongs to a command. */
import { describe, expect, test } from 'vitest';
import {
  argumentsOf,
  parseSyntax,
  type CommandArgument,
} from '../../../../src/engine/commands/argument-syntax.js';
import { ServerConfig } from '../../../../src/base/config/server-config.js';
import { composeDataServer } from '../../../../src/instance/launch/data-server.js';
import { composeSentinelServer } from '../../../../src/instance/launch/sentinel-server.js';
import type { ServiceDependencies } from '../../../../src/instance/launch/server-lifecycle.js';
import { createLogger } from '../../../../src/base/log/logger.js';
import { VirtualWorld } from '../../../../src/base/platform/virtual/index.js';
import type { Command } from '../../../../src/engine/server/dispatch/command.js';
import { TestServer } from '../../../support/test-server.js';

const PLAIN: Omit<CommandArgument, 'name'> = {
  type: 'string',
  displayText: null,
  keySpec: null,
  token: null,
  since: null,
  deprecatedSince: null,
  isOptional: false,
  isMultiple: false,
  isTokenMultiple: false,
  parts: [],
};

describe('the notation', () => {
  test.each<[string, Partial<CommandArgument>]>([
    ['value', { name: 'value', displayText: 'value' }],
    ['count:integer', { name: 'count', type: 'integer', displayText: 'count' }],
    ['ID:string...', { name: 'ID', displayText: 'ID', isMultiple: true }],
    ['key@0', { name: 'key', type: 'key', displayText: 'key', keySpec: 0 }],
    ['key:key', { name: 'key', type: 'key', displayText: 'key' }],
    ['addr/ip:port', { name: 'addr', displayText: 'ip:port' }],
    ['NX', { name: 'nx', type: 'pure-token', displayText: 'nx', token: 'NX' }],
    ['=(equal)', { name: 'equal', type: 'pure-token', displayText: 'equal', token: '=' }],
    [
      '""(empty-string)',
      { name: 'empty-string', type: 'pure-token', displayText: 'empty-string', token: '' },
    ],
    [
      'EX=seconds:integer^2.6.12',
      { name: 'seconds', type: 'integer', displayText: 'seconds', token: 'EX', since: '2.6.12' },
    ],
    [
      '[GET^6.2.0]',
      { name: 'get', type: 'pure-token', displayText: 'get', token: 'GET', since: '6.2.0', isOptional: true },
    ],
    ['old!2.8.12', { name: 'old', displayText: 'old', deprecatedSince: '2.8.12' }],
    [
      'GET...=by@1:pattern/pattern',
      {
        name: 'by',
        type: 'pattern',
        displayText: 'pattern',
        keySpec: 1,
        token: 'GET',
        isMultiple: true,
        isTokenMultiple: true,
      },
    ],
  ])('%s', (text, expected) => {
    expect(parseSyntax(text)).toEqual([{ ...PLAIN, ...expected }]);
  });

  test('gives parts to alternatives and blocks', () => {
    const [choice, block] = parseSyntax('condition<NX|limit{offset count}> data{score:double member}...');
    expect(choice).toMatchObject({ name: 'condition', type: 'oneof', displayText: null });
    expect(choice!.parts.map(({ name, type }) => [name, type])).toEqual([
      ['nx', 'pure-token'],
      ['limit', 'block'],
    ]);
    expect(block).toMatchObject({ name: 'data', type: 'block', isMultiple: true });
    expect(block!.parts.map(({ name }) => name)).toEqual(['score', 'member']);
  });

  test.each(['', 'a]', '[a', 'a<b', 'a{b', 'a  b', 'A(b', 'a^x'])('refuses %j', (text) => {
    expect(() => parseSyntax(text)).toThrow(/syntax of arguments/);
  });
});

/** Every command and subcommand of a data server and of a sentinel. */
function declaredCommands(): Command[] {
  const platform = new VirtualWorld().createProcess('commands');
  const parts: ServiceDependencies = {
    platform,
    config: new ServerConfig(platform.processes),
    log: createLogger({ platform, level: 'warning', file: '', role: 'M', format: 'redis' }),
    lines: { users: [], renamedCommands: [], sentinel: [], annotations: [], warnings: [] },
    onRoleChange: () => undefined,
    exit: () => undefined,
  };
  return [composeDataServer(parts), composeSentinelServer(parts)].flatMap(({ server }) =>
    [...server.commands.all()].flatMap((command) => [command, ...(command.subcommands?.values() ?? [])]),
  );
}

/** The least and the greatest number of words that an argument takes. */
function wordsOf(argument: CommandArgument): [least: number, most: number] {
  const { type, token, parts, isOptional, isMultiple } = argument;
  const own = token === null || type === 'pure-token' ? 0 : 1;
  const inner = parts.map(wordsOf);
  let [least, most] = [1, 1];
  if (type === 'block') [least, most] = sumOf(inner);
  if (type === 'oneof') {
    least = Math.min(...inner.map(([number]) => number));
    most = Math.max(...inner.map(([, number]) => number));
  }
  return [isOptional ? 0 : own + least, isMultiple ? Infinity : own + most];
}

function sumOf(counts: readonly (readonly [number, number])[]): [least: number, most: number] {
  return [counts.reduce((sum, [least]) => sum + least, 0), counts.reduce((sum, [, most]) => sum + most, 0)];
}

/** Commands that, as in Redis, accept more or fewer arguments than COMMAND DOCS describes. */
const DESCRIBED_DIFFERENTLY = [
  'client|kill',
  // Masters use it among themselves.
  'cluster|importslots',
  'debug',
  // As in Valkey, the center is described as optional, because a polygon has none.
  'geosearch',
  'geosearchstore',
  'psync',
  'quit',
  'replconf',
  // The option COORDINATED is an addition to Redis.
  'sentinel|failover',
  'sentinel|simulate-failure',
];

test('every command declares the arguments that its arity permits', () => {
  const differing = declaredCommands().filter(({ fullName, arity, spec, subcommands }) => {
    if (subcommands !== null) return false;
    const [least, most] = sumOf(argumentsOf(spec).map(wordsOf));
    const described = (fullName.split('|').length + least) * (least === most ? 1 : -1);
    return described !== arity;
  });
  const names = new Set(differing.map(({ fullName }) => fullName));
  expect([...names].sort()).toEqual(DESCRIBED_DIFFERENTLY);
});

test('COMMAND DOCS describes the arguments of a command', () => {
  const client = new TestServer().connect();
  const [, docs] = client.call('COMMAND', 'DOCS', 'lpop') as unknown as [string, unknown[]];
  const place = docs.indexOf('arguments');
  expect(docs[place + 1]).toEqual([
    ['name', 'key', 'type', 'key', 'display_text', 'key', 'key_spec_index', 0],
    ['name', 'count', 'type', 'integer', 'display_text', 'count', 'since', '6.2.0', 'flags', ['optional']],
  ]);
});
