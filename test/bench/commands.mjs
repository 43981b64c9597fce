/**
 * Compares the CPU time of every data command with that in another server. A ratio above 1 means that Vedette is cheaper.
 * It needs Linux, because it reads the CPU time and the memory of the servers from /proc.
 *
 *   npm run bench -- commands [--stock valkey-server] [--ours PROGRAM] [--setup plain,production,observed]
 *     [--group hash,jobs] [--only hget,bullmq] [--size small|large] [--pipeline 16] [--clients 50] [--keys 50000]
 *     [--rounds 3] [--round-ms 25] [--quick] [--json | --markdown]
 *   npm run bench -- commands --memory [--only hash,long-stream] [--values 1000000]
 *
 * Small values are strings of 64 bytes and collections of 20 elements, and large ones have 4 KiB or 1000 elements. An error or a miss fails
 * a case, and all cases have the same weight. The CPU time is that of all threads of the server, with the kernel, V8's compiler and the
 * garbage collector. After a warm-up of all cases, each runs until its cost stops falling, and the median of its rounds counts. Repeat a
 * case with `--only NAME --rounds 15` before you draw a conclusion. That matters most for scripts and BullMQ (`--group scripting,jobs`),
 * because compiling their code costs as much as several thousand jobs.
 *
 * | `plain`      | no settings                                                                |
 * | `production` | an ACL user, `maxmemory` with `allkeys-lru`, an AOF and a replica          |
 * | `observed`   | ten blocked, ten watching and ten tracking clients, all on other keys      |
 *
 * These cases are the most expensive ones; `npm run bench -- large-data` measures the last two:
 *
 * - UNLINK frees the value immediately, and PERSIST copies a value of up to 8 KiB.
 * - A removal from a large sorted set closes the freed space by moving other members.
 * - DUMP and RESTORE convert and check a listpack, which Valkey only copies.
 * - BITCOUNT, BITOP and PFMERGE first copy large values into the memory of WebAssembly.
 * - With very many arguments, V8 compiles the loop while it runs, and the request starts a garbage collection.
 * - GET, APPEND and DEL of a huge string, and COPY of a huge list, need new memory or a garbage collection.
 */
import { dataCommands } from '../../dist/engine/commands/index.js';
import { CaseRunner } from './commands/harness/case-runner.mjs';
import { MeasuredServer, SETUPS } from './commands/harness/measured-server.mjs';
import * as report from './commands/harness/report.mjs';
import { cpuNsOf, measureInRounds } from './commands/harness/rounds.mjs';
import { commandCases, commandsWithoutCase } from './commands/index.mjs';
import { jobCases } from './commands/jobs.mjs';
import { measureMemory, memoryCases } from './commands/memory.mjs';
import { readOptions, withPool } from './support/harness.mjs';

/** Enough calls for V8 to record the types that a function sees. */
const FIRST_USE_REQUESTS = 16;
const SOCKET_WARM_UP_BATCHES = 15_000;

const optional = 'group only size pipeline clients keys values rounds round-ms'.split(' ');
const options = readOptions({
  ...Object.fromEntries(optional.map((name) => [name, undefined])),
  ...{ stock: 'valkey-server', ours: 'vedette', setup: 'plain' },
  ...{ quick: false, memory: false, json: false, markdown: false },
});

function numberOption(name, standard, quick = standard) {
  const number = Number(options[name] ?? (options.quick ? quick : standard));
  if (!Number.isInteger(number) || number < 1) throw new Error(`--${name} needs a positive integer`);
  return number;
}

/** Keeps the cases that have one of the names in an option. */
function select(cases, option, namesOf) {
  const wanted = options[option]?.split(',');
  if (wanted === undefined) return cases;
  const unknown = wanted.filter((name) => !cases.some((each) => namesOf(each).includes(name)));
  if (unknown.length > 0) throw new Error(`--${option}: there is no ${unknown.join(', ')}`);
  return cases.filter((each) => namesOf(each).some((name) => wanted.includes(name)));
}

/** Progress goes to the standard error if the standard output is for another program. */
const show = (line) => (options.json || options.markdown ? console.error(line) : console.log(line));

