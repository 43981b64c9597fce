/** JSON from a file or a peer, checked by valibot. Unknown fields are kept, because a later release may add some. */
import * as v from 'valibot';

export type Shape<Value> = v.GenericSchema<Value>;

/** The type of the values that a shape accepts. */
export type Shaped<Schema extends v.GenericSchema> = Frozen<v.InferOutput<Schema>>;
type Frozen<Value> = { readonly [Key in keyof Value]: FrozenField<Value[Key]> };
type FrozenField<Value> = Value extends string ? Value : Frozen<Value>;

export const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
/** An id or a digest. It can be written into a configuration file without quotes. */
export const hex = v.pipe(v.string(), v.regex(/^[0-9a-f]{1,64}$/));
export const addressList = v.array(v.object({ host: v.string(), port: v.number() }));

export function parseJson<Value>(text: string, shape: Shape<Value>): Value | null {
  try {
    const value: unknown = JSON.parse(text);
    return v.is(shape, value) ? value : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}
