/** The member name and the desired membership (`wish`) with which a member of `vedette serve` starts its server or its witness. */
import * as v from 'valibot';
import { validItems } from './json-schemas.js';

export interface DesiredMembers {
  /** The members that are to vote, in ascending order. */
  readonly names: readonly string[];
  /** The version of the cluster's layout from which the names come. It is 0 for the names of `--members`. */
  readonly version: number;
}

export interface MemberDeclaration {
  readonly name: string;
  readonly wish: DesiredMembers;
}

export const nameListShape = v.object({ names: validItems(v.string()), version: v.number() });
export const declarationShape = v.object({ name: v.string(), wish: nameListShape });
