/** A deliberate fault in the product that the simulator must find. */
import type { AnyPlan } from '../../src/simulator/plan/plan.js';

export interface Mutation {
  readonly name: string;
  /** Applies the fault. Returns a function that removes it. */
  readonly apply: () => () => void;
  /** The plan that must show the fault with one of the first `seeds` seeds. */
  readonly plan: (seed: string) => AnyPlan;
  readonly seeds: number;
  /** The mutation takes seconds and is checked only on demand. */
  readonly isSlow?: true;
  /** The rules that may be reported as broken. */
  readonly rules: readonly string[];
}

/** Replaces a method of a class until the returned function is called. */
export function patch<Class, Name extends keyof Class>(
  { prototype }: { readonly prototype: Class },
  name: Name,
  replace: (original: Class[Name]) => Class[Name],
): () => void {
  const original = prototype[name];
  prototype[name] = replace(original);
  return () => {
    prototype[name] = original;
  };
}

/** Replaces a getter of a class until the returned function is called. */
export function patchGetter<Class, Name extends keyof Class>(
  { prototype }: { readonly prototype: Class },
  name: Name,
  get: () => Class[Name],
): () => void {
  const original = Object.getOwnPropertyDescriptor(prototype, name)!;
  Object.defineProperty(prototype, name, { ...original, get });
  return () => Object.defineProperty(prototype, name, original);
}

/** As {@link patchGetter}, with the value of the original getter. */
export function wrapGetter<Class extends object, Name extends keyof Class>(
  { prototype }: { readonly prototype: Class },
  name: Name,
  replace: (original: Class[Name], self: Class) => Class[Name],
): () => void {
  const descriptor = Object.getOwnPropertyDescriptor(prototype, name)!;
  Object.defineProperty(prototype, name, {
    ...descriptor,
    get(this: Class) {
      return replace(descriptor.get!.call(this) as Class[Name], this);
    },
  });
  return () => Object.defineProperty(prototype, name, descriptor);
}

/** Joins the functions that remove several patches. */
export function all(...removals: readonly (() => void)[]): () => void {
  return () => removals.forEach((remove) => remove());
}
