/**
 * Describes the public interface: the exports of the package with their members, the options and variables of the executables,
 * the commands and directives, the routes and metrics, the JSON of the status, and the values of the chart.
 * A test compares it with the records in test/compatibility/VERSION-COMMIT/interface.json.
 */
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import RedisParser from 'redis-parser';
import ts from 'typescript';
import { createNodePlatform } from '../dist/base/platform/node/index.js';
import { runVedette } from '../dist/apps/vedette/program.js';
import { ROOT } from './released-folder.mjs';
import { describeSites } from './released-routes.mjs';

const START_ATTEMPTS = 400;

/** The commands whose help lists their options and subcommands. The options of the servers are their directives. */
const HELP_COMMANDS = [
  ['vedette', '--help'],
  ['vedette-cli', '--help'],
  ['vedette-cli', '--cluster', 'help'],
  ['vedette-check-rdb', '--help'],
  ['vedette-check-aof', '--help'],
];

const MODULES = {
  main: join(ROOT, 'src', 'index.ts'),
  client: join(ROOT, 'src', 'client', 'index.ts'),
  status: join(ROOT, 'src', 'operations', 'monitoring', 'model', 'status.ts'),
};

export async function describeInterface() {
  const [server, sentinel, sites] = await Promise.all([
    describeServer(),
    describeSentinel(),
    describeSites(),
  ]);
  const configuration = ts.readConfigFile(join(ROOT, 'tsconfig.json'), ts.sys.readFile).config;
  const { options } = ts.parseJsonConfigFileContent(configuration, ts.sys, ROOT);
  const program = ts.createProgram(Object.values(MODULES), options);
  const { bin, exports } = readJson('package.json');
  return {
    package: { executables: Object.keys(bin), entries: Object.keys(exports) },
    exports: describeExports(program, MODULES.main, Object.keys(await import('../dist/index.js'))),
    clientExports: describeExports(program, MODULES.client, Object.keys(await import('../dist/client.js'))),
    executables: Object.fromEntries(await describeExecutables(HELP_COMMANDS)),
    server,
    sentinel,
    sites,
    status: describeStatus(program),
    chart: describeChart(),
  };
}

function readJson(...path) {
  return JSON.parse(readFileSync(join(ROOT, ...path), 'utf8'));
}

/**
 * The exported names of a module, each with its public members.
 * @param values the names that exist at run time; the others are types only
 */
function describeExports(program, entryPath, values) {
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

/** The paths of the fields in the JSON of the status, such as `findings.code`, and their fixed values, such as `health=down`. */
function describeStatus(program) {
  const checker = program.getTypeChecker();
  const module = checker.getSymbolAtLocation(program.getSourceFile(MODULES.status));
  const pathsOf = (type, path) => {
    if (type.isUnion()) return type.types.flatMap((part) => pathsOf(part, path));
    if (type.isStringLiteral()) return [`${path.join('.')}=${type.value}`];
    if (checker.isArrayLikeType(type)) return pathsOf(type.getNumberIndexType(), path);
    if (!(type.flags & ts.TypeFlags.Object)) return [];
    return type.getProperties().flatMap((field) => {
      const below = [...path, field.name];
      return [below.join('.'), ...pathsOf(checker.getTypeOfSymbol(field), below)];
    });
  };
  const status = checker.getDeclaredTypeOfSymbol(checker.tryGetMemberInModuleExports('Status', module));
  return [...new Set(pathsOf(status, []))].sort();
}

/** The paths of the values that the chart's schema allows, and their fixed values, in the form of {@link describeStatus}. */
function describeChart() {
  const pathsOf = ({ properties = {}, enum: choices = [] }, path) => [
    ...choices.map((choice) => `${path.join('.')}=${choice}`),
    ...Object.entries(properties).flatMap(([name, schema]) => [
      [...path, name].join('.'),
      ...pathsOf(schema, [...path, name]),
    ]),
  ];
  return pathsOf(readJson('charts', 'vedette', 'values.schema.json'), []).sort();
}

async function describeExecutables(commands) {
  return (await Promise.all(commands.map(describeExecutable))).flat();
}

/** `vedette` runs in this process, because a process for each of its many subcommands would take most of the time. */
async function helpOf(name, args) {
  if (name !== 'vedette') {
    const path = join(ROOT, 'bin', name);
    const { stdout, stderr } = spawnSync(process.execPath, [path, ...args], { encoding: 'utf8' });
    return `${stdout}\n${stderr}`;
  }
  let help = '';
  const write = (text) => (help += text);
  await runVedette(createNodePlatform(), { write, writeError: write }, args);
  return help;
}

/** The command line with the options, variables and actions in its help, and then the same for each subcommand. */
async function describeExecutable([name, ...args]) {
  const help = await helpOf(name, args);
  const namesBelow = (heading) =>
    (help.match(new RegExp(`^${heading}\\b.*:\\n(?: .*\\n)+`, 'gm')) ?? []).flatMap(
      (list) => list.match(/(?<=^ {2})[a-z][\w-]*/gm) ?? [],
    );
  const options = help.match(/(?<![\w-])--?[a-zA-Z0-9][\w-]*|\b(?:VEDETTE|REDISCLI)_\w+/g) ?? [];
  const command = [name, ...args.slice(0, -1)];
  const subcommands = namesBelow('Commands').filter((subcommand) => subcommand !== 'help');
  return [
    [command.join(' '), [...new Set([...options, ...namesBelow('Cluster Manager Commands')])].sort()],
    ...(await describeExecutables(subcommands.map((subcommand) => [...command, subcommand, '--help']))),
  ];
}

async function describeServer() {
  // A pattern does not match hidden directives.
  const { DIRECTIVES } = await import('../dist/base/config/directives/index.js');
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
