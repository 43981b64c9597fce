/** Every command that logs in takes the same flags, variables and files. The commands run in this process. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { History } from '../../src/apps/vedette-cli/history.js';
import { LOGIN_FLAGS, LoginSource, type Login, type LoginFlags } from '../../src/apps/vedette-cli/logins.js';
import { readPasswordFile } from '../../src/base/config/password-file.js';
import { credentialsFromText } from '../../src/client/credentials.js';
import { runCli } from '../../src/apps/vedette-cli/program.js';
import { startSentinelTopology, type StartedSentinelTopology } from '../../src/index.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import type { Platform } from '../../src/base/platform/platform.js';
import { runVedette } from '../../src/apps/vedette/program.js';
import { ScriptedTerminal } from '../support/scripted-terminal.js';

type Variables = Record<string, string>;

const directory = mkdtempSync(join(tmpdir(), 'vedette-logins-'));
afterAll(() => rmSync(directory, { recursive: true }));

function fileWith(name: string, text: string): string {
  writeFileSync(join(directory, name), text);
  return join(directory, name);
}

function machineWith(environment: Variables): Platform {
  const platform = createNodePlatform();
  return {
    ...platform,
    processes: Object.create(platform.processes, { environment: { value: environment } }),
  };
}

async function run(program: typeof runCli, args: string[], environment: Variables = {}) {
  const terminal = new ScriptedTerminal(false, false, '');
  const status = await program(machineWith(environment), terminal, args);
  return { status, text: terminal.output + terminal.errors };
}

const SILENT = { notice: () => undefined, warning: () => undefined };

describe('the source of a password', () => {
  const both = { REDISCLI_AUTH: 'redis', VEDETTE_PASSWORD: 'vedette' };

  test('a file comes before a flag, and a flag before a variable', () => {
    const passwordFile = fileWith('first', 'file\r\n');
    const passwords = [{ passwordFile, password: 'flag' }, { password: 'flag' }, {}].map(
      (flags) => new LoginSource(machineWith(both), flags).read(SILENT).server.password,
    );
    expect(passwords).toEqual(['file', 'flag', 'redis']);
  });

  test('the file of a variable comes after the flags and before the other variables', () => {
    const machine = machineWith({
      ...both,
      VEDETTE_PASSWORD_FILE: fileWith('named', 'named'),
      VEDETTE_SENTINEL_PASSWORD_FILE: fileWith('named-sentinel', 'sentinel'),
    });
    const read = (flags: LoginFlags) =>
      Object.values(new LoginSource(machine, flags).read(SILENT)) as Login[];
    expect(read({}).map(({ password }) => password)).toEqual(['named', 'sentinel']);
    expect(read({ password: 'a', sentinelPassword: 'b' }).map(({ password }) => password)).toEqual([
      'a',
      'b',
    ]);
    expect(
      new LoginSource(machineWith({ ...both, VEDETTE_PASSWORD_FILE: '' }), {}).read(SILENT).server.password,
    ).toBe('redis');
  });

  test('the first line of a file is the password', () => {
    const passwordFile = fileWith('lines', 'new\r\nold\n');
    const { server } = new LoginSource(machineWith({}), { passwordFile }).watch(SILENT);
    const { password, formerPassword } = credentialsFromText(undefined, server.password);
    expect([password, formerPassword]).toEqual(['new', undefined]);
  });

  test.each([
    ['\ufeffone\r\n \r\n\t\n\u00a0\n\u200b\n\ufefftwo', ['one', 'two'], []],
    ['\n#one\n', ['#one'], []],
    ['one\n\n# until May\n', ['one', '# until May'], ['line 3 looks like a comment']],
    ['one \n', ['one '], ['line 1 begins or ends with whitespace']],
  ])('the file %j has the passwords %j', (text, passwords, warnings) => {
    const lines: string[] = [];
    const file = readPasswordFile(machineWith({}).disk, fileWith('edited', text), {
      warning: (line) => lines.push(line),
    });
    expect([file, lines]).toEqual([passwords, warnings.map((each) => expect.stringContaining(each))]);
  });

  test('a file in UTF-16 is refused', () => {
    const path = fileWith('wide', 'o\0n\0e\0');
    expect(() => readPasswordFile(machineWith({}).disk, path, SILENT)).toThrow('save it as UTF-8');
  });

  test('a command can prefer a variable, and an empty variable counts as absent', () => {
    const read = (variables: Variables) =>
      new LoginSource(machineWith(variables), {}, { preferred: 'VEDETTE_PASSWORD' }).read(SILENT);
    expect(read(both).server.password).toBe('vedette');
    expect(read({ ...both, VEDETTE_PASSWORD: '' }).server.password).toBe('redis');
  });

  test('a watched password follows its file, and stays while the file is missing', () => {
    const lines: string[] = [];
    const log = { notice: (line: string) => lines.push(line), warning: (line: string) => lines.push(line) };
    const path = fileWith('rotated', 'one');
    const source = new LoginSource(machineWith({}), { sentinelPasswordFile: path });
    const password = source.watch(log).sentinel.password as () => string;
    expect(password()).toBe('one');
    rmSync(path);
    expect(password()).toBe('one');
    fileWith('rotated', 'second');
    expect([password(), password()]).toEqual(['second', 'second']);
    expect(lines).toEqual([
      expect.stringContaining('Keeping the former password'),
      `Using the changed password: ${path}`,
    ]);
  });
});

test.each(['status', 'history', 'watch', 'proxy', 'discover', 'vedette-cli'])(
  '%s has all login flags, and names a password file that it cannot read',
  async (command) => {
    const [program, ...words] =
      command === 'vedette-cli' ? [runCli] : [runVedette, command, '--sentinel', '127.0.0.1:1'];
    const help = await run(program, [...words, '--help']);
    for (const [flag] of LOGIN_FLAGS) expect(help.text).toContain(`${flag} <`);
    const missing = join(directory, 'missing');
    const refusal = { status: 1, text: expect.stringContaining(`${missing}: No such file`) as string };
    expect(await run(program, [...words, '--password-file', missing])).toEqual(refusal);
    expect(await run(program, [...words, `--password-file=${missing}`])).toEqual(refusal);
    expect(await run(program, words, { VEDETTE_PASSWORD_FILE: missing })).toEqual(refusal);
  },
);

describe('with a topology', () => {
  let topology: StartedSentinelTopology;
  beforeAll(async () => {
    topology = await startSentinelTopology({ replicas: 1, sentinels: 1, quorum: 1, password: 'sécret' });
    return () => topology.stop();
  });

  const atSentinel = (): string[] => ['--sentinel', `127.0.0.1:${topology.sentinels[0]!.port}`];
  const cliAt = (port: number, args: string[], environment?: Variables) =>
    run(runCli, ['-p', String(port), '--no-auth-warning', ...args], environment);

  async function expectAllToLogIn(flags: string[], environment: Variables = {}): Promise<void> {
    const { port } = await topology.master();
    expect(await run(runVedette, ['discover', ...atSentinel(), ...flags], environment)).toEqual({
      status: 0,
      text: `127.0.0.1:${port}\n`,
    });
    const status = await run(runVedette, ['status', ...atSentinel(), ...flags], environment);
    expect(status.text).toContain(`127.0.0.1:${port}`);
    expect(status.text).not.toMatch(/NOAUTH|WRONGPASS|Give\s+the\s+password|sécret/);
    expect(await cliAt(port, [...flags, 'PING'], environment)).toEqual({ status: 0, text: 'PONG\n' });
  }

  test('a flag, a file and both variables work, although the sentinel needs no login', async () => {
    await expectAllToLogIn(['--password', 'sécret']);
    await expectAllToLogIn(['--password-file', fileWith('server', 'sécret\n')]);
    await expectAllToLogIn([], { VEDETTE_PASSWORD: 'sécret' });
    await expectAllToLogIn(['--password=sécret']);
    await expectAllToLogIn([], { VEDETTE_PASSWORD_FILE: fileWith('members', 'sécret\nformer\n') });
    await expectAllToLogIn([], { REDISCLI_AUTH: 'sécret' });
    await cliAt((await topology.master()).port, [
      '-a',
      'sécret',
      'ACL',
      'SETUSER',
      'me',
      'on',
      '>mine',
      '+@all',
    ]);
    const { status } = await run(runVedette, [
      'discover',
      ...atSentinel(),
      '--user',
      'me',
      '--password',
      'mine',
    ]);
    expect(status).toBe(0);
  });

  test('a wrong password is reported as that', async () => {
    expect(await run(runVedette, ['discover', ...atSentinel(), '--password', 'wrong'])).toEqual({
      status: 1,
      text: expect.stringContaining('WRONGPASS') as string,
    });
  });

  test("a sentinel gets the servers' login unless it has its own", async () => {
    const { port } = topology.sentinels[0]!;
    const environment = { VEDETTE_PASSWORD: 'sécret' };
    await cliAt(port, ['ACL', 'SETUSER', 'default', 'resetpass', '>sécret']);
    await expectAllToLogIn([], environment);
    await cliAt(port, ['ACL', 'SETUSER', 'default', 'resetpass', '>other'], environment);
    await expectAllToLogIn(['--sentinel-password-file', fileWith('sentinel', 'other')], environment);
    const withBoth = { ...environment, VEDETTE_SENTINEL_PASSWORD: 'other' };
    await expectAllToLogIn([], withBoth);
    expect(await cliAt(port, ['PING'], withBoth)).toEqual({ status: 0, text: 'PONG\n' });
  });
});

test('the history of vedette-cli drops passwords in its file, and in lines with unbalanced quotes', () => {
  const path = fileWith('history', 'GET a\nCONFIG SET primaryauth x\n');
  const history = History.open(machineWith({ REDISCLI_HISTFILE: path }));
  for (const line of ['AUTH "open', '2 config set "tls-key-file-pass" \'x', 'SET b "open']) history.add(line);
  expect(readFileSync(path, 'utf8')).toBe('GET a\nSET b "open\n');
});
