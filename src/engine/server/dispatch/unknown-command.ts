/** The error for a command that this server does not have. */
import type { Request } from '../../../base/resp/request.js';

/** The error shows at most this many characters of the name, and as many of the arguments. */
export const UNKNOWN_ARGUMENTS_LENGTH = 128;

/** The commands for the types of Redis 8 that this server does not have. */
const MISSING_TYPES: readonly (readonly [names: RegExp, type: string])[] = [
  [
    /^ar(m?set|m?get|getrange|del|delrange|insert|ring|seek|next|len|count|scan|grep|op|lastitems|info)$/i,
    'arrays',
  ],
  [/^v(add|rem|sim|emb|card|dim|info|links|range|ismember|randmember|[gs]etattr)$/i, 'vector sets'],
  [/^(json|_?ft|ts|bf|cf|cms|topk|tdigest)\./i, 'modules'],
];

/** Redis's text: the name and the arguments, each cut so that the whole stays short. A missing type is named after it. */
export function unknownCommandText(request: Request): string {
  const name = request.text(0).slice(0, UNKNOWN_ARGUMENTS_LENGTH);
  let shown = '';
  for (let i = 1; i < request.count && shown.length < UNKNOWN_ARGUMENTS_LENGTH; i++) {
    shown += `'${request.text(i).slice(0, UNKNOWN_ARGUMENTS_LENGTH - shown.length)}' `;
  }
  const type = MISSING_TYPES.find(([names]) => names.test(name))?.[1];
  const note = type === undefined ? '' : `(this server has no ${type})`;
  return `ERR unknown command '${name}', with args beginning with: ${shown}${note}`;
}
