/** Asserts a condition that only a bug in this code can break. Bad input from peers and files is rejected, never asserted. */
export function invariant(holds: boolean, rule: string): asserts holds {
  if (!holds) throw new Error(`durable group: broken invariant: ${rule}`);
}
