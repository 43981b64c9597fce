/** Finds the lines of the user's files that keep a topology from starting, from failing over, or from accepting writes. */
import { elementsOf, fieldsOf } from '../../../client/reply.js';
import { quoteArg, toLowerAscii } from '../../../base/resp/ascii.js';
import { running } from '../control/roles.js';
import { LabError } from '../errors.js';
import type { Member } from '../member.js';
import type { SourceLine } from './config-file-reader.js';

export type Symptom = 'start' | 'failover' | 'writes';

/** All lines of the two files, also those that no member gets. */
export type Sources = Readonly<Record<'server' | 'sentinel', readonly SourceLine[]>>;

/** An entry of a member's ACL LOG. */
export interface Denial {
  readonly role: keyof Sources;
  readonly username: string;
  /** `auth`, `command`, `channel` or `key`. */
  readonly reason: string;
  readonly object: string;
}

export interface FailureEvidence {
  readonly symptom: Symptom;
  /** The error of the start, or the error replies to writes. */
  readonly message: string;
  readonly denials: readonly Denial[];
  /** The number of running sentinels; null in a topology without any. */
  readonly sentinels: number | null;
}

/** The commands that sentinels send to the servers, except those for which `rename-command` is already dropped. */
const SENTINEL_COMMANDS: Readonly<Record<Symptom, readonly string[]>> = {
  start: ['publish'],
  failover: ['slaveof', 'replicaof', 'config', 'multi', 'exec'],
  writes: [],
};
const LONG_SYNC_DELAY_S = 20;

/** Collects evidence from the running members, and returns a sentence for each blocking line, beginning with its file and line number. */
export async function findBlockingLines(
  sources: Sources | undefined,
  members: readonly Member[],
  symptom: Symptom,
  message = '',
): Promise<string[]> {
  if (sources === undefined) return [];
  // A member that does not respond contributes no evidence.
  const logs = await Promise.allSettled(symptom === 'writes' ? [] : running(members).map(denialsOf));
  const sentinels = members.filter(({ role }) => role === 'sentinel');
  return blockingLines(sources, {
    symptom,
    message,
    denials: logs.flatMap((log) => (log.status === 'fulfilled' ? log.value : [])),
    sentinels: sentinels.length === 0 ? null : running(sentinels).length,
  });
}

/** Adds the configuration lines that explain a failed start or switchover to its error. */
export async function withBlockingLines(
  error: unknown,
  sources: Sources | undefined,
  members: readonly Member[],
  symptom: Symptom,
): Promise<unknown> {
  if (!(error instanceof LabError)) return error;
  const lines = await findBlockingLines(sources, members, symptom, error.message);
  return lines.length === 0 ? error : new LabError(error.code, [error.message, ...lines].join('\n'));
}

async function denialsOf(member: Member): Promise<Denial[]> {
  return elementsOf(await member.call('ACL', 'LOG')).map((entry) => {
    const field = (name: string): string => fieldsOf(entry)?.get(name) ?? '';
    return {
      role: member.role,
      username: field('username'),
      reason: field('reason'),
      object: field('object'),
    };
  });
}

