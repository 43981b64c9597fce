/** The options for the keys of encrypted backups. */
import { Option } from 'commander';

export function publicKeysOption(flag: string): Option {
  return new Option(
    `${flag} <keys>`,
    'encrypt for these public keys of age, or a file of them; may be repeated',
  ).argParser((text, earlier: string | undefined) => (earlier === undefined ? text : `${earlier},${text}`));
}

export function identityOption(): Option {
  return new Option('--identity <file>', 'private keys of age; may be repeated').argParser(
    (text, earlier: readonly string[] = []) => [...earlier, text],
  );
}
