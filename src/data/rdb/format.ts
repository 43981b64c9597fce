/** The numbers of the RDB format: versions, opcodes, value types, string encodings. */

/** The version that is written by default: the newest one that Redis 7.0 loads. */
export const DEFAULT_RDB_VERSION = 10;
/** From this version on a file ends with a checksum. */
export const FIRST_VERSION_WITH_CHECKSUM = 5;

/** A payload of DUMP ends with two bytes of version and eight of checksum. */
export const FOOTER_BYTES = 10;

/** dialect.ts says which data need which version. */
export type WritableRdbVersion = 10 | 11 | 12 | 13 | 14 | 80;

export const enum Opcode {
  /** In Redis: the names of fields that several hashes share. */
  HashTemplate = 0xf2,
  /** In Redis: data that a module has attached to the next key. In Valkey: an import of slots that is running. */
  KeyMetadataOrSlotImport = 0xf3,
  SlotInfo = 0xf4,
  Function = 0xf5,
  FunctionPreRelease = 0xf6,
  ModuleAux = 0xf7,
  Idle = 0xf8,
  Frequency = 0xf9,
  Aux = 0xfa,
  ResizeDatabase = 0xfb,
  ExpiryMs = 0xfc,
  ExpirySeconds = 0xfd,
  SelectDatabase = 0xfe,
  End = 0xff,
}

/** The low byte is the type's byte in a file. `RdbInput.valueType` finds the code for a byte. */
export const enum ValueTypeCode {
  String = 0,
  List = 1,
  Set = 2,
  SortedSet = 3,
  Hash = 4,
  SortedSet2 = 5,
  ModulePreRelease = 6,
  Module = 7,
  HashZipmap = 9,
  ListZiplist = 10,
  SetIntset = 11,
  SortedSetZiplist = 12,
  HashZiplist = 13,
  ListQuicklist = 14,
  Stream = 15,
  HashListpack = 16,
  SortedSetListpack = 17,
  ListQuicklist2 = 18,
  Stream2 = 19,
  SetListpack = 20,
  Stream3 = 21,
  HashMetadataPreRelease = 22,
  HashListpackExPreRelease = 23,
  HashMetadata = 24,
  HashListpackEx = 25,
  /** As Stream3, followed by the ids of producers. */
  StreamWithProducers = 26,
  /** As StreamWithProducers, with the released entries of each group. */
  StreamWithReleased = 27,
  Array = 28,
  /** The names of a hash's fields, and a listpack with a template's id and the values. */
  TemplateListpack = 29,
  /** Only the listpack with a template's id and the values. */
  TemplateListpackById = 30,
  /** The names of a hash's fields, and a string for each value. */
  TemplateStrings = 31,
  /** A template's id, and a string for each value. */
  TemplateStringsById = 32,
  /** Byte 22 in Valkey's dialect: a hash with an expire time after each value. */
  ValkeyHashWithExpiry = 0x100 | 22,
}

/** Added to a type byte in a dialect or version where it does not mean what it means in Redis 8.10. */
export const OTHER_MEANING = 0x100;

/** The first byte of a string that is not stored as a length and bytes. */
export const enum StringEncoding {
  Int8 = 0xc0,
  Int16 = 0xc1,
  Int32 = 0xc2,
  Compressed = 0xc3,
}

/** The storage form of a quicklist node. */
export const enum ListContainer {
  Plain = 1,
  Packed = 2,
}

/** Flags of an entry in a stream node. */
export const enum StreamEntryFlag {
  Deleted = 1,
  SameFields = 2,
}
