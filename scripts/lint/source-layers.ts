/** The layers of src/. A module may import from its own directory and from lower layers. */
import { dirname, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const SOURCE = fileURLToPath(new URL('../../src', import.meta.url));

/** The layers inside a directory, lowest first. Its unlisted files compose these layers, and are above all of them. */
export const LAYERS: Readonly<Record<string, readonly (readonly string[])[]>> = {
  src: [
    ['base', 'failover'],
    ['client', 'data'],
    ['proxy', 'engine'],
    ['replication'],
    ['sentinel', 'cluster'],
    ['instance'],
    ['member'],
    ['operations'],
    ['apps'],
  ],
  'src/base': [['platform', 'text'], ['resp'], ['log', 'multiplexing'], ['config']],
  'src/data': [['kernels'], ['rdb'], ['keyspace'], ['value-types']],
  'src/engine': [['server'], ['commands'], ['scripting'], ['persistence'], ['key-transfer']],
  'src/instance': [['sessions', 'administration', 'migration'], ['launch']],
  'src/operations': [['check', 'monitoring'], ['backup', 'dashboard'], ['migration']],
  'src/member': [
    ['timeouts'],
    ['model'],
    ['decisions'],
    ['addresses', 'detours', 'directory'],
    ['components', 'peers'],
    ['access', 'admission', 'repair'],
    ['sentinel-port'],
    ['controllers', 'fitness'],
    ['liveness'],
    ['supervision'],
  ],
  'src/apps': [['vedette-cli', 'topologies'], ['vedette'], ['embedding']],
};

/** Directories of pure decisions, which import no other directory and no package but valibot. */
const PURE = ['failover'];

/** The names on the path from src/ to a file; null outside of src/. */
function segmentsOf(path: string): string[] | null {
  const segments = relative(SOURCE, path).split(/[\\/]/);
  return segments[0] === '..' ? null : segments;
}

/** The layer of a file or directory within `parent`; -1 for a directory that has none. */
export function layerOf(parent: string, name: string): number {
  const stem = name.replace(/\.[jt]s$/, '');
  const layer = LAYERS[parent].findIndex((names) => names.includes(stem));
  return layer === -1 && stem !== name ? Infinity : layer;
}

/** The reason why a file may not import a module; null: it may. */
export function importProblem(file: string, specifier: string): string | null {
  const from = segmentsOf(file);
  if (from === null) return null;
  const to = specifier.startsWith('.') ? segmentsOf(resolve(dirname(file), specifier)) : null;
  if (PURE.includes(from[0]) && to?.[0] !== from[0] && specifier !== 'valibot')
    return `src/${from[0]} is pure: it imports nothing from outside but valibot`;
  if (to === null) return specifier.startsWith('.') ? 'src/ imports no file from outside' : null;
  const depth = from.findIndex((name, index) => name !== to[index]);
  const parent = ['src', ...from.slice(0, depth)].join('/');
  if (!(parent in LAYERS)) return null;
  const names = [from[depth], to[depth]];
  const unlisted = names.find((name) => layerOf(parent, name) === -1);
  if (unlisted !== undefined) return `${parent}/${unlisted} has no layer (scripts/lint/source-layers.ts)`;
  const [importing, imported] = names.map((name) => layerOf(parent, name));
  if (imported < importing || importing === Infinity) return null;
  return `${parent}/${names[0]} may not import ${parent}/${names[1]}: dependencies point down (scripts/lint/source-layers.ts)`;
}
