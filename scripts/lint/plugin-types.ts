/** The types of oxlint's rules, which it exports only through its tester. */
import type { RuleTester } from 'oxlint/plugins-dev';

export type Rule = Parameters<RuleTester['run']>[1];
type Context = Parameters<NonNullable<Rule['create']>>[0];

export type Node = NonNullable<ReturnType<Context['sourceCode']['getNodeByRangeIndex']>>;
export type NodeOf<Type extends Node['type']> = Node & { readonly type: Type };

/** The name of an identifier; undefined for any other node. */
export function nameOf(node: Node | null | undefined): string | undefined {
  return node?.type === 'Identifier' || node?.type === 'PrivateIdentifier' ? node.name : undefined;
}
