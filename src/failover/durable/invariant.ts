/** Checks a state that only a fault in this code can break. Input from peers and files is refused, and never asserted. */
export function invariant(holds: boolean, rule: string): asserts holds {
  if (!holds) throw new Error(`durable group: broken invariant: ${rule}`);
}
