/** Splits and quotes the tokens of an ACL user's declaration. */

import { quoteBytes } from '../../../base/resp/ascii.js';

export type JoinedRules =
  | { readonly kind: 'rules'; readonly rules: readonly string[] }
  /** `opening` is the word that opened the parenthesis. */
  | { readonly kind: 'unmatched'; readonly opening: string };

/** Joins the words of a selector: `(+get`, `~key)` becomes `(+get ~key)`. The selector checks its content. */
export function joinSelectors(args: readonly string[]): JoinedRules {
  const rules: string[] = [];
  let open: string | null = null;
  let opening = '';
  for (const word of args) {
    if (open === null && word.startsWith('(') && !word.endsWith(')')) {
      open = word;
      opening = word;
    } else if (open === null) {
      rules.push(word);
    } else {
      open += ` ${word}`;
      if (!word.endsWith(')')) continue;
      rules.push(open);
      open = null;
    }
  }
  return open === null ? { kind: 'rules', rules } : { kind: 'unmatched', opening };
}

/** Quotes a word for redis.conf or for a selector if it is empty or contains quotes, because quotes are syntax there. */
export function quotedIfNeeded(word: string): string {
  return word === '' || /["']/.test(word) ? quoteBytes(word) : word;
}

/** A rule as a word between the parentheses of a selector. A parenthesis at its end would close the selector. */
export function selectorToken(rule: string): string {
  return rule.endsWith(')') ? quoteBytes(rule) : quotedIfNeeded(rule);
}

/** Whether a text contains a space or NUL. Names and rules must not, because files store them unquoted between spaces. */
export function hasBlanks(text: string): boolean {
  return /[\t-\r \0]/.test(text);
}
