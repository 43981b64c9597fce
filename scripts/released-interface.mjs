/**
 * Describes the public interface: the exports of the package with their members, the options of the executables, the
 * commands and the directives. `npm run release:record` writes it to test/compatibility/VERSION/interface.json for a
 * release. A test compares every later version with it.
 */
import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import RedisParser from 'redis-parser';
import ts from 'typescript';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const START_ATTEMPTS = 400;

/** The commands whose help lists their options. The options of the servers are their directives. */
const HELP_COMMANDS = [
  ['vedette', '--help'],
  ['vedette', 'up', 'sentinel', '--help'],
  ['vedette', 'up', 'cluster', '--help'],
  ['vedette', 'compare', '--help'],
  ['vedette', 'discover', '--help'],
  ['vedette', 'proxy', '--help'],
  ['vedette', 'serve', '--help'],
  ['vedette', 'group', 'accept-loss', '--help'],
  ['vedette', 'group', 'take-over', '--help'],
  ['vedette', 'group', 'rebalance', '--help'],
  ['vedette', 'backup', '--help'],
  ['vedette', 'backups', '--help'],
  ['vedette', 'restore', '--help'],
  ['vedette', 'status', '--help'],
  ['vedette', 'history', '--help'],
  ['vedette', 'watch', '--help'],
  ['vedette-cli', '--help'],
  ['vedette-cli', '--cluster', 'help'],
  ['vedette-check-rdb', '--help'],
  ['vedette-check-aof', '--help'],
];

export async function describeInterface() {
  const [server, sentinel] = await Promise.all([describeServer(), describeSentinel()]);
  return {
    exports: describeExports(join(ROOT, 'src', 'index.ts'), Object.keys(await import('../dist/index.js'))),
    executables: describeExecutables(),
    server,
    sentinel,
  };
}

/**
 * The exported names of a module, each with its public members.
 * @param values the names that exist at run time; the others are types only
 */
function describeExports(entryPath, values) {
  const configuration = ts.readConfigFile(join(ROOT, 'tsconfig.json'), ts.sys.readFile).config;
  const { options } = ts.parseJsonConfigFileContent(configuration, ts.sys, ROOT);
  const program = ts.createProgram([entryPath], options);
  const checker = program.getTypeChecker();
  const entry = checker.getSymbolAtLocation(program.getSourceFile(entryPath));
  return Object.fromEntries(
    checker
      .getExportsOfModule(entry)
      .map((symbol) => [symbol.name, describeSymbol(checker, symbol, values.includes(symbol.name))])
      .sort(([a], [b]) => (a < b ? -1 : 1)),
  );
}

function describeSymbol(checker, exported, isValue) {
  const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
  const description = { isValue };
  if (isValue) {
    const value = checker.getTypeOfSymbol(symbol);
    const signatures = [...value.getCallSignatures(), ...value.getConstructSignatures()];
    if (signatures.length > 0) description.parameters = signatures.map(describeParameters);
  }
  if (symbol.flags & ts.SymbolFlags.Type) {
    const type = checker.getDeclaredTypeOfSymbol(symbol);
    const literals = type.isUnion() ? type.types.filter((part) => part.isStringLiteral()) : [];
    if (literals.length > 0) description.literals = literals.map((literal) => literal.value).sort();
    if (!type.isUnion() || literals.length === 0) description.members = describeMembers(checker, type);
  }
  return description;
}

function describeMembers(checker, type) {
  const members = {};
  const symbols = type.isUnion() ? type.types.flatMap((part) => part.getProperties()) : type.getProperties();
  for (const symbol of symbols) {
    const [declaration] = symbol.declarations ?? [];
    const modifiers = declaration ? ts.getCombinedModifierFlags(declaration) : 0;
    if (modifiers & (ts.ModifierFlags.Private | ts.ModifierFlags.Protected)) continue;
    if (symbol.name.startsWith('__@')) continue;
    const member = { isOptional: (symbol.flags & ts.SymbolFlags.Optional) !== 0 };
    const [signature] = checker.getTypeOfSymbol(symbol).getCallSignatures();
    if (signature) member.parameters = describeParameters(signature);
    members[symbol.name] = member;
  }
  return members;
}

