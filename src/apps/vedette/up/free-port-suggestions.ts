/** Proposes other ports when those of a topology are in use, or in the system's range for outgoing connections. */
import type { Command } from 'commander';
import type { Platform } from '../../../base/platform/platform.js';
import { LabError } from '../../topologies/errors.js';
import { isInRange, ephemeralPorts } from '../../topologies/ports/ephemeral-ports.js';
import { isPortFree, LAST_PORT } from '../../topologies/ports/port-availability.js';
import { HOST, isPortCollision } from '../../topologies/topology.js';
import { wrap } from '../text-layout.js';
import { isGiven } from './saved-topology-options.js';

/** Distance between the first ports that are tried. */
const STEP = 100;
const ATTEMPTS = 20;

/** Options of the command line, and all ports that follow from them. */
export interface PortChoice {
  readonly options: string;
  readonly ports: readonly number[];
}

/** The ports to try instead of this one: some above it, then the default and some above that. */
export function portsNear(port: number, defaultPort: number): number[] {
  const from = (first: number): number[] =>
    Array.from({ length: ATTEMPTS }, (_, index) => first + index * STEP);
  return [...from(port + STEP), ...from(defaultPort)];
}

/** The first choice whose ports are all free and outside of the ephemeral range; null if there is none. */
export async function firstUsable<Choice extends PortChoice>(
  platform: Platform,
  choices: readonly Choice[],
): Promise<Choice | null> {
  const range = ephemeralPorts(platform.disk);
  for (const choice of choices) {
    const { ports } = choice;
    if (new Set(ports).size < ports.length) continue;
    if (ports.some((port) => port > LAST_PORT || isInRange(range, port))) continue;
    if ((await usedOf(platform, ports)).length === 0) return choice;
  }
  return null;
}

export async function usedOf(platform: Platform, ports: readonly number[]): Promise<number[]> {
  const areFree = await Promise.all(ports.map((port) => isPortFree(platform, HOST, port)));
  return ports.filter((_, index) => !areFree[index]);
}

/** A warning if some of the ports are in the ephemeral range; null if none is, or if no other choice is better. */
export async function ephemeralPortsWarning(
  platform: Platform,
  ports: readonly number[],
  others: readonly PortChoice[],
): Promise<string | null> {
  const range = ephemeralPorts(platform.disk);
  const exposed = ports.filter((port) => isInRange(range, port));
  const better = exposed.length === 0 ? null : await firstUsable(platform, others);
  if (better === null) return null;
  return wrap(
    `Warning: the system assigns ports from ${range.first} to ${range.last} to outgoing connections, ` +
      `so ${exposed.join(', ')} may be in use at the next start. Choose others, for example with ` +
      `${better.options}`,
  );
}

export function portChoiceOf(
  { port, exec }: { readonly port: number; readonly exec?: string },
  command: Command,
) {
  return { port, mayMove: exec !== undefined && !isGiven(command, 'port') };
}

/**
 * Starts a topology at the port of the flags. If the default ports are in use, a command of `--exec` gets free ones, because it
 * finds them in its variables.
 * @param start gets 0 for free ports
 */
export async function startAtPort<Started>(
  platform: Platform,
  { port, mayMove }: { readonly port: number; readonly mayMove: boolean },
  others: readonly PortChoice[],
  start: (port: number) => Promise<Started>,
): Promise<Started> {
  if (port === 0) return start(0);
  if (!mayMove) return withAdviceOnPorts(platform, others, () => start(port));
  try {
    return await start(port);
  } catch (error) {
    if (!isPortCollision(error)) throw error;
    return start(0);
  }
}

/** Starts a topology. If a port is in use, the error message names one of the other choices. */
export async function withAdviceOnPorts<Started>(
  platform: Platform,
  others: readonly PortChoice[],
  start: () => Promise<Started>,
): Promise<Started> {
  try {
    return await start();
  } catch (error) {
    if (!(error instanceof LabError) || error.code !== 'PORT_IN_USE') throw error;
    const free = await firstUsable(platform, others);
    const example = free === null ? '' : `, for example: ${commandLine(platform)} ${free.options}`;
    throw new LabError(error.code, `${error.message}\nChoose others with --port${example}`, { cause: error });
  }
}

/** The command that started this process, in a form to which an option can be added. */
function commandLine({ processes }: Pick<Platform, 'processes'>): string {
  const script = processes.environment.npm_lifecycle_event;
  if (script === undefined || script === 'npx') return 'vedette up ...';
  return script === 'start' ? 'npm start --' : `npm run ${script} --`;
}
