/** `vedette control`: each subcommand is one request to the HTTP interface of a running `vedette up`. */
import type { Command } from 'commander';
import type { Platform } from '../../../base/platform/platform.js';
import { systemErrorText } from '../../../base/platform/system-errors.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import type { TimelineEntry } from '../../topologies/control/timeline.js';
import { LabError } from '../../topologies/errors.js';
import { millisecondsFrom } from '../option-values.js';
import { OutputPrinter } from '../output-printer.js';
import type { ShownMember } from './actions.js';
import { TOKEN_VARIABLE, URL_VARIABLE } from './environment-variables.js';

interface ControlFlags {
  readonly url?: string;
  readonly json?: true;
  readonly from?: readonly string[];
  readonly timeout?: number;
}

interface Result {
  readonly members?: readonly (ShownMember & { readonly role?: string | null })[];
  readonly master?: ShownMember;
  readonly timeline?: readonly TimelineEntry[];
  readonly error?: { readonly message: string };
}

const HELP = `
A target is a name such as server-1, an address, or a role: master, master:KEY,
replica, replica:KEY, replicas, sentinel or sentinels. For partition and delay
it can also be clients. The commands need ${URL_VARIABLE} and
${TOKEN_VARIABLE}, which \`vedette up\` prints and passes to --exec.`;

export function addControlCommands(program: Command, platform: Platform, terminal: Terminal): void {
  const control = program
    .command('control')
    .description('apply faults to a running `vedette up`, and wait for their effects')
    .addHelpText('after', HELP);
  /** @param bodyOf makes the body from the arguments; without it the request is a GET */
  const add = (
    usage: string,
    description: string,
    bodyOf?: (args: string[], flags: ControlFlags) => object,
  ): Command =>
    control
      .command(usage)
      .description(description)
      .option('--url <url>', `the topology's control (default: ${URL_VARIABLE})`)
      .option('--json', 'print the reply as JSON')
      .action(async function (this: Command) {
        const flags = this.opts<ControlFlags>();
        const result = await send(platform, flags.url, this.name(), bodyOf?.(this.args, flags));
        print(new OutputPrinter(terminal, platform, flags.json ?? false), result);
      });
  const waiting = (command: Command): Command =>
    command.option('--timeout <time>', 'fail after this time (default: 30s or more)', millisecondsFrom(0));
  const targets = (args: string[]): object => (args.length === 0 ? {} : { target: args });
  const limit = (_args: string[], { timeout }: ControlFlags): object => ({ timeoutMs: timeout });

  add('kill <target...>', 'end processes with SIGKILL', targets);
  add('pause <target...>', 'freeze processes with SIGSTOP', targets);
  add('resume [target...]', 'continue paused processes (default: all)', targets);
  add(
    'restart [target...]',
    'kill and start processes (default: revive all that are down or paused)',
    targets,
  );
  add('partition <target...>', 'cut the links between two sides', (target, { from }) => ({
    target,
    from,
  })).option('--from <target...>', 'the other side (default: all other members)');
  add('delay', 'delay all data of a target in each direction', ([target, time]) => ({
    target,
    delayMs: millisecondsFrom(0)(time),
  }))
    .argument('<target>')
    .argument('<time>', 'such as 200ms; 0 ends the delay', millisecondsFrom(0));
  add('drop-replies <target...>', 'execute requests, but lose their replies', targets);
  add('heal', 'end all partitions, delays and lost replies', targets);
  waiting(
    add(
      'switchover [target]',
      'replace master or master:KEY as an operator does',
      ([target], { timeout }) => ({
        target,
        timeoutMs: timeout,
      }),
    ),
  );
  add('reset', 'restore the initial state: no faults, no data, the first roles', targets);
  waiting(add('wait-for-failover', 'wait until another server is the master', limit));
  waiting(add('wait-until-settled', 'wait until the running members agree and are in sync', limit));
  add('timeline', 'print the faults and the steps of failovers');
  add('topology', 'print the members with their roles and states');
}

async function send(
  { processes: { environment } }: Platform,
  givenUrl: string | undefined,
  name: string,
  body: object | undefined,
): Promise<Result> {
  const base = givenUrl ?? environment[URL_VARIABLE] ?? '';
  const token = environment[TOKEN_VARIABLE]?.trim() ?? '';
  if (base === '' || token === '')
    throw new LabError(
      'BAD_REQUEST',
      `Set ${URL_VARIABLE} and ${TOKEN_VARIABLE} as \`vedette up\` prints them`,
    );
  const url = `${base.includes('://') ? '' : 'http://'}${base.replace(/\/+$/, '')}/${name}`;
  if (!url.startsWith('http://') || !URL.canParse(url))
    throw new LabError('BAD_REQUEST', `${base} is neither HOST:PORT nor a URL with http://`);
  const { requestHttp } = await import('../../../base/platform/node/http-client.js');
  const headers = { authorization: `Bearer ${bytesFromText(token)}`, 'content-type': 'application/json' };
  const reply = await requestHttp(
    body === undefined ? 'GET' : 'POST',
    new URL(url),
    headers,
    JSON.stringify(body),
  ).catch((error: unknown) => {
    throw new LabError('BAD_REQUEST', `No topology answers at ${base}: ${systemErrorText(error)}`);
  });
  if (reply.status === 401)
    throw new LabError('BAD_REQUEST', `${base} refuses the token in ${TOKEN_VARIABLE}`);
  const result = parseResult(reply.body);
  if (result !== null && reply.status === 200) return result;
  throw new LabError('BAD_REQUEST', result?.error?.message ?? `${base} is not the control of a topology`);
}

function parseResult(body: string): Result | null {
  try {
    return JSON.parse(body) as Result | null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

function print(screen: OutputPrinter, result: Result): void {
  if (screen.isJson) return screen.json(result);
  const {
    master,
    members = master === undefined ? [] : [{ ...master, role: 'master' }],
    timeline = [],
  } = result;
  for (const { name, address, state, role } of members)
    screen.line(`${name.padEnd(10)}  ${address}  ${state.padEnd(7)}  ${role ?? ''}`.trimEnd());
  for (const entry of timeline) screen.line(`${screen.timeOfDay(entry.timeMs)}  ${describeEntry(entry)}`);
}

function describeEntry(entry: TimelineEntry): string {
  if (entry.kind === 'sighting')
    return `${entry.observer.padEnd(10)}  ${entry.event} ${entry.detail}`.trimEnd();
  if (entry.kind === 'failover') return `${entry.member.padEnd(10)}  ${entry.event.kind}`;
  if (entry.fault === 'heal') return `${'control'.padEnd(10)}  heal`;
  const subject =
    entry.fault === 'partition' ? `${entry.left.join(' ')} from ${entry.right.join(' ')}` : entry.member;
  const delay = entry.fault === 'slow' ? ` ${entry.delayMs} ms` : '';
  return `${'control'.padEnd(10)}  ${entry.fault} ${subject}${delay}`;
}
