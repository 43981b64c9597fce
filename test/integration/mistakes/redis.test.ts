/** The whole catalogue of mistakes with Redis 8.8. */
import { MISTAKES } from './catalogue.js';
import { testMistakes } from './diagnosis.js';

testMistakes('redis8', Object.keys(MISTAKES));
