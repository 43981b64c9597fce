/**
 * Replaces methods and getters of the product's classes for the time of a mutation. The compiler checks each name and signature, so
 * that a rename fails `npm run check`. It allows a private member in brackets, and checks it there too: `(self) => self['check']`.
 */

/** A replaced method or getter. */
export interface Patch {
  readonly name: string;
  /** Whether the replacement has been called. */
  isReached: boolean;
  remove(): void;
}

type Callable = (this: unknown, ...args: unknown[]) => unknown;

/** Names a member by reading it. */
type Selector<Class, Member> = (self: Class) => Member;

function selectedName<Class>(select: Selector<Class, unknown>): PropertyKey {
  return select(new Proxy({}, { get: (_, name) => name }) as Class) as PropertyKey;
}

function replaceProperty(
  prototype: object,
  name: PropertyKey,
  part: 'value' | 'get',
  replace: (original: Callable) => Callable,
): Patch[] {
  const descriptor = Object.getOwnPropertyDescriptor(prototype, name);
  const fullName = `${prototype.constructor.name}.${String(name)}`;
  // The compiler also accepts a member that is inherited, or is a field.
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

/** As {@link patch}, for a private method. */
export function patchPrivate<Class extends object, Method>(
  { prototype }: { readonly prototype: Class },
  select: Selector<Class, Method>,
  replace: (original: NoInfer<Method>) => NoInfer<Method>,
): Patch[] {
  return replaceProperty(
    prototype,
    selectedName(select),
    'value',
    (original) => replace(original as Method) as Callable,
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

/** As {@link patchGetter}, for a private getter. */
export function patchPrivateGetter<Class extends object, Value>(
  { prototype }: { readonly prototype: Class },
  select: Selector<Class, Value>,
  get: () => NoInfer<Value>,
): Patch[] {
  return replaceProperty(prototype, selectedName(select), 'get', () => get);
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

/** Sets a field of one object, also a read-only or private one. */
export function overwrite<Owner extends object, Value>(
  owner: Owner,
  select: Selector<Owner, Value>,
  value: NoInfer<Value>,
): void {
  Object.defineProperty(owner, selectedName(select), {
    value,
    writable: true,
    enumerable: true,
    configurable: true,
  });
}

/** Joins several patches to one fault. */
export function all(...patches: readonly Patch[][]): Patch[] {
  return patches.flat();
}
