/** The library for age. This module is loaded when a command has keys, and has a bundle of its own. */
export { Decrypter, Encrypter, identityToRecipient } from 'age-encryption';
