/** The whole catalog of mistakes with Vedette. */
import { testMistakes } from './diagnosis.js';

testMistakes('vedette');