function withServers(setup, clientCount, use) {
  return withPool(async (pool) => {
    const servers = [options.ours, options.stock].map((program) => new MeasuredServer(program, setup));
    for (const server of servers) await server.start(pool, clientCount);
    return use(servers);
  });
}

async function measureJobs(servers, { open, roundCount, warmUpCount }, timing) {
  const clients = [];
  try {
    for (const server of servers) {
      await server.clear();
      clients.push(await open(server));
    }
    const round = async (count) => {
      const oursNs = await cpuNsOf(servers[0], () => clients[0].run(count));
      const stockNs = await cpuNsOf(servers[1], () => clients[1].run(count));
      return { oursNs, stockNs, effortNs: oursNs };
    };
    return await measureInRounds({ round, minCount: roundCount, maxCount: roundCount, warmUpCount }, timing);
  } finally {
    for (const client of clients) await client.close();
  }
}

async function measureSetup(servers, cases) {
  const info = await servers[1].administrator.call('INFO', 'server');
  const stockName = info.includes('server_name:valkey') ? 'valkey' : 'redis';
  const isKnown = ({ onlyIn = stockName }) => onlyIn === stockName;
  const pipeline = numberOption('pipeline', 16);
  const timing = { rounds: numberOption('rounds', 3), roundMs: numberOption('round-ms', 25, 10) };
  // A server of an application has seen all types. Code that has seen only one would be faster than it is there.
  const firstUse = new CaseRunner(servers, { keys: 16, pipeline });
  for (const each of commandCases.filter(isKnown))
    await firstUse.use(each, ({ round }) => round(FIRST_USE_REQUESTS));
  // The code for sockets runs once for each batch, so the warm-up of one case is too short for it.
  await firstUse.use(commandCases[0], ({ round }) => round(SOCKET_WARM_UP_BATCHES * Math.min(pipeline, 16)));

  const runner = new CaseRunner(servers, { keys: numberOption('keys', 50_000, 10_000), pipeline });
  const results = [];
  for (const each of cases.filter(isKnown)) {
    const figures = await (each.group === 'jobs'
      ? measureJobs(servers, each, timing)
      : runner.use(each, (work) => measureInRounds(work, timing)));
    results.push({ name: each.name, group: each.group, size: each.size?.name, ...figures });
    show(report.caseLine(results.at(-1)));
  }
  return results;
}

async function compareCpu() {
  const missing = commandsWithoutCase(dataCommands);
  if (missing.length > 0) throw new Error(`test/bench/commands/ has no case for ${missing.join(', ')}`);
  let cases = [...commandCases, ...jobCases.map((each) => ({ ...each, group: 'jobs' }))];
  cases = select(cases, 'group', ({ group }) => [group]);
  cases = select(cases, 'only', ({ name, command }) => [name, command]);
  cases = select(cases, 'size', ({ size }) => [size?.name ?? 'small']);
  const runs = [];
  for (const setup of select(SETUPS, 'setup', (name) => [name])) {
    const clientCount = numberOption('clients', 50);
    const results = await withServers(setup, clientCount, (servers) => measureSetup(servers, cases));
    const summary = report.summarize(results);
    if (summary !== null) report.summaryLines(setup, summary).forEach(show);
    runs.push({ setup, results, summary });
  }
  if (options.json) console.log(JSON.stringify(runs, null, 2));
  if (options.markdown) console.log(report.markdownOfRuns(runs));
}

async function compareMemory() {
  const count = numberOption('values', 1_000_000);
  const results = [];
  for (const each of select(memoryCases, 'only', ({ id }) => [id])) {
    const [oursBytes, stockBytes] = await withServers('plain', 0, (both) => measureMemory(both, each, count));
    results.push({ name: each.name, oursBytes, stockBytes });
    show(report.memoryLine(results.at(-1)));
  }
  if (options.json) console.log(JSON.stringify(results, null, 2));
  if (options.markdown) console.log(report.markdownOfMemory(results));
}

await (options.memory ? compareMemory() : compareCpu());
