/** The installed package in Node for Windows, under Wine. docs/correctness.md says what this shows. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { WINDOWS_NODE } from '../../scripts/oracles.mjs';
import { exampleOf, ROOT } from '../support/documentation.js';
import { InstalledPackage } from '../support/installed-package.js';
import { freeFirstPort } from '../support/ports.js';
import { needs } from '../support/programs.js';
import { PseudoTerminal } from '../support/pseudo-terminal.js';

needs('wine', 'script');

const PATIENTLY = { timeout: 150_000, interval: 200 };
const CTRL_C = '\x03';

let installed: InstalledPackage;
let environment: NodeJS.ProcessEnv;

/** Without pipes, because Wine's services would inherit them and keep them open. */
async function execute(program: string, ...args: string[]): Promise<void> {
  const [status] = (await once(
    spawn(program, args, { env: environment, stdio: 'ignore' }),
    'exit',
  )) as unknown[];
  expect(status, [program, ...args].join(' ')).toBe(0);
}

/**
 * Runs Node or a command of the package in the project. Node needs a terminal under Wine. The terminal stays open after the line, as a user's
 * does, because its end would also end the processes that the line has left.
 */
function start(line: string): PseudoTerminal {
  const [name, ...args] = line.split(' ');
  // Wine's cmd.exe ends npm's .cmd files before their program starts. They only give this file to Node.
  const entry = name === 'node' ? [] : [join('node_modules', 'vedette', descriptionIn(ROOT).bin[name])];
  const script = 'trap : INT; cd "$0"; wine "$@"; printf "\\nended with %s\\n" $?; read -r _';
  const command = ['sh', '-c', script, installed.project, WINDOWS_NODE, ...entry, ...args];
  const terminal = new PseudoTerminal(command, environment);
  onTestFinished(() => terminal.close());
  return terminal;
}

function untilShown(terminal: PseudoTerminal, text: string | RegExp): Promise<void> {
  return expect.poll(() => terminal.screen.text, PATIENTLY).toMatch(text);
}

/** Resolves to the screen of a line that has succeeded. */
async function run(line: string): Promise<string> {
  const terminal = start(line);
  await untilShown(terminal, /ended with \d/);
  expect(terminal.screen.text).toContain('ended with 0');
  return terminal.screen.text;
}

/** The command lines of the processes of Node in this installation of Wine. */
function nodeProcesses(): string[] {
  const read = (pid: string, file: string): string => {
    try {
      return readFileSync(`/proc/${pid}/${file}`, 'utf8');
    } catch (error) {
      // The process has just ended, or belongs to another user.
      if (['ENOENT', 'ESRCH', 'EACCES'].includes((error as NodeJS.ErrnoException).code!)) return '';
      throw error;
    }
  };
  return readdirSync('/proc')
    .filter((pid) => /^\d+$/.test(pid) && read(pid, 'comm') === 'node.exe\n')
    .filter((pid) => read(pid, 'environ').includes(`WINEPREFIX=${environment.WINEPREFIX}\0`))
    .map((pid) => read(pid, 'cmdline'));
}

async function interrupt(terminal: PseudoTerminal, leastProcesses: number): Promise<void> {
  expect(nodeProcesses().length).toBeGreaterThanOrEqual(leastProcesses);
  terminal.press(CTRL_C);
  await expect.poll(nodeProcesses, PATIENTLY).toEqual([]);
}

interface Description {
  readonly version: string;
  readonly bin: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
}

function descriptionIn(folder: string): Description {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as Description;
}

/** Copies packages of the checkout, with all that they need. */
function copyPackages(first: readonly string[], modules: string): void {
  const names = new Set(first);
  for (const name of names) {
    const source = join(ROOT, 'node_modules', name);
    // Another version of a package lies in the folder of its user.
    for (const needed of Object.keys(descriptionIn(source).dependencies ?? {}))
      if (!existsSync(join(source, 'node_modules', needed))) names.add(needed);
    rmSync(join(modules, name), { force: true });
    cpSync(source, join(modules, name), { recursive: true });
  }
}

beforeAll(async () => {
  installed = new InstalledPackage();
  const modules = join(installed.project, 'node_modules');
  // Wine does not show links as links, so Node would not find the packages that a linked one needs.
  copyPackages(['ioredis', ...Object.keys(descriptionIn(ROOT).dependencies ?? {})], modules);
  environment = installed.environment({
    WINEPREFIX: join(installed.project, 'wine'),
    WINEDEBUG: '-all',
    NODE_OPTIONS: `--require=Z:${join(ROOT, 'test', 'support', 'node-26-shim.cjs')}`,
    // Wine would offer to download these two, and add entries to the user's menu.
    WINEDLLOVERRIDES: 'mscoree,mshtml,winemenubuilder.exe=',
    DISPLAY: '',
  });
  mkdirSync(environment.WINEPREFIX!);
  await execute('wineserver', '--persistent');
  await execute('wine', 'winecfg', '-v', 'win10');
});

afterAll(async () => {
  // These concern only the processes of this WINEPREFIX.
  await execute('wineserver', '--kill');
  await execute('wineserver', '--wait');
  installed.remove();
});

test('the installed commands start', async () => {
  expect(await run('node -p process.platform')).toContain('win32');
  const { version } = descriptionIn(ROOT);
  for (const name of ['vedette', 'vedette-server', 'vedette-sentinel', 'vedette-cli'])
    expect(await run(`${name} --version`)).toContain(version);
});

test("the README's example for tests writes again after the failover", async () => {
  const tells = "console.log(await redis.get('greeting'));\nredis.disconnect";
  installed.write('example.mjs', exampleOf('README.md', 'test').replace('redis.disconnect', tells));
  expect(await run('node example.mjs')).toContain('hello again');
});

test('the demo replaces a killed master, and Ctrl-C leaves no process', async () => {
  const port = await freeFirstPort(3, 20_000);
  const terminal = start(`vedette up sentinel --demo --port ${port}`);
  await untilShown(terminal, 'new Redis(');
  const sentinel = new Redis({ host: '127.0.0.1', port: port + 20_000 });
  onTestFinished(() => sentinel.disconnect());
  const master = () => sentinel.call('SENTINEL', 'get-master-addr-by-name', 'mymaster');
  const first = await master();
  terminal.press('k');
  await expect.poll(master, PATIENTLY).not.toEqual(first);
  sentinel.disconnect();
  await interrupt(terminal, 6);
});

test('a single member keeps its data over Ctrl-C, which leaves no process, and takes a backup back', async () => {
  const port = await freeFirstPort(1, 20_000);
  const serve = async (): Promise<PseudoTerminal> => {
    const terminal = start(`vedette serve --port ${port} --dir data`);
    const status = async () => (await fetch(`http://127.0.0.1:${port + 2000}/ready`)).status;
    await expect.poll(status, PATIENTLY).toBe(200);
    return terminal;
  };
  const cli = (words: string) => run(`vedette-cli -p ${port} ${words}`);
  const first = await serve();
  await cli('SET greeting early');
  await run(`vedette backup --server 127.0.0.1:${port + 10_000} --to place`);
  await run('vedette backups place --verify');
  await cli('SET greeting late');
  await interrupt(first, 2);

  const second = await serve();
  expect(await cli('GET greeting')).toContain('late');
  await run(`vedette restore --from place --server 127.0.0.1:${port} --replace`);
  expect(await cli('GET greeting')).toContain('early');
  await interrupt(second, 2);
});
