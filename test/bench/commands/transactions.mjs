export const transactionCases = [
  { name: 'multi-exec', run: ['MULTI', 'GET <string>', 'SET <string> <value>', 'EXEC'] },
  { name: 'multi-discard', run: ['MULTI', 'SET <string> <value>', 'DISCARD'] },
  { name: 'watch-unwatch', run: ['WATCH <counter>', 'UNWATCH'] },
  {
    name: 'watch-exec',
    run: ['WATCH new:<n>', 'MULTI', 'SET new:<n> 17', 'EXEC'],
    after: 'DEL new:<n>',
  },
];