function describeParameters(signature) {
  const isOptional = ({ valueDeclaration }) =>
    valueDeclaration !== undefined &&
    ts.isParameter(valueDeclaration) &&
    Boolean(
      valueDeclaration.questionToken ?? valueDeclaration.initializer ?? valueDeclaration.dotDotDotToken,
    );
  const required = signature.parameters.filter((parameter) => !isOptional(parameter)).length;
  return { required, total: signature.parameters.length };
}

function describeExecutables() {
  const executables = {};
  for (const [name, ...args] of HELP_COMMANDS) {
    const { stdout, stderr } = spawnSync(process.execPath, [join(ROOT, 'bin', name), ...args], {
      encoding: 'utf8',
    });
    const options = `${stdout}\n${stderr}`.match(/(?<![\w-])--?[a-zA-Z0-9][\w-]*/g) ?? [];
    executables[[name, ...args.slice(0, -1)].join(' ')] = [...new Set(options)].sort();
  }
  return executables;
}

async function describeServer() {
  // A pattern does not match hidden directives.
  const { DIRECTIVES } = await import('../dist/config/directives/index.js');
  const allDirectives = `CONFIG GET * ${Object.keys(DIRECTIVES).join(' ')}`;
  return withInstance([], async (ask) => ({
    commands: describeCommands(await ask('COMMAND')),
    directives: (await ask(allDirectives)).filter((_, index) => index % 2 === 0).sort(),
    infoFields: infoFields(await ask('INFO everything sessions')),
  }));
}

async function describeSentinel() {
  return withInstance(['--sentinel'], async (ask) => ({
    commands: describeCommands(await ask('COMMAND')),
    directives: (await ask('SENTINEL CONFIG GET *')).filter((_, index) => index % 2 === 0).sort(),
    infoFields: infoFields(await ask('INFO')),
  }));
}

function infoFields(text) {
  const fields = [...text.matchAll(/^([a-zA-Z_]\w*):/gm)].map(([, field]) => field);
  return [...new Set(fields)].sort();
}

function describeCommands(reply) {
  const entries = reply.map((command) => {
    const [name, arity] = command;
    const subcommands = command[9]?.map(([subcommand]) => subcommand).sort() ?? [];
    return [name, subcommands.length > 0 ? { arity, subcommands } : { arity }];
  });
  return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** Runs a server or sentinel that listens only on a Unix socket, and ends it. */
async function withInstance(options, use) {
  const directory = mkdtempSync(join(tmpdir(), 'vedette-interface-'));
  const socketPath = join(directory, 'socket');
  const configuration = join(directory, 'instance.conf');
  writeFileSync(configuration, `port 0\nunixsocket ${socketPath}\ndir ${directory}\n`);
  const child = spawn(process.execPath, [join(ROOT, 'bin', 'vedette-server'), configuration, ...options], {
    stdio: 'ignore',
  });
  try {
    return await use((line) => ask(socketPath, line));
  } finally {
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.kill();
    await ended;
    rmSync(directory, { recursive: true, force: true });
  }
}

async function ask(socketPath, line) {
  for (let attempt = 0; ; attempt++) {
    try {
      return await request(socketPath, line);
    } catch (error) {
      if (attempt === START_ATTEMPTS) throw error;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}

function request(socketPath, line) {
  return new Promise((resolve, reject) => {
    const socket = connect(socketPath, () => socket.write(`${line}\r\n`));
    const settle = (action) => (reply) => {
      socket.destroy();
      action(reply);
    };
    const parser = new RedisParser({ returnReply: settle(resolve), returnError: settle(reject) });
    socket.on('data', (chunk) => parser.execute(chunk));
    socket.once('error', reject);
  });
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const directory = join(ROOT, 'test', 'compatibility', version);
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'interface.json'), `${JSON.stringify(await describeInterface(), null, 1)}\n`);
}