/** Describes the lines that the evidence points to. The sentences quote no values, which may be secret. Pure. */
export function blockingLines(sources: Sources, evidence: FailureEvidence): string[] {
  const { symptom, message, sentinels } = evidence;
  const found = new Map<SourceLine, string>();
  const blame = (line: SourceLine | undefined, why: string): void => {
    if (line !== undefined && !found.has(line)) found.set(line, `${line.location}: ${why}.`);
  };
  const setting = (name: string, isBlocking: (value: string) => boolean = () => true) => {
    const line = lastLine(sources.server, name) ?? lastLine(sources.server, name.replace('replica', 'slave'));
    return line !== undefined && isBlocking(toLowerAscii(line.args[1] ?? '')) ? line : undefined;
  };
  for (const [line, why] of evidence.denials.map((denial) => deniedBy(sources, denial, evidence.denials)))
    blame(line, why);
  for (const command of sentinels === null ? [] : SENTINEL_COMMANDS[symptom]) {
    const isReported = sources.sentinel.some(
      ({ args }) => args[1] === 'rename-command' && toLowerAscii(args[3] ?? '') === command,
    );
    const line = isReported ? undefined : lastLine(sources.server, 'rename-command', command);
    blame(line, `rename-command takes ${command.toUpperCase()} away from the sentinels`);
  }
  if (symptom === 'start') {
    blame(refusedLine(sources, message), 'the server refuses this line');
    if (/max number of clients/.test(message))
      blame(setting('maxclients'), 'maxclients leaves no room for the connections of the topology');
    blame(
      setting('repl-diskless-sync-delay', (seconds) => Number(seconds) >= LONG_SYNC_DELAY_S),
      'repl-diskless-sync-delay keeps the replicas waiting for their first synchronization',
    );
  } else if (symptom === 'failover' && sentinels === null) {
    blame(
      setting('cluster-replica-no-failover', (value) => value === 'yes'),
      'cluster-replica-no-failover forbids the replicas to take over',
    );
  } else if (symptom === 'failover') {
    const monitor = lastLine(sources.sentinel, 'sentinel', 'monitor');
    if (Number(monitor?.args[5]) > sentinels!)
      blame(monitor, `the ${sentinels} remaining sentinels cannot reach the quorum`);
  } else {
    if (/NOREPLICAS/.test(message)) {
      for (const name of ['min-replicas-to-write', 'min-replicas-to-acknowledge'])
        blame(
          setting(name, (count) => count !== '0'),
          `${name} needs more replicas than the master has`,
        );
    }
    if (/OOM/.test(message)) blame(setting('maxmemory'), 'maxmemory is reached');
  }
  return [...found.values()];
}

/** Only denied logins of replicas and sentinels matter, because those of an application do not block a topology. */
function deniedBy(
  { server, sentinel }: Sources,
  { role, username, reason }: Denial,
  all: readonly Denial[],
): [line: SourceLine | undefined, why: string] {
  const logins =
    role === 'server'
      ? [
          [lastLine(server, 'masteruser'), lastLine(server, 'masterauth')],
          [lastLine(sentinel, 'sentinel', 'auth-user'), lastLine(sentinel, 'sentinel', 'auth-pass')],
        ]
      : [[lastLine(sentinel, 'sentinel', 'sentinel-user'), lastLine(sentinel, 'sentinel', 'sentinel-pass')]];
  const used = logins.filter(([user]) => (user?.args.at(-1) ?? 'default') === username);
  const lines = role === 'server' ? server : sentinel;
  const user = lines.findLast(({ args }) => args[0] === 'user' && args[1] === username);
  if (reason !== 'auth') {
    const permissions = all
      .filter((each) => each.username === username && each.reason !== 'auth')
      .map((each) => (each.reason === 'command' ? `+${each.object}` : `the ${each.reason} ${each.object}`));
    return [
      used.length === 0 ? undefined : user,
      `the user ${quoteArg(username)} lacks ${[...new Set(permissions)].sort().join(', ')}`,
    ];
  }
  const right = lastLine(lines, 'requirepass')?.args[1];
  const isRight = (password: string): boolean => user?.args.includes(`>${password}`) ?? password === right;
  const wrong = used
    .map(([, password]) => password)
    .find((line) => line !== undefined && !isRight(line.args.at(-1)!));
  return [wrong, `the ${role}s refuse this password for the user ${quoteArg(username)}`];
}

/** Finds the line at which a server refused to start, from the quotation in the server's error message. */
function refusedLine({ server, sentinel }: Sources, message: string): SourceLine | undefined {
  const [, name, second] =
    />>> '([^\s']+) ?([^\s']*)/.exec(message) ?? /(user) (?:declaration|named) '([^']+)'/.exec(message) ?? [];
  if (name === undefined) return undefined;
  const lines = message.startsWith('sentinel') ? sentinel : server;
  return lastLine(lines, name, toLowerAscii(second)) ?? lastLine(lines, name);
}

function lastLine(lines: readonly SourceLine[], ...first: readonly string[]): SourceLine | undefined {
  return lines.findLast(({ args }) => first.every((word, index) => toLowerAscii(args[index] ?? '') === word));
}
