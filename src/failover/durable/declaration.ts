/** The name and the wish with which a member of `vedette serve` starts its server or its witness. */
import { isObject } from './json-object.js';

export interface NameList {
  /** The members that are to vote, in ascending order. */
  readonly names: readonly string[];
  /** The version of the cluster's layout from which the names come. It is 0 for the names of `--members`. */
  readonly version: number;
}

export interface Declaration {
  readonly name: string;
  readonly wish: NameList;
}

export function readNameList(value: unknown): NameList | undefined {
  if (!isObject(value) || !Array.isArray(value.names) || typeof value.version !== 'number') return undefined;
  const names = value.names.filter((name) => typeof name === 'string');
  return { names, version: value.version };
}

export function readDeclaration(value: unknown): Declaration | undefined {
  if (!isObject(value) || typeof value.name !== 'string') return undefined;
  const wish = readNameList(value.wish);
  return wish && { name: value.name, wish };
}
