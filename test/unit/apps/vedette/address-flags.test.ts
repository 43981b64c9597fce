/** The ways to name servers, times and sizes on the command line of `vedette`. No command gets as far as a connection. */
import { Command } from 'commander';
import { describe, expect, test } from 'vitest';
import type { Platform } from '../../../../src/base/platform/platform.js';
import { VirtualWorld } from '../../../../src/base/platform/virtual/index.js';
import { addAddressOptions } from '../../../../src/apps/vedette/address-flags.js';
import { addServerOptions } from '../../../../src/apps/vedette/backup/server-flags.js';
import { runVedette } from '../../../../src/apps/vedette/program.js';
import { addServeCommand } from '../../../../src/apps/vedette/serve/serve-command.js';
import { withoutUrls, type ServeFlags } from '../../../../src/apps/vedette/serve/serve-flags.js';
import { addTargetOptions } from '../../../../src/apps/vedette/target-flags.js';
import { ScriptedTerminal } from '../../../support/scripted-terminal.js';
import { TestServer } from '../../../support/test-server.js';

type Variables = Record<string, string>;

const { platform } = new TestServer().server;

function machineWith(environment: Variables): Platform {
  return {
    ...platform,
    processes: Object.create(platform.processes, { environment: { value: environment } }),
  };
}

function parsed(command: Command, line: string): object {
  command
    .exitOverride()
    .action(() => undefined)
    .parse(line.split(' ').filter(Boolean), { from: 'user' });
  return { ...command.opts(), names: command.args.join() };
}

async function run(line: string, environment: Variables = {}) {
  const terminal = new ScriptedTerminal(false);
  const status = await runVedette(machineWith(environment), terminal, line.split(' '));
  return { status, text: terminal.output + terminal.errors };
}

const LISTED = { VEDETTE_MEMBERS: 'x, y:7', VEDETTE_PORT: '7000' };

test.each<[string, object]>([
  ['a,b:1', { names: 'a:6379,b:1' }],
  ['-h a -p 1 -a pw', { names: 'a:1', password: 'pw' }],
  ['-h ::1', { names: '[::1]:6379' }],
  ['-p 1', { names: '127.0.0.1:1' }],
  ['', { names: 'x:7000,y:7' }],
  [
    '-u rediss://me:P%40%C3%A4@[::1]:1/0?x=y',
    { names: '[::1]:1', user: 'me', password: 'P@\u00e4', tls: true },
  ],
  ['a,redis://:p,@/w@b,c,redis://d', { names: 'a:6379,b:6379,c:6379,d:6379', password: 'p,@/w' }],
  ['redis://:url@a -a flag', { password: 'flag' }],
  ['--server redis://:pw@a', { names: '', server: [{ host: 'a', port: 6379 }], password: 'pw' }],
  ['--cluster rediss://a --cluster b', { cluster: [{ host: 'a' }, { host: 'b' }], tls: true }],
  ['--sentinel redis://:pw@a', { sentinel: [{ host: 'a', port: 26379 }], password: 'pw' }],
  ['--sentinel redis://:pw@a -a other', { sentinelPassword: 'pw', password: 'other' }],
  ['--timeout 1.5s', { timeout: 1500 }],
  ['--timeout 15', { timeout: 15 }],
])('a command for members understands "%s"', (line, expected) => {
  expect(parsed(addServerOptions(new Command(), machineWith(LISTED)), line)).toMatchObject(expected);
});

test('status takes a port that no member can have for that of a sentinel', () => {
  expect(parsed(addTargetOptions(new Command(), machineWith({})), 'a:65000')).toMatchObject({
    names: '',
    sentinel: [{ host: 'a', port: 65_000 }],
  });
});

