/** Finds the executables of Redis and Valkey, in a directory or on the PATH, and identifies their product and version. */
import type { Platform } from '../../base/platform/platform.js';
import { hasProgram, searchPath } from '../../base/platform/search-path.js';
import { LabError } from './errors.js';
import { programOf, type Engine } from './programs.js';

/** `stock` is Redis, or Valkey where there is no Redis. */
export const STOCK_NAMES = ['stock', 'redis', 'valkey'] as const;
export type StockName = (typeof STOCK_NAMES)[number];

export interface Product {
  /** `Redis`, `Valkey`, or the name that another compatible server prints. */
  readonly name: string;
  readonly version: string;
}

type Machine = Pick<Platform, 'disk' | 'processes'>;

/**
 * Searches the directories, then the PATH.
 * @throws LabError NOT_STARTED if a directory has no server, or if the named server is not found
 */
export function findStockEngine(
  { disk, processes }: Machine,
  name: StockName,
  directories: readonly string[],
): Engine {
  const has = (location: string, prefix: string): boolean => hasProgram(disk, location, `${prefix}-server`);
  const empty = directories.find((location) => !has(location, 'redis') && !has(location, 'valkey'));
  if (empty !== undefined)
    throw new LabError('NOT_STARTED', `There is no redis-server or valkey-server in ${empty}`);
  const path = searchPath(processes);
  const locations = name === 'stock' && directories.length > 0 ? directories : [...directories, ...path];
  const prefixes = name === 'stock' ? ['redis', 'valkey'] : [name];
  for (const prefix of prefixes) {
    const candidates = locations.filter((each) => has(each, prefix));
    // Valkey also installs links with the names of Redis.
    const realRedis = name === 'redis' ? candidates.find((each) => !has(each, 'valkey')) : undefined;
    const location = realRedis ?? candidates[0];
    if (location === undefined) continue;
    // Absolute paths, because each member runs in a directory of its own.
    const start = disk.absolutePath(`${location}/${prefix}`);
    return { server: `${start}-server`, sentinel: `${start}-sentinel` };
  }
  const programs = prefixes.map((prefix) => `${prefix}-server`).join(' or ');
  throw new LabError(
    'NOT_STARTED',
    `There is no ${programs} on the PATH. Specify its directory with --stock-bin`,
  );
}

/**
 * Identifies the product from the server's `--version`. The file name is not enough, because `redis-server` may be a link to Valkey.
 * @throws LabError NOT_STARTED if the program does not start
 */
export function productOf({ processes }: Machine, engine: Engine): Promise<Product> {
  const program = programOf(engine, 'server');
  return new Promise((resolve, reject) => {
    let output = '';
    const onOutput = (_source: string, text: string): void => {
      output += text;
    };
    processes.spawn(program, ['--version'], { onOutput }, (error) => {
      if (error === null) resolve(parseProduct(output));
      else reject(new LabError('NOT_STARTED', `${program} does not start: ${error.message}`));
    });
  });
}

export function isAtLeast(product: Product | undefined, name: string, major: number, minor: number): boolean {
  const [productMajor = 0, productMinor = 0] = product?.version.split('.').map(Number) ?? [];
  return (
    product?.name === name && (productMajor > major || (productMajor === major && productMinor >= minor))
  );
}

/** Valkey 7.2 prints `Server v=7.2.5` without a name. */
function parseProduct(versionText: string): Product {
  const [, name = 'Valkey', version] = /^(?:(\S+) )?server v=(\S+)/im.exec(versionText) ?? [];
  return version === undefined ? { name: 'Server', version: 'unknown' } : { name, version };
}
