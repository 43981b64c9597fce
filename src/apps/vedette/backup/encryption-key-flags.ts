/** The options for the keys of encrypted backups. */
import { Option } from 'commander';

export function publicKeysOption(flag: string): Option {
  return new Option(
    `${flag} <keys>`,
    'encrypt for these age public keys, or a file of keys; may be repeated',
  ).argParser((text, earlier: string | undefined) => (earlier === undefined ? text : `${earlier},${text}`));
}

export function identityOption(): Option {
  return new Option('--identity <file>', 'a file of age private keys; may be repeated').argParser(
    (text, earlier: readonly string[] = []) => [...earlier, text],
  );
}
