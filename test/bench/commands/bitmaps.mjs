export const bitmapCases = [
  { run: 'GETBIT <string> <element>', mayBeEmpty: true },
  'BITCOUNT <string>',
  { run: 'BITPOS <string> 1', mayBeEmpty: true },
  'BITOP XOR result:<key> <string> <string+1>',
  'BITFIELD_RO <string> GET u8 <element> GET i16 0',
  { run: 'SETBIT <string> <element> 1', mayBeEmpty: true },
  'BITFIELD <string> INCRBY u8 <element> 1 GET i16 0',
];
