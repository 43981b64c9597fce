/** Starts members from recorded directories. Virtual machines get the recorded addresses, so this is an upgrade in place. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { CORRUPTIBLE_FILES, readFiles } from '../simulator/serve/file-corruption.js';
import { DIRECTORY, ServedWorld, type ServedOptions } from '../simulator/serve/served-world.js';
import { untilReady } from '../support/served-calls.js';

/** A time after each release, and before the recorded keys expire. */
const START_MS = Date.UTC(2090, 0);

export interface RecordedMembers extends Pick<ServedOptions, 'isCluster' | 'shardCount' | 'directives'> {
  readonly port: number;
  /** The numbers of the members with data. */
  readonly holders: readonly number[];
}

export const hostOf = (number: number): string => `127.0.7.${number}`;

export function numbersIn(directory: string): number[] {
  return readdirSync(directory).map(Number).filter(Number.isInteger);
}

export function filesIn(directory: string): string[] {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => statSync(join(directory, name)).isFile());
}

/** Creates the machine with this address, and copies a recorded directory to its disk. */
export function installMachine(world: ServedWorld, host: string, from: string, to: string): void {
  const { virtualWorld } = world;
  virtualWorld.host(host).switchOff();
  virtualWorld.changeAddress(host, host);
  for (const name of filesIn(from))
    virtualWorld.host(host).disk.put(join(to, name), readFileSync(join(from, name), 'latin1'));
}

/** Since 0.3.0 a vote names its own file and the log by their identities on the disk, and does not count in a copy. */
function makeOriginal(world: ServedWorld, host: string): void {
  const { disk } = world.virtualWorld.host(host);
  const idOf = (path: string): string => disk.identity(path)!.id;
  const logs = [...readFiles(world, host, CORRUPTIBLE_FILES.log).keys()];
  for (const [path, text] of readFiles(world, host, CORRUPTIBLE_FILES.vote)) {
    const withOrigin = text.replace(/(?<="origin": ")[^"]*/, `<${idOf(dirname(path))} ${idOf(path)}>`);
    disk.put(
      path,
      withOrigin.replace(/(?<="log": ")[^"]*/, () =>
        idOf(logs.find((log) => log.startsWith(dirname(path)))!),
      ),
    );
  }
}

export function startedFrom(directory: string, recorded: RecordedMembers): ServedWorld {
  const { port, holders, isCluster, shardCount, directives } = recorded;
  const world = new ServedWorld({ startMs: START_MS });
  const numbers = numbersIn(directory);
  const nameOf = (number: number): string => `${hostOf(number)}:${port}`;
  for (const number of numbers) {
    installMachine(world, hostOf(number), join(directory, String(number)), DIRECTORY);
    makeOriginal(world, hostOf(number));
  }
  const members = holders.map(nameOf);
  const witnesses = numbers.filter((number) => !holders.includes(number)).map(nameOf);
  const options = { members, witnesses, isCluster, shardCount, directives };
  for (const number of numbers) world.start(hostOf(number), { ...options, self: nameOf(number) });
  untilReady(world, numbers.map(hostOf));
  return world;
}
