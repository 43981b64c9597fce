/** Empties Vedette's variables from this process's environment for a child, because they may name a real deployment. */
export function withoutInherited(
  environment: Readonly<Record<string, string | undefined>>,
): Record<string, string> {
  const names = Object.keys(environment).filter((name) => name.startsWith('VEDETTE_'));
  return Object.fromEntries(names.map((name) => [name, '']));
}
