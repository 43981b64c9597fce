export const hyperLogLogCases = [
  'PFCOUNT <hyperLogLog>',
  { name: 'pfcount-union', run: 'PFCOUNT <hyperLogLog> <hyperLogLog+1>' },
  'PFMERGE <hyperLogLog> <hyperLogLog+1>',
  { run: 'PFADD <hyperLogLog> visitor<element>', mayBeEmpty: true },
];
