/** Makes recorded files independent of the ports that their servers had. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../support/ports.js';

const BUS_PORT_DISTANCE = 10_000;
const PORT = /(?<=127\.0\.0\.1[: ]|^port )(\d+)(@\d+)?/gm;

/**
 * Replaces the ports in the text files of a copy with reserved ones, because other programs may use the recorded ports.
 * Returns the new port for each recorded one.
 */
export async function moveToFreePorts(directory: string): Promise<ReadonlyMap<number, number>> {
  const texts = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.(conf|json)$/.test(name))
    .map((name) => ({ path: join(directory, name), text: readFileSync(join(directory, name), 'utf8') }));
  const recorded = new Set(
    texts.flatMap(({ text }) => [...text.matchAll(PORT)].map(([, port]) => Number(port))),
  );
  const free = await freePorts(recorded.size, BUS_PORT_DISTANCE);
  const ports = new Map([...recorded].map((port, index) => [port, free[index]]));
  for (const { path, text } of texts) {
    const moved = text.replace(PORT, (_, port: string, bus: string | undefined) => {
      const newPort = ports.get(Number(port))!;
      return bus === undefined ? String(newPort) : `${newPort}@${newPort + BUS_PORT_DISTANCE}`;
    });
    writeFileSync(path, moved);
  }
  return ports;
}

/** Id, master, epoch and slots of each node: addresses and times change with the restart. */
export function nodesWithSlots(text: string): string[] {
  return text
    .trim()
    .split('\n')
    .map((line) => line.split(' '))
    .map(([id, , , master, , , epoch, , ...slots]) => [id, master, epoch, ...slots].join(' '))
    .sort();
}
