/** The most common mistakes of the catalogue. The part `mistakes` of a release has all of them. */
import { testMistakes } from './diagnosis.js';

testMistakes('redis8', [
  'auth-pass is missing',
  'each sentinel monitors the server on its own host',
  'sentinel.conf was copied with its myid',
  'the nodes have requirepass and no masterauth',
]);
testMistakes('vedette', ['auth-pass is missing']);
