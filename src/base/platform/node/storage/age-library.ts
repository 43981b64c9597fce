/**
 * The library for age. This module is loaded when a command has keys, and has a bundle of its own.
 *
 * It stays at 0.3, because 0.4 refuses the recipient without a stanza that gives Node's cipher the file key. The alternative would add a
 * stranger's key to the header of every backup.
 */
export { Decrypter, Encrypter, identityToRecipient } from 'age-encryption';
