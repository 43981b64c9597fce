/**
 * Files in the format of age (https://age-encryption.org/v1). The library handles the keys and the header. Node's own cipher handles the
 * chunks of the payload, because that of the library is JavaScript, and would cost more than the rest of a backup.
 */
import { createCipheriv, createDecipheriv, createSecretKey, hkdfSync, type KeyObject } from 'node:crypto';
import { CipherError, type Cipher } from '../../backup-storage.js';

const ALGORITHM = 'chacha20-poly1305';
const CHUNK_BYTES = 64 * 1024;
const TAG_BYTES = 16;
const NONCE_BYTES = 16;
/** The header ends with a line of these characters and its MAC. */
const MAC_START = '\n--- ';
const MAC_LINE_BYTES = MAC_START.length + 44;
const MAX_HEADER_BYTES = 1024 * 1024;

export async function encryptor(publicKeys: readonly string[]): Promise<Cipher> {
  const { Encrypter } = await import('./age-library.js');
  /** The header and the nonce of a new file. */
  const begin = async (keys: readonly string[]): Promise<{ head: Buffer; payload: Payload }> => {
    const encrypter = new Encrypter();
    const fileKeys: Uint8Array[] = [];
    for (const key of keys) encrypter.addRecipient(key);
    // A dummy recipient captures the file key. It has no stanza, so it adds nothing to the header.
    encrypter.addRecipient({ wrapFileKey: (key) => (fileKeys.push(key), []) });
    const empty = new ReadableStream<Uint8Array>({ start: (controller) => controller.close() });
    const parts = await Array.fromAsync(await encrypter.encrypt(empty));
    const head = Buffer.concat(parts).subarray(0, -TAG_BYTES);
    return { head, payload: new Payload('encrypt', fileKeys[0], head.subarray(-NONCE_BYTES)) };
  };
  for (const key of publicKeys) await begin([key]).catch(failWith(`${key} is no valid public key of age`));
  return {
    publicKeys,
    async *apply(file) {
      const { head, payload } = await begin(publicKeys);
      yield head;
      for await (const bytes of file) yield* payload.add(bytes);
      yield payload.end();
    },
  };
}

export async function decryptor(privateKeys: readonly string[]): Promise<Cipher> {
  const { Decrypter, identityToRecipient } = await import('./age-library.js');
  const decrypter = new Decrypter();
  const publicKeys: string[] = [];
  const add = async (key: string): Promise<void> => {
    decrypter.addIdentity(key);
    publicKeys.push(await identityToRecipient(key));
  };
  for (const [at, key] of privateKeys.entries())
    await add(key).catch(failWith(`key ${at + 1} is no valid private key of age`));
  return {
    publicKeys,
    async *apply(file) {
      let head: Buffer = Buffer.alloc(0);
      let payload: Payload | null = null;
      for await (let bytes of file) {
        if (payload === null) {
          head = Buffer.concat([head, bytes]);
          const macAt = head.indexOf(MAC_START);
          const end = macAt + MAC_LINE_BYTES;
          if (macAt === -1 && head.length > MAX_HEADER_BYTES) break;
          if (macAt === -1 || head.length < end + NONCE_BYTES) continue;
          const fileKey = await decrypter
            .decryptHeader(head.subarray(0, end))
            .catch(failWith('its header cannot be decrypted'));
          payload = new Payload('decrypt', fileKey, head.subarray(end, end + NONCE_BYTES));
          bytes = head.subarray(end + NONCE_BYTES);
        }
        yield* payload.add(bytes);
      }
      if (payload === null) throw new CipherError('its header has no end');
      yield payload.end();
    },
  };
}

/** Replaces the library's error messages, because they may quote a key. */
function failWith(text: string): () => never {
  return () => {
    throw new CipherError(text);
  };
}

/**
 * The nonce of a chunk contains its number and whether it is the last one. So a chunk is held until the first byte of the next one arrives.
 */
class Payload {
  private readonly key: KeyObject;
  private readonly waiting: Buffer;
  private waitingBytes = 0;
  private chunkCount = 0;

  constructor(
    private readonly direction: 'encrypt' | 'decrypt',
    fileKey: Uint8Array,
    nonce: Buffer,
  ) {
    this.key = createSecretKey(Buffer.from(hkdfSync('sha256', fileKey, nonce, 'payload', 32)));
    this.waiting = Buffer.allocUnsafe(direction === 'encrypt' ? CHUNK_BYTES : CHUNK_BYTES + TAG_BYTES);
  }

  add(bytes: Buffer): Buffer[] {
    const { waiting } = this;
    const output: Buffer[] = [];
    let at = bytes.copy(waiting, this.waitingBytes);
    this.waitingBytes += at;
    if (at === bytes.length) return output;
    this.convert(waiting, false, output);
    for (; bytes.length - at > waiting.length; at += waiting.length)
      this.convert(bytes.subarray(at, at + waiting.length), false, output);
    this.waitingBytes = bytes.copy(waiting, 0, at);
    return output.filter(({ length }) => length > 0);
  }

  end(): Buffer {
    const output: Buffer[] = [];
    this.convert(this.waiting.subarray(0, this.waitingBytes), true, output);
    return Buffer.concat(output);
  }

  private convert(chunk: Buffer, isLast: boolean, output: Buffer[]): void {
    const nonce = Buffer.alloc(12);
    nonce.writeUIntBE(this.chunkCount++, 5, 6);
    nonce[11] = Number(isLast);
    if (this.direction === 'encrypt') {
      const cipher = createCipheriv(ALGORITHM, this.key, nonce, { authTagLength: TAG_BYTES });
      output.push(cipher.update(chunk), cipher.final(), cipher.getAuthTag());
      return;
    }
    const decipher = createDecipheriv(ALGORITHM, this.key, nonce, { authTagLength: TAG_BYTES });
    try {
      decipher.setAuthTag(chunk.subarray(-TAG_BYTES));
      output.push(decipher.update(chunk.subarray(0, -TAG_BYTES)), decipher.final());
    } catch {
      throw new CipherError(`chunk ${this.chunkCount} is modified or truncated`);
    }
  }
}
