/** The layers of src/, from the lowest to the highest. A folder may import itself and folders of lower layers. */
import { dirname, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const SOURCE = fileURLToPath(new URL('../src', import.meta.url));

export const LAYERS = [
  ['platform'],
  ['failover'],
  ['resp'],
  ['log'],
  ['config'],
  ['client', 'sharing'],
  ['proxy'],
  ['kernels'],
  ['rdb'],
  ['keyspace'],
  ['value-types'],
  ['server'],
  ['commands'],
  ['scripting'],
  ['persistence'],
  ['replication'],
  ['migration', 'sessions', 'administration'],
  ['sentinel', 'cluster'],
  ['launch'],
  ['cli', 'check', 'monitoring'],
  ['backup'],
  ['topologies', 'page', 'serve'],
  ['tool', 'simulator'],
  ['embedding'],
  ['index.ts'],
];

/** The layers inside src/serve/. Its other files compose the member, and are above all of these. */
const SERVE_LAYERS = [
  ['times'],
  ['model'],
  ['decisions'],
  ['addresses', 'folder'],
  ['parts', 'peers'],
  ['access', 'copies', 'repair'],
  ['sentinel-port'],
  ['keepers', 'fitness'],
  ['silence'],
];

/** Folders of pure decisions, which import no other folder and no package. */
const PURE = ['failover'];

/** The folder directly below src/ that a path belongs to; null outside of src/. */
export function folderOf(path) {
  const [folder] = relative(SOURCE, path).split(/[\\/]/);
  return folder === '..' || folder === '' ? null : folder.replace(/\.js$/, '.ts');
}

export function layerOf(folder) {
  return LAYERS.findIndex((layer) => layer.includes(folder));
}

/** The reason why a file may not import a module; null: it may. */
export function importProblem(file, specifier) {
  const from = folderOf(file);
  if (from === null) return null;
  const to = specifier.startsWith('.') ? folderOf(resolve(dirname(file), specifier)) : specifier;
  if (to === from) return from === 'serve' ? problemInServe(file, resolve(dirname(file), specifier)) : null;
  if (PURE.includes(from)) return `src/${from} is pure: it imports nothing from outside`;
  if (!specifier.startsWith('.') || to === null) return null;
  if (layerOf(to) < layerOf(from)) return null;
  return `src/${from} may not import src/${to}: dependencies point down (scripts/source-layers.mjs)`;
}

function problemInServe(file, imported) {
  const [from, to] = [file, imported].map(placeInServe);
  const unknown = [from, to].find(({ layer }) => layer === -1);
  if (unknown !== undefined) return `src/serve/${unknown.name} has no layer (scripts/source-layers.mjs)`;
  if (from.name === to.name || to.layer < from.layer || from.layer === SERVE_LAYERS.length) return null;
  return `src/serve/${from.name} may not import src/serve/${to.name}: dependencies point down (scripts/source-layers.mjs)`;
}

function placeInServe(path) {
  const [, first, ...below] = relative(SOURCE, path).split(/[\\/]/);
  const name = first.replace(/\.[jt]s$/, '');
  const layer = SERVE_LAYERS.findIndex((names) => names.includes(name));
  return { name, layer: layer === -1 && below.length === 0 ? SERVE_LAYERS.length : layer };
}
