/**
 * Every command runs with many arguments, with long arguments and with a large result, at one and at ten times a size, beside a
 * replica. It must reply, the replica must have the same data, and the counted work must grow no faster than the job.
 */
import { describe, expect, test } from 'vitest';
import type { Command } from '../../../../src/engine/server/dispatch/command.js';
import { buildCountedServer } from '../../../support/counted-server.js';
import { encodeRequest } from '../../../support/resp.js';
import { datasetCommands, datasetsOf, prepare, type Dataset } from './work-at-two-sizes/datasets.js';
import { describeForm, formsOf, hasRepeated, wordsOf, type Form } from './work-at-two-sizes/forms.js';
import { SHAPES, type Shape, type Size } from './work-at-two-sizes/sizes.js';
import { Stage } from './work-at-two-sizes/stage.js';

const FACTOR = 10;
/** Ten times the job may take this many times the work, because sorting takes n log n. A quadratic command takes up to 100. */
const MAX_GROWTH = 17;
/** Less work than this is that of timers and buffers, which do not follow the size. */
const NOISE_UNITS = 5000;

/** The commands that have only an error for this stage. Every other command must succeed in one of its cases. */
const ALWAYS_REFUSED =
  /^(shutdown|failover|auth|module\|(load|loadex|unload)|acl\|(load|save)|config\|rewrite|(script|function)\|kill|object\|freq|latency\|graph|trimslots|cluster\|.*)$/;

/** Commands whose job is the product of two sizes, with the shapes in which it is. */
const PRODUCTS: Readonly<Record<string, readonly Shape[] | undefined>> = {
  // Every byte of one string is compared with every byte of the other.
  lcs: ['long arguments', 'a large result'],
};

const build = buildCountedServer();
const stages = { plain: new Stage(build, false), cluster: new Stage(build, true) };
const commands = [...stages.plain.master.server.commands.all()]
  .flatMap((command) => [command, ...(command.subcommands?.values() ?? [])])
  .filter(({ spec }) => spec.handler !== undefined);

/** The requests that make a dataset, by its description. */
const loads = new Map<string, string>();
/** The dataset that the master has, so that commands which only read can share it. */
let loaded = { name: '', dirty: -1 };

const isKey = ({ type }: Form[number]): boolean => type === 'key';

function load({ master }: Stage, dataset: Dataset, size: Size, keyCount: number): void {
  const { keyspace } = master.server;
  const name = JSON.stringify([dataset, size, keyCount]);
  if (loaded.name === name && loaded.dirty === keyspace.dirty) return;
  const client = master.connect();
  const encoded = (requests: (string | number)[][]): string =>
    Buffer.concat([['FLUSHALL'], ...requests].map(encodeRequest)).latin1Slice();
  const isNew = !loads.has(name);
  if (isNew) loads.set(name, encoded(datasetCommands(dataset, size, keyCount)));
  client.sendBytes(loads.get(name)!);
  expect(client.takeBytes()).not.toMatch(/^-/m);
  // One RESTORE is faster than an XADD for each entry.
  if (isNew && dataset === 'stream') {
    const keys = client.call('KEYS', '*') as string[];
    loads.set(name, encoded(keys.map((key) => ['RESTORE', key, 0, String(client.call('DUMP', key))])));
  }
  client.close();
  loaded = { name, dirty: keyspace.dirty };
}

