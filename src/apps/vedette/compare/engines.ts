/** The engines of a comparison: finds the Redis and Valkey executables that the options name, and labels them. */
import type { Platform } from '../../../base/platform/platform.js';
import { programOf, type Engine } from '../../topologies/programs.js';
import { findStockEngine, productOf, type Product } from '../../topologies/stock-executables.js';
import type { EngineName } from '../option-values.js';
import type { NamedEngine } from './settings.js';

export interface EngineFlags {
  readonly engine: readonly EngineName[];
  readonly stockBin?: readonly string[];
}

/** `stock` stands for one engine for each `--stock-bin`. @throws LabError NOT_STARTED */
export async function findEngines(
  platform: Platform,
  { engine: names, stockBin = [] }: EngineFlags,
): Promise<NamedEngine[]> {
  const found = names.flatMap((name): Engine[] => {
    if (name === 'vedette') return [name];
    if (name !== 'stock' || stockBin.length === 0) return [findStockEngine(platform, name, stockBin)];
    return stockBin.map((directory) => findStockEngine(platform, name, [directory]));
  });
  const distinct = new Map(found.map((engine) => [programOf(engine, 'server'), engine]));
  const engines = await Promise.all(
    [...distinct.values()].map(async (engine): Promise<NamedEngine> =>
      engine === 'vedette'
        ? { name: engine, engine }
        : { name: 'stock', engine, product: await productOf(platform, engine) },
    ),
  );
  return labeled(engines);
}

/** Gives the stock engines labels, unless Redis is the only one. Two builds of one version get numbers. */
function labeled(engines: readonly NamedEngine[]): NamedEngine[] {
  const products = engines.flatMap(({ product }) => product ?? []);
  if (products.length === 1 && products[0].name === 'Redis') return [...engines];
  const titleOf = ({ name, version }: Product): string => `${name} ${version}`;
  return engines.map((engine) => {
    const { product } = engine;
    if (product === undefined) return engine;
    const alike = products.filter((other) => titleOf(other) === titleOf(product));
    return {
      ...engine,
      label: titleOf(product) + (alike.length > 1 ? ` #${alike.indexOf(product) + 1}` : ''),
    };
  });
}