test('the file of members comes before their variable', () => {
  const { disk, host } = new VirtualWorld().createProcess('a');
  host.disk.put('/members', [...'abcdefghi'].join('\n'));
  const machine = { ...machineWith({ ...LISTED, VEDETTE_MEMBERS_FILE: '/members' }), disk };
  expect(parsed(addServerOptions(new Command(), machine), '')).toMatchObject({
    names: [...'abcdefghi'].map((host) => `${host}:7000`).join(),
  });
});

test.each([
  ['a', 'ca.crt', { tls: true, cacert: 'ca.crt' }],
  ['a --cacert own.crt', 'ca.crt', { tls: true, cacert: 'own.crt' }],
  ['a', '', {}],
])('"%s" with VEDETTE_CLIENT_CACERT=%s', (line, file, expected) => {
  const command = addServerOptions(new Command(), machineWith({ VEDETTE_CLIENT_CACERT: file }));
  const { tls, cacert } = parsed(command, line) as Variables;
  expect({ tls, cacert }).toEqual(expected);
});

test.each<[string, Variables, object]>([
  ['-h a', LISTED, { sentinel: [{ host: 'a', port: 26379 }] }],
  ['', LISTED, { sentinel: [{ port: 27000 }, { port: 20007 }] }],
  ['', { ...LISTED, VEDETTE_CLUSTER: 'yes' }, { cluster: [{ port: 7000 }, { port: 7 }] }],
])('a command for sentinels understands "%s" with %j', (line, variables, expected) => {
  expect(parsed(addAddressOptions(new Command(), machineWith(variables), 'sentinel'), line)).toMatchObject(
    expected,
  );
});

test.each([
  ['status redis://:hidden@a:port', 'nor a valid URL'],
  ['group changes redis://:hidden@a:65000', 'a:65000'],
  ['status me:hidden@a', 'nor a valid URL'],
  ['status --sentinel redis://:hidden@a:99999', 'host:port'],
  ['status redis://:hidden@a,redis://:hidden2@b', 'different logins'],
  ['status a --pass=hidden', 'unknown option'],
  ['status a -h b', 'named twice'],
  ['status -h a --cluster b', 'cannot be used with'],
  ['status -h -p 6379', 'names no host'],
  ['-h a status', 'names no host'],
  ['redis://:hidden@a', 'unknown command'],
  ['backups place -ahidden', 'unknown option'],
  ['backup --to x --server redis://:hidden@a --server redis://:hidden@b', 'takes one value'],
  ['restore --from x redis://:hidden@a/2', 'all databases'],
  ['restore --from x redis://a?password=hidden&db=2', 'all databases'],
  ['status a,password=hidden', 'password=***'],
  ['group accept-loss', 'name the one member'],
  ['serve --members rediss://:hidden@a', 'needs --cert'],
  ['serve --maxmemory 512', 'such as 512mb'],
  ['serve --down-after 0.1s', 'from 200ms'],
])('"%s" is refused without a password in the error', async (line, reason) => {
  const { status, text } = await run(line, LISTED);
  expect([status, text]).toEqual([1, expect.stringContaining(reason)]);
  expect(text).not.toContain('hidden');
});

test.each(['-h', '-h status', 'status -h', 'backup -h', 'group changes -h', 'serve -h'])(
  '"%s" prints the help',
  async (line) => {
    expect(await run(line)).toEqual({ status: 0, text: expect.stringMatching(/^Usage: /m) });
  },
);

describe('vedette serve', () => {
  test('takes URLs, sizes and times with units', () => {
    const program = new Command();
    addServeCommand(program, machineWith({}), () => undefined);
    const line = '--members redis://:pw@a,b -p 7 --maxmemory 2gb --down-after 3s';
    expect(withoutUrls(parsed(program.commands[0], line) as ServeFlags)).toMatchObject({
      members: 'a,b',
      password: 'pw',
      port: 7,
      maxmemory: 2 ** 31,
      downAfter: 3000,
    });
  });

  test('has groups and an example in its help', async () => {
    expect((await run('serve --help')).text).toMatch(/^Group:\n +--members[^]*^Data:\n[^]*^Example/m);
  });
});