function run(
  command: Command,
  form: Form,
  dataset: Dataset,
  size: Size,
): { units: number; isError: boolean } {
  const stage = command.spec.group === 'cluster' ? stages.cluster : stages.plain;
  const { master, replica } = stage;
  if (replica !== null) load(stage, dataset, size, hasRepeated(form, isKey) ? size.repeats : 1);
  const [client, other] = [master.connect(), master.connect()];
  const known = { host: stage.target.host, ...prepare(command.fullName, size, client, other) };
  const request = encodeRequest(wordsOf(command, form, size, known)).latin1Slice();
  stage.settle();
  client.takeBytes();
  const before = [master.server.keyspace.dirty, master.server.propagation.streamOffset];

  build.work.units = 0;
  client.sendBytes(request);
  let reply = '';
  stage.until(() => (reply += client.takeBytes()) !== '' || !client.isOpen);
  stage.settle();
  const { units } = build.work;

  expect(reply, 'the reply').not.toBe('');
  expect(master.logLines.splice(0).join('\n')).not.toMatch(/BUG REPORT|has failed/);
  const hasWritten =
    String(before) !== String([master.server.keyspace.dirty, master.server.propagation.streamOffset]);
  if (replica !== null && hasWritten) expect(replica.digest(), "the replica's data").toEqual(master.digest());
  for (const each of [client, other]) each.close();
  return { units, isError: reply.startsWith('-') };
}

/** The problems of one form in one shape, and whether it has succeeded. */
function judge(
  command: Command,
  form: Form,
  dataset: Dataset,
  shape: Shape,
): { problems: string[]; isError: boolean } {
  const isProduct = PRODUCTS[command.fullName]?.includes(shape) === true;
  const mostGrowth = isProduct ? MAX_GROWTH * FACTOR : MAX_GROWTH;
  const runAt = (factor: number) =>
    run(command, form, dataset, SHAPES[shape](isProduct ? factor / FACTOR : factor));
  const isTooMuch = (before: number, after: number): boolean => after > (before + NOISE_UNITS) * mostGrowth;
  build.work.maxWeakKeys = 0;
  const [small, large] = [runAt(1), runAt(FACTOR)];
  const problems = build.work.maxWeakKeys > 2 ? ['a Map or Set has keys that V8 hashes weakly'] : [];
  if (isTooMuch(small.units, large.units)) {
    // A value may change its form between two sizes, which is one step in its cost. Quadratic growth goes on.
    const { units } = runAt(FACTOR * FACTOR);
    if (isTooMuch(large.units, units))
      problems.push(`${[small.units, large.units, units].map(Math.round).join(', ')} units`);
  }
  const subject = `${describeForm(form)} on ${dataset} with ${shape}`;
  return { problems: problems.map((problem) => `${subject}: ${problem}`), isError: large.isError };
}

describe('the work of a command grows no faster than its job', () => {
  test.each(commands.map((command) => [command.fullName, command] as const))('%s', (name, command) => {
    const forms = formsOf(command);
    const repeating = forms.filter((form) => hasRepeated(form));
    // Thousands of keys take long to make, so only two forms get them.
    const withMany = repeating.filter(
      (form, index) => index === 0 || index === repeating.length - 1 || !hasRepeated(form, isKey),
    );
    const outcomes = datasetsOf(name, command.spec.group, command.spec.keys !== undefined).flatMap(
      (dataset, index) =>
        (Object.keys(SHAPES) as Shape[]).flatMap((shape) =>
          (shape === 'many arguments' ? withMany : forms)
            .slice(0, index === 0 ? undefined : 1)
            .map((form) => judge(command, form, dataset, shape)),
        ),
    );
    expect(outcomes.flatMap(({ problems }) => problems).join('\n')).toBe('');
    const hasCase = outcomes.some(({ isError }) => !isError) || ALWAYS_REFUSED.test(name);
    expect(hasCase, 'a case without an error; add a form or a value to forms.ts').toBe(true);
  });

  test('which a quadratic command does not', () => {
    const exists = commands.find(({ fullName }) => fullName === 'exists')!;
    const { handler } = exists;
    Object.assign(exists, {
      handler: ((client, request) => {
        build.work.units += request.count ** 2;
        handler!(client, request);
      }) satisfies typeof handler,
    });
    const { problems } = judge(exists, formsOf(exists)[0], 'nothing', 'many arguments');
    Object.assign(exists, { handler });
    expect(problems).toEqual([expect.stringContaining('units')]);
  });
});
