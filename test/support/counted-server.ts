/**
 * A build of the server that counts its work, so that tests can judge costs without a clock. Each call of a function and each
 * step of a loop is one unit. Built-in functions that walk through an array, a string or a buffer are charged by its length.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { buildSync } from 'esbuild';
import { parseAst } from 'rolldown/parseAst';
import type { ServerConfig } from '../../src/base/config/server-config.js';
import type { startService } from '../../src/instance/launch/start-service.js';
import type { composeDataServer } from '../../src/instance/launch/data-server.js';
import type { VirtualWorld } from '../../src/base/platform/virtual/index.js';
import { hasWeakHash } from '../../src/base/resp/bytes-map.js';

const ROOT = resolve(import.meta.dirname, '../..');
const ENTRY = `
  export { ServerConfig } from './dist/base/config/server-config.js';
  export { composeDataServer } from './dist/instance/launch/data-server.js';
  export { startService } from './dist/instance/launch/start-service.js';
  export { VirtualWorld } from './dist/base/platform/virtual/index.js';`;

/** A built-in function handles this many bytes in the time of one unit. */
const BYTES_PER_UNIT = 16;
const LOOPS = /^(For|ForIn|ForOf|While|DoWhile)Statement$/;
/** Methods that may walk through their whole array. */
const WALKING = new Set(['includes', 'indexOf', 'lastIndexOf', 'splice', 'unshift', 'reverse', 'join']);
/** Methods and functions that fill their result. */
const COPYING = new Set([
  'slice',
  'concat',
  'from',
  'alloc',
  'latin1Slice',
  'toSpliced',
  'toReversed',
  'copy',
]);

export class Work {
  units = 0;
  /** The most keys with a predictable hash that one Map or Set has got. Each access to such a key walks through all of them. */
  maxWeakKeys = 0;
  private readonly weakKeys = new WeakMap<object, Set<string>>();

  walk<T>(value: T): T {
    if (Array.isArray(value)) this.units += value.length;
    else if (value instanceof Set || value instanceof Map) this.units += value.size;
    return value;
  }

  /** @param result an array, a string, a buffer, or a number of bytes */
  copied<T>(result: T): T {
    if (typeof result === 'number') this.units += result / BYTES_PER_UNIT;
    else if (typeof result === 'string' || result instanceof Uint8Array)
      this.units += result.length / BYTES_PER_UNIT;
    return this.walk(result);
  }

  recordKey(collection: object, key: unknown): void {
    if (typeof key !== 'string' || !hasWeakHash(key)) return;
    const keys = (this.weakKeys.get(collection) ?? new Set<string>()).add(key);
    this.weakKeys.set(collection, keys);
    this.maxWeakKeys = Math.max(this.maxWeakKeys, keys.size);
  }
}

export interface CountedServer {
  readonly work: Work;
  readonly ServerConfig: typeof ServerConfig;
  readonly VirtualWorld: typeof VirtualWorld;
  readonly composeDataServer: typeof composeDataServer;
  readonly startService: typeof startService;
}

export function buildCountedServer(): CountedServer {
  return buildCounted(ENTRY);
}

/** @param entry a module that exports parts of `dist/` */
export function buildCounted<Exports>(entry: string): Exports & { readonly work: Work } {
  const { text } = buildSync({
    stdin: { contents: entry, resolveDir: ROOT },
    bundle: true,
    platform: 'node',
    format: 'cjs',
    packages: 'external',
    charset: 'ascii',
    write: false,
  }).outputFiles[0];
  const source = `exports.load = (work$, require, module) => {
    class Map extends globalThis.Map { set(key, value) { work$.recordKey(this, key); return super.set(key, value); } }
    class Set extends globalThis.Set { add(key) { work$.recordKey(this, key); return super.add(key); } }
    ${withCounters(text)}
    return module.exports;
  };`;
  const directory = mkdtempSync(join(tmpdir(), 'vedette-counted-'));
  try {
    const path = join(directory, 'server.cjs');
    writeFileSync(path, source);
    const require = createRequire(join(ROOT, 'package.json'));
    const { load } = require(path) as { load: (...args: unknown[]) => Exports };
    const work = new Work();
    return { ...load(work, require, {}), work };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

interface SyntaxNode {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly name?: string;
  readonly optional?: boolean;
  readonly body?: SyntaxNode;
  readonly callee?: SyntaxNode;
  readonly object?: SyntaxNode;
  readonly property?: SyntaxNode;
  readonly argument?: SyntaxNode;
}

function withCounters(source: string): string {
  /** In the order of the source. An outer node opens first and closes last. */
  const insertions: [number, string][] = [];
  const visit = (node: SyntaxNode, parent: SyntaxNode | null, isInChain: boolean): void => {
    const [before, after] = isInChain ? ['', ''] : counterAround(node, parent);
    if (before !== '') insertions.push([node.start + (after === '' ? 1 : 0), before]);
    // A call around a part of `a?.b.c` would end the chain.
    const goesOn =
      node.type === 'ChainExpression' || (isInChain && /^(Call|Member)Expression$/.test(node.type));
    for (const child of Object.values(node).flat() as (SyntaxNode | null)[]) {
      if (typeof child?.type === 'string') visit(child, node, goesOn);
    }
    if (after !== '') insertions.push([node.end, after]);
  };
  for (const statement of parseAst(source).body) visit(statement as SyntaxNode, null, false);
  insertions.sort(([a], [b]) => a - b);
  const pieces = insertions.map(
    ([at, text], index) => source.slice(insertions[index - 1]?.[0] ?? 0, at) + text,
  );
  return pieces.join('') + source.slice(insertions.at(-1)![0]);
}

/** The texts before and after a node. A text alone goes inside the opening brace of a block. */
function counterAround(node: SyntaxNode, parent: SyntaxNode | null): [string, string] {
  if (parent?.body === node && (LOOPS.test(parent.type) || parent.type.includes('Function'))) {
    if (node.type === 'BlockStatement') return ['work$.units++;', ''];
    return LOOPS.test(parent.type) ? ['{work$.units++;', '}'] : ['(work$.units++,', ')'];
  }
  const isWalked =
    parent?.object === node && node.type !== 'Super' && WALKING.has(parent.property?.name ?? '');
  if (isWalked || parent?.type === 'SpreadElement') return [' work$.walk(', ')'];
  const isCopy = node.type === 'CallExpression' && COPYING.has(node.callee?.property?.name ?? '');
  return isCopy ? [' work$.copied(', ')'] : ['', ''];
}
