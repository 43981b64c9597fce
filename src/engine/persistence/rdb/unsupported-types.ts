/** Refuses the types that other servers have and this one does not, by name. To skip their keys would lose data. */
import type { EncodingLimits } from '../../../data/keyspace/encoding-limits.js';
import { unsupported } from '../../../data/rdb/errors.js';
import { ValueTypeCode } from '../../../data/rdb/format.js';
import type { RdbInput } from '../../../data/rdb/input.js';
import { describeMissingType } from '../../../data/rdb/unsupported-formats.js';
import { beginLoad, type Load } from '../../../data/value-types/index.js';
import { readModuleName } from './module-data.js';

/** The module that is built into Redis 8. */
const VECTOR_SET_MODULE = 'vectorset';

/** Throws MalformedPart for an unsupported type, and reads nothing for any other. The input is positioned at the value. */
export function beginSupportedLoad(type: ValueTypeCode, input: RdbInput, limits: EncodingLimits): Load {
  if (type === ValueTypeCode.Array) unsupported(describeMissingType('an array of Redis 8'));
  if (type !== ValueTypeCode.Module) return beginLoad(type, input.version, limits);
  const name = readModuleName(input);
  return unsupported(
    name === VECTOR_SET_MODULE
      ? describeMissingType('a vector set of Redis 8')
      : `The RDB file contains module data I can't load: no matching module type '${name}'`,
  );
}
