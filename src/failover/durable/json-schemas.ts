/**
 * The valibot schemas from which the JSON of a durable group is read: its records, answers and files.
 *
 * Every release has stored or sent these, so an unknown field is ignored, and an invalid optional one counts as absent.
 */
import * as v from 'valibot';
import { parseMemberId, parseTerm } from './term.js';

type Shape<Value> = v.GenericSchema<unknown, Value>;

export const countShape = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
export const flagShape = v.fallback(v.boolean(), false);
export const memberIdShape = textOf(parseMemberId);
export const memberIdsShape = v.fallback(validItems(memberIdShape), []);
export const termShape = textOf(parseTerm);
export const historyShape = v.object({ term: termShape, offset: countShape });

/** The schema of a string for which `parse` does not return null. */
export function textOf<Value>(parse: (text: string) => Value | null): Shape<Value> {
  return v.pipe(
    v.string(),
    v.rawTransform(({ dataset, addIssue, NEVER }) => {
      const value = parse(dataset.value);
      if (value === null) addIssue();
      return value ?? NEVER;
    }),
  );
}

/** Undefined if the value is absent or invalid. */
export function lenient<Value>(shape: Shape<Value>) {
  return v.fallback(v.optional(shape), undefined);
}

export function validItems<Value>(shape: Shape<Value>): Shape<Value[]> {
  return v.pipe(
    v.array(lenient(shape)),
    v.transform((items) => items.filter((item) => item !== undefined)),
  );
}

export function decodeJson<Value>(text: string, shape: Shape<Value>): Value | null {
  try {
    const result = v.safeParse(shape, JSON.parse(text), { abortEarly: true });
    return result.success ? result.output : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}
