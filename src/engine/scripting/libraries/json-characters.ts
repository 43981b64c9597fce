/** The codes of the characters that have a meaning in JSON. */
export const enum Json {
  Quote = 34,
  Comma = 44,
  Minus = 45,
  Point = 46,
  Zero = 48,
  Nine = 57,
  Colon = 58,
  ArrayBegin = 91,
  Backslash = 92,
  ArrayEnd = 93,
  ObjectBegin = 123,
  ObjectEnd = 125,
}
