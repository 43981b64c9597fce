/** Replaces methods and getters of the product's classes for the time of a mutation. */

/** A replaced method or getter. */
export interface Patch {
  readonly name: string;
  /** Whether the replacement has been called. */
  isReached: boolean;
  remove(): void;
}

type Callable = (this: unknown, ...args: unknown[]) => unknown;

function replaceProperty(
  prototype: object,
  name: PropertyKey,
  part: 'value' | 'get',
  replace: (original: Callable) => Callable,
): Patch[] {
  const descriptor = Object.getOwnPropertyDescriptor(prototype, name);
  const fullName = `${prototype.constructor.name}.${String(name)}`;
  // The compiler does not check the names of private methods.
  if (descriptor?.[part] === undefined) throw new Error(`There is no ${fullName} to patch`);
  const replacement = replace(descriptor[part] as Callable);
  const applied: Patch = {
    name: fullName,
    isReached: false,
    remove: () => Object.defineProperty(prototype, name, descriptor),
  };
  Object.defineProperty(prototype, name, {
    ...descriptor,
    [part](this: unknown, ...args: unknown[]) {
      applied.isReached = true;
      return replacement.apply(this, args);
    },
  });
  return [applied];
}

/** Replaces a method of a class. */
export function patch<Class extends object, Name extends keyof Class>(
  { prototype }: { readonly prototype: Class },
  name: Name,
  replace: (original: Class[Name]) => Class[Name],
): Patch[] {
  return replaceProperty(
    prototype,
    name,
    'value',
    (original) => replace(original as Class[Name]) as Callable,
  );
}

/** Replaces a getter of a class. */
export function patchGetter<Class extends object, Name extends keyof Class>(
  { prototype }: { readonly prototype: Class },
  name: Name,
  get: () => Class[Name],
): Patch[] {
  return replaceProperty(prototype, name, 'get', () => get);
}

/** As {@link patchGetter}, with the value of the original getter. */
export function wrapGetter<Class extends object, Name extends keyof Class>(
  { prototype }: { readonly prototype: Class },
  name: Name,
  replace: (original: Class[Name], self: Class) => Class[Name],
): Patch[] {
  return replaceProperty(
    prototype,
    name,
    'get',
    (original) =>
      function (this: unknown) {
        return replace(original.call(this) as Class[Name], this as Class);
      },
  );
}

/** Joins several patches to one fault. */
export function all(...patches: readonly Patch[][]): Patch[] {
  return patches.flat();
}
