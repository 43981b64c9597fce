/** SENTINEL DEBUG and SIMULATE-FAILURE. */
import { isWord, toUpperAscii } from '../../base/resp/ascii.js';
import { parseSafeInteger } from '../../base/resp/numbers.js';
import type { Client } from '../../engine/server/clients/client.js';
import { PERIOD_NAMES } from '../timing-parameters.js';
import type { CrashPoint, Sentinel } from '../sentinel.js';
import { subcommand, type SubcommandGroup } from './subcommand.js';

export const debuggingSubcommands: SubcommandGroup = (sentinel) => [
  subcommand('debug', (client, request) => {
    const args = request.texts();
    if (args.length === 2) writePeriods(client, sentinel);
    else setPeriods(client, sentinel, args.slice(2));
  }),
  subcommand('simulate-failure', (client, request) => simulateFailure(client, sentinel, request.texts(2))),
];

export function writePeriods({ reply }: Client, { periods }: Pick<Sentinel, 'periods'>): void {
  reply.mapHeader(PERIOD_NAMES.length);
  for (const [name, key] of PERIOD_NAMES) {
    reply.bulk(toUpperAscii(name));
    reply.bulkInteger(periods[key]);
  }
}

function setPeriods({ reply }: Client, sentinel: Sentinel, args: readonly string[]): void {
  for (let i = 0; i < args.length; i += 2) {
    const found = PERIOD_NAMES.find(([name]) => isWord(args[i], name));
    if (found === undefined || i + 1 >= args.length)
      return reply.error(`ERR Unknown option or number of arguments for SENTINEL DEBUG '${args[i]}'`);
    const value = parseSafeInteger(args[i + 1]);
    if (Number.isNaN(value) || value <= 0)
      return reply.error(`ERR Invalid argument '${args[i + 1]}' for SENTINEL DEBUG '${args[i]}'`);
    sentinel.periods[found[1]] = value;
  }
  sentinel.rulesChanged();
  reply.ok();
}

const CRASHES: readonly (readonly [name: string, moment: CrashPoint, effect: string])[] = [
  ['crash-after-election', 'election', 'after being successfully elected as failover leader'],
  ['crash-after-promotion', 'promotion', 'after promoting the selected replica to master'],
];

/** The given flags replace the earlier ones. */
function simulateFailure({ reply }: Client, sentinel: Sentinel, args: readonly string[]): void {
  const points = new Set<CrashPoint>();
  for (const arg of args) {
    if (isWord(arg, 'help')) {
      reply.arrayHeader(CRASHES.length);
      for (const [name] of CRASHES) reply.bulk(name);
      return;
    }
    const crash = CRASHES.find(([name]) => isWord(arg, name));
    if (crash === undefined) return reply.error('ERR Unknown failure simulation specified');
    const [, point, effect] = crash;
    points.add(point);
    sentinel.log.warning(`Failure simulation: this Sentinel will crash ${effect}`);
  }
  sentinel.simulatedCrashes.clear();
  for (const point of points) sentinel.simulatedCrashes.add(point);
  reply.ok();
}
