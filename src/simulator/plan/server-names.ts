/** The name of a data server tells in which group it starts. */

export const FIRST_GROUP = '1';
/** The process of the proxy. */
export const PROXY = 'proxy';

/** In a cluster `m2` and `r2-1` belong to one shard; other servers all belong to one group. */
export function groupOf(name: string): string {
  return /^[mr](\d+)/.exec(name)?.[1] ?? FIRST_GROUP;
}

export function isInFirstGroup(name: string): boolean {
  return groupOf(name) === FIRST_GROUP;
}
