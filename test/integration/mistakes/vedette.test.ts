/** The whole catalogue of mistakes with Vedette. */
import { MISTAKES } from './catalogue.js';
import { testMistakes } from './diagnosis.js';

testMistakes('vedette', Object.keys(MISTAKES));
