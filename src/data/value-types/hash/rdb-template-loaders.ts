/**
 * Loads the hashes of Redis 8.10 whose names and values lie apart. They become ordinary hashes.
 *
 * A snapshot defines each template once, after opcode 242: its id, the number of fields, and their names. Its hashes have the types
 * 30 and 32, which name a template by its id (rdb/format.ts). The types 29 and 31 of DUMP carry the names themselves: 0 and a
 * listpack, or 1, their number and a string for each. The id in the listpack of type 29 means nothing. Redis sends `HIMPORT SET` to
 * its replicas as a RESTORE without a checksum.
 */
import type { Value } from '../../keyspace/value.js';
import type { CompactElements } from '../../rdb/compact-elements.js';
import { readListpack } from '../../rdb/compact-encodings.js';
import { corrupt } from '../../rdb/errors.js';
import { ValueTypeCode } from '../../rdb/format.js';
import { FieldNames } from '../../rdb/hash-templates.js';
import type { RdbInput } from '../../rdb/input.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import { distinct } from '../rdb-collection-loading.js';
import type { LoadStep, ValueType } from '../value-type.js';
import { Hash } from './hash.js';

/** The forms in which a hash carries its own field names. */
const NAMES_IN_LISTPACK = 0;
const NAMES_AS_STRINGS = 1;

const loadedField = new ByteRange();
const loadedValue = new ByteRange();

export const templateLoaders: ValueType['loaders'] = {
  [ValueTypeCode.TemplateListpack]: (value) =>
    afterNames(inlineNames(), (names) => (input) => fill(value, names, readValues(input))),
  [ValueTypeCode.TemplateListpackById]: (value) => (input) => {
    const values = readValues(input);
    return fill(value, namesOfTemplate(input, values.safeIntegerAt(0)), values);
  },
  [ValueTypeCode.TemplateStrings]: (value) => afterNames(inlineNames(), (names) => loadStrings(value, names)),
  [ValueTypeCode.TemplateStringsById]: (value) =>
    afterNames(
      (input) => namesOfTemplate(input, input.lengthOf()),
      (names) => loadStrings(value, names),
    ),
};

/** Reads a piece. Returns the input of the names as soon as they are complete. */
type NamesStep = (input: RdbInput) => RdbInput | null;

function afterNames(readNames: NamesStep, load: (names: RdbInput) => LoadStep): LoadStep {
  let step: LoadStep | null = null;
  return (input) => {
    if (step !== null) return step(input);
    const names = readNames(input);
    if (names !== null) step = load(names);
    return false;
  };
}

function inlineNames(): NamesStep {
  const names = new FieldNames();
  return (input) => {
    if (names.isComplete) {
      const form = input.lengthOf();
      if (form === NAMES_IN_LISTPACK) names.readListpack(input);
      else if (form === NAMES_AS_STRINGS) names.begin(input.lengthOf());
      else corrupt(`Unknown form ${form} of a hash template`);
    } else names.readName(input);
    return names.isComplete ? names.open() : null;
  };
}

function namesOfTemplate({ templates }: RdbInput, id: number): RdbInput {
  return templates?.open(id) ?? corrupt(`Unknown hash template ${id}`);
}

/** The first element is the id of the template. */
function readValues(input: RdbInput): CompactElements {
  const values = readListpack(input.blob(), 'Hash template listpack', input.mayExpand);
  return values.length > 1 ? values : corrupt('A hash of a template has no values');
}

function fill(value: Value, names: RdbInput, values: CompactElements): true {
  const count = names.lengthOf();
  if (values.length !== count + 1) corrupt(`A hash has ${values.length - 1} values for ${count} fields`);
  let index = 1;
  const step = loadPairs(value, names, count, () => values.range(index++, loadedValue));
  while (!step(names));
  return true;
}

function loadStrings(value: Value, names: RdbInput): LoadStep {
  return loadPairs(value, names, names.lengthOf(), (input) => input.range(loadedValue));
}

function loadPairs(
  value: Value,
  names: RdbInput,
  count: number,
  readValue: (input: RdbInput) => ByteRange,
): LoadStep {
  const hash = new Hash(value);
  const readPair = (input: RdbInput): boolean => {
    // The value comes first, because the step is repeated if its bytes have not all arrived.
    const content = readValue(input);
    const isNew = hash.load(names.range(loadedField), content);
    loadedField.clear();
    content.clear();
    return isNew;
  };
  return distinct(
    value,
    () => hash.expect(count),
    readPair,
    'Duplicate hash fields detected',
    () => count,
  );
}
