/** The whole catalog of mistakes with Redis 8.8. */
import { testMistakes } from './diagnosis.js';

testMistakes('redis8');
