import { describe, expect, it } from 'vitest';
import { textOfFile } from '../../../../src/base/config/config-file-decoding.js';

const TEXT = '# größe\nport 7000\n';
const UTF16 = { refusal: 'is saved as UTF-16: save it as UTF-8' };

describe('the text of a file', () => {
  it.each([
    ['as it is', TEXT],
    ['with a byte-order mark', `\ufeff${TEXT}`],
    ['with the line ends of Windows', TEXT.replaceAll('\n', '\r\n')],
    ['with line ends that were converted twice', TEXT.replaceAll('\n', '\r\r\n')],
    ['with the line ends of old Macs', TEXT.replaceAll('\n', '\r')],
  ])('the text is the same %s', (_how, saved) => {
    expect(textOfFile(Buffer.from(saved))).toEqual({ value: Buffer.from(TEXT).latin1Slice() });
  });

  it('UTF-16 is refused in both byte orders, also without a mark', () => {
    const littleEndian = Buffer.from(`\ufeff${TEXT}`, 'utf16le');
    for (const bytes of [littleEndian, Buffer.from(littleEndian).swap16(), littleEndian.subarray(2)]) {
      expect(textOfFile(bytes)).toEqual(UTF16);
    }
  });

  it('zero bytes are refused', () => {
    const damaged = { refusal: 'is corrupt: it contains zero bytes' };
    expect(textOfFile(Buffer.alloc(100))).toEqual(damaged);
    expect(textOfFile(Buffer.from('port 7000\n\0\0\0'))).toEqual(damaged);
  });

  it('a file may be empty or have one character', () => {
    expect(textOfFile(Buffer.alloc(0))).toEqual({ value: '' });
    expect(textOfFile(Buffer.from('a'))).toEqual({ value: 'a' });
  });
});
